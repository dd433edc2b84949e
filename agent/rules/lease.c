/* lease.c: what `leases: keep` does with a leased key. */
#include "agent/rules/lease.h"

#include "store/base/hash.h"

static uint64_t hash_of(struct slice bytes)
{
	uint64_t hash;

	memcpy(&hash, kv_hash(bytes).b, sizeof hash);
	return hash;
}

/* The servers do not count: the same store may get another address. */
static uint64_t hash_of_tree(const struct store *st)
{
	const struct uri *u = store_uri(st);
	uint64_t parts[] = {hash_of(slice_str(store_backend(st))),
			    hash_of(slice_of(u->prefix, u->prefix_n)), 0};

	for (size_t i = 0; i < u->n_options; i++) {
		if (strcmp(u->options[i].name, "raw_prefix") == 0) {
			parts[2] = hash_of(slice_str(u->options[i].value));
		}
	}
	return hash_of(slice_of(parts, sizeof parts));
}

static enum lease_holder holder_of(const struct store *target)
{
	const struct store_caps *caps = store_capabilities(target);

	if (caps->named_leases) {
		return HOLDER_NAMED_LEASE;
	}
	if (caps->leases) {
		return HOLDER_SESSION;
	}
	return caps->records_leases ? HOLDER_RECORD : HOLDER_NONE;
}

uint32_t lease_short_ttl(const struct conf_route *conf)
{
	return conf->lease_ttl == 0 ? CONF_LEASE_TTL : conf->lease_ttl;
}

struct lease_policy lease_policy_of(const struct conf_route *conf,
				    const struct store *source,
				    const struct store *target)
{
	struct lease_policy p = {.short_ttl_s = lease_short_ttl(conf)};

	if (conf->leases == CONF_LEASES_KEEP && target != NULL &&
	    store_tells_leases(source)) {
		p.is_on = true;
		p.holder = holder_of(target);
		p.trees = hash_of_tree(source) + hash_of_tree(target);
	}
	return p;
}

bool lease_is_data(const struct store_pair *pair)
{
	return pair != NULL && pair->leased && !lease_is_short(pair->lease) &&
	       pair->lease.ttl_s != KEY_LEASE_UNKNOWN;
}

struct key_lease lease_of_row(const struct state_row *row)
{
	bool is_known = row->lease.id != 0 || row->lease.ttl_s != 0;

	return is_known ? row->lease
			: (struct key_lease){.ttl_s = KEY_LEASE_UNKNOWN};
}

uint32_t lease_ttl_of_copy(const struct lease_policy *p, struct key_lease lease)
{
	return lease_is_short(lease) ? p->short_ttl_s : lease.ttl_s;
}

/* A lease cannot change its TTL, so another TTL needs another ID. The mask is
 * odd, and so never 0: within one cluster, kvmirror would otherwise renew the
 * original. */
struct key_lease lease_of_copy(const struct lease_policy *p,
			       struct key_lease original)
{
	uint64_t parts[] = {p->trees + p->avoids_originals,
			    lease_ttl_of_copy(p, original)};
	uint64_t mask = hash_of(slice_of(parts, sizeof parts)) | 1;
	uint64_t id = (original.id ^ mask) & INT64_MAX;

	return (struct key_lease){.id = id == 0 ? 1 : id,
				  .ttl_s = original.ttl_s};
}

static bool leaves_out(const struct lease_policy *p, struct key_lease lease)
{
	return p->is_single_pass && p->holder != HOLDER_RECORD &&
	       lease_is_short(lease);
}

bool lease_is_routes(const struct lease_policy *p,
		     const struct store_pair *source,
		     const struct store_pair *target,
		     const struct state_row *row)
{
	if (p->holder != HOLDER_NAMED_LEASE || target == NULL ||
	    !target->leased) {
		return false;
	}
	if (state_row_is_ours(row) && row->lease.id == target->lease.id) {
		return true;
	}
	/* A restore meets live locks on the very leases that it would derive.
	 */
	return source != NULL && source->leased &&
	       !leaves_out(p, source->lease) &&
	       lease_of_copy(p, source->lease).id == target->lease.id;
}

struct store_pair lease_as_routes(const struct store_pair *target)
{
	struct store_pair own = *target;

	own.own_lease = true;
	own.other_lease = false;
	return own;
}

bool lease_ends_with_original(const struct lease_policy *p,
			      const struct state_row *row)
{
	if (!state_row_is_ours(row) || !row->leased) {
		return false;
	}
	if (p->holder == HOLDER_NAMED_LEASE) {
		return lease_is_short(lease_of_row(row));
	}
	return p->holder == HOLDER_SESSION;
}

/* Why can a copy not expire? NULL: it can, or need not. */
static const char *why_permanent(const struct lease_policy *p,
				 struct key_lease lease)
{
	if (p->is_paired) {
		return "it has a lease or session, and a two-way pair cannot "
		       "let its copy expire; exclude it, or set leases to drop "
		       "in both routes for a copy that never expires";
	}
	if (p->holder == HOLDER_RECORD) {
		return NULL;
	}
	if (lease.ttl_s == KEY_LEASE_UNKNOWN) {
		return "it has a lease or session whose TTL is unknown "
		       "(exports "
		       "and snapshots have none, and Consul needs "
		       "session:read); " LEASE_REMEDIES;
	}
	if (p->is_single_pass && p->holder != HOLDER_NAMED_LEASE) {
		return "it has a lease or session, and this target can let a "
		       "copy expire only while kvmirror follows the "
		       "source; " LEASE_REMEDIES;
	}
	return NULL;
}

bool lease_is_copied(const struct lease_policy *p, struct key_lease lease)
{
	return !leaves_out(p, lease) && why_permanent(p, lease) == NULL;
}

struct lease_verdict lease_judge(const struct lease_policy *p,
				 const struct store_pair *source,
				 const struct store_pair *target)
{
	struct lease_verdict v = {};

	if (!p->is_on || source == NULL || !source->leased) {
		return v;
	}
	if (!leaves_out(p, source->lease)) {
		v.refused = why_permanent(p, source->lease);
	} else if (target == NULL || target->leased) {
		v.is_left_out = true;
	} else {
		v.refused = "it has a lease or session, but its copy never "
			    "expires; delete the copy, or " LEASE_REMEDIES;
	}
	return v;
}
