/* place_consul.c: a Consul server, read and written through its HTTP interface;
 * see place.h. Each write is one transaction of up to 64 operations, the most
 * that any server takes; a large value goes alone.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/fixtures/http_hand.h"
#include "tests/lib/integration/place_impl.h"

enum { TXN_OPS = 64, TXN_BYTES = 250000, LARGE = 100000 };

struct place_consul {
	struct consul_server *server;
	struct http_hand *hand;
	char *backup; /* a snapshot */
	size_t backup_n;
};

static const char *consul_missing(void)
{
	return consul_server_program() != NULL ? NULL : "no consul here";
}

static void consul_start(struct place *p, const char *tag, bool killed)
{
	struct place_consul *c = calloc(1, sizeof *c);

	(void)tag;
	(void)killed;
	if (c == NULL || setenv("KVTEST_ROOT", consul_server_root(), 1) != 0) {
		abort();
	}
	p->own = c;
	c->server = consul_server_start(&(struct consul_options){.acl = true});
	c->hand = http_hand_open();
}

static void consul_end(struct place *p)
{
	struct place_consul *c = p->own;

	http_hand_close(c->hand);
	consul_server_free(c->server);
	free(c->backup);
}

static void consul_uri(const struct place *p, const char *prefix,
		       char buf[PLACE_URI_MAX])
{
	const struct place_consul *c = p->own;

	(void)snprintf(buf, PLACE_URI_MAX,
		       "consul://127.0.0.1:%d%s?token=env:KVTEST_ROOT",
		       consul_server_port(c->server), prefix);
}

/* ---- reading and writing --------------------------------------------------*/

/* As root. The code and the body. */
static int call(struct place *p, const char *method, const char *path,
		const void *body, size_t n, char **out, size_t *out_n)
{
	struct place_consul *c = p->own;
	char url[1024], header[128];

	(void)snprintf(url, sizeof url, "http://127.0.0.1:%d%s",
		       consul_server_port(c->server), path);
	(void)snprintf(header, sizeof header, "X-Consul-Token: %s",
		       consul_server_root());
	return http_hand_call(c->hand, method, url, header, body, n, out,
			      out_n);
}

/* No key has a slash in front there. */
static const char *stored(const char *key)
{
	return *key == '/' ? key + 1 : key;
}

static void must(struct place *p, const char *method, const char *path,
		 const void *body, size_t n)
{
	char *text;
	int code = call(p, method, path, body, n, &text, NULL);

	if (code != 200) {
		place_give_up("consul: %s %s: %d %s", method, path, code, text);
	}
	free(text);
}

static void send_txn(struct place *p, json_t *all)
{
	char *body = json_dumps(all, JSON_COMPACT);

	if (json_array_size(all) > 0) {
		must(p, "PUT", "/v1/txn", body, strlen(body));
	}
	free(body);
	(void)json_array_clear(all);
}

static json_t *verb_of(const struct place_op *op)
{
	json_t *kv =
	    json_pack("{s:s,s:s}", "Verb", op->value == NULL ? "delete" : "set",
		      "Key", stored(op->key));

	if (op->value != NULL) {
		(void)json_object_set_new(kv, "Value",
					  place_json_base64(op->value, op->n));
	}
	return json_pack("{s:o}", "KV", kv);
}

static void consul_write(struct place *p, const struct place_op *ops, size_t n)
{
	json_t *all = json_array();
	size_t bytes = 0;

	for (size_t i = 0; i < n; i++) {
		if (ops[i].value != NULL && ops[i].n > LARGE) {
			char path[512];

			(void)snprintf(path, sizeof path, "/v1/kv/%s",
				       stored(ops[i].key));
			must(p, "PUT", path, ops[i].value, ops[i].n);
			continue;
		}
		if (json_array_size(all) == TXN_OPS ||
		    bytes + ops[i].n > TXN_BYTES) {
			send_txn(p, all);
			bytes = 0;
		}
		bytes += ops[i].n;
		(void)json_array_append_new(all, verb_of(&ops[i]));
	}
	send_txn(p, all);
	json_decref(all);
}

static void consul_clear(struct place *p, const char *prefix)
{
	char path[256];

	(void)snprintf(path, sizeof path, "/v1/kv/%s/?recurse", stored(prefix));
	must(p, "DELETE", path, NULL, 0);
}

/* The array that a listing gives; NULL where there is nothing. */
static json_t *list(struct place *p, const char *key, const char *how)
{
	char path[512];
	char *text;
	json_t *all;
	int code;

	(void)snprintf(path, sizeof path, "/v1/kv/%s%s", stored(key), how);
	code = call(p, "GET", path, NULL, 0, &text, NULL);
	all = code == 200 ? json_loads(text, 0, NULL) : NULL;
	if (code != 404 && all == NULL) {
		place_give_up("consul: GET %s: %d %s", path, code, text);
	}
	free(text);
	return all;
}

/* In a transaction, where a name of any kind stands in JSON. */
static char *consul_get(struct place *p, const char *key, size_t *n)
{
	json_t *ask = json_pack("[{s:{s:s,s:s}}]", "KV", "Verb", "get", "Key",
				stored(key));
	char *body = json_dumps(ask, JSON_COMPACT);
	char *text;
	char *value = NULL;
	int code = call(p, "PUT", "/v1/txn", body, strlen(body), &text, NULL);

	if (code == 200) {
		json_t *all = json_loads(text, 0, NULL);
		json_t *result =
		    json_array_get(json_object_get(all, "Results"), 0);

		value =
		    place_json_bytes(json_object_get(result, "KV"), "Value", n);
		json_decref(all);
	} else if (code != 409) { /* "doesn't exist" */
		place_give_up("consul: get %s: %d %s", key, code, text);
	}
	json_decref(ask);
	free(body);
	free(text);
	return value;
}

static void consul_each(struct place *p, const char *prefix, place_each_fn each,
			void *ctx)
{
	json_t *all = list(p, prefix, "/?recurse&consistent");
	json_t *kv;
	size_t i;

	json_array_foreach(all, i, kv)
	{
		const char *key = json_string_value(json_object_get(kv, "Key"));
		size_t n;
		char *value = place_json_bytes(kv, "Value", &n);

		each(ctx, key + strlen(stored(prefix)), value, n);
		free(value);
	}
	json_decref(all);
}

static bool consul_any(struct place *p, const char *prefix)
{
	json_t *all = list(p, prefix, "/?keys&separator=/&consistent");
	bool any = all != NULL;

	json_decref(all);
	return any;
}

/* What there is now. */
static void consul_replay(struct place *p, place_each_fn each, void *ctx)
{
	consul_each(p, p->prefix, each, ctx);
}

/* ---- its life -------------------------------------------------------------*/

static void consul_kill(struct place *p)
{
	consul_server_kill(place_consul(p));
}

static void consul_restart(struct place *p)
{
	consul_server_restart(place_consul(p));
}

static void consul_freeze(struct place *p)
{
	consul_server_freeze(place_consul(p));
}

static void consul_thaw(struct place *p)
{
	consul_server_thaw(place_consul(p));
}

static void consul_wipe(struct place *p)
{
	consul_server_wipe(place_consul(p));
}

static void consul_backup(struct place *p)
{
	struct place_consul *c = p->own;

	free(c->backup);
	if (call(p, "GET", "/v1/snapshot", NULL, 0, &c->backup, &c->backup_n) !=
	    200) {
		place_give_up("consul: no snapshot");
	}
}

static void consul_restore(struct place *p)
{
	struct place_consul *c = p->own;

	must(p, "PUT", "/v1/snapshot", c->backup, c->backup_n);
}

struct consul_server *place_consul(struct place *p)
{
	return p->kind == PLACE_CONSUL ? ((struct place_consul *)p->own)->server
				       : NULL;
}

const struct place_ops place_consul_ops = {
    .name = "consul",
    .has_server = true,
    .missing = consul_missing,
    .start = consul_start,
    .end = consul_end,
    .uri = consul_uri,
    .write = consul_write,
    .clear = consul_clear,
    .get = consul_get,
    .each = consul_each,
    .any = consul_any,
    .replay = consul_replay,
    .kill = consul_kill,
    .restart = consul_restart,
    .freeze = consul_freeze,
    .thaw = consul_thaw,
    .wipe = consul_wipe,
    .backup = consul_backup,
    .restore = consul_restore,
};
