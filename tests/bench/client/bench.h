/* bench.h: what the parts of kvbench share. It measures what a mirror does
 * from outside, as a client of both stores; run.sh puts the numbers beside
 * those of a peer.
 *
 *   fill    puts N keys into a store
 *   bare    the same with the guards of a seed, and nothing around it: the
 *           most that one client gets out of the store
 *   limit   copies a store into an empty one: reads and writes side by side,
 *           compares nothing and remembers nothing
 *   time    runs a command: wall time, processor time, peak memory
 *   arrive  runs a command until N changes were seen at the target
 *   lag     one put at a time at the source, until it is seen at the target
 *   stream  puts as fast as they go, or so many a second, and how far the
 *           target is behind
 *   probe   so many puts a second until SIGTERM, and how long they take
 *   read    reads a whole tree, page by page
 *   zkread  the same of a ZooKeeper server, by libzookeeper and nothing else
 *   hold    the memory of a watch over a whole tree
 *   zkbare  bare for ZooKeeper, by libzookeeper and nothing else
 *   consulbare  bare for Consul, by HTTP and nothing else
 *   naive   mirrors a prefix of Consul as one does without much thought
 *   churn   changes at a Consul while a command mirrors it: how long after the
 *           source's answer they are at the target, and how many bytes the
 *           command fetched for that
 *
 * Each prints one line of name=value and ends with 0, or says what went wrong
 * and ends with 1.
 */
#ifndef KV_BENCH_H
#define KV_BENCH_H

#include <uv.h>

#include "store/store.h"

struct bench {
	uv_loop_t uv;
	struct sched *sched;
	struct store_registry registry;
};

/* The command line behind the command's name. */
struct bench_args {
	const char *words[8]; /* URIs, prefixes */
	int n_words;
	uint64_t keys;
	uint64_t size;	 /* bytes of a value */
	uint64_t window; /* requests in flight */
	uint64_t ops;	 /* operations a write */
	uint64_t seconds;
	uint64_t from;	 /* number of the first key */
	uint64_t rate;	 /* changes a second; stream: 0 for as many as go */
	uint64_t fan;	 /* keys a directory; 0: no directories */
	uint64_t passes; /* 0: until it is ended */
	uint64_t acls;	 /* not 0: copy the ACLs of znodes */
	char **command;	 /* behind --; NULL: none */
};

/* Says why, ends with 1. */
[[noreturn]] void bench_die(const char *fmt, ...) KV_PRINTF(1, 2);

uint64_t bench_now_us(void);

struct store *bench_store(struct bench *b, const char *uri);
/* `flags` are added to those of store_open(). */
struct store *bench_store_with(struct bench *b, const char *uri,
			       unsigned flags);
/* Closes, and turns the loop until that is done. */
void bench_close(struct bench *b, struct store *st);
/* Turns the loop until *flag; dies when that takes more than `seconds`. */
void bench_until(struct bench *b, const bool *flag, unsigned seconds);

/* Starts the command; returns its process id. */
int bench_spawn(char **command);
/* SIGTERM, and waits for its end. */
void bench_kill(int pid);

/* Sorts the values; the one that a share of p of them does not exceed. */
int64_t bench_percentile(int64_t *values, size_t n, double p);

/* "DIR/00000042" in buf (at least 24 bytes). */
struct slice bench_key(char *buf, const char *dir, uint64_t i);
/* The same in directory /d0000 .. of a->fan keys each. */
struct slice bench_fan_key(char *buf, const struct bench_args *a, uint64_t i);
/* Bytes that differ from key to key. */
void bench_value(uint8_t *p, size_t n, uint64_t i);

/* ---- a watch that calls for each change */

struct bench_watch {
	struct bench *b;
	struct store_watch *watch;
	struct store_next next;
	bool ready; /* nothing after this is missed */
	bool stopped;
	void (*change)(struct bench_watch *w, const struct store_change *c);
	void *data;
};

/* Returns when it is ready. */
void bench_watch_open(struct bench_watch *w, struct bench *b, struct store *st);
void bench_watch_close(struct bench_watch *w);

/* ---- HTTP on the bench's loop, with the Consul backend's client */

struct http_client;

/* To "127.0.0.1:8500". */
void bench_http_open(struct http_client *c, struct bench *b, const char *host);
/* PRE: no call is under way. */
void bench_http_close(struct http_client *c, struct bench *b);

/* ---- the commands */

int bench_fill(struct bench *b, const struct bench_args *a, bool guarded);
int bench_limit(struct bench *b, const struct bench_args *a);
int bench_time(const struct bench_args *a);
int bench_arrive(struct bench *b, const struct bench_args *a);
int bench_lag(struct bench *b, const struct bench_args *a);
int bench_stream(struct bench *b, const struct bench_args *a);
int bench_probe(struct bench *b, const struct bench_args *a);
int bench_read(struct bench *b, const struct bench_args *a);
int bench_zkread(const struct bench_args *a);
int bench_hold(struct bench *b, const struct bench_args *a);
int bench_zkbare(const struct bench_args *a);
int bench_consulbare(struct bench *b, const struct bench_args *a);
int bench_naive(const struct bench_args *a);
int bench_churn(struct bench *b, const struct bench_args *a);

#endif /* KV_BENCH_H */
