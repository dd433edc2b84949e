/* route_lease.c: how the two stores of a route are opened, and which routes may
 * have which setting of `leases`. */
#include "agent/route/route_lease.h"

#include "store/internal/backup.h"
#include "store/internal/directories.h"
#include "store/internal/leases.h"

static struct leases_flags
flags_for_leases(const struct store_registry *registry,
		 const struct conf_route *conf)
{
	const unsigned keeps = STORE_LEASES | STORE_MIRRORS_LEASES;
	struct store_lease_support can =
	    store_lease_support(registry, conf->source, conf->target);
	struct leases_flags flags = {};

	if (conf->leases == CONF_LEASES_SKIP) {
		flags.source = STORE_LEASES | STORE_HELD_IS_LEASED;
	}
	if (conf->leases != CONF_LEASES_KEEP || !can.source_shows) {
		return flags;
	}
	/* A folder that is followed gets every key as a plain file. */
	if (can.target_holds || conf->is_once || conf->is_file_pass) {
		flags.source = keeps | STORE_LEASE_TTLS;
		flags.target = keeps;
	}
	return flags;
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
	both |= conf->prefix_value == CONF_PREFIX_VALUE_COPY
		    ? STORE_PREFIX_VALUE
		    : 0;
	*flags = flags_for_leases(registry, conf);
	flags->source |= both;
	/* The route must find again what it has written. */
	flags->target |=
	    both | STORE_PURGES_OWN_PARENTS |
	    (conf->way_back ? STORE_WAY_BACK : 0) |
	    (conf->may_be_paired ? STORE_READ_BACK : 0) |
	    (target.some_data || target.no_ephemerals ? STORE_HIDDEN : 0);
	if (rv != KV_OK) {
		return rv;
	}
	return store_backup_flags(registry, conf->source, conf->target,
				  conf->is_once, &flags->source, &flags->target,
				  err);
}

int leases_check_pair(const struct conf_route *a, const struct conf_route *b,
		      struct kv_err *err)
{
	if (a->leases == CONF_LEASES_SKIP || b->leases == CONF_LEASES_SKIP) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "routes %s and %s are a pair, and a pair cannot "
			       "skip leased keys: the other direction would "
			       "treat them as deleted; exclude them instead",
			       a->name, b->name);
	}
	return KV_OK;
}
