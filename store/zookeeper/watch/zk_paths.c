/* zk_paths.c: the paths that a resume compares.
 *
 *   walk:  /a /b    /d     (names alone)
 *   known: /a    /c /d     --> /a, /b, /c, /d; /c is gone
 *
 * The caller may not know all keys that existed at the index to resume after. A
 * filter may have left some out, for example. Changes in a directory without
 * any known key would then be missed. A walk finds these directories. It reads
 * the names of all znodes, but no values.
 *
 * When the caller knows all keys (zk_watch_knows_all), no walk is needed: each
 * znode that was created since is in a directory whose children have changed.
 */
#include "store/internal/paging.h"
#include "store/zookeeper/watch/zk_resume.h"

/* ---- known keys ---------------------------------------------------------- */

static void page_cb(void *ctx, int status, struct store_page *page)
{
	struct zk_watch *zw = ctx;
	struct zk_resume *r = zw->resume;

	PRE(zw->reading_known);
	zw->reading_known = false;
	if (zw->phase == ZK_WATCH_ENDED) {
		store_page_free(page);
	} else if (status != KV_OK || page == NULL) {
		store_page_free(page);
		zk_watch_fail_text(zw, status == KV_OK ? KV_BROKEN : status,
				   "the known keys cannot be read");
	} else {
		r->page = page;
		r->pos = 0;
		r->known += page->n;
	}
	zk_watch_step_later(zw);
}

static void next_page(struct zk_resume *r)
{
	struct zk_watch *zw = r->zw;

	zw->reading_known = true;
	zw->w->known->next(zw->w->known, r->last, page_cb, zw);
}

/* Frees a page that is used up, and keeps its last key. False: no memory. */
static bool turn_page(struct zk_resume *r)
{
	struct store_page *page = r->page;

	r->known_end = !paging_has_next(page);
	arena_reset(&r->after);
	if (!r->known_end) {
		r->last = slice_dup(&r->after, paging_after(page));
	}
	store_page_free(page);
	r->page = NULL;
	return r->known_end || r->last.p != NULL;
}

/* *pair becomes the next known key, or NULL. Asks for a page when it is needed.
 */
static enum zk_next peek_known(struct zk_resume *r,
			       const struct store_pair **pair)
{
	*pair = NULL;
	if (r->page != NULL && r->pos == r->page->n && !turn_page(r)) {
		zk_watch_no_memory(r->zw);
		return ZK_NEXT_LATER;
	}
	if (r->page != NULL) {
		*pair = &r->page->pairs[r->pos];
		return ZK_NEXT_PATH;
	}
	if (r->known_end) {
		return ZK_NEXT_END;
	}
	next_page(r);
	return ZK_NEXT_LATER;
}

/* ---- the walk ------------------------------------------------------------ */

static void reader_start(struct zk_reader *reader, struct zk_read *read)
{
	struct zk_resume *r = kv_container_of(reader, struct zk_resume, reader);

	read->need_epoch = r->zw->epoch;
	zk_read_start(r->zw->zk->session, read);
}

static void moved_cb(struct zk_walk *w)
{
	struct zk_resume *r = zk_walk_data(w);

	zk_watch_step_later(r->zw);
}

static bool begin_walk(struct zk_resume *r)
{
	struct zk_walk_params p = {
	    .sched = r->zw->zk->st->sched,
	    .reader = &r->reader,
	    .dir = r->zw->root,
	    .names_only = true,
	    .moved = moved_cb,
	    .data = r,
	};

	r->reader.start = reader_start;
	r->reader.cancel = zk_reader_cancel;
	r->reader.fast = r->zw->zk->session->fast;
	r->reader.values = zk_session_values(r->zw->zk->session);
	r->walk = zk_walk_open(&p);
	return r->walk != NULL;
}

/* *node becomes the walk's next znode, or NULL. */
static enum zk_next peek_node(struct zk_resume *r,
			      const struct zk_walk_node **node)
{
	struct kv_err err;

	*node = NULL;
	if (!r->walks) {
		return ZK_NEXT_END;
	}
	if (r->walk == NULL && !begin_walk(r)) {
		zk_watch_no_memory(r->zw);
		return ZK_NEXT_LATER;
	}
	while ((*node = zk_walk_front(r->walk)) != NULL) {
		if (zk_watch_key(r->zw, (*node)->path).n > 0) {
			return ZK_NEXT_PATH;
		}
		zk_walk_pop(r->walk);
	}
	err = *zk_walk_err(r->walk);
	if (err.status != KV_OK) {
		zk_watch_fail(r->zw, &err);
		return ZK_NEXT_LATER;
	}
	if (zk_walk_is_done(r->walk)) {
		return ZK_NEXT_END;
	}
	zk_walk_go(r->walk);
	return ZK_NEXT_LATER;
}

/* ---- directories whose children have changed ----------------------------- */

static void listing_free(struct zk_listing *l)
{
	list_remove(&l->link);
	kv_free(l->names);
	kv_free(l);
}

void zk_paths_add(struct zk_resume *r, struct slice dir,
		  const struct zk_reply *list)
{
	struct zk_listing *l;

	if (list->n_names == 0) {
		return;
	}
	l = kv_calloc(1, sizeof *l + dir.n);
	if (l != NULL) {
		l->names = kv_memdup(list->raw.p, list->raw.n);
	}
	if (l == NULL || l->names == NULL) {
		kv_free(l);
		zk_watch_no_memory(r->zw);
		return;
	}
	l->in = (struct jute_in){.p = l->names, .n = list->raw.n};
	l->left = list->n_names;
	l->dir_n = dir.n;
	memcpy(l->dir, dir.p, dir.n);
	list_init(&l->link);
	list_push_back(&r->listings, &l->link);
}

/* Takes the next name from a listing, and returns its path. p == NULL: no
 * memory.
 */
static struct slice child_path(struct zk_listing *l, struct arena *a)
{
	struct slice name = jute_get_bytes(&l->in, NULL);
	size_t base = l->dir_n == 1 ? 0 : l->dir_n;
	uint8_t *p = arena_alloc(a, base + 1 + name.n);

	if (p != NULL) {
		memcpy(p, l->dir, base);
		p[base] = '/';
		memcpy(p + base + 1, name.p, name.n);
	}
	l->left--;
	return slice_of(p, base + 1 + name.n);
}

/* The path of the next child in the listings. */
static enum zk_next next_listed(struct zk_resume *r, struct arena *a,
				struct slice *path)
{
	struct list *first;

	while ((first = list_first(&r->listings)) != NULL) {
		struct zk_listing *l =
		    kv_container_of(first, struct zk_listing, link);

		if (l->left == 0 || l->in.failed) {
			listing_free(l);
			continue;
		}
		*path = child_path(l, a);
		if (path->p == NULL) {
			zk_watch_no_memory(r->zw);
			return ZK_NEXT_LATER;
		}
		if (zk_watch_key(r->zw, *path).n > 0) {
			return ZK_NEXT_PATH;
		}
	}
	return ZK_NEXT_END;
}

/* ---- the next path ------------------------------------------------------- */

/* Takes the lower one of the walk's znode and the known key, or both when they
 * have the same path. */
static enum zk_next take_first(struct zk_resume *r, struct arena *a,
			       const struct zk_walk_node *node,
			       struct slice *path,
			       const struct store_pair **known)
{
	int cmp;

	if (node == NULL) {
		cmp = 1;
	} else if (*known == NULL) {
		cmp = -1;
	} else {
		cmp = slice_cmp(zk_watch_key(r->zw, node->path), (*known)->key);
	}

	*path = cmp <= 0 ? slice_dup(a, node->path)
			 : zk_path(r->zw->zk->st, a, (*known)->key);
	if (path->p == NULL) {
		zk_watch_no_memory(r->zw);
		return ZK_NEXT_LATER;
	}
	if (cmp <= 0) {
		zk_walk_pop(r->walk);
	}
	if (cmp >= 0) {
		r->pos++;
	} else {
		*known = NULL;
	}
	return ZK_NEXT_PATH;
}

enum zk_next zk_paths_next(struct zk_resume *r, struct arena *a,
			   struct slice *path, const struct store_pair **known)
{
	const struct zk_walk_node *node;
	enum zk_next next = next_listed(r, a, path);

	*known = NULL;
	if (next != ZK_NEXT_END) {
		return next;
	}
	next = peek_node(r, &node);
	if (next == ZK_NEXT_LATER || peek_known(r, known) == ZK_NEXT_LATER) {
		return ZK_NEXT_LATER;
	}
	if (node == NULL && *known == NULL) {
		return ZK_NEXT_END;
	}
	return take_first(r, a, node, path, known);
}

void zk_paths_free(struct zk_resume *r)
{
	struct list *l;

	zk_walk_free(r->walk);
	r->walk = NULL;
	while ((l = list_first(&r->listings)) != NULL) {
		listing_free(kv_container_of(l, struct zk_listing, link));
	}
	store_page_free(r->page);
	r->page = NULL;
	arena_free(&r->after);
}
