/* bulletin.h: what a leader tells the standbys beside its journal. These facts
 * are not in the state file, and are true only during the leader's term. Most
 * leaders have nothing to tell, and then write no bulletin.
 */
#ifndef KV_BULLETIN_H
#define KV_BULLETIN_H

#include "agent/rules/switch/handover.h"
#include "store/store.h"

/* Its key in the journal's directory. */
#define BULLETIN_KEY "bulletin"

#define BULLETIN_WORD 16

/* Times are of the leader's wall clock. All zeros: there is nothing to tell. */
struct bulletin {
	/* The cutover or similar command that is under way, or "". */
	char command[BULLETIN_WORD];
	uint64_t command_since_ms;
	uint64_t ttl_ms; /* of the leader, which the lead fills in */
	/* As in struct route_status. */
	char source_primary[HANDOVER_TEXT];
	char source_tree[HANDOVER_TEXT];
	uint64_t source_abandoned_ms;
	enum fill_verdict source_fill;
	uint64_t left_out;
	char left_out_text[KV_ERR_TEXT_MAX];
	uint64_t lost_ms;
	bool target_may_lack;
	bool is_comparing; /* after a gap or a suspicion */
	uint64_t
	    client_changes; /* of a way back: see agent_route.client_changes */
};

static inline bool bulletin_has_command(const struct bulletin *b)
{
	return b->command[0] != '\0';
}

bool bulletin_eq(const struct bulletin *a, const struct bulletin *b);
bool bulletin_is_empty(const struct bulletin *b);

/* The value of its key, for kv_free(). `beat` makes it differ from the last. */
char *bulletin_format(const struct bulletin *b, uint64_t term,
		      uint64_t beat) KV_MUSTCHECK;
/* *out is empty if the value is not a bulletin of this term. */
void bulletin_parse(struct slice value, uint64_t term, struct bulletin *out);

#endif /* KV_BULLETIN_H */
