/* route_lease.c: what the setting `leases` needs: which stores can do it,
 * how they are opened, and which routes may have it. */
#include "agent/route/route_lease.h"

#include "agent/upkeep/lease.h"
#include "store/internal/backup.h"
#include "store/internal/directories.h"

static bool conf_keeps(const struct conf_route *conf)
{
	return conf->leases == CONF_LEASES_KEEP;
}

/* ---- what `leases: keep` and `skip` need ---- */

int leases_check(const struct store_registry *registry,
		 const struct conf_route *conf, struct kv_err *err)
{
	int rv = !conf_keeps(conf) ? KV_OK
				   : store_leases_check(registry, conf->source,
							conf->target, err);

	return rv != KV_BAD_ARGUMENT
		   ? rv
		   : kv_wrap(err,
			     "leases: keep is not possible here, use drop");
}

/* What a URI says about which znodes are keys. */
struct znodes {
	bool some_data;	    /* data=leaves or data=nonempty */
	bool no_ephemerals; /* ephemerals=skip */
};

static int read_znodes(const char *text, struct znodes *z, struct kv_err *err)
{
	struct uri *u;
	int rv = uri_parse(text, &u, err);

	for (size_t i = 0; rv == KV_OK && i < u->n_options; i++) {
		const struct option_value *o = &u->options[i];

		if (strcmp(o->name, "data") == 0) {
			z->some_data = strcmp(o->value, "all") != 0;
		} else if (strcmp(o->name, "ephemerals") == 0) {
			z->no_ephemerals = strcmp(o->value, "skip") == 0;
		}
	}
	if (rv == KV_OK) {
		uri_free(u);
	}
	return rv;
}

int leases_open_flags(const struct store_registry *registry,
		      const struct conf_route *conf, struct leases_flags *flags,
		      struct kv_err *err)
{
	struct znodes source = {0}, target = {0};
	unsigned both = 0;
	int rv =
	    store_attrs_flag(registry, conf->source, conf->target, &both, err);

	if (rv == KV_OK) {
		rv = leases_check(registry, conf, err);
	}
	if (rv == KV_OK) {
		rv = read_znodes(conf->source, &source, err);
	}
	if (rv == KV_OK) {
		rv = read_znodes(conf->target, &target, err);
	}
	/* Between ZooKeepers, a znode stays a key when it gains a child.
	 * Otherwise the child would look like a delete of its parent. */
	if (both == STORE_ATTRS && (source.some_data || target.some_data)) {
		both |= STORE_SOME_DATA;
	} else if (both == STORE_ATTRS) {
		both |= STORE_DIRECTORIES;
	}
	both |= conf_keeps(conf) ? STORE_LEASES : 0;
	both |= conf->prefix_value == CONF_PREFIX_VALUE_COPY
		    ? STORE_PREFIX_VALUE
		    : 0;
	flags->source = both | (conf->leases == CONF_LEASES_SKIP
				    ? STORE_LEASES | STORE_HELD_IS_LEASED
				    : 0);
	/* The route must find again what it has written. */
	flags->target =
	    both | STORE_PURGES_OWN_PARENTS |
	    (conf->way_back ? STORE_WAY_BACK : 0) |
	    (target.some_data || target.no_ephemerals ? STORE_HIDDEN : 0);
	if (rv != KV_OK) {
		return rv;
	}
	return store_backup_flags(registry, conf->source, conf->target,
				  conf->is_once, &flags->source, &flags->target,
				  err);
}

int leases_check_params(const struct route_params *p, struct kv_err *err)
{
	const struct conf_route *conf = p->conf;

	if (!conf_keeps(conf)) {
		return KV_OK;
	}
	if (!store_tells_leases(p->source) ||
	    !store_capabilities(p->target)->leases) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "leases: keep needs a source that reports which "
			       "keys are leased, and a target that can attach "
			       "keys to a lease; use leases: drop");
	}
	if (!p->follow && !p->dry_run && p->adopt == NULL) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "leases: keep needs an agent that keeps running (run, or "
		    "sync --follow): the leased keys would vanish %u s after "
		    "this command exits; use leases: drop",
		    leases_ttl_ms(conf) / 1000);
	}
	return KV_OK;
}

int leases_check_pair(const struct conf_route *a, const struct conf_route *b,
		      struct kv_err *err)
{
	if (a->leases == CONF_LEASES_SKIP || b->leases == CONF_LEASES_SKIP) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "routes %s and %s are a pair, and a pair cannot "
			       "skip leased keys: the other direction would "
			       "treat them as deleted; use leases: drop",
			       a->name, b->name);
	}
	if (!conf_keeps(a) && !conf_keeps(b)) {
		return KV_OK;
	}
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "routes %s and %s are a pair, and a pair cannot keep "
		       "leases: a key that expired on one side would look the "
		       "same as one that was deleted there; use leases: drop",
		       a->name, b->name);
}
