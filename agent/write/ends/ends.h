/* ends.h: what is known about whether a route's two ends are one tree. The rule
 * is in agent/rules/identity/one_tree.h.
 *
 *   a new connection --> ALIKE --a difference--> TWO
 *                          `--a shared write--> ONE --a difference--> TWO
 *
 * A route writes freely only with TWO, which lasts until a connection changes
 * or ends_question() is called. Nearly always, the answers to its check of the
 * history already differ. Otherwise it has to look (ends_look.h): at once if it
 * may write a probe, and else before it writes a key (apply/apply_ends.c). */
#ifndef KV_ENDS_H
#define KV_ENDS_H

#include "agent/rules/identity/one_tree.h"

#define ENDS_KEY_MAX 512

struct marks;

/* A member of struct marks, whose stores show both ends in the same way. */
struct ends {
	enum one_tree verdict;
	uint64_t epochs[2]; /* of the connections, by mark_side */
	uint64_t serial;    /* grows whenever earlier looks stop counting */
	bool could_overlap; /* by their backends and prefixes */
	bool is_nested;	    /* one prefix is below the other */
	bool has_two_identities; /* at the last check of the history */
	bool has_probed;	 /* over these connections */
	/* Changes up to this index may be in a snapshot, or may have been
	 * copied by the reverse route. */
	uint64_t new_after;
	/* The last trial write, see apply_ends.c. */
	bool has_tried;
	uint64_t tried_index; /* of both ends before it */
	uint64_t tried_ms;
	/* The stored key of the proof or the trial. Every look reads it. */
	char key[ENDS_KEY_MAX];
	size_t key_n;
};

/* `m` may be NULL: such a route has two ends. */
enum one_tree ends_verdict(const struct marks *m);
/* Sets the error of a route whose ends are one tree, and returns its status. */
int ends_refuse(const struct marks *m, struct kv_err *err);

/* Both ends have answered. `later_index` is the lowest index that either has
 * reported to a request that was sent after both answers; 0: there is none. */
void ends_connected(struct marks *m, const struct store_origin *source,
		    const struct store_origin *target, uint64_t later_index);
/* Takes back the verdict TWO, because a load balancer can be repointed without
 * breaking a connection. `index` is the latest that is known of the source.
 * `m` may be NULL. */
void ends_question(struct marks *m, uint64_t index);
/* Changes up to this index prove nothing. `m` may be NULL. */
void ends_discount(struct marks *m, uint64_t index);
/* The route has read a key at both ends. Each argument may be NULL. */
void ends_saw_key(struct marks *m, const struct store_pair *source,
		  const struct store_pair *target);
/* Passes the verdict ONE on to the other route of a pair. */
void ends_share(const struct marks *m, struct marks *reverse);
/* The route is about to write this key, and both ends are at `index`. */
void ends_note_trial(struct marks *m, struct slice key, uint64_t index);

/* For ends_look.c. The result is empty for the key at the prefix. */
struct slice ends_stored_key(const struct store *tree, struct slice key,
			     struct arena *arena);
void ends_keep_key(struct ends *e, struct slice stored);

#endif /* KV_ENDS_H */
