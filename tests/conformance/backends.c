/* backends.c: the table of backends under test. A new backend is a new row; the
 * assertions stay the same. */
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "store/consul/consul.h"
#include "store/dir/dir.h"
#include "store/etcd/etcd.h"
#include "store/sqlite/sqlite.h"
#include "tests/conformance/backend_zk.h"
#include "tests/conformance/suite.h"
#include "tests/fixtures/consul_server.h"
#include "tests/fixtures/etcd_server.h"

/* ---- sqlite: one file a test ---------------------------------------------*/

struct sqlite_env {
	char dir[TEMP_PATH_MAX];
};

static void *sqlite_set_up(void)
{
	struct sqlite_env *e = calloc(1, sizeof *e);

	if (e != NULL) {
		temp_dir(e->dir, "sqlite");
	}
	return e;
}

static void sqlite_tear_down(void *env)
{
	struct sqlite_env *e = env;

	temp_remove(e->dir);
	free(e);
}

static void sqlite_file(const struct sqlite_env *e, unsigned fresh,
			const char *tail, char *buf, size_t cap)
{
	(void)snprintf(buf, cap, "%s/t%u.db%s", e->dir, fresh, tail);
}

static void sqlite_uri(void *env, unsigned fresh, const char *prefix, char *buf,
		       size_t cap)
{
	char file[TEMP_PATH_MAX + 32];

	sqlite_file(env, fresh, "", file, sizeof file);
	(void)snprintf(buf, cap, "sqlite:%s%s%s", file,
		       *prefix == '\0' ? "" : "?prefix=", prefix);
}

static void sqlite_nobody(void *env, char *buf, size_t cap)
{
	sqlite_uri(env, 999999, "/p", buf, cap);
}

/* As a person would: keeps next to nothing of the log while a key comes and
 * goes elsewhere, which trims it. */
static void sqlite_forget(void *env, unsigned fresh)
{
	static const char sql[] =
	    "BEGIN IMMEDIATE;"
	    "UPDATE kv_meta SET keep = 1;"
	    "INSERT INTO kv(key, value) VALUES('/elsewhere', '');"
	    "DELETE FROM kv WHERE key = '/elsewhere';"
	    "UPDATE kv_meta SET keep = 1000000;"
	    "COMMIT";
	char file[TEMP_PATH_MAX + 32];
	char *why = NULL;
	sqlite3 *h = NULL;

	sqlite_file(env, fresh, "", file, sizeof file);
	if (sqlite3_open(file, &h) != SQLITE_OK ||
	    sqlite3_busy_timeout(h, 10000) != SQLITE_OK ||
	    sqlite3_exec(h, sql, NULL, NULL, &why) != SQLITE_OK) {
		print_error("%s: %s\n", file, why == NULL ? "?" : why);
		abort();
	}
	(void)sqlite3_close(h);
}

static void sqlite_wipe(void *env, unsigned fresh)
{
	static const char *const tails[] = {"", "-wal", "-shm", "-journal"};
	char file[TEMP_PATH_MAX + 32];

	for (size_t i = 0; i < KV_COUNT(tails); i++) {
		sqlite_file(env, fresh, tails[i], file, sizeof file);
		(void)unlink(file);
	}
}

static enum harm_effect sqlite_harm(void *env, unsigned fresh, const char *key,
				    enum harm how)
{
	static const char *const sql[] = {
	    [HARM_DELETE] = "DELETE FROM kv_hold WHERE key = CAST(?1 AS BLOB)",
	    [HARM_WRITE] = "UPDATE kv_hold SET token = 1, until_ms = 0 "
			   "WHERE key = CAST(?1 AS BLOB)",
	    [HARM_REPLACE] = "UPDATE kv_hold SET token = token + 1, "
			     "until_ms = until_ms - 59000 "
			     "WHERE key = CAST(?1 AS BLOB)"};
	char file[TEMP_PATH_MAX + 32];
	sqlite3_stmt *s = NULL;
	sqlite3 *h = NULL;

	if (how == HARM_END) {
		return HARM_CANNOT_BE;
	}
	sqlite_file(env, fresh, "", file, sizeof file);
	assert_int_equal(sqlite3_open(file, &h), SQLITE_OK);
	(void)sqlite3_busy_timeout(h, 10000);
	assert_int_equal(sqlite3_prepare_v2(h, sql[how], -1, &s, NULL),
			 SQLITE_OK);
	(void)sqlite3_bind_text(s, 1, key, -1, SQLITE_STATIC);
	assert_int_equal(sqlite3_step(s), SQLITE_DONE);
	assert_int_equal(sqlite3_changes(h), 1);
	(void)sqlite3_finalize(s);
	(void)sqlite3_close(h);
	return HARM_LOSES;
}

static const struct backend sqlite_backend = {
    .name = "sqlite",
    .ops = &store_sqlite_ops,
    .set_up = sqlite_set_up,
    .tear_down = sqlite_tear_down,
    .uri = sqlite_uri,
    .uri_nobody = sqlite_nobody,
    .forget = sqlite_forget,
    .wipe = sqlite_wipe,
    .harm = sqlite_harm,
};

static void sqlite_history_uri(void *env, unsigned fresh, const char *prefix,
			       char *buf, size_t cap)
{
	size_t n;

	sqlite_uri(env, fresh, prefix, buf, cap);
	n = strlen(buf);
	/* So short that some tests run while it is pruned. */
	(void)snprintf(buf + n, cap - n, "%chistory=1s",
		       *prefix == '\0' ? '?' : '&');
}

static const struct backend sqlite_history_backend = {
    .name = "sqlite_history",
    .ops = &store_sqlite_ops,
    .set_up = sqlite_set_up,
    .tear_down = sqlite_tear_down,
    .uri = sqlite_history_uri,
    .uri_nobody = sqlite_nobody,
    .forget = sqlite_forget,
    .wipe = sqlite_wipe,
    .harm = sqlite_harm,
};

/* ---- dir: one folder a test, in a temporary one as for sqlite ------------ */

static void dir_uri(void *env, unsigned fresh, const char *prefix, char *buf,
		    size_t cap)
{
	const struct sqlite_env *e = env;

	(void)snprintf(buf, cap, "dir:%s/%u?quiet=5%s%s", e->dir, fresh,
		       *prefix == '\0' ? "" : "&prefix=", prefix);
}

static void dir_nobody(void *env, char *buf, size_t cap)
{
	dir_uri(env, 999999, "/p", buf, cap);
}

static const struct backend dir_backend = {
    .name = "dir",
    .ops = &store_dir_ops,
    .set_up = sqlite_set_up,
    .tear_down = sqlite_tear_down,
    .uri = dir_uri,
    .uri_nobody = dir_nobody,
    .short_segments = true,
};

/* ---- etcd: a shared server, one prefix a test ----------------------------*/

struct etcd_env {
	struct etcd_server *server;
	bool tls;
	bool auth;
	unsigned nodes;
};

static const char *etcd_missing(void)
{
	return etcd_server_available() ? NULL : "no etcd and etcdctl to start";
}

static void *etcd_start(const struct etcd_options *o)
{
	struct etcd_env *e = calloc(1, sizeof *e);

	if (e != NULL) {
		e->server = etcd_server_start(o);
		e->tls = o->tls;
		e->auth = o->auth;
		e->nodes = KV_MAX(o->nodes, 1);
	}
	if (o->auth) {
		(void)setenv("KVTEST_ETCD_PASSWORD", "mpw", 1);
	}
	return e;
}

static void *etcd_set_up(void)
{
	return etcd_start(&(struct etcd_options){.nodes = 1});
}

static const char *etcd35_missing(void)
{
	return etcd_server_missing(ETCD_3_5);
}

static void *etcd35_set_up(void)
{
	return etcd_start(&(struct etcd_options){.release = ETCD_3_5});
}

/* Its client has a certificate, and so may have a user. Loose writes are then
 * plain transactions if the server takes large ones. */
static void *etcds_set_up(void)
{
	static const char *const large_txns[] = {"--max-txn-ops=4096", NULL};

	return etcd_start(&(struct etcd_options){
	    .tls = true, .client_cert = true, .more = large_txns});
}

static void *etcd_auth_set_up(void)
{
	return etcd_start(&(struct etcd_options){.auth = true});
}

static void *etcd_proxy_set_up(void)
{
	return etcd_start(&(struct etcd_options){.proxy = true});
}

static void *etcd3_set_up(void)
{
	return etcd_start(&(struct etcd_options){.nodes = 3});
}

static void etcd_tear_down(void *env)
{
	struct etcd_env *e = env;

	etcd_server_free(e->server);
	free(e);
}

static void etcd_uri(void *env, unsigned fresh, const char *prefix, char *buf,
		     size_t cap)
{
	struct etcd_env *e = env;
	const char *dir = etcd_server_dir(e->server);
	char path[256];
	int n;

	(void)snprintf(path, sizeof path, "%s/t%u%s", e->auth ? "/m" : "",
		       fresh, prefix);
	n = snprintf(buf, cap, "%s://%s%s", e->tls ? "etcds" : "etcd",
		     etcd_server_endpoints_for(e->server, path), path);
	if (e->tls) {
		(void)snprintf(buf + n, cap - (size_t)n,
			       "?ca=%s/certs/ca.pem&cert=%s/certs/client.pem"
			       "&key=%s/certs/client.key&max_txn_ops=4096",
			       dir, dir, dir);
	} else if (e->auth) {
		(void)snprintf(buf + n, cap - (size_t)n,
			       "?user=m&password=env:KVTEST_ETCD_PASSWORD");
	}
}

/* etcd grants ranges: those before and behind what is shut. */
static void etcd_uri_part(void *env, unsigned fresh, const char *prefix,
			  char *buf, size_t cap)
{
	struct etcd_env *e = env;
	const char *const ends[][2] = {{"/", "/shut"}, {"/shuu", "0"}};
	char name[16], user[32], from[64], to[64];
	int failed = 0;

	(void)snprintf(name, sizeof name, "p%u", fresh);
	(void)snprintf(user, sizeof user, "%s:ppw", name);
	failed |= etcd_server_ctl(e->server, NULL, "user", "add", user, NULL) |
		  etcd_server_ctl(e->server, NULL, "role", "add", name, NULL) |
		  etcd_server_ctl(e->server, NULL, "user", "grant-role", name,
				  name, NULL);
	for (size_t i = 0; i < KV_COUNT(ends); i++) {
		(void)snprintf(from, sizeof from, "/m/t%u%s%s", fresh, prefix,
			       ends[i][0]);
		(void)snprintf(to, sizeof to, "/m/t%u%s%s", fresh, prefix,
			       ends[i][1]);
		failed |=
		    etcd_server_ctl(e->server, NULL, "role", "grant-permission",
				    name, "read", from, to, NULL);
	}
	assert_int_equal(failed, 0);
	(void)setenv("KVTEST_ETCD_PART", "ppw", 1);
	(void)snprintf(buf, cap,
		       "etcd://%s/m/t%u%s?user=%s&password=env:"
		       "KVTEST_ETCD_PART",
		       etcd_server_endpoints(e->server), fresh, prefix, name);
}

static void etcd_uri_no_notes(void *env, unsigned fresh, const char *prefix,
			      char *buf, size_t cap)
{
	struct etcd_env *e = env;
	char role[16], tree[64], meta[64];

	etcd_uri_part(env, fresh, prefix, buf, cap);
	(void)snprintf(role, sizeof role, "p%u", fresh);
	(void)snprintf(tree, sizeof tree, "/m/t%u%s/", fresh, prefix);
	(void)snprintf(meta, sizeof meta, "/m/t%u/meta/", fresh);
	assert_int_equal(
	    etcd_server_ctl(e->server, NULL, "role", "grant-permission",
			    "--prefix", role, "readwrite", tree, NULL) |
		etcd_server_ctl(e->server, NULL, "role", "grant-permission",
				"--prefix", role, "read", meta, NULL),
	    0);
}

static void etcd_lose_part(void *env, unsigned fresh)
{
	struct etcd_env *e = env;
	char name[16];

	(void)snprintf(name, sizeof name, "p%u", fresh);
	assert_int_equal(
	    etcd_server_ctl(e->server, NULL, "user", "delete", name, NULL), 0);
}

static void etcd_nobody(void *env, char *buf, size_t cap)
{
	int port;

	(void)env;
	temp_ports(&port, 1);
	(void)snprintf(buf, cap, "etcd://127.0.0.1:%d/p", port);
}

static void etcd_forget(void *env, unsigned fresh)
{
	struct etcd_env *e = env;

	(void)fresh;
	etcd_server_compact(e->server);
}

static void etcd_wipe(void *env, unsigned fresh)
{
	struct etcd_env *e = env;

	(void)fresh;
	etcd_server_wipe(e->server, NULL);
}

static void etcd_kill(void *env)
{
	struct etcd_env *e = env;

	for (unsigned i = 0; i < e->nodes; i++) {
		etcd_server_kill(e->server, i);
	}
}

static void etcd_again(void *env)
{
	struct etcd_env *e = env;

	for (unsigned i = 0; i < e->nodes; i++) {
		if (!etcd_server_running(e->server, i)) {
			etcd_server_restart(e->server, i);
		}
	}
	etcd_server_healthy(e->server);
}

static void etcd_freeze(void *env)
{
	struct etcd_env *e = env;

	for (unsigned i = 0; i < e->nodes; i++) {
		etcd_server_freeze(e->server, i);
	}
}

static void etcd_thaw(void *env)
{
	struct etcd_env *e = env;

	for (unsigned i = 0; i < e->nodes; i++) {
		etcd_server_thaw(e->server, i);
	}
}

/* To the key that holds the lock, and is named after its lease. */
static void etcd_harm_to(struct etcd_server *s, char *name, enum harm how)
{
	char *out = NULL, lease[64], *id;

	switch (how) {
	case HARM_DELETE:
		assert_int_equal(etcd_server_ctl(s, NULL, "del", name, NULL),
				 0);
		break;
	case HARM_WRITE:
		assert_int_equal(
		    etcd_server_ctl(s, NULL, "put", name, "x", NULL), 0);
		break;
	case HARM_END:
		id = strrchr(name, '/') + 1;
		assert_int_equal(
		    etcd_server_ctl(s, NULL, "lease", "revoke", id, NULL), 0);
		break;
	case HARM_REPLACE: /* "lease 694d... granted with TTL(60s)" */
		assert_int_equal(
		    etcd_server_ctl(s, &out, "lease", "grant", "60", NULL), 0);
		assert_int_equal(sscanf(out, "lease %40s", lease + 8), 1);
		(void)memcpy(lease, "--lease=", 8);
		assert_int_equal(
		    etcd_server_ctl(s, NULL, "put", lease, name, "x", NULL), 0);
		break;
	case HARM_WIPE:
		break;
	}
	free(out);
}

static enum harm_effect etcd_harm(void *env, unsigned fresh, const char *key,
				  enum harm how)
{
	struct etcd_env *e = env;
	char dir[256], *name = NULL;

	(void)snprintf(dir, sizeof dir, "/t%u%s/_lock/", fresh, key);
	assert_int_equal(etcd_server_ctl(e->server, &name, "get", "--prefix",
					 "--keys-only", "--sort-by=CREATE",
					 "--order=DESCEND", dir, NULL),
			 0);
	name[strcspn(name, "\n")] = '\0';
	assert_true(strlen(name) > strlen(dir));
	etcd_harm_to(e->server, name, how);
	free(name);
	return HARM_LOSES;
}

#define ETCD_ROW(row_name, why, how, ...) \
	{.name = (row_name),              \
	 .ops = &store_etcd_ops,          \
	 .missing = (why),                \
	 .set_up = (how),                 \
	 .tear_down = etcd_tear_down,     \
	 .uri = etcd_uri,                 \
	 .uri_nobody = etcd_nobody,       \
	 .forget = etcd_forget,           \
	 .wipe = etcd_wipe,               \
	 .kill = etcd_kill,               \
	 .start = etcd_again,             \
	 .harm = etcd_harm,               \
	 .freeze = etcd_freeze,           \
	 .thaw = etcd_thaw,               \
	 .scan_at = true,                 \
	 .every_change = true,            \
	 .network = true,                 \
	 .takes = 1531904,                \
	 __VA_ARGS__}

static const struct backend etcd_backend =
    ETCD_ROW("etcd", etcd_missing, etcd_set_up);
/* The plain and the TLS port are different HTTP/2 servers inside etcd. */
static const struct backend etcds_backend =
    ETCD_ROW("etcds", etcd_missing, etcds_set_up);
static const struct backend etcd_auth_backend = ETCD_ROW(
    "etcd_auth", etcd_missing, etcd_auth_set_up, .uri_part = etcd_uri_part,
    .lose_part = etcd_lose_part, .uri_no_notes = etcd_uri_no_notes);
static const struct backend etcd3_backend =
    ETCD_ROW("etcd3", etcd_missing, etcd3_set_up);
static const struct backend etcd_proxy_backend =
    ETCD_ROW("etcd_proxy", etcd_missing, etcd_proxy_set_up, .proxied = true);
static const struct backend etcd35_backend =
    ETCD_ROW("etcd35", etcd35_missing, etcd35_set_up);

/* ---- consul: a shared server, one prefix a test --------------------------*/

struct consul_env {
	struct consul_server *server;
	bool tls;
	bool acl;
};

static const char *consul_missing(void)
{
	return consul_server_program() != NULL
		   ? NULL
		   : "no consul (tests/run.sh downloads it)";
}

static void *consul_start(const struct consul_options *o)
{
	struct consul_env *e = calloc(1, sizeof *e);

	if (e != NULL) {
		e->server = consul_server_start(o);
		e->tls = o->tls;
		e->acl = o->acl;
	}
	if (e != NULL && o->acl) {
		(void)setenv("KVTEST_CONSUL_TOKEN",
			     consul_server_token(e->server,
						 "key_prefix \"m/\" { "
						 "policy = \"write\" } "
						 "session_prefix \"\" { "
						 "policy = \"write\" }"),
			     1);
	}
	return e;
}

static void *consul_set_up(void)
{
	return consul_start(&(struct consul_options){0});
}

static void *consuls_set_up(void)
{
	return consul_start(&(struct consul_options){.tls = true});
}

static void *consul_acl_set_up(void)
{
	return consul_start(&(struct consul_options){.acl = true});
}

static void consul_tear_down(void *env)
{
	struct consul_env *e = env;

	consul_server_free(e->server);
	free(e);
}

static void consul_uri(void *env, unsigned fresh, const char *prefix, char *buf,
		       size_t cap)
{
	struct consul_env *e = env;
	const char *dir = consul_server_dir(e->server);
	int n = snprintf(buf, cap, "%s://127.0.0.1:%d%s/t%u%s",
			 e->tls ? "consuls" : "consul",
			 e->tls ? consul_server_tls_port(e->server)
				: consul_server_port(e->server),
			 e->acl ? "/m" : "", fresh, prefix);

	if (e->tls) {
		(void)snprintf(buf + n, cap - (size_t)n,
			       "?ca=%s/certs/ca.pem&cert=%s/certs/client.pem"
			       "&key=%s/certs/client.key&timeout_ms=120s",
			       dir, dir, dir);
	} else if (e->acl) {
		(void)snprintf(buf + n, cap - (size_t)n,
			       "?token=env:KVTEST_CONSUL_TOKEN");
	}
}

static void consul_uri_with(struct consul_env *e, const char *rules,
			    unsigned fresh, const char *prefix, char *buf,
			    size_t cap)
{
	(void)setenv("KVTEST_CONSUL_PART",
		     consul_server_token(e->server, rules), 1);
	(void)snprintf(buf, cap,
		       "consul://127.0.0.1:%d/m/t%u%s?token=env:"
		       "KVTEST_CONSUL_PART",
		       consul_server_port(e->server), fresh, prefix);
}

static void consul_uri_part(void *env, unsigned fresh, const char *prefix,
			    char *buf, size_t cap)
{
	char rules[256];

	(void)snprintf(rules, sizeof rules,
		       "key_prefix \"m/t%u%s/\" { policy = \"read\" } "
		       "key_prefix \"m/t%u%s/shut\" { policy = \"deny\" }",
		       fresh, prefix, fresh, prefix);
	consul_uri_with(env, rules, fresh, prefix, buf, cap);
}

static void consul_uri_no_notes(void *env, unsigned fresh, const char *prefix,
				char *buf, size_t cap)
{
	char rules[256];

	(void)snprintf(rules, sizeof rules,
		       "key_prefix \"m/t%u%s/\" { policy = \"write\" } "
		       "key_prefix \"m/t%u/meta/\" { policy = \"read\" }",
		       fresh, prefix, fresh);
	consul_uri_with(env, rules, fresh, prefix, buf, cap);
}

static void consul_lose_part(void *env, unsigned fresh)
{
	struct consul_env *e = env;

	(void)fresh;
	consul_server_revoke(e->server);
}

static void consul_nobody(void *env, char *buf, size_t cap)
{
	int port;

	(void)env;
	temp_ports(&port, 1);
	(void)snprintf(buf, cap, "consul://127.0.0.1:%d/p", port);
}

static void consul_wipe(void *env, unsigned fresh)
{
	struct consul_env *e = env;

	(void)fresh;
	consul_server_wipe(e->server);
}

static void consul_kill(void *env)
{
	struct consul_env *e = env;

	consul_server_kill(e->server);
}

static void consul_again(void *env)
{
	struct consul_env *e = env;

	if (!consul_server_running(e->server)) {
		consul_server_restart(e->server);
	}
}

static void consul_freeze(void *env)
{
	struct consul_env *e = env;

	consul_server_freeze(e->server);
}

static void consul_thaw(void *env)
{
	struct consul_env *e = env;

	consul_server_thaw(e->server);
}

static void consul_done(struct consul_env *e, const char *method,
			const char *path, const char *body)
{
	assert_int_equal(
	    consul_server_call(e->server, method, path, body, NULL), 200);
}

/* The key that holds the lock is named after its session, behind the last
 * slash.
 */
static enum harm_effect consul_harm(void *env, unsigned fresh, const char *key,
				    enum harm how)
{
	struct consul_env *e = env;
	char path[512], more[600], *out = NULL, *id;

	(void)snprintf(path, sizeof path, "/v1/kv/t%u%s/_lock/?keys", fresh,
		       key);
	assert_int_equal(consul_server_call(e->server, "GET", path, NULL, &out),
			 200);
	id = strrchr(out, '/') + 1;
	id[36] = '\0';
	(void)snprintf(path, sizeof path, "/v1/kv/t%u%s/_lock/%s", fresh, key,
		       id);
	if (how == HARM_END) {
		(void)snprintf(path, sizeof path, "/v1/session/destroy/%s", id);
		consul_done(e, "PUT", path, NULL);
	} else if (how == HARM_WRITE) {
		consul_done(e, "PUT", path, "x");
	} else {
		consul_done(e, "DELETE", path, NULL);
	}
	free(out);
	if (how == HARM_REPLACE) {
		assert_int_equal(consul_server_call(e->server, "PUT",
						    "/v1/session/create", "{}",
						    &out),
				 200);
		id = strchr(strstr(out, "ID"), ':') + 1;
		id += strspn(id, " \"");
		id[36] = '\0';
		(void)snprintf(more, sizeof more, "%s?acquire=%s", path, id);
		consul_done(e, "PUT", more, "x");
		free(out);
	}
	return HARM_LOSES;
}

#define CONSUL_ROW(row_name, how, ...)  \
	{.name = (row_name),            \
	 .ops = &store_consul_ops,      \
	 .missing = consul_missing,     \
	 .set_up = (how),               \
	 .tear_down = consul_tear_down, \
	 .uri = consul_uri,             \
	 .uri_nobody = consul_nobody,   \
	 .wipe = consul_wipe,           \
	 .kill = consul_kill,           \
	 .start = consul_again,         \
	 .harm = consul_harm,           \
	 .freeze = consul_freeze,       \
	 .thaw = consul_thaw,           \
	 .network = true,               \
	 .equal_is_none = true,         \
	 .takes = 524288,               \
	 __VA_ARGS__}

static const struct backend consul_backend =
    CONSUL_ROW("consul", consul_set_up);
static const struct backend consuls_backend =
    CONSUL_ROW("consuls", consuls_set_up);
static const struct backend consul_acl_backend = CONSUL_ROW(
    "consul_acl", consul_acl_set_up, .uri_part = consul_uri_part,
    .lose_part = consul_lose_part, .uri_no_notes = consul_uri_no_notes);

const struct backend *const suite_backends[] = {
    &sqlite_backend,	 &dir_backend,	      &etcd_backend,
    &etcds_backend,	 &etcd_auth_backend,  &etcd3_backend,
    &etcd35_backend,	 &zk_backend,	      &zk_general_backend,
    &zk34_backend,	 &zk_digest_backend,  &zk3_backend,
    &zk39_backend,	 &zks_backend,	      &consul_backend,
    &consuls_backend,	 &consul_acl_backend, &sqlite_history_backend,
    &etcd_proxy_backend,
};
const size_t suite_n_backends = KV_COUNT(suite_backends);
