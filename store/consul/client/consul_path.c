/* consul_path.c: stored names of keys, and the paths of requests. Pure, no I/O.
 *
 *   key "/x/y", prefix "/app" --> stored "app/x/y"
 *   a "directory" key that the web page made, "app/x/" --> key "/x/"
 */
#include <stdio.h>

#include "store/consul/client/consul_impl.h"

/* A longer key is not put into the URL that reads the index, because proxies
 * limit the length of URLs. */
#define SUBJECT_MAX 1024

static const char no_such_key[] = "kvmirror-no-such-key";

/* ---- keys ---------------------------------------------------------------- */

struct slice consul_stored(const struct consul *c, struct arena *a,
			   struct slice key)
{
	struct slice s = store_stored_key(c->st, a, key);

	return s.p == NULL ? s : slice_of(s.p + 1, s.n - 1);
}

struct slice consul_plain_name(const struct consul *c, struct arena *a)
{
	return consul_stored(c, a, slice_str("/kvmirror-no-such-key"));
}

struct slice consul_stored_dir(const struct consul *c, struct arena *a,
			       struct slice dir)
{
	const struct uri *u = c->st->uri;
	size_t n = u->prefix_n + dir.n;
	uint8_t *p = arena_alloc(a, n + 1);

	if (p == NULL) {
		return (struct slice){0};
	}
	memcpy(p, u->prefix, u->prefix_n);
	if (dir.n > 0) {
		memcpy(p + u->prefix_n, dir.p, dir.n);
	}
	p[n] = '/';
	return slice_of(p + 1, n);
}

struct slice consul_relative(const struct consul *c, struct arena *a,
			     struct slice stored)
{
	uint8_t *p = arena_alloc(a, stored.n + 1);
	struct slice key;

	if (p == NULL) {
		return (struct slice){0};
	}
	p[0] = '/';
	if (stored.n > 0) {
		memcpy(p + 1, stored.p, stored.n);
	}
	key = store_relative_key(c->st, slice_of(p, stored.n + 1));
	return key.n == 0 ? slice_of(p, 0) : key;
}

/* ---- paths --------------------------------------------------------------- */

static bool is_strict(uint8_t c)
{
	bool alphanumeric =
	    IN('a', c, 'z') || IN('A', c, 'Z') || IN('0', c, '9');

	return alphanumeric || (c != '\0' && strchr(",_./-?&=", c) != NULL);
}

/* Does a segment begin at `i` that a server would clean away or refuse? */
static bool is_dots(struct slice s, size_t i, bool strict)
{
	if (i >= s.n || s.p[i] != '.') {
		return false;
	}
	return strict || i + 1 == s.n || s.p[i + 1] == '/' || s.p[i + 1] == '.';
}

/* Must a URL end before the byte at `i`? */
static bool ends_url(struct slice s, size_t i, bool strict)
{
	uint8_t c = s.p[i];
	bool begins_segment = i == 0 || s.p[i - 1] == '/';

	if (c < 0x20 || c >= 0x7f || (strict && !is_strict(c))) {
		return true;
	}
	if (begins_segment && (c == '/' || is_dots(s, i, strict))) {
		return true;
	}
	if (c == '.') {
		return i + 1 < s.n && s.p[i + 1] == '.';
	}
	return c == ' ' && i == 0;
}

size_t consul_url_part(struct slice prefix, bool strict)
{
	size_t n = 0;

	while (n < prefix.n && !ends_url(prefix, n, strict)) {
		n++;
	}
	while (n > 0 && prefix.p[n - 1] == ' ') {
		n--;
	}
	return n;
}

static void add_param(struct consul_buf *b, const char *name, const char *value)
{
	if (value != NULL) {
		buf_str(b, "&");
		buf_str(b, name);
		buf_str(b, "=");
		buf_url(b, slice_str(value));
	}
}

static void add_params(const struct consul *c, struct consul_buf *b,
		       enum consul_read how)
{
	if (how != CONSUL_WRITE) {
		buf_str(b, how == CONSUL_STALE ? "&stale" : "&consistent");
	}
	add_param(b, "dc", c->dc);
	add_param(b, "ns", c->ns);
	add_param(b, "partition", c->partition);
}

void consul_txn_path(const struct consul *c, struct consul_buf *b,
		     enum consul_read how)
{
	buf_str(b, "/v1/txn?kvmirror");
	add_params(c, b, how);
}

void consul_session_path(const struct consul *c, struct consul_buf *b,
			 const char *what, struct slice session,
			 enum consul_read how)
{
	buf_str(b, "/v1/session/");
	buf_str(b, what);
	buf_url(b, session);
	buf_str(b, "?kvmirror");
	add_params(c, b, how);
}

bool consul_has_path(struct slice key)
{
	size_t from = 0;

	for (size_t i = 0; i <= key.n; i++) {
		struct slice part = slice_of(key.p + from, i - from);

		if (i < key.n && key.p[i] != '/') {
			continue;
		}
		if ((part.n == 0 && i < key.n) ||
		    slice_eq(part, slice_str(".")) ||
		    slice_eq(part, slice_str(".."))) {
			return false;
		}
		from = i + 1;
	}
	return true;
}

void consul_put_path(const struct consul *c, struct consul_buf *b,
		     const struct txn_op *put)
{
	buf_str(b, "/v1/kv/");
	buf_url(b, put->key);
	buf_str(b, "?flags=");
	buf_num(b, put->flags);
	if (put->has_index) {
		buf_str(b, "&cas=");
		buf_num(b, put->index);
	}
	add_params(c, b, CONSUL_WRITE);
}

/* `n`: so many bytes of the prefix stand in the path. */
static void add_list(const struct consul *c, struct consul_buf *b,
		     const struct consul_list *l, size_t n)
{
	buf_str(b, "/v1/kv/");
	buf_url(b, slice_of(l->prefix.p, n));
	buf_str(b, l->pairs ? "?recurse" : "?keys");
	add_params(c, b, l->how);
	if (l->folded) {
		buf_str(b, "&separator=/");
	}
	if (l->wait_index > 0) {
		buf_str(b, "&index=");
		buf_num(b, l->wait_index);
		buf_str(b, "&wait=");
		buf_num(b, l->wait_ms);
		buf_str(b, "ms");
	}
}

void consul_list_path(const struct consul *c, struct http_call *call,
		      const struct consul_list *l)
{
	size_t n = consul_url_part(l->prefix, false);
	size_t strict = consul_url_part(l->prefix, true);

	add_list(c, &call->path, l, n);
	if (strict < n) {
		add_list(c, &call->strict_path, l, strict);
	}
}

bool consul_list_hides_keys(const struct consul *c,
			    const struct http_call *call, struct slice prefix)
{
	return call->head.filtered &&
	       consul_url_part(prefix, c->http->strict) == prefix.n;
}

bool consul_tree_path(const struct consul *c, struct consul_buf *b,
		      struct slice prefix, enum consul_read how)
{
	if (consul_url_part(prefix, c->http->strict) != prefix.n) {
		return false;
	}
	buf_str(b, "/v1/kv/");
	buf_url(b, prefix);
	buf_str(b, "?recurse");
	add_params(c, b, how);
	return true;
}

/* `n`: so many bytes of the stored name are in the path. */
static void add_index(const struct consul *c, struct consul_buf *b,
		      struct slice name, size_t n, enum consul_read how)
{
	buf_str(b, "/v1/kv/");
	buf_url(b, slice_of(name.p, n));
	if (n > 0 && name.p[n - 1] != '/') {
		buf_str(b, "/");
	}
	buf_str(b, no_such_key);
	/* Outside of the name the token may have no rights. A list is then
	 * empty, but its answer has the index all the same. */
	buf_str(b, n == name.n ? "?raw" : "?keys");
	add_params(c, b, how);
}

/* The two paths that read the index below a stored name. */
static void add_index_below(const struct consul *c, struct consul_buf *path,
			    struct consul_buf *strict_path, struct slice name,
			    enum consul_read how)
{
	size_t n = consul_url_part(name, false);
	size_t strict = consul_url_part(name, true);

	add_index(c, path, name, n, how);
	if (strict < n) {
		add_index(c, strict_path, name, strict, how);
	}
}

void consul_index_path(const struct consul *c, struct http_call *call,
		       struct slice subject, enum consul_read how)
{
	const struct uri *u = c->st->uri;
	struct arena scratch = {0};
	struct slice prefix = slice_str("");
	struct slice name;

	if (u->prefix_n > 1) {
		prefix = slice_of(u->prefix + 1, u->prefix_n - 1);
	}
	if (subject.n == 0 || subject.n > SUBJECT_MAX) {
		add_index_below(c, &call->path, &call->strict_path, prefix,
				how);
		return;
	}
	name = consul_stored(c, &scratch, subject);
	if (name.p == NULL) {
		call->path.failed = true;
		return;
	}
	add_index_below(c, &call->path, &call->strict_path, name, how);
	add_index_below(c, &call->if_denied.path, &call->if_denied.strict_path,
			prefix, how);
	arena_free(&scratch);
}

/* ---- answers ------------------------------------------------------------- */

void consul_note_index(struct consul *c, uint64_t index, uint64_t epoch)
{
	if (epoch != c->last_index_epoch) {
		c->last_index = 0;
	}
	c->last_index = KV_MAX(c->last_index, index);
	c->last_index_epoch = epoch;
}

uint64_t consul_last_index(const struct consul *c)
{
	return c->last_index_epoch == c->http->epoch ? c->last_index : 0;
}

void consul_origin(struct consul *c, uint64_t index, uint64_t epoch,
		   struct store_origin *out)
{
	(void)snprintf(out->identity, sizeof out->identity, "consul%s%.50s",
		       c->dc == NULL ? "" : " ", c->dc == NULL ? "" : c->dc);
	out->index = KV_MAX(index, 1);
	out->epoch = epoch;
}

bool consul_attrs(const struct consul *c, struct arena *a, struct slice *to,
		  uint64_t flags)
{
	uint8_t b[8];

	if (flags == 0 || (c->st->flags & STORE_ATTRS) == 0) {
		return true;
	}
	for (size_t i = 0; i < sizeof b; i++) {
		b[i] = (uint8_t)(flags >> (56 - 8 * i));
	}
	return store_attrs_set(a, to, slice_of(b, sizeof b));
}
