/* zk_ahead.h: how many znodes a walk may ask for before their answers come.
 *
 * There are two limits:
 *   all znodes   as many as the server answers in about one round trip. Only a
 *                long line raises this number. It falls when answers begin to
 *                wait for each other.
 *   one folder   a few at first, and then 64 for each one that was answered
 *
 * The reason for the second limit is memory: a server holds each reply until it
 * is sent, and nobody knows the size of a value before it is read. Values in
 * one folder mostly have similar sizes. So the first ones show what to expect,
 * and only few values of unknown size are under way.
 *
 * The first znodes of a folder also show whether the others are likely to have
 * children. When they are, the walk lists the children of a znode together with
 * reading it, which saves a round trip.
 */
#ifndef KV_ZK_AHEAD_H
#define KV_ZK_AHEAD_H

#include "store/base/base.h"

/* What is known about the znodes with one parent. Shared by these znodes. */
struct zk_folder {
	size_t refs;
	size_t in_flight; /* asked for and not yet answered */
	size_t answered;  /* since the folder was listed */
	size_t largest;	  /* the largest value so far, in bytes */
	size_t children;  /* the greatest number of children so far */
};

/* Zero-fill it, set first and limit. */
struct zk_ahead {
	size_t first; /* how many znodes may be under way before any answer */
	size_t limit; /* ... at most */
	size_t most;  /* ... at present; 0: first */
	uint64_t least_ms; /* the quickest answer; valid when most > 0 */
	size_t blind;	   /* znodes under way in folders without any answer */
	size_t small; /* how many left `blind` since the last large value */
};

/* Values for `most`: the least, and for `first` and `limit` where many znodes
 * are read with one request. */
#define ZK_AHEAD_LEAST ((size_t)256)
#define ZK_AHEAD_FIRST ((size_t)4096)
#define ZK_AHEAD_MOST ((size_t)32768)
/* `first` and `limit` where each znode is a request of its own. A server takes
 * 1000 requests of all its clients together before it makes them wait. More can
 * be under way, as most of them are on the line. */
#define ZK_AHEAD_SINGLE_FIRST ((size_t)256)
#define ZK_AHEAD_SINGLE_MOST ((size_t)1536)
/* `blind`, at first and after many small values. */
#define ZK_AHEAD_BLIND ((size_t)256)
#define ZK_AHEAD_BLIND_MOST ((size_t)1024)
/* Znodes to ask for in one folder without any answer: while `blind` is far from
 * its limit, and when it is near. */
#define ZK_AHEAD_SAMPLE ((size_t)16)
#define ZK_AHEAD_SAMPLE_LEAST ((size_t)1)
/* While a folder has no answer yet, this many of its znodes are listed together
 * with reading them. */
#define ZK_AHEAD_GUESSES ((size_t)2)

/* Returns a folder with one reference, or NULL when there is no memory. */
struct zk_folder *zk_folder_new(void) KV_MUSTCHECK;
/* Adds a reference; returns f. */
struct zk_folder *zk_folder_share(struct zk_folder *f);
/* Removes a reference, and frees the folder with the last one. f may be NULL.
 */
void zk_folder_drop(struct zk_folder *f);

/* How many znodes may be under way in all. */
size_t zk_ahead_most(const struct zk_ahead *a);
/* How many more znodes of the folder may be asked for. NULL stands for znodes
 * that the caller named, which belong to no folder. */
size_t zk_ahead_room(const struct zk_ahead *a, const struct zk_folder *f);
/* How many znodes of folders without any answer may share a request. Its reply
 * is in memory as a whole: these are few until many have turned out small. */
size_t zk_ahead_blind_together(const struct zk_ahead *a);
/* Should the children of the next znode be listed together with reading it?
 * *children: how many it may have; 0 when nothing is known. */
bool zk_ahead_guess(const struct zk_folder *f, size_t *children);
/* A znode of the folder was asked for. */
void zk_ahead_asked(struct zk_ahead *a, struct zk_folder *f);
/* It was answered: its value has so many bytes, and it has so many children. */
void zk_ahead_answered(struct zk_ahead *a, struct zk_folder *f, size_t bytes,
		       size_t children);
/* A request for n znodes was answered after `ms`. */
void zk_ahead_took(struct zk_ahead *a, uint64_t ms, size_t n);

#endif /* KV_ZK_AHEAD_H */
