/* consul_fetch.h: reads many keys by name, in transactions that run side by
 * side. FETCH_GET reads their values, FETCH_CHECK only finds out whether they
 * changed, FETCH_HOLDER reads which session holds the keys that did not change.
 *
 *   items --> lanes, each a /v1/txn of as many as fit --> items filled in
 *                ^--(keys whose session is unknown)-----. |
 *                 [leases] what their sessions do (consul_session.c)
 *
 * What servers answer for a key (1.8.7; the sources of later versions say the
 * same):
 *
 *                  the token may read it          it may not
 *                  exists      does not           exists      does not
 *   get            its value   "doesn't exist"    left out    "doesn't exist"
 *   check-index    its index   "doesn't exist"    "Permission denied", both
 *
 * check-not-exists needs the right to write, and is not used. A token that was
 * deleted or has expired gets 403 for the whole transaction.
 *
 * When one check-index is denied, the server does not answer the others of that
 * transaction: they are sent again without it.
 *
 * Only a check proves that a key does not exist. Before anybody concludes a
 * delete from a key's absence, a consistent check of that key must have said
 * ITEM_MISSING. */
#ifndef KV_CONSUL_FETCH_H
#define KV_CONSUL_FETCH_H

#include "store/consul/client/consul_search.h"
#include "store/consul/read/consul_names.h"

#define FETCH_LANES 32

enum fetch_kind { FETCH_CHECK, FETCH_GET, FETCH_HOLDER };

enum item_state {
	ITEM_UNKNOWN,
	ITEM_SAME, /* check, holder: it has the expected index */
	/* get: it was read; check, holder: it has another index, `index` */
	ITEM_HERE,
	ITEM_MISSING,
	/* The token may not read it. After a get the key exists; after a check
	 * nobody knows. A key with a garbled or refused name is hidden, too. */
	ITEM_HIDDEN
};

struct consul_item {
	struct slice key; /* [in] as stored */
	uint64_t expect;  /* [in] check, holder: the expected index; 0: none */
	uint32_t state;	  /* enum item_state */
	uint32_t pos;	  /* for the caller's use */
	bool gone;	  /* for the caller's use */
	bool refused;	  /* it is hidden because the server refuses its name */
	uint64_t index;
	uint64_t flags;
	struct slice value; /* in the arena */
	/* Set by get and holder: the session that holds the key, in the arena;
	 * empty: none. */
	struct slice session;
	/* private: the session that an earlier read found, and nobody knew */
	struct slice unknown_session;
	bool is_session_hidden; /* private: the token may not read `session` */
	/* Set with `leases`. */
	struct key_lease lease;
	bool leased; /* the key is deleted when that session ends */
	bool own;    /* that session is the store's own lease */
	/* Set by get: see txn_entry. */
	bool was_locked;
	uint64_t created;
};

struct fetch;
struct fetch_lane {
	struct fetch *fetch;
	struct http_call call;
	struct name_search *search; /* if `call` was refused; else NULL */
	size_t from, to;	    /* items that are in the transaction */
	size_t end; /* items [to, end) are the lane's next ones */
};

/* One read of many keys. The caller owns the struct: fill a zeroed one in, pass
 * it to fetch_start, and leave it alone until `done`, which never comes from
 * inside fetch_start. */
struct fetch {
	struct consul *consul;
	struct consul_item *items;
	size_t n;
	enum fetch_kind kind;
	enum consul_read how;
	bool leases; /* find out what sessions do to the keys */
	/* FETCH_GET: stop when so many bytes of values were read. Items that
	 * were not read stay ITEM_UNKNOWN; ignore those behind the first such
	 * item. The first item is always read. 0: read all. */
	size_t max_bytes;
	/* A longer answer ends the fetch with an error and `too_long`. 0: the
	 * usual limits apply, and long answers are read in parts. */
	size_t max_reply;
	struct arena *arena; /* takes values and sessions */
	void (*done)(struct fetch *f);
	/* out */
	bool too_long;
	struct kv_err err;
	uint64_t epoch; /* the lowest epoch of its answers */
	/* private */
	size_t bytes;
	size_t next;
	unsigned busy;
	struct http_call sessions_call; /* reads sessions */
	bool sessions_all;
	unsigned session_tries;
	struct {
		struct http_call call;
		struct names_reader reader;
		struct consul_names names;
	} garbled; /* see consul_garbled.c */
	struct sched_task task;
	struct fetch_lane lanes[FETCH_LANES];
};

/* Call it when all lanes are done. True: what the items' sessions do is known.
 * False: the sessions are being read, and fetch_sessions_done will be called.
 */
bool fetch_sessions(struct fetch *f);
/* The sessions were read. Either f->err is set, or the items whose session is
 * still unknown are ITEM_UNKNOWN again, to be read once more. */
void fetch_sessions_done(struct fetch *f);

/* The last step: finds out which of the missing items have garbled names and do
 * exist, and then calls f->done. */
void fetch_find_garbled(struct fetch *f);
void fetch_stop_garbled(struct fetch *f);
/* Must the key be read by name, although the answer to `?recurse` has it? */
bool fetch_needs_name(const struct consul *c, struct slice name);

/* Fills an item in from its entry in an answer. */
void fetch_take(struct consul *c, struct consul_item *it,
		const struct txn_entry *e);

/* Starts the read. n may be 0. Items whose state is not ITEM_UNKNOWN are not
 * read. */
void fetch_start(struct fetch *f);
/* Ends the read: `done` does not come. Does nothing after its end. */
void fetch_cancel(struct fetch *f);

#endif /* KV_CONSUL_FETCH_H */
