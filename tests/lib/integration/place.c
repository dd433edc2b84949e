/* place.c: a test's direct access to one end of a route. This file has what all
 * kinds of store share.
 *
 *   place.h --> place.c --> place_sqlite.c, place_etcd.c, place_zk.c,
 *                           place_consul.c, place_dir.c
 */
#include "tests/lib/integration/place.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/fixtures/http_hand.h"
#include "tests/lib/integration/place_impl.h"

#define HOST "127.0.0.1:"

static const struct place_ops *const kinds[PLACES] = {
    [PLACE_SQLITE] = &place_sqlite_ops, [PLACE_ETCD] = &place_etcd_ops,
    [PLACE_ZK] = &place_zk_ops,		[PLACE_CONSUL] = &place_consul_ops,
    [PLACE_DIR] = &place_dir_ops,
};

bool place_is_next(void)
{
	return getenv("KVTEST_NEXT") != NULL;
}

void place_give_up(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	(void)vfprintf(stderr, fmt, ap);
	va_end(ap);
	(void)fputc('\n', stderr);
	abort();
}

char *place_json_bytes(json_t *object, const char *member, size_t *n)
{
	const char *text = json_string_value(json_object_get(object, member));
	char *bytes = base64_bytes(text == NULL ? "" : text, n);

	if (bytes == NULL) {
		place_give_up("%s is no base64: %s", member, text);
	}
	return bytes;
}

json_t *place_json_base64(const void *p, size_t n)
{
	char *text = base64_text(p, n);
	json_t *v = json_string(text);

	free(text);
	return v;
}

/* ---- kinds ----------------------------------------------------------------*/

const char *place_name(enum place_kind kind)
{
	return kinds[kind]->name;
}

enum place_kind place_named(const char *name)
{
	unsigned kind = 0;

	while (kind < PLACES && strcmp(kinds[kind]->name, name) != 0) {
		kind++;
	}
	return (enum place_kind)kind;
}

const char *place_missing(enum place_kind kind)
{
	return kinds[kind]->missing();
}

bool place_tells_past(enum place_kind kind)
{
	return kinds[kind]->tells_past;
}

bool place_has_server(enum place_kind kind)
{
	return kinds[kind]->has_server;
}

/* ---- calls ----------------------------------------------------------------*/

struct place *place_open(enum place_kind kind, const char *tag, bool killed)
{
	struct place *p = calloc(1, sizeof *p);

	if (p == NULL) {
		abort();
	}
	p->kind = kind;
	p->ops = kinds[kind];
	temp_dir(p->dir, tag);
	p->ops->start(p, tag, killed);
	return p;
}

void place_free(struct place *p)
{
	if (p != NULL) {
		p->ops->end(p);
		free(p->own);
		temp_remove(p->dir);
		free(p);
	}
}

enum place_kind place_kind(const struct place *p)
{
	return p->kind;
}

void place_uri(const struct place *p, const char *prefix,
	       char buf[PLACE_URI_MAX])
{
	p->ops->uri(p, prefix, buf);
}

void place_accept_open(enum place_kind source, enum place_kind target,
		       char uri[PLACE_URI_MAX])
{
	size_t n = strlen(uri);

	if (source == PLACE_CONSUL &&
	    (target == PLACE_ETCD || target == PLACE_ZK)) {
		(void)snprintf(uri + n, PLACE_URI_MAX - n, "%cacls=open",
			       strchr(uri, '?') == nullptr ? '?' : '&');
	}
}

/* Behind the address in a URI of one server. */
static char *port_in(char *uri)
{
	char *address = strstr(uri, HOST);

	PRE(address != NULL);
	return address + strlen(HOST);
}

int place_port(const struct place *p)
{
	char uri[PLACE_URI_MAX];

	place_uri(p, "/any", uri);
	return (int)strtol(port_in(uri), NULL, 10);
}

void place_uri_by(const struct place *p, int port, const char *prefix,
		  char buf[PLACE_URI_MAX])
{
	char uri[PLACE_URI_MAX];
	char *at, *rest;

	place_uri(p, prefix, uri);
	at = port_in(uri);
	(void)strtol(at, &rest, 10);
	(void)snprintf(buf, PLACE_URI_MAX, "%.*s%d%s", (int)(at - uri), uri,
		       port, rest);
}

void place_write(struct place *p, const struct place_op *ops, size_t n)
{
	PRE(n <= PLACE_OPS_MAX);
	p->ops->write(p, ops, n);
}

void place_clear(struct place *p, const char *prefix)
{
	p->ops->clear(p, prefix);
}

char *place_get(struct place *p, const char *key, size_t *n)
{
	return p->ops->get(p, key, n);
}

void place_each(struct place *p, const char *prefix, place_each_fn each,
		void *ctx)
{
	p->ops->each(p, prefix, each, ctx);
}

bool place_any(struct place *p, const char *prefix)
{
	return p->ops->any(p, prefix);
}

void place_capture(struct place *p, const char *prefix)
{
	(void)snprintf(p->prefix, sizeof p->prefix, "%s", prefix);
	if (p->ops->capture != NULL) {
		p->ops->capture(p);
	}
}

void place_replay(struct place *p, place_each_fn each, void *ctx)
{
	PRE(p->prefix[0] != '\0');
	p->ops->replay(p, each, ctx);
}

void place_kill(struct place *p)
{
	PRE(p->ops->has_server);
	p->ops->kill(p);
}

void place_restart(struct place *p)
{
	PRE(p->ops->has_server);
	p->ops->restart(p);
}

void place_freeze(struct place *p)
{
	p->ops->freeze(p);
}

void place_thaw(struct place *p)
{
	p->ops->thaw(p);
}

void place_compact(struct place *p)
{
	if (p->ops->compact != NULL) {
		p->ops->compact(p);
	}
}

void place_wipe(struct place *p)
{
	p->ops->wipe(p);
}

void place_backup(struct place *p)
{
	p->ops->backup(p);
}

void place_restore(struct place *p)
{
	p->ops->restore(p);
}
