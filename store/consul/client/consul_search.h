/* consul_search.h: finds the names that made a server refuse a transaction.
 *
 * Consul 1.22 answers 400 if it dislikes one name, and does not say which. Its
 * rules change between versions, so the search asks the server instead of
 * knowing them:
 *
 *   some of the names --accepted--> the next ones, twice as many
 *      |--refused--> the first half of them
 *      `--one name is refused--> a plain name in its place --refused--> error
 *                                   `--accepted--> that name once more
 *
 * A name is blamed only if it is refused alone both before and after the plain
 * one was accepted. Otherwise the end of a proxy's outage would blame a key.
 *
 * Every operation expects an index that no key has, so a search writes nothing.
 * Each request either settles a name or halves the number, which only settled
 * names raise again. So n names take at most 4n + log2(n) requests. */
#ifndef KV_CONSUL_SEARCH_H
#define KV_CONSUL_SEARCH_H

#include "store/consul/client/consul_impl.h"

struct suspect {
	const char *verb; /* one that compares an index */
	struct slice key; /* as stored */
	size_t pos;	  /* for the caller's use */
	bool refused;	  /* [out] */
};

struct name_search {
	/* The caller sets these, and `suspects`. */
	enum consul_read how;
	struct txn_op fence; /* begins each transaction, unless verb is NULL */
	void (*done)(struct name_search *s);
	void *ctx;
	size_t n;
	/* [out] KV_OK: at least one suspect is refused. */
	struct kv_err err;
	/* private */
	struct consul *consul;
	struct http_call call;
	enum { SEARCH_HALVING, SEARCH_PLAIN, SEARCH_ONCE_MORE } step;
	size_t from, width; /* the suspects of the current request */
	struct suspect suspects[];
};

/* Makes a search with room for `most` suspects. NULL: no memory. */
struct name_search *search_new(struct consul *c, size_t most) KV_MUSTCHECK;
/* `refused` is the call that the server has refused. Its answer becomes the
 * error if no name is to blame. `done` comes on a later turn of the loop. */
void search_start(struct name_search *s, struct http_call *refused);
/* Also cancels the search. `s` may be NULL. */
void search_free(struct name_search *s);

#endif /* KV_CONSUL_SEARCH_H */
