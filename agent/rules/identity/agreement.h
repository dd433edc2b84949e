/* agreement.h: are the servers of a URI one store, and if not, which of them
 * are the store that a route knows? Pure.
 *
 * Clients keep writing while the servers are asked, so two answers may differ
 * although they come from one store. Therefore each server is asked twice, the
 * second time after all first answers have come. Two servers are different
 * stores if
 *   - both have repeated what they said of something, and it is not the same;
 *   - or the second index of one is below the first index of the other.
 */
#ifndef KV_AGREEMENT_H
#define KV_AGREEMENT_H

#include "store/base/base.h"

/* The most keys that a server is asked for. */
#define AGREEMENT_KEYS 8

enum agreement_trait {
	TRAIT_IDENTITY,
	TRAIT_CLUSTER,
	TRAIT_KEY, /* the first of AGREEMENT_KEYS */
	TRAITS = TRAIT_KEY + AGREEMENT_KEYS
};

/* How an answer compares with what the route knows. A later one is better. */
enum agreement_fit {
	FIT_OTHER,    /* another identity, or an index or key that went back */
	FIT_UNPROVEN, /* all known keys are missing */
	FIT_POSSIBLE, /* a known key has changed since, or none is known */
	FIT_PROVEN    /* a known key has the version that the ledger has */
};

enum agreement_reply { REPLY_PENDING, REPLY_FAILED, REPLY_GIVEN };

struct agreement_answer {
	enum agreement_reply reply;
	uint64_t traits[TRAITS]; /* hashes; 0: not known */
	uint64_t index;		 /* 0: not comparable between servers */
	enum agreement_fit fit;
};

struct agreement_server {
	struct agreement_answer first;
	struct agreement_answer second;
	/* It was found to be another store, and has not agreed since.
	 * agreement_judge() keeps this up to date. */
	bool was_stray;
	/* out: it has answered, and is apart from the others, or from what the
	 * route knows. */
	bool is_stray;
	size_t group; /* private */
};

enum agreement {
	AGREEMENT_NO_ANSWER,
	AGREEMENT_ONE_STORE, /* which need not be the one that the route knows
			      */
	AGREEMENT_KEEP,	     /* all but the strays are the route's store */
	AGREEMENT_UNDECIDED, /* nothing shows which servers are */
	/* Those that answer are not the route's store, and are too few to show
	 * that it was replaced. */
	AGREEMENT_ONLY_STRAYS
};

/* Must the servers be asked again? If not, copy `first` to `second`. */
bool agreement_needs_second(const struct agreement_server *servers, size_t n);

/* Do both answers show more than one store? */
bool agreement_finds_several(const struct agreement_server *servers, size_t n);

/* `least`: how well servers must fit to be preferred to others. A route that
 * knows nothing of its store prefers none: `is_known` is false then. */
struct agreement_basis {
	bool is_known;
	enum agreement_fit least;
};
enum agreement agreement_judge(struct agreement_server *servers, size_t n,
			       struct agreement_basis basis);

#endif /* KV_AGREEMENT_H */
