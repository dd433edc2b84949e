/* stakes.h: the rows and intents that several routes have for one key, if they
 * write the same tree. */
#ifndef KV_STATE_STAKES_H
#define KV_STATE_STAKES_H

#include "state/ledger/ledger.h"

/* Another route, and how to name one of this route's keys in it: remove `cut`
 * from the key's beginning (a key that is not below `cut` does not exist
 * there), or put `add` before it. */
struct state_other {
	int64_t route;
	struct slice cut, add;
};

/* The other routes in the order of the configuration. The first `before` of
 * them come before this route, `self`. */
struct state_others {
	const struct state_other *list;
	size_t n;
	size_t before;
	int64_t self;
};

/* Translates a key of this route. The result is empty when the other route has
 * no such key. */
struct slice state_other_key(const struct state_other *o, struct slice key,
			     struct arena *arena);

/* A route's place in the configuration, seen from the route that asks. */
enum stake_rank { RANK_EARLIER, RANK_SELF, RANK_LATER };

enum stake_kind {
	STAKE_OWNS,   /* see state_row_is_ours() */
	STAKE_WAITS,  /* its row is yielded: it would write the key */
	STAKE_HANDED, /* it was handed the key, and has yet to read it */
	STAKE_PUTS,   /* it has an open intent to put the key */
	STAKE_DELETES /* it has an open intent to delete the key */
};

/* A row or an open intent that one route has for a key. */
struct state_stake {
	int64_t route;
	enum stake_rank rank;
	enum stake_kind kind;
	struct kv_hash hash; /* of the value that it owns, was left, or puts */
	bool is_stale;	     /* OWNS: its source may lack that value */
	bool is_leased;	     /* OWNS, PUTS: the value may have expired */
	bool is_excluded;    /* HANDED: see state_intent */
	bool is_overridden;  /* WAITS: for a route, not a client */
	bool is_over;	     /* PUTS: its route's row is of a later change */
	int64_t intent_id;   /* 0 for a row */
	uint64_t version_a, version_b; /* OWNS, HANDED: of the target's key */
	/* Set by the agent: the hash may include attributes that the route
	 * which asks does not read. */
	bool has_unread_attrs;
};

static inline bool stake_is_open_write(const struct state_stake *s)
{
	return s->kind == STAKE_PUTS || s->kind == STAKE_DELETES;
}

/* All stakes in one key, in the order of their routes. */
struct state_stakes {
	struct state_stake *at;
	size_t n;
};

/* Reads the stakes of all routes, also those of o->self: stakes[i] are those in
 * keys[i]. They are in the arena. */
int state_stakes(struct state *st, const struct state_others *o,
		 const struct slice *keys, size_t n, struct arena *arena,
		 struct state_stakes *stakes, struct kv_err *err) KV_MUSTCHECK;

/* A key that a commit settles at a shared target. Any hand-over of the key to
 * the committing route ends. */
struct state_shared {
	struct slice key;
	bool owns; /* the route owns the key, so later routes yield it */
	/* The route that is handed the key, or 0. It gets an intent
	 * with `to_reread`, the hash `left`, its version and `is_excluded`. */
	int64_t next;
	struct kv_hash left;
	uint64_t left_a, left_b;
	bool is_excluded;
};

#endif /* KV_STATE_STAKES_H */
