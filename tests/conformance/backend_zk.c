/* backend_zk.c: runs the conformance suite against ZooKeeper. Each test has
 * its own subtree on a shared server. */
#include "tests/conformance/backend_zk.h"

#include <stdio.h>
#include <stdlib.h>

#include "store/zookeeper/zookeeper.h"
#include "tests/fixtures/zk_hand.h"
#include "tests/fixtures/zk_server.h"

#define CREDENTIALS "m:mpw"

struct zk_env {
	struct zk_server *server;
	const char *under;   /* the subtree of all tests */
	const char *options; /* of the URI, with '?' */
	bool tls;
};

static const char *zk_missing(void)
{
	return zk_server_missing(false);
}

static const char *zk34_missing(void)
{
	return zk_server_missing(true);
}

static void *start(const struct zk_options *o, const char *options)
{
	struct zk_env *e = calloc(1, sizeof *e);

	if (e != NULL) {
		e->server = zk_server_start(o);
		e->under = "";
		e->options = options;
	}
	return e;
}

static void *zk_set_up(void)
{
	return start(&(struct zk_options){.nodes = 1}, "");
}

static void *zk_general_set_up(void)
{
	return start(&(struct zk_options){.nodes = 1}, "?reader=general");
}

static void *zk3_set_up(void)
{
	return start(&(struct zk_options){.nodes = 3}, "");
}

static void *zk34_set_up(void)
{
	return start(&(struct zk_options){.old = true}, "");
}

static void *zk39_set_up(void)
{
	return start(&(struct zk_options){.next = true}, "");
}

/* Writes go over another client than in the rows above. The znode at the top is
 * for the user of SASL alone. */
static void *zks_set_up(void)
{
	struct zk_env *e = start(
	    &(struct zk_options){
		.nodes = 3, .tls = true, .client_cert = true, .sasl = true},
	    "?reader=general&sasl=digest-md5&user=m&"
	    "password=env:KVTEST_ZK_SASL");
	char scheme[] = "sasl", id[] = "m";
	zhandle_t *zh;

	if (e == NULL) {
		return NULL;
	}
	(void)setenv("KVTEST_ZK_SASL", "mpw", 1);
	zh = zk_hand_open(zk_server_endpoints(e->server), 10000);
	zk_hand_put(zh, "/m", NULL, 0);
	zk_hand_give(zh, "/m", scheme, id);
	zk_hand_close(zh);
	e->tls = true;
	e->under = "/m";
	return e;
}

/* Below a znode that nobody else may touch. */
static void *zk_digest_set_up(void)
{
	struct zk_env *e = start(&(struct zk_options){.nodes = 1},
				 "?digest=env:KVTEST_ZK_DIGEST");
	zhandle_t *zh;

	if (e == NULL) {
		return NULL;
	}
	(void)setenv("KVTEST_ZK_DIGEST", CREDENTIALS, 1);
	zh = zk_hand_open(zk_server_endpoints(e->server), 10000);
	zk_hand_auth(zh, CREDENTIALS);
	zk_hand_put(zh, "/m/closed", NULL, 0);
	zk_hand_close_off(zh, "/m/closed");
	zk_hand_close(zh);
	e->under = "/m/closed";
	return e;
}

static void zk_tear_down(void *env)
{
	struct zk_env *e = env;

	zk_server_free(e->server);
	free(e);
}

static void zk_uri(void *env, unsigned fresh, const char *prefix, char *buf,
		   size_t cap)
{
	struct zk_env *e = env;
	const char *dir = zk_server_dir(e->server);
	int n = snprintf(buf, cap, "%s://%s%s/t%u%s%s", e->tls ? "zks" : "zk",
			 e->tls ? zk_server_tls_endpoints(e->server)
				: zk_server_endpoints(e->server),
			 e->under, fresh, prefix, e->options);

	if (e->tls) {
		(void)snprintf(buf + n, cap - (size_t)n,
			       "&ca=%s/certs/ca.pem&cert=%s/certs/client.pem"
			       "&key=%s/certs/client.key",
			       dir, dir, dir);
	}
}

static void zk_uri_no_notes(void *env, unsigned fresh, const char *prefix,
			    char *buf, size_t cap)
{
	struct zk_env *e = env;
	char path[128];
	zhandle_t *zh;

	need(e->under[0] == '\0', "tree that is open to all");
	zh = zk_hand_open(zk_server_endpoints(e->server), 10000);
	(void)snprintf(path, sizeof path, "/t%u/meta/log", fresh);
	zk_hand_auth(zh, "other:opw");
	zk_hand_put(zh, path, NULL, 0);
	zk_hand_leave(zh, path, "r");
	zk_hand_close(zh);
	zk_uri(env, fresh, prefix, buf, cap);
}

static void zk_nobody(void *env, char *buf, size_t cap)
{
	int port;

	(void)env;
	temp_ports(&port, 1);
	(void)snprintf(buf, cap, "zk://127.0.0.1:%d/p", port);
}

static void zk_wipe(void *env, unsigned fresh)
{
	struct zk_env *e = env;

	(void)fresh;
	zk_server_wipe(e->server);
}

static void zk_kill(void *env)
{
	struct zk_env *e = env;

	for (unsigned i = 0; i < zk_server_count(e->server); i++) {
		zk_server_kill(e->server, i);
	}
}

static void zk_again(void *env)
{
	struct zk_env *e = env;

	for (unsigned i = 0; i < zk_server_count(e->server); i++) {
		if (!zk_server_running(e->server, i)) {
			zk_server_restart(e->server, i);
		}
	}
	zk_server_ready(e->server);
}

static void zk_freeze(void *env)
{
	struct zk_env *e = env;

	for (unsigned i = 0; i < zk_server_count(e->server); i++) {
		zk_server_freeze(e->server, i);
	}
}

static void zk_thaw(void *env)
{
	struct zk_env *e = env;

	for (unsigned i = 0; i < zk_server_count(e->server); i++) {
		zk_server_thaw(e->server, i);
	}
}

struct contender {
	char path[512];
};

static void find_contender(void *ctx, const char *path,
			   const char *data KV_UNUSED, int n KV_UNUSED,
			   const struct Stat *st)
{
	struct contender *c = ctx;

	if (st->ephemeralOwner != 0) {
		(void)snprintf(c->path, sizeof c->path, "%s", path);
	}
}

/* The one ephemeral znode below the lock's key. What it holds does not matter.
 * Whoever makes another one in its place has the lock, for a moment. */
static enum harm_effect zk_harm(void *env, unsigned fresh, const char *key,
				enum harm how)
{
	struct contender c = {0};
	struct zk_env *e = env;
	char path[512];
	zhandle_t *zh;

	if (how == HARM_END) {
		return HARM_CANNOT_BE;
	}
	zh = zk_hand_open(zk_server_endpoints(e->server), 10000);
	zk_hand_auth(zh, CREDENTIALS);
	(void)snprintf(path, sizeof path, "%s/t%u%s", e->under, fresh, key);
	zk_hand_walk(zh, path, find_contender, &c);
	assert_true(c.path[0] != '\0');
	if (how == HARM_WRITE) {
		zk_hand_put_text(zh, c.path, "x");
	} else {
		assert_true(zk_hand_delete(zh, c.path));
	}
	if (how == HARM_REPLACE) {
		(void)zk_hand_make(zh, c.path, "x", 1, ZOO_EPHEMERAL);
	}
	zk_hand_close(zh);
	return how == HARM_WRITE ? HARM_STANDS : HARM_LOSES;
}

/* No scan of an old state, and of several changes of a key the last one: that
 * is all a ZooKeeper server tells. Its history is nothing that it could
 * forget. */
#define ZK_ROW(row_name, how, why, counts)   \
	{                                    \
	    .name = (row_name),              \
	    .ops = &store_zookeeper_ops,     \
	    .missing = (why),                \
	    .set_up = (how),                 \
	    .tear_down = zk_tear_down,       \
	    .uri = zk_uri,                   \
	    .uri_nobody = zk_nobody,         \
	    .wipe = zk_wipe,                 \
	    .kill = zk_kill,                 \
	    .start = zk_again,               \
	    .freeze = zk_freeze,             \
	    .thaw = zk_thaw,                 \
	    .harm = zk_harm,                 \
	    .network = true,                 \
	    .no_count = !(counts),           \
	    .uri_no_notes = zk_uri_no_notes, \
	}

const struct backend zk_backend = ZK_ROW("zk", zk_set_up, zk_missing, true);
const struct backend zk_general_backend =
    ZK_ROW("zk_general", zk_general_set_up, zk_missing, false);
const struct backend zks_backend = ZK_ROW("zks", zks_set_up, zk_missing, false);
const struct backend zk3_backend = ZK_ROW("zk3", zk3_set_up, zk_missing, true);
const struct backend zk34_backend =
    ZK_ROW("zk34", zk34_set_up, zk34_missing, false);
const struct backend zk_digest_backend =
    ZK_ROW("zk_digest", zk_digest_set_up, zk_missing, true);
const struct backend zk39_backend =
    ZK_ROW("zk39", zk39_set_up, zk_server_next_missing, true);
