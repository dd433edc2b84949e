/* list.c: pages of the lists of a route: conflicts, quarantined keys, foreign
 * keys, deletes that wait for a person, differences that verify has found,
 * and values that were saved before they were replaced.
 *
 *   `after` --> where the page begins --> rows of the state file --> an object
 *   each --> the last one's place becomes `next`
 *
 * Conflicts are in the order of their numbers, replaced values in that of
 * their files and keys, the others in the order of their keys. So a page stays
 * right when entries come and go between two calls.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "agent/report/report_int.h"
#include "state/saved_files.h"
#include "store/base/text/base64.h"

/* One call of report_list. */
struct page {
	struct state *state;
	const struct report_page *p;
	struct arena arena;
	struct slice after; /* the last key of the page before */
	int64_t after_seq;  /* the last number, for conflicts */
	size_t n;	    /* entries of this page */
	struct slice last;  /* key of the last one */
	int64_t last_seq;
	json_t *entries;
};

/* Adds an entry and returns it. */
static json_t *add_entry(struct page *g, struct slice key)
{
	json_t *entry = json_object();

	json_add_text(entry, "route", g->p->name);
	json_add_key(entry, "key", key);
	json_array_append_new(g->entries, entry);
	g->last = key;
	return entry;
}

static int read_quarantine(struct page *g, struct kv_err *err)
{
	struct state_quarantined *q = NULL;
	int status =
	    state_quarantine_page(g->state, g->p->route, g->after, g->p->limit,
				  &g->arena, &q, &g->n, err);

	for (size_t i = 0; status == KV_OK && i < g->n; i++) {
		json_t *entry = add_entry(g, q[i].key);

		json_add_text(entry, "reason", q[i].reason);
		json_add_uint(entry, "index", q[i].source_index);
		json_add_uint(entry, "time_ms", q[i].wall_ms);
		json_add_bool(entry, "stale", q[i].stale);
	}
	return status;
}

static int read_foreign(struct page *g, struct kv_err *err)
{
	struct slice *keys = NULL;
	int status =
	    state_foreign_page(g->state, g->p->route, g->after, g->p->limit,
			       &g->arena, &keys, &g->n, err);

	for (size_t i = 0; status == KV_OK && i < g->n; i++) {
		(void)add_entry(g, keys[i]);
	}
	return status;
}

/* A cut route keeps its list, but a failover has canceled these deletes. */
static int read_held(struct page *g, struct kv_err *err)
{
	struct state_held *h = NULL;
	struct state_cut *cuts;
	size_t n_cuts;
	int status = state_cuts_load(g->state, &g->arena, &cuts, &n_cuts, err);

	if (status != KV_OK) {
		return status;
	}
	for (size_t i = 0; i < n_cuts; i++) {
		if (cuts[i].cut_ms != 0 &&
		    strcmp(cuts[i].name, g->p->name) == 0) {
			return KV_OK;
		}
	}
	status = state_held_page(g->state, g->p->route, g->after, g->p->limit,
				 &g->arena, &h, &g->n, err);
	for (size_t i = 0; status == KV_OK && i < g->n; i++) {
		json_t *entry = add_entry(g, h[i].key);

		json_add_uint(entry, "time_ms", h[i].wall_ms);
		json_add_uint(entry, "index", h[i].source_index);
		json_add_bool(entry, "foreign", h[i].foreign);
	}
	return status;
}

static int read_differences(struct page *g, struct kv_err *err)
{
	struct state_difference *d = NULL;
	int status =
	    state_difference_page(g->state, g->p->route, g->after, g->p->limit,
				  &g->arena, &d, &g->n, err);

	for (size_t i = 0; status == KV_OK && i < g->n; i++) {
		json_t *entry = add_entry(g, d[i].key);

		json_add_text(entry, "kind", report_difference_kind(d[i].kind));
		json_add_uint(entry, "time_ms", d[i].wall_ms);
	}
	return status;
}

static void add_hash(json_t *entry, const char *name, bool has,
		     const struct kv_hash *hash)
{
	if (has) {
		json_add_hash(entry, name, hash);
	} else {
		json_add_text(entry, name, NULL);
	}
}

static int read_conflicts(struct page *g, struct kv_err *err)
{
	struct state_conflict *c = NULL;
	int64_t *seqs = NULL;
	int status =
	    state_conflict_page(g->state, g->p->route, g->after_seq,
				g->p->limit, &g->arena, &c, &seqs, &g->n, err);

	for (size_t i = 0; status == KV_OK && i < g->n; i++) {
		json_t *entry = add_entry(g, c[i].key);

		json_add_uint(entry, "time_ms", c[i].wall_ms);
		json_add_uint(entry, "index", c[i].source_index);
		add_hash(entry, "source_hash", c[i].has_source,
			 &c[i].source_hash);
		add_hash(entry, "target_hash", c[i].has_target,
			 &c[i].target_hash);
		json_add_text(entry, "decision", c[i].decision);
		g->last_seq = seqs[i];
	}
	return status;
}

/* A place among the replaced values is the time of a file, and a key in it. */
#define PLACE_DIGITS 20

static struct slice place_in(struct page *g, const struct saved_file *f,
			     struct slice key)
{
	char *place = arena_alloc(&g->arena, PLACE_DIGITS + key.n + 1);

	(void)snprintf(place, PLACE_DIGITS + 1, "%020" PRIu64, f->name.time_ms);
	memcpy(place + PLACE_DIGITS, key.p, key.n);
	return slice_of(place, PLACE_DIGITS + key.n);
}

static int read_saved_file(struct page *g, const struct saved_file *f,
			   struct kv_err *err)
{
	struct slice start = place_in(g, f, slice_str(""));
	struct slice after = slice_str(""), *keys = NULL;
	size_t n = 0;
	int status;

	if (slice_starts(g->after, start)) {
		after = slice_of(g->after.p + start.n, g->after.n - start.n);
	} else if (slice_cmp(start, g->after) < 0) {
		return KV_OK; /* an earlier page had all of it */
	}
	status = saved_file_keys(f->path, after, g->p->limit - g->n, &g->arena,
				 &keys, &n, err);
	for (size_t i = 0; status == KV_OK && i < n; i++) {
		json_t *entry = add_entry(g, keys[i]);

		json_add_uint(entry, "time_ms", f->name.time_ms);
		json_add_bool(entry, "routine", f->name.kind == SAVED_ROUTINE);
		json_add_text(entry, "file", f->path);
		g->last = place_in(g, f, keys[i]);
		g->n++;
	}
	return status;
}

static int read_replaced(struct page *g, struct kv_err *err)
{
	const char *state = state_path_of(g->state);
	char *route = saved_file_route(state, g->p->name);
	struct saved_file *files = NULL;
	size_t n = 0;
	int status = saved_files_list(state, &g->arena, &files, &n, err);

	for (size_t i = 0; status == KV_OK && i < n && g->n < g->p->limit;
	     i++) {
		if (strcmp(files[i].route, route) == 0) {
			status = read_saved_file(g, &files[i], err);
		}
	}
	kv_free(route);
	return status;
}

static const struct list_kind {
	const char *name;
	int (*read)(struct page *g, struct kv_err *err);
	bool by_seq; /* in the order of numbers, not of keys */
} kinds[] = {
    {"conflicts", read_conflicts, true},
    {"quarantine", read_quarantine, false},
    {"foreign", read_foreign, false},
    {"held", read_held, false},
    {"differences", read_differences, false},
    {"replaced", read_replaced, false},
};

static const struct list_kind *find_kind(const char *name)
{
	for (size_t i = 0; i < KV_COUNT(kinds); i++) {
		if (strcmp(kinds[i].name, name) == 0) {
			return &kinds[i];
		}
	}
	return NULL;
}

bool report_has_list(const char *list)
{
	return find_kind(list) != NULL;
}

/* ---- where a page begins ----------------------------------------------- */

/* A cursor is the number, or the key in base64 with '-' and '_': it needs no
 * escaping in a URL, whatever bytes the key has. */
static int read_cursor(struct page *g, bool by_seq, struct kv_err *err)
{
	const char *after = g->p->after;
	char *end = NULL;
	bool ok;

	if (after == NULL) {
		return KV_OK;
	}
	if (by_seq) {
		g->after_seq = strtoll(after, &end, 10);
		ok = IN('0', after[0], '9') && *end == '\0';
	} else {
		ok = base64_decode(slice_str(after), BASE64_URL, &g->arena,
				   &g->after) == KV_OK;
	}
	return ok ? KV_OK
		  : kv_fail(
			err, KV_BAD_ARGUMENT,
			"after: expected the `next` value from a page of %s",
			g->p->list);
}

static void add_next(struct page *g, json_t *object, bool by_seq)
{
	char number[24];

	if (g->n < g->p->limit) {
		json_add_text(object, "next", NULL);
	} else if (by_seq) {
		(void)snprintf(number, sizeof number, "%" PRId64, g->last_seq);
		json_add_text(object, "next", number);
	} else {
		json_add_cursor(object, "next", g->last);
	}
}

int report_list(struct state *st, const struct report_page *p, json_t **out,
		struct kv_err *err)
{
	const struct list_kind *kind = find_kind(p->list);
	struct page g = {.state = st, .p = p};
	json_t *object = json_object();
	int status;

	PRE(kind != NULL);
	PRE(IN(1, p->limit, REPORT_PAGE_MAX));
	g.entries = json_add_array(object, "entries");
	status = read_cursor(&g, kind->by_seq, err);
	if (status == KV_OK) {
		status = kind->read(&g, err);
	}
	if (status == KV_OK) {
		add_next(&g, object, kind->by_seq);
	}
	if (status != KV_OK) {
		json_decref(object);
		object = NULL;
	}
	arena_free(&g.arena);
	*out = object;
	return status;
}
