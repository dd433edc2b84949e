/* list.c: chooses which parts of the folder are walked, and walks them again if
 * another program was changing them. */
#include "store/dir/list.h"

#include <errno.h>

#include "store/dir/busy.h"
#include "store/dir/ignored.h"

/* How often the folder is walked if it is disturbed meanwhile. */
#define TRIES 5

struct listing {
	struct dir_walk walk;
	struct list_memory *memory;
	struct dir_notice *notice; /* or NULL */
	bool is_whole;
	/* Otherwise, the stored keys at and below which something may have
	 * changed. */
	struct slice_map parts;
};

/* ---- the parts ---- */

static void add_part(struct listing *l, struct slice key)
{
	const struct uri *u = l->walk.st->uri;
	struct slice prefix = slice_of(u->prefix, u->prefix_n);

	if (!slice_within(key, prefix) && !slice_below(prefix, key)) {
		return;
	}
	/* An expanded file above the key is unusable while it has a key in
	 * common with another file, so they are listed together. */
	for (size_t n = 1; n < key.n; n++) {
		if (key.p[n] == '/' &&
		    expanded_has(&l->memory->expanded, &l->walk.f->shape,
				 slice_of(key.p, n))) {
			key.n = n;
		}
	}
	if (key.n <= prefix.n || slice_map_put(&l->parts, key, 0) == NULL) {
		l->is_whole = true;
	}
}

/* The name is or was a folder, which keeps its extension, or a file. */
static void add_name(struct listing *l, struct slice key)
{
	add_part(l, key);
	add_part(l, shape_stem(&l->walk.f->shape, key));
}

static void add_touched(struct listing *l)
{
	struct slice_map *touched = &l->notice->events->touched;
	const struct slice_map *links = &l->memory->links;

	/* Any change may be to what a link leads to, or through. */
	for (size_t i = 0; touched->n > 0 && i < links->n; i++) {
		add_name(l, links->items[i]->key);
	}
	for (size_t i = 0; i < touched->n; i++) {
		uint8_t key[PATH_MAX];
		size_t n =
		    name_to_key((const char *)touched->items[i]->key.p, key);

		if (n > 0) {
			add_name(l, slice_of(key, n));
		}
	}
	slice_map_clear(touched);
}

/* Lists only a scan's directory. Files that clash have their first segment in
 * common. What git ignores is only found out for the whole folder. */
static void limit_to(struct listing *l, struct slice dir)
{
	const struct folder *f = l->walk.f;
	struct arena arena = {};
	struct slice key = store_stored_key(l->walk.st, &arena, dir);

	if (key.p != NULL && key.n < PATH_MAX && f->ignored->f == NULL) {
		if (f->shape.n_extensions > 0) {
			key.n = 1 + name_segment_after(key, 0).n;
		}
		l->is_whole = false;
		add_part(l, key);
	}
	arena_free(&arena);
}

static bool is_below_a_part(const struct listing *l, struct slice key)
{
	for (size_t n = 1; n < key.n; n++) {
		if (key.p[n] == '/' &&
		    slice_map_get(&l->parts, slice_of(key.p, n)) != NULL) {
			return true;
		}
	}
	return false;
}

static int walk_parts(struct listing *l)
{
	int rv = KV_OK;

	for (size_t i = l->parts.n; rv == KV_OK && i-- > 0;) {
		struct slice key = l->parts.items[i]->key;

		if (is_below_a_part(l, key)) {
			slice_map_remove(&l->parts, key);
		} else {
			rv = walk_part(&l->walk, key);
		}
	}
	return rv;
}

static int cover_parts(const struct listing *l, struct relist_listing *out)
{
	const struct dir_walk *w = &l->walk;

	relist_set_partial(out);
	for (size_t i = 0; i < l->parts.n; i++) {
		if (!relist_cover(out, store_relative_key(
					   w->st, l->parts.items[i]->key))) {
			return folder_fail(w->f, "list", "", ENOMEM, w->err);
		}
	}
	return KV_OK;
}

/* ---- the listing ---- */

static int walk_whole(struct listing *l)
{
	int rv;

	found_free(&l->walk.found);
	slice_map_clear(&l->memory->links);
	busy_forget_repositories(l->walk.f->busy);
	ignored_begin(l->walk.f->ignored, true);
	if (l->notice != NULL) {
		dir_notice_begin(l->notice);
	}
	rv = walk_all(&l->walk);
	if (l->notice != NULL) {
		dir_notice_end(l->notice);
	}
	expanded_sweep(&l->memory->expanded);
	return rv;
}

static int walk_once(struct listing *l)
{
	struct dir_walk *w = &l->walk;
	int rv = KV_OK;

	found_free(&w->found);
	expanded_begin(w->expanded);
	if (l->notice != NULL) {
		dir_events_read(w->events);
		add_touched(l);
		l->is_whole |= !dir_notice_knows_changes(l->notice) ||
			       ignored_has_changed(w->f->ignored);
	}
	if (!l->is_whole) {
		ignored_begin(w->f->ignored, false);
		rv = walk_parts(l);
		/* inotify reports only one of a file's names. */
		l->is_whole = w->met_hard_link && l->notice != NULL;
	}
	if (rv == KV_OK && l->is_whole) {
		rv = walk_whole(l);
	}
	w->swapped |= folder_swapped(w->f);
	w->disturbed |= ignored_has_changed(w->f->ignored);
	return rv;
}

/* git is checked on both sides of the walk, as it may begin or end meanwhile.
 */
static int walk_unless_busy(struct listing *l)
{
	struct dir_walk *w = &l->walk;
	struct busy *busy = w->f->busy;
	int rv = folder_enter(w->f, w->err);

	w->disturbed = w->swapped = busy->has_waited = false;
	if (rv == KV_OK) {
		rv = busy_await_git(busy, w->f, w->err);
	}
	if (rv != KV_OK || busy->has_waited) {
		return rv;
	}
	rv = walk_once(l);
	return rv == KV_OK ? busy_await_git(busy, w->f, w->err) : rv;
}

/* The waits end by themselves, when the job's time is up. */
static int walk_until_undisturbed(struct listing *l)
{
	struct dir_walk *w = &l->walk;

	busy_begin_job(w->f->busy);
	for (int tries = 0; tries < TRIES;) {
		int rv = walk_unless_busy(l);

		if (rv != KV_OK) {
			return rv;
		}
		if (w->f->busy->has_waited) {
			busy_await_next_step(w->f->busy);
		} else if (w->disturbed || w->swapped) {
			tries++;
		} else {
			return KV_OK;
		}
	}
	if (w->swapped) {
		return kv_fail_tagged(
		    w->err, KV_NOT_REACHABLE, KV_TAG_REMEDY,
		    "dir: %s is swapped faster than it can be read",
		    w->f->path);
	}
	return KV_OK;
}

int list_folder(const struct store *st, struct folder *f,
		struct list_memory *memory, struct dir_notice *notice,
		struct relist_listing *out, struct kv_err *err)
{
	struct dir_events *events = notice == NULL ? NULL : notice->events;
	struct listing l = {.walk = {.st = st,
				     .f = f,
				     .expanded = &memory->expanded,
				     .versions = &memory->versions,
				     .events = events,
				     .links = &memory->links,
				     .err = err},
			    .memory = memory,
			    .notice = notice,
			    .is_whole = relist_wants_all(out)};
	int rv;

	ERGO(notice == NULL, l.is_whole);
	if (relist_scope(out).n > 0) {
		limit_to(&l, relist_scope(out));
	}
	rv = walk_until_undisturbed(&l);
	if (rv == KV_OK) {
		rv = ignored_failure(f->ignored, err);
	}
	if (rv == KV_OK && !l.is_whole) {
		rv = cover_parts(&l, out);
	}
	if (rv == KV_OK &&
	    !excluded_update(&f->excluded, l.is_whole ? NULL : &l.parts,
			     l.walk.found.excluded)) {
		rv = folder_fail(f, "list", "", ENOMEM, err);
	}
	if (rv == KV_OK) {
		rv = found_deliver(&l.walk.found, st, f, out, err);
	}
	if (events != NULL) {
		dir_events_read(events);
		if (events->has_news) {
			events->has_news = false;
			relist_set_disturbed(out);
		}
	}
	found_free(&l.walk.found);
	slice_map_clear(&l.parts);
	return rv;
}

void list_memory_free(struct list_memory *memory)
{
	kv_free(memory->versions.files);
	expanded_free(&memory->expanded);
	slice_map_clear(&memory->links);
}
