/* place.h: one end of a route in tests with real stores: an etcd, a ZooKeeper
 * or a Consul server, or a file, as a person has it at hand: with ways to read
 * and to write that are not the agent's, a capture of all that happened below a
 * prefix that is not the product's own watch, and the server's life.
 *
 *   place_open -> write, get, each ... capture, kill, wipe ... -> replay
 *   -> free
 *
 *             read and written by        recorded by
 *   etcd      its JSON gateway           etcdctl watch
 *   sqlite    libsqlite3                 triggers of the test's own
 *   ZooKeeper libzookeeper               the server: its transaction log
 *   Consul    its HTTP interface         nothing: a replay gives what there is
 *   dir       plain file calls           likewise
 *
 * Keys are as stored, prefix included, with a slash in front also for Consul.
 * Whatever fails ends the test.
 */
#ifndef KV_TEST_PLACE_H
#define KV_TEST_PLACE_H

#include "tests/fixtures/consul_server.h"
#include "tests/fixtures/etcd_server.h"
#include "tests/fixtures/zk_server.h"

enum place_kind {
	PLACE_SQLITE,
	PLACE_ETCD,
	PLACE_ZK,
	PLACE_CONSUL,
	PLACE_DIR,
	PLACES
};

#define PLACE_URI_MAX (TEMP_PATH_MAX + 64)

struct place;

struct place_op {
	const char *key;   /* as stored, prefix included */
	const char *value; /* NULL: delete */
	size_t n;
};

/* A key below a prefix, its name relative to it. `value` NULL, in a capture: it
 * was deleted. */
typedef void (*place_each_fn)(void *ctx, const char *name, const char *value,
			      size_t n);

/* "sqlite", "etcd", "zk", "consul", "dir"; PLACES: no such kind. */
const char *place_name(enum place_kind kind);
enum place_kind place_named(const char *name);
/* NULL: the servers for it are there. Else why not. */
const char *place_missing(enum place_kind kind);
/* Does its history tell of a delete that happened while nobody looked? */
bool place_tells_past(enum place_kind kind);
/* Is there a server that can be killed? A file has none. */
bool place_has_server(enum place_kind kind);

/* Started. `killed`: the test will kill the server, so it has to keep what it
 * acknowledged. Consul runs with ACLs, default deny; its URIs name the
 * environment's KVTEST_ROOT, which is set here. */
struct place *place_open(enum place_kind kind, const char *tag, bool killed);
void place_free(struct place *p);
enum place_kind place_kind(const struct place *p);

void place_uri(const struct place *p, const char *prefix,
	       char buf[PLACE_URI_MAX]);
/* Consul's URIs have a token, and the other servers ask for no login. So this
 * adds acls=open to the URI of such a target. */
void place_accept_open(enum place_kind source, enum place_kind target,
		       char uri[PLACE_URI_MAX]);
/* Of a server: the port that its URIs name; and the same URI by way of another
 * one, such as that of a line (tcp_proxy.h). */
int place_port(const struct place *p);
void place_uri_by(const struct place *p, int port, const char *prefix,
		  char buf[PLACE_URI_MAX]);

/* One transaction, done when it returns (Consul: one for each 64). At most 128
 * operations. */
void place_write(struct place *p, const struct place_op *ops, size_t n);
/* All below the prefix is deleted at once. */
void place_clear(struct place *p, const char *prefix);

/* The value, NUL-terminated; free it. NULL: there is no such key. */
char *place_get(struct place *p, const char *key, size_t *n);
/* Every key below the prefix, in no order. */
void place_each(struct place *p, const char *prefix, place_each_fn each,
		void *ctx);
/* Is there any? Quickly told. */
bool place_any(struct place *p, const char *prefix);

/* Records what happens below the prefix from now on. One capture at a time. */
void place_capture(struct place *p, const char *prefix);
/* Hands out the capture up to now in its order, and ends it. */
void place_replay(struct place *p, place_each_fn each, void *ctx);

/* A server: kill -9, and start it again where it was, healthy. */
void place_kill(struct place *p);
void place_restart(struct place *p);
/* A server stands still and holds its connections; a file is locked against
 * every other writer. */
void place_freeze(struct place *p);
void place_thaw(struct place *p);

/* Forgets history before now, where there is one that tells the past. */
void place_compact(struct place *p);
/* Another, empty store at the same place. */
void place_wipe(struct place *p);
/* Keeps a copy of all as of now; puts it back in place. */
void place_backup(struct place *p);
void place_restore(struct place *p);

/* The servers behind it, for what only one kind has; NULL for others. */
struct consul_server *place_consul(struct place *p);
struct etcd_server *place_etcd(struct place *p);
struct zk_server *place_zk(struct place *p);

#endif /* KV_TEST_PLACE_H */
