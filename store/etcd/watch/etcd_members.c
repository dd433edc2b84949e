/* etcd_members.c: which members may skip events; see etcd_members.h. */
#include "store/etcd/watch/etcd_members.h"

#include "store/etcd/client/etcd_error.h"

/* m->n_known if the member is not known. */
static size_t find_member(const struct etcd_members *m, uint64_t id)
{
	size_t i = 0;

	while (i < m->n_known && m->known[i].id != id) {
		i++;
	}
	return i;
}

void etcd_members_note_version(struct etcd_members *m, uint64_t id,
			       const char *version)
{
	size_t i = find_member(m, id);

	if (i == ETCD_MEMBERS_MAX) {
		/* Members have been replaced, so start again. */
		*m = (struct etcd_members){0};
		i = 0;
	}
	m->known[i].id = id;
	m->known[i].skipping = etcd_version_reports_compactions(version)
				   ? SKIPPING_FIXED
				   : SKIPPING_POSSIBLE;
	m->n_known = KV_MAX(m->n_known, i + 1);
	m->answers++;
}

void etcd_members_note_denial(struct etcd_members *m)
{
	m->has_denial = true;
	m->answers++;
}

bool etcd_members_were_all_asked(const struct etcd_members *m)
{
	return m->answers >= ETCD_MEMBERS_MAX;
}

enum etcd_skipping etcd_members_skipping(const struct etcd_members *m,
					 uint64_t id)
{
	size_t i = find_member(m, id);

	if (i < m->n_known) {
		return m->known[i].skipping;
	}
	/* No release before 3.4.42, 3.5.28 and 3.6.0 denies its version. */
	if (m->has_denial && etcd_members_were_all_asked(m)) {
		return SKIPPING_FIXED;
	}
	return SKIPPING_UNKNOWN;
}
