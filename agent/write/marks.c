/* marks.c: see marks.h.
 *
 * The marks' store is opened one level above the meta prefix. The meta prefix
 * is then a parent that kvmirror makes, so that in ZooKeeper it disappears with
 * the last mark. */
#include "agent/write/marks.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "agent/write/counts.h"
#include "agent/write/mark_format.h"
#include "store/base/shell_word.h"

static const char *meta_or_default(const char *meta)
{
	return meta == NULL ? CONF_META_DEFAULT : meta;
}

/* The last segment of the meta prefix, with its slash. */
static const char *meta_leaf(const char *meta)
{
	return strrchr(meta_or_default(meta), '/');
}

/* ---- where they are ---- */

/* Appends `before` and the encoded bytes to a text, which it frees. */
static char *append(char *text, const char *before, struct slice bytes)
{
	char *escaped = mark_escape(bytes);
	char *longer = kv_asprintf("%s%s%s", text, before, escaped);

	kv_free(escaped);
	kv_free(text);
	return longer;
}

/* Does the option choose among the keys of the route's own tree? The marks that
 * count for a view of the past are the present ones. */
static bool is_about_tree(const char *option)
{
	return strcmp(option, "raw_prefix") == 0 ||
	       strcmp(option, "data") == 0 || strcmp(option, "at") == 0 ||
	       strcmp(option, "ephemerals") == 0 || strcmp(option, "acls") == 0;
}

char *marks_uri(const struct store *tree, const char *meta)
{
	const struct uri *u = store_uri(tree);
	const char *whole = meta_or_default(meta);
	struct slice parent =
	    slice_of(whole, (size_t)(meta_leaf(meta) - whole));
	char *text = kv_asprintf("%s:", u->scheme);

	if (u->path != NULL) {
		text = append(text, "", slice_str(u->path));
	}
	for (size_t i = 0; u->path == NULL && i < u->n_endpoints; i++) {
		char *longer = kv_asprintf("%s%s%s", text, i == 0 ? "//" : ",",
					   u->endpoints[i]);

		kv_free(text);
		text = longer;
	}
	text =
	    append(text, "?prefix=", parent.n == 0 ? slice_str("/") : parent);
	for (size_t i = 0; i < u->n_options; i++) {
		if (!is_about_tree(u->options[i].name)) {
			text = append(text, "&", slice_str(u->options[i].name));
			text =
			    append(text, "=", slice_str(u->options[i].value));
		}
	}
	return text;
}

bool marks_can_turn(const struct store *source, const struct store *target)
{
	return !store_capabilities(source)->local_indexes &&
	       !store_capabilities(target)->local_indexes;
}

int marks_check_trees(const struct conf_route *conf, const struct store *source,
		      const struct store *target, struct kv_err *err)
{
	const struct store *trees[] = {source, target};
	struct slice meta = slice_str(meta_or_default(conf->meta_prefix));

	for (size_t i = 0; i < KV_COUNT(trees); i++) {
		const struct uri *u = store_uri(trees[i]);
		struct slice prefix = slice_of(u->prefix, u->prefix_n);

		if (slice_eq(prefix, meta) || slice_below(prefix, meta)) {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "%s is inside %s, where kvmirror keeps "
				       "its own records; choose another prefix "
				       "or another meta_prefix",
				       u->shown,
				       meta_or_default(conf->meta_prefix));
		}
	}
	return KV_OK;
}

/* See conf_route.meta_at. */
static uint8_t place_in(struct slice tree, const char *meta)
{
	return meta != NULL && tree.n < strlen(meta) &&
		       slice_starts(slice_str(meta), tree)
		   ? (uint8_t)(tree.n + 1)
		   : 0;
}

void marks_hide(struct conf_route *conf, const struct store *source,
		const struct store *target)
{
	const struct store *trees[] = {source, target};

	for (size_t i = 0; i < KV_COUNT(trees); i++) {
		size_t n = 0;
		char *prefix = store_tree_prefix(trees[i], &n);

		conf->meta_at[i].own =
		    place_in(slice_of(prefix, n), conf->meta_prefix);
		conf->meta_at[i].usual =
		    place_in(slice_of(prefix, n), CONF_META_DEFAULT);
		kv_free(prefix);
	}
}

static bool is_open(struct marks *m, enum mark_side side, struct kv_err *err)
{
	return m->store[side] != NULL || m->open(m, side, err) == KV_OK;
}

/* ---- reading one side ---- */

static void take_page(struct mark_read *r, const struct store_page *page)
{
	for (size_t i = 0; i < page->n; i++) {
		const struct store_pair *p = &page->pairs[i];
		struct mark mark = {0};

		r->denied = r->denied || p->unreadable;
		if (!p->unreadable && p->key.n < sizeof mark.key) {
			mark_parse(r->marks, r->side, p->value, &mark);
		}
		if (mark.there && (!r->found.there ||
				   mark.generation > r->found.generation)) {
			r->found = mark;
			memcpy(r->found.key, p->key.p, p->key.n);
			r->found.version = p->version;
		}
	}
}

static bool read_page(struct mark_read *r, struct slice after);

static void page_cb(struct store_scan *scan)
{
	struct mark_read *r = scan->data;
	struct store_page *page = scan->page;

	store_page_free(r->last);
	r->last = page; /* the next scan borrows its last key */
	r->busy = false;
	if (scan->err.status == KV_DENIED) {
		r->denied = true;
	} else if (page == NULL) {
		r->err = scan->err;
	} else {
		bool more = page->more && page->n > 0;

		take_page(r, page);
		if (more && r->canceled) {
			(void)kv_fail(&r->err, KV_CANCELED, "canceled");
		} else if (more && read_page(r, page->pairs[page->n - 1].key)) {
			return;
		}
	}
	store_page_free(r->last);
	r->last = NULL;
	r->cb(r);
}

static bool read_page(struct mark_read *r, struct slice after)
{
	r->scan = (struct store_scan){
	    .dir = slice_str(r->dir), .after = after, .cb = page_cb, .data = r};
	r->busy = store_scan(r->marks->store[r->side], &r->scan) == KV_OK;
	if (!r->busy) {
		r->err = r->scan.err;
	}
	return r->busy;
}

bool mark_read_start(struct mark_read *r)
{
	if (!is_open(r->marks, r->side, &r->err)) {
		return false;
	}
	(void)snprintf(r->dir, sizeof r->dir, "%s/primary",
		       meta_leaf(r->marks->meta));
	return read_page(r, slice_of(NULL, 0));
}

void mark_read_cancel(struct mark_read *r)
{
	if (r->busy) {
		r->canceled = true;
		store_cancel(&r->scan.req);
	}
}

struct direction_side mark_read_result(const struct mark_read *r)
{
	struct direction_side side = {.answer = DIRECTION_ANSWERED,
				      .mark = &r->found,
				      .record = &r->marks->record[r->side]};

	PRE(!r->busy);
	if (r->err.status != KV_OK) {
		side.answer = DIRECTION_SILENT;
	} else if (r->denied) {
		side.answer = DIRECTION_DENIED;
	}
	return side;
}

/* ---- may the route write? ---- */

/* Applies the rule to what the check has read so far. */
static struct direction_out judge(const struct marks_check *c)
{
	static const struct mark none;
	const struct marks *m = c->marks;
	struct direction_in in = {
	    .side = {[MARK_SOURCE] = {DIRECTION_NOT_ASKED, &none,
				      &m->record[MARK_SOURCE]},
		     [MARK_TARGET] = {c->target_answer, &c->at_target,
				      &m->record[MARK_TARGET]}},
	    .awaits_rejoin = m->awaits_rejoin};

	if (c->read.side == MARK_SOURCE) {
		in.side[MARK_SOURCE] = mark_read_result(&c->read);
	}
	return direction(&in);
}

static void refuse(struct marks_check *c, const struct mark *mark)
{
	const struct marks *m = c->marks;
	const char *meta = meta_or_default(m->meta);
	time_t seconds = (time_t)(mark->time_ms / 1000);
	char when[32] = "", where[sizeof mark->key + sizeof mark->by + 256];
	struct tm tm;

	if (gmtime_r(&seconds, &tm) != NULL) {
		(void)strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%SZ", &tm);
	}
	(void)snprintf(where, sizeof where, "its mark %.*s%s (%s)",
		       (int)(meta_leaf(m->meta) - meta), meta, mark->key,
		       mark->by);
	(void)kv_fail(&c->err, KV_BAD_ARGUMENT,
		      "nothing is written: %.90s has been primary since %s, "
		      "according to %.170s; "
		      "to overwrite it from the old store, first run kvmirror "
		      "cutover %s --forget",
		      store_uri(m->tree[MARK_TARGET])->shown, when,
		      mark->key[0] == '\0' ? "the state file" : where,
		      m->route[0] == '\0' ? "ROUTE" : ROUTE_WORD(m->route));
}

static void end_check(struct marks_check *c)
{
	struct marks *m = c->marks;
	struct direction_out out = judge(c);

	m->checked = true;
	m->cut = out.flow != DIRECTION_RUNS;
	if (out.flow == DIRECTION_UNDECIDED) {
		(void)kv_fail(
		    &c->err, KV_NOT_REACHABLE,
		    "nothing is written: a cutover of several routes was "
		    "interrupted, and the primary mark of route %s decides "
		    "whether it has switched. An agent needs that route in its "
		    "configuration, and must reach its stores",
		    out.newest->first);
	} else if (out.flow == DIRECTION_CUT) {
		refuse(c, out.newest);
	} else if (out.flow == DIRECTION_AWAITS_REJOIN) {
		(void)kv_fail(
		    &c->err, KV_BAD_ARGUMENT,
		    "nothing is written: the target may have changes from "
		    "before a failover; run kvmirror failover %s --rejoin",
		    ROUTE_WORD(m->route));
	}
	if (m->cut && m->found_cut != NULL) {
		m->found_cut(m);
	}
	c->cb(c);
}

/* While the source cannot be read, the target's mark counts. */
static void source_read(struct mark_read *r)
{
	struct marks_check *c = r->data;

	if (r->canceled || r->err.status == KV_NO_MEMORY) {
		(void)kv_fail(&c->err, r->canceled ? KV_CANCELED : KV_NO_MEMORY,
			      "the source's primary mark was not read");
		c->cb(c);
		return;
	}
	end_check(c);
}

static void target_read(struct mark_read *r)
{
	struct marks_check *c = r->data;
	struct marks *m = c->marks;
	enum direction_flow flow;

	c->err = r->err;
	count_blame(&c->err, COUNT_TARGET);
	if (r->canceled) {
		(void)kv_fail(&c->err, KV_CANCELED, "canceled");
	}
	if (c->err.status != KV_OK) {
		c->cb(c);
		return;
	}
	c->target_answer = mark_read_result(r).answer;
	c->at_target = r->found;
	/* The source is read only if its mark could overrule the target's. */
	flow = judge(c).flow;
	if (flow != DIRECTION_CUT && flow != DIRECTION_UNDECIDED) {
		end_check(c);
		return;
	}
	*r = (struct mark_read){
	    .marks = m, .side = MARK_SOURCE, .cb = source_read, .data = c};
	if (!mark_read_start(r)) {
		source_read(r);
	}
}

bool marks_check_start(struct marks_check *c)
{
	c->read = (struct mark_read){.marks = c->marks,
				     .side = MARK_TARGET,
				     .cb = target_read,
				     .data = c};
	if (mark_read_start(&c->read)) {
		return true;
	}
	c->err = c->read.err;
	return false;
}

void marks_check_cancel(struct marks_check *c)
{
	mark_read_cancel(&c->read);
}

/* ---- writing ---- */

static bool send_op(struct mark_write *w);

static void written_cb(struct store_write *req)
{
	struct mark_write *w = req->data;

	w->busy = false;
	w->err = req->err;
	if (w->op.status == KV_DENIED) {
		w->err.status = KV_DENIED;
	}
	if (w->what == MARK_TRY && w->op.kind == STORE_OP_PUT &&
	    w->err.status == KV_OK) {
		w->op = (struct store_op){.kind = STORE_OP_DELETE,
					  .key = w->op.key};
		if (send_op(w)) {
			return;
		}
	} else if (w->what == MARK_TRY && w->err.status == KV_KEY_MODIFIED) {
		kv_err_clear(&w->err);
	}
	kv_free(w->text);
	w->text = NULL;
	w->cb(w);
}

static bool send_op(struct mark_write *w)
{
	w->write = (struct store_write){.ops = &w->op,
					.n_ops = 1,
					.lock_key = w->lock_key,
					.lock_token = w->lock_token,
					.cb = written_cb,
					.data = w};
	w->busy = store_write(w->marks->store[w->side], &w->write) == KV_OK;
	if (!w->busy) {
		w->err = w->write.err;
		kv_free(w->text);
		w->text = NULL;
	}
	return w->busy;
}

bool mark_write_start(struct mark_write *w)
{
	struct marks *m = w->marks;
	struct mark *was = &w->previous;
	uint64_t id = 0;

	if (!is_open(m, w->side, &w->err)) {
		return false;
	}
	if (w->what == MARK_PUT) {
		/* A mark of a larger or smaller tree stays as it is. */
		was->there = was->there && was->exact;
		w->text = mark_format(m, w->side, &w->mark, &id);
	}
	if (!was->there) {
		(void)snprintf(was->key, sizeof was->key,
			       "%s/primary/%016" PRIx64, meta_leaf(m->meta),
			       id);
	}
	w->op = (struct store_op){
	    .kind = w->what == MARK_DELETE ? STORE_OP_DELETE : STORE_OP_PUT,
	    .guard = was->there ? STORE_GUARD_VERSION : STORE_GUARD_ABSENT,
	    .expect = was->version,
	    .key = slice_str(was->key),
	    .value = slice_str(w->text == NULL ? "" : w->text)};
	/* Servers check rights before guards, so a write that cannot succeed is
	 * enough. For ZooKeeper the backend checks this guard itself: there the
	 * key is really written, and deleted again. */
	if (w->what == MARK_TRY) {
		w->op.guard =
		    store_capabilities(m->store[w->side])->hierarchical
			? STORE_GUARD_NONE
			: STORE_GUARD_VERSION;
		w->op.expect.a = 1;
	}
	return send_op(w);
}

void mark_write_cancel(struct mark_write *w)
{
	if (w->busy) {
		store_cancel(&w->write.req);
	}
}
