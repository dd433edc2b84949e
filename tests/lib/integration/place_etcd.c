/* place_etcd.c: an etcd server, read and written through its JSON gateway; see
 * place.h.
 *
 *   etcd_server --http_hand--> txn, range, deleterange
 *              \--etcdctl watch--> a file, read by replay
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/fixtures/http_hand.h"
#include "tests/lib/integration/place_impl.h"

enum { CAPTURE_MS = 120000 };

struct place_etcd {
	struct etcd_server *server;
	struct http_hand *hand;
	pid_t watch; /* 0: none */
	char capture[TEMP_PATH_MAX + 32];
	unsigned captures;
	unsigned wipes;
	char backup[TEMP_PATH_MAX + 32];
};

static const char *etcd_missing(void)
{
	if (place_is_next()) {
		return etcd_server_missing(ETCD_3_5);
	}
	return etcd_server_available() ? NULL : "no etcd and etcdctl here";
}

static void etcd_start(struct place *p, const char *tag, bool killed)
{
	struct etcd_options o = {.fsync = killed,
				 .release =
				     place_is_next() ? ETCD_3_5 : ETCD_ANY,
				 .proxy = getenv("KVTEST_ETCD_PROXY") != NULL};
	struct place_etcd *e = calloc(1, sizeof *e);

	(void)tag;
	if (e == NULL) {
		abort();
	}
	p->own = e;
	e->server = etcd_server_start(&o);
	e->hand = http_hand_open();
	(void)snprintf(e->backup, sizeof e->backup, "%s/backup", p->dir);
}

static void etcd_end(struct place *p)
{
	struct place_etcd *e = p->own;

	if (e->watch > 0) {
		process_kill(e->watch);
	}
	http_hand_close(e->hand);
	etcd_server_free(e->server);
}

static void etcd_uri(const struct place *p, const char *prefix,
		     char buf[PLACE_URI_MAX])
{
	const struct place_etcd *e = p->own;

	(void)snprintf(buf, PLACE_URI_MAX, "etcd://%s%s",
		       etcd_server_endpoints_for(e->server, prefix), prefix);
}

/* ---- reading and writing --------------------------------------------------*/

/* Steals the request. */
static json_t *ask(struct place *p, const char *what, json_t *request)
{
	struct place_etcd *e = p->own;
	char *body = json_dumps(request, JSON_COMPACT);
	char url[160];
	char *text;
	json_t *answer;
	int code;

	(void)snprintf(url, sizeof url, "http://127.0.0.1:%d/v3/kv/%s",
		       etcd_server_port(e->server, 0), what);
	code = http_hand_call(e->hand, "POST", url, NULL, body, strlen(body),
			      &text, NULL);
	answer = json_loads(text, 0, NULL);
	if (code != 200 || answer == NULL) {
		place_give_up("etcd: %s: %d %s", what, code, text);
	}
	free(text);
	free(body);
	json_decref(request);
	return answer;
}

static void etcd_write(struct place *p, const struct place_op *ops, size_t n)
{
	json_t *all = json_array();

	for (size_t i = 0; i < n; i++) {
		const struct place_op *op = &ops[i];
		json_t *key = place_json_base64(op->key, strlen(op->key));
		json_t *one =
		    op->value == NULL
			? json_pack("{s:{s:o}}", "requestDeleteRange", "key",
				    key)
			: json_pack("{s:{s:o,s:o}}", "requestPut", "key", key,
				    "value",
				    place_json_base64(op->value, op->n));

		(void)json_array_append_new(all, one);
	}
	json_decref(ask(p, "txn", json_pack("{s:o}", "success", all)));
}

/* All keys that begin with the prefix and a slash; at most `limit`, 0: all. */
static json_t *range_below(const char *prefix, int limit)
{
	char from[128], to[128];
	int n = snprintf(from, sizeof from, "%s/", prefix);

	PRE(n > 0 && n < (int)sizeof from);
	(void)snprintf(to, sizeof to, "%s0", prefix); /* '0' follows '/' */
	return json_pack("{s:o,s:o,s:i}", "key",
			 place_json_base64(from, (size_t)n), "range_end",
			 place_json_base64(to, (size_t)n), "limit", limit);
}

static void etcd_clear(struct place *p, const char *prefix)
{
	json_t *range = range_below(prefix, 0);

	(void)json_object_del(range, "limit");
	json_decref(ask(p, "deleterange", range));
}

static char *etcd_get(struct place *p, const char *key, size_t *n)
{
	json_t *answer =
	    ask(p, "range",
		json_pack("{s:o}", "key", place_json_base64(key, strlen(key))));
	json_t *kv = json_array_get(json_object_get(answer, "kvs"), 0);
	char *value = kv == NULL ? NULL : place_json_bytes(kv, "value", n);

	json_decref(answer);
	return value;
}

static void etcd_each(struct place *p, const char *prefix, place_each_fn each,
		      void *ctx)
{
	json_t *answer = ask(p, "range", range_below(prefix, 0));
	json_t *kvs = json_object_get(answer, "kvs");
	json_t *kv;
	size_t i;

	json_array_foreach(kvs, i, kv)
	{
		size_t key_n, n;
		char *key = place_json_bytes(kv, "key", &key_n);
		char *value = place_json_bytes(kv, "value", &n);

		each(ctx, key + strlen(prefix), value, n);
		free(key);
		free(value);
	}
	json_decref(answer);
}

static bool etcd_any(struct place *p, const char *prefix)
{
	json_t *answer = ask(p, "range", range_below(prefix, 1));
	bool any = json_array_size(json_object_get(answer, "kvs")) > 0;

	json_decref(answer);
	return any;
}

/* ---- the capture ----------------------------------------------------------*/

/* etcdctl resumes its watch by itself when the server was away. */
static void etcd_capture(struct place *p)
{
	struct place_etcd *e = p->own;

	PRE(e->watch == 0);
	(void)snprintf(e->capture, sizeof e->capture, "%s/record-%u", p->dir,
		       e->captures++);
	e->watch = etcd_server_record(e->server, p->prefix, e->capture);
	if (e->watch <= 0) {
		place_give_up("etcdctl watch cannot be started");
	}
}

/* A key whose name begins with the prefix and that is not below it, written
 * last, ends the capture. */
static char *whole_capture(struct place *p, const char *end)
{
	struct place_etcd *e = p->own;
	unsigned long long limit = process_clock() + CAPTURE_MS;
	char needle[96];
	int n = snprintf(needle, sizeof needle, "PUT\n%s\nend\n", end);
	struct place_op op = {end, "end", 3};

	place_write(p, &op, 1);
	for (;;) {
		char *text = temp_read(e->capture);
		size_t have = text == NULL ? 0 : strlen(text);

		if (have >= (size_t)n &&
		    strcmp(text + have - (size_t)n, needle) == 0) {
			return text;
		}
		free(text);
		if (process_clock() > limit ||
		    process_wait(e->watch, 0, NULL)) {
			place_give_up("etcdctl watch does not come to the end");
		}
		process_nap();
	}
}

static char *line(char **at)
{
	char *start = *at;
	char *end = start + strcspn(start, "\n");

	*at = *end == '\0' ? end : end + 1;
	*end = '\0';
	return start;
}

static void etcd_replay(struct place *p, place_each_fn each, void *ctx)
{
	struct place_etcd *e = p->own;
	size_t cut = strlen(p->prefix);
	char end[80];
	char *text, *at;

	(void)snprintf(end, sizeof end, "%s-end", p->prefix);
	text = whole_capture(p, end);
	process_kill(e->watch);
	e->watch = 0;
	for (at = text; *at != '\0';) {
		bool put = strcmp(line(&at), "PUT") == 0;
		const char *key = line(&at);
		const char *value = line(&at);

		if (key[cut] == '/') {
			each(ctx, key + cut, put ? value : NULL, strlen(value));
		}
	}
	free(text);
}

/* ---- its life -------------------------------------------------------------*/

static void etcd_kill(struct place *p)
{
	etcd_server_kill(((struct place_etcd *)p->own)->server, 0);
}

static void etcd_restart(struct place *p)
{
	etcd_server_restart(((struct place_etcd *)p->own)->server, 0);
}

static void etcd_freeze(struct place *p)
{
	etcd_server_freeze(((struct place_etcd *)p->own)->server, 0);
}

static void etcd_thaw(struct place *p)
{
	etcd_server_thaw(((struct place_etcd *)p->own)->server, 0);
}

static void etcd_compact(struct place *p)
{
	json_t *now = ask(p, "range", range_below("/no-such-key", 1));
	json_t *revision =
	    json_object_get(json_object_get(now, "header"), "revision");

	/* 64-bit numbers stand in strings. */
	json_decref(
	    ask(p, "compaction",
		json_pack("{s:O,s:b}", "revision", revision, "physical", 1)));
	json_decref(now);
}

static void etcd_wipe(struct place *p)
{
	struct place_etcd *e = p->own;

	/* Under the same cluster id, then under another one. */
	etcd_server_wipe(e->server, e->wipes++ % 2 == 0 ? NULL : "another");
}

static void etcd_backup(struct place *p)
{
	struct place_etcd *e = p->own;

	(void)remove(e->backup);
	if (etcd_server_ctl(e->server, NULL, "snapshot", "save", e->backup,
			    NULL) != 0) {
		place_give_up("etcd: no snapshot");
	}
}

static void etcd_restore(struct place *p)
{
	struct place_etcd *e = p->own;

	etcd_server_restore(e->server, e->backup);
}

struct etcd_server *place_etcd(struct place *p)
{
	return p->kind == PLACE_ETCD ? ((struct place_etcd *)p->own)->server
				     : NULL;
}

const struct place_ops place_etcd_ops = {
    .name = "etcd",
    .tells_past = true,
    .has_server = true,
    .missing = etcd_missing,
    .start = etcd_start,
    .end = etcd_end,
    .uri = etcd_uri,
    .write = etcd_write,
    .clear = etcd_clear,
    .get = etcd_get,
    .each = etcd_each,
    .any = etcd_any,
    .capture = etcd_capture,
    .replay = etcd_replay,
    .kill = etcd_kill,
    .restart = etcd_restart,
    .freeze = etcd_freeze,
    .thaw = etcd_thaw,
    .compact = etcd_compact,
    .wipe = etcd_wipe,
    .backup = etcd_backup,
    .restore = etcd_restore,
};
