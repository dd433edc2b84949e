/* consul_session.c: finds out whether a key's session deletes the key when it
 * ends, which makes it a leased key. Also parses our own sessions.
 *
 *   .-> are the sessions of all items known? -- yes --> done
 *   |       | no
 *   |   read the one that is missing, or all of them
 *   |       | some are still unknown
 *   `-- read their items again -- same session as before --> it is hidden
 *
 * Servers leave out sessions that the token may not read, as if they did not
 * exist. But a key is never held by a session that does not exist. So when a
 * key has the same session before that answer and after it (in a consistent
 * read), the session existed, and was hidden.
 *
 * A session's behaviour never changes, and ids are not used again: what was
 * learnt stays valid. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "store/base/hash.h"
#include "store/consul/read/consul_fetch.h"

/* Sessions may have ended between two reads, but hardly so often. */
#define SESSION_TRIES 8
/* When so many sessions were learnt one by one since the last list, all are
 * listed again. */
#define SINGLE_MAX 1024
/* The longest list of sessions: some 200,000. */
#define SESSIONS_BYTES ((size_t)64 << 20)

/* 0: the letter is not a unit. */
static uint64_t unit_ms(char letter)
{
	switch (letter) {
	case 'h':
		return 3600000;
	case 'm':
		return 60000;
	case 's':
		return 1000;
	default:
		return 0;
	}
}

/* Parses "1m30s", "10s" or "1h0m0s", as servers write a TTL, into ms. 0: it is
 * something else. */
static uint32_t read_ttl(const char *text)
{
	uint64_t total = 0;

	while (text != NULL && *text != '\0') {
		char *unit;
		uint64_t n = strtoull(text, &unit, 10);
		uint64_t ms = unit_ms(*unit);

		if (unit == text || ms == 0 || n > CONSUL_TTL_MAX_S) {
			return 0;
		}
		total += n * ms;
		text = unit + 1;
	}
	return total <= (uint64_t)CONSUL_TTL_MAX_S * 1000 ? (uint32_t)total : 0;
}

/* ---- what is known ------------------------------------------------------- */

static int compare(const void *a, const void *b)
{
	const struct consul_session *x = a, *y = b;

	return memcmp(x->id, y->id, CONSUL_SESSION);
}

static const struct consul_session *
find_session(const struct consul_sessions *x, struct slice id)
{
	struct consul_session key;

	if (id.n != CONSUL_SESSION || x->n == 0) {
		return NULL;
	}
	memcpy(key.id, id.p, CONSUL_SESSION);
	return bsearch(&key, x->all, x->n, sizeof *x->all, compare);
}

static bool add_session(struct consul_sessions *x, const char *id, bool deletes,
			uint32_t ttl_ms)
{
	if (x->n == x->cap &&
	    !kv_grow((void **)&x->all, &x->cap, x->n + 1, sizeof *x->all)) {
		return false;
	}
	memcpy(x->all[x->n].id, id, CONSUL_SESSION);
	x->all[x->n].ttl_s = ttl_ms / 1000;
	x->all[x->n++].deletes = deletes;
	return true;
}

void consul_sessions_free(struct consul_sessions *x)
{
	kv_free(x->all);
	*x = (struct consul_sessions){0};
}

/* Reads an answer of `list` or `info`, which is an array of sessions. */
static int take_list(struct consul_sessions *x, struct slice reply, bool all,
		     struct kv_err *err)
{
	json_t *root = json_loadb((const char *)reply.p, reply.n, 0, NULL);
	int rv = KV_OK;
	json_t *j;
	size_t i;

	if (!json_is_array(root)) {
		json_decref(root);
		return kv_fail(
		    err, KV_BROKEN,
		    "consul: the list of sessions is not a JSON array");
	}
	if (all) {
		x->n = 0;
	}
	json_array_foreach(root, i, j)
	{
		const char *id = json_string_value(json_object_get(j, "ID"));
		const char *what =
		    json_string_value(json_object_get(j, "Behavior"));
		const char *ttl = json_string_value(json_object_get(j, "TTL"));

		if (id == NULL || strlen(id) != CONSUL_SESSION ||
		    what == NULL) {
			rv = kv_fail(err, KV_BROKEN,
				     "consul: a session has no id or no "
				     "behavior");
			break;
		}
		if (find_session(x, slice_str(id)) == NULL || all) {
			if (!add_session(x, id, strcmp(what, "delete") == 0,
					 read_ttl(ttl))) {
				rv = kv_fail(err, KV_NO_MEMORY,
					     "consul: no memory for sessions");
				break;
			}
		}
	}
	json_decref(root);
	if (x->n > 1) {
		qsort(x->all, x->n, sizeof *x->all, compare);
	}
	x->listed = all ? x->n : x->listed;
	return rv;
}

bool consul_is_own_session(const struct consul *c, struct slice session)
{
	const struct store_hold *own = c->st->lease;

	return own != NULL && session.n > 0 &&
	       slice_eq(session, slice_str(own->session));
}

/* ---- the items of a read ------------------------------------------------- */

/* Sets whether the item is leased. False: its session is not known. */
static bool set_leased(const struct consul *c, struct consul_item *it)
{
	const struct consul_session *s;

	it->own = consul_is_own_session(c, it->session);
	it->leased = it->session.n > 0;
	it->lease = (struct key_lease){};
	if (it->session.n == 0 || it->own ||
	    (c->st->flags & STORE_HELD_IS_LEASED) != 0) {
		return true;
	}
	s = find_session(&c->sessions, it->session);
	if (s == NULL && !it->is_session_hidden) {
		it->leased = false;
		return false;
	}
	it->leased = s == NULL || s->deletes;
	if (it->leased) {
		memcpy(&it->lease.id, kv_hash(it->session).b,
		       sizeof it->lease.id);
		it->lease.ttl_s = s == NULL ? KEY_LEASE_UNKNOWN : s->ttl_s;
	}
	return true;
}

static bool is_read(const struct consul_item *it)
{
	return it->state == ITEM_HERE || it->state == ITEM_SAME;
}

/* Returns the first item whose session is not known, or NULL. *single: there is
 * only one such session. */
static struct consul_item *first_unknown(struct fetch *f, bool *single)
{
	struct consul_item *first = NULL;

	*single = true;
	for (size_t i = 0; i < f->n; i++) {
		struct consul_item *it = &f->items[i];

		if (!is_read(it) || set_leased(f->consul, it)) {
			continue;
		}
		if (first == NULL) {
			first = it;
		} else if (!slice_eq(it->session, first->session)) {
			*single = false;
		}
	}
	return first;
}

static void fail_session(struct fetch *f, int status, const char *why,
			 const struct consul_item *it)
{
	char key[SLICE_PRINT_MAX];

	(void)kv_fail_tagged(&f->err, status, KV_TAG_NAMES_KEY,
			     "consul: key %s is held by session "
			     "%.*s: %s",
			     slice_print(it->key, key, sizeof key),
			     (int)it->session.n, (const char *)it->session.p,
			     why);
}

/* After sessions were read: items whose session is still unknown are to be read
 * again. When one has the same session as before, the token may not read
 * sessions. */
static void check_sessions(struct fetch *f)
{
	for (size_t i = 0; i < f->n; i++) {
		struct consul_item *it = &f->items[i];
		bool is_hidden;

		if (!is_read(it) || set_leased(f->consul, it)) {
			continue;
		}
		is_hidden = it->unknown_session.n > 0 &&
			    slice_eq(it->unknown_session, it->session);
		if (is_hidden &&
		    (f->consul->st->flags & STORE_MIRRORS_LEASES) != 0) {
			it->is_session_hidden = true;
			(void)set_leased(f->consul, it);
			continue;
		}
		if (is_hidden) {
			fail_session(f, KV_DENIED,
				     "the token may not read sessions, so it "
				     "is unknown whether the key is deleted "
				     "with its session (session:read)",
				     it);
			return;
		}
		f->how = CONSUL_CONSISTENT;
		it->unknown_session = it->session;
		it->session = (struct slice){0};
		it->state = ITEM_UNKNOWN;
	}
}

static void on_sessions(struct http_call *call)
{
	struct fetch *f = call->ctx;
	struct consul_sessions *x = &f->consul->sessions;
	bool all = f->sessions_all;

	if (http_check(call, false) != KV_OK) {
		f->err = call->err;
	} else if (take_list(x, slice_of(call->reply.p, call->reply.n), all,
			     &f->err) == KV_OK) {
		f->epoch =
		    f->epoch == 0 ? call->epoch : KV_MIN(f->epoch, call->epoch);
		check_sessions(f);
	}
	http_call_reset(call);
	fetch_sessions_done(f);
}

static void read_sessions(struct fetch *f, const struct consul_item *first,
			  bool single)
{
	struct consul *c = f->consul;
	struct http_call *call = &f->sessions_call;

	f->sessions_all =
	    !single || c->sessions.n >= c->sessions.listed + SINGLE_MAX;
	consul_session_path(c, &call->path, f->sessions_all ? "list" : "info/",
			    f->sessions_all ? (struct slice){0}
					    : first->session,
			    CONSUL_CONSISTENT);
	call->gzip = true;
	call->max_reply = SESSIONS_BYTES;
	call->done = on_sessions;
	call->ctx = f;
	http_start(c->http, call);
}

bool fetch_sessions(struct fetch *f)
{
	bool single;
	const struct consul_item *first = first_unknown(f, &single);

	if (first == NULL) {
		return true;
	}
	if (f->session_tries++ == SESSION_TRIES) {
		fail_session(f, KV_TIMED_OUT,
			     "sessions are created and destroyed faster than "
			     "they can be read",
			     first);
		return true;
	}
	read_sessions(f, first, single);
	return false;
}

/* ---- sessions of our own ------------------------------------------------- */

bool consul_is_session_id(const char *id)
{
	return strlen(id) == CONSUL_SESSION &&
	       strspn(id, "0123456789abcdefABCDEF-") == CONSUL_SESSION;
}

int consul_read_grant(struct slice reply, struct consul_grant *out,
		      struct kv_err *err)
{
	json_t *root = json_loadb((const char *)reply.p, reply.n, 0, NULL);
	json_t *j = json_is_array(root) ? json_array_get(root, 0) : root;
	const char *id = json_string_value(json_object_get(j, "ID"));
	const char *what = json_string_value(json_object_get(j, "Behavior"));
	int rv = KV_OK;

	*out = (struct consul_grant){0};
	if (id == NULL || !consul_is_session_id(id)) {
		rv = kv_fail(err, KV_BROKEN, "consul: a session has no id");
	} else {
		memcpy(out->id, id, CONSUL_SESSION);
		out->ttl_ms =
		    read_ttl(json_string_value(json_object_get(j, "TTL")));
		out->deletes = what != NULL && strcmp(what, "delete") == 0;
	}
	json_decref(root);
	return rv;
}
