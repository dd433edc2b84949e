/* consul_compare.c: the first half of a round of a watch: finds the names that
 * are new or gone since the last round. See consul_watch.h.
 *
 *   [index] --> names --> [what the caller knows] --> created, gone
 *       --> which sections changed (consul_sections.c) --> consul_checks.c
 */
#include "store/base/point.h"
#include "store/consul/watch/consul_watch.h"
#include "store/internal/garbled.h"
#include "store/internal/paging.h"

static void compare(struct consul_watch *cw);
static void on_known(void *ctx, int status, struct store_page *page);

static void fail_lost(struct consul_watch *cw, unsigned tags, const char *why,
		      struct slice key)
{
	char text[SLICE_PRINT_MAX];
	struct kv_err err;

	(void)kv_fail_tagged(&err, KV_HISTORY_LOST, tags, "consul: %s%s%s", why,
			     key.n > 0 ? ": " : "",
			     key.n > 0 ? slice_print(key, text, sizeof text)
				       : "");
	watch_fail(cw, &err);
}

void watch_fail_lost(struct consul_watch *cw, const char *why, struct slice key)
{
	fail_lost(cw, 0, why, key);
}

void watch_fail_went_back(struct consul_watch *cw, struct slice key)
{
	fail_lost(cw, KV_TAG_WENT_BACK,
		  key.n > 0 ? "the index of a key went back"
			    : "the store's index went back",
		  key);
}

/* ---- names --------------------------------------------------------------- */

static bool keep_name(const void *ctx, struct slice name)
{
	const struct consul_watch *cw = ctx;

	return cw->one_key ? slice_eq(name, cw->prefix)
			   : name.n > 0 && slice_starts(name, cw->prefix);
}

static int on_piece(struct http_call *call, const uint8_t *p, size_t n)
{
	struct consul_watch *cw = call->ctx;

	if (!cw->forced && cw->reader.state == 0) {
		cw->began_ms = sched_now(cw->c->st->sched);
	}
	return names_feed(&cw->reader, p, n);
}

static void begin_names(struct http_call *call)
{
	struct consul_watch *cw = call->ctx;

	names_free(&cw->fresh);
	cw->reader = (struct names_reader){.out = &cw->fresh,
					   .keep = keep_name,
					   .ctx = cw,
					   .flags_garbled = true};
}

void names_start(struct consul_watch *cw, uint64_t wait_ms,
		 void (*done)(struct http_call *call))
{
	struct http_call *call = &cw->call;
	bool wait = wait_ms > 0;

	ahead_clear(cw);
	/* Short waits would bring the pairs of a quiet tree too often. */
	cw->lists_pairs = wait_ms == HTTP_WAIT_LONG_MS && small_is_likely(cw);
	consul_list_path(
	    cw->c, call,
	    &(struct consul_list){.prefix = cw->prefix,
				  .how = CONSUL_CONSISTENT,
				  .wait_index = wait ? cw->found_to : 0,
				  .wait_ms = wait_ms,
				  .pairs = cw->lists_pairs});
	call->wait_ms = wait_ms;
	call->need_epoch = cw->epoch;
	call->gzip = true;
	call->data = cw->lists_pairs ? NULL : on_piece;
	call->max_reply = cw->lists_pairs ? small_answer_limit(cw) : 0;
	call->again = begin_names;
	call->done = done;
	call->ctx = cw;
	begin_names(call);
	http_start(cw->c->http, call);
	if (wait) {
		quiet_start(cw);
	}
}

void names_drop(struct consul_watch *cw)
{
	struct http_call *call = &cw->call;

	sched_timer_stop(&cw->quiet);
	http_cancel(call);
	http_call_reset(call);
	call->data = NULL;
	call->again = NULL;
	call->wait_ms = 0;
	call->need_epoch = 0;
	call->gzip = false;
	call->max_reply = 0;
}

static bool watches_whole_tree(const struct consul_watch *cw)
{
	return !cw->one_key && cw->w->dir.n == 0;
}

static void note_hiding(struct consul_watch *cw, const struct http_call *call)
{
	if (!watches_whole_tree(cw)) {
		return;
	}
	cw->list_hides_keys = consul_list_hides_keys(cw->c, call, cw->prefix);
	if (call->wait_ms == 0) {
		cw->c->hides_keys = cw->list_hides_keys;
	}
}

int names_taken(struct consul_watch *cw, struct http_call *call,
		uint64_t *index)
{
	struct kv_err err;
	int rv = http_check(call, true);

	if (rv == KV_OK && !watch_same_epoch(cw, call->epoch)) {
		return KV_NOT_REACHABLE;
	}
	if (rv == KV_OK && call->code == 200 && !cw->lists_pairs &&
	    names_end(&cw->reader) != KV_OK) {
		rv = kv_fail(&call->err, cw->reader.status,
			     "consul: the list of names is not understood");
	}
	if (rv == KV_OK) {
		note_hiding(cw, call);
	}
	*index = call->head.index;
	err = call->err;
	if (cw->lists_pairs) {
		cw->pairs_bytes = call->bytes;
	} else {
		cw->list_bytes = call->bytes;
	}
	cw->listed_ms = sched_now(cw->c->st->sched);
	names_drop(cw);
	if (rv != KV_OK) {
		watch_fail(cw, &err);
		return rv;
	}
	names_sort(&cw->fresh);
	names_trim(&cw->fresh);
	return KV_OK;
}

/* ---- made and gone ------------------------------------------------------- */

/* Names that the last round kept become known names again. */
static bool take_kept(struct consul_watch *cw)
{
	for (size_t i = 0; i < cw->kept.n; i++) {
		if (!names_add(&cw->known, names_at(&cw->kept, i),
			       cw->kept.names[i].index)) {
			return false;
		}
	}
	if (cw->kept.n > 0) {
		names_sort(&cw->known);
	}
	names_free(&cw->kept);
	return true;
}

/* The list lacks a known name: the key is to be checked. Keys that were
 * reported as hidden are only checked when it is time for that. */
static bool note_missing(struct consul_watch *cw,
			 const struct consul_names *old, size_t i)
{
	struct slice name = names_at(old, i);
	bool hidden = old->names[i].index == NAME_HIDDEN;
	bool has_bad_name =
	    store_is_garbled(name) || consul_was_refused(cw->c, name);

	if (hidden && !cw->check_hidden && !has_bad_name) {
		return watch_keep_known(cw, name, NAME_HIDDEN);
	}
	return names_add(&cw->gone, name, old->names[i].index);
}

/* Compares the known names with those of the list, and marks created ones.
 * False: no memory. */
static bool compare_names(struct consul_watch *cw)
{
	struct consul_names *old = &cw->known, *now = &cw->fresh;
	size_t i = 0, k = 0;

	if (!take_kept(cw)) {
		return false;
	}
	while (i < old->n || k < now->n) {
		int cmp;

		if (i < old->n && old->names[i].index == NAME_DEAD) {
			i++;
			continue;
		}
		if (i == old->n) {
			cmp = 1;
		} else if (k == now->n) {
			cmp = -1;
		} else {
			cmp = slice_cmp(names_at(old, i), names_at(now, k));
		}
		if (cmp < 0) {
			if (!note_missing(cw, old, i)) {
				return false;
			}
		} else if (cmp > 0) {
			cw->todo[k] = TODO_CREATED;
		} else {
			now->names[k].index = old->names[i].index;
			if (old->names[i].index == NAME_HIDDEN) {
				cw->todo[k] = TODO_CHECK;
			}
		}
		cw->known_n += cmp <= 0;
		i += cmp <= 0;
		k += cmp >= 0;
	}
	return true;
}

static void compare(struct consul_watch *cw)
{
	uint64_t now = sched_now(cw->c->st->sched);

	cw->check_hidden = now - cw->hidden_ms >= HTTP_WAIT_LONG_MS;
	cw->hidden_ms = cw->check_hidden ? now : cw->hidden_ms;
	names_free(&cw->gone);
	cw->unsure = false;
	cw->gone_n = 0;
	cw->known_n = 0;
	cw->plan_n = 0;
	cw->plan_at = 0;
	cw->has_values = false;
	arena_free(&cw->values);
	kv_free(cw->todo);
	cw->todo = kv_calloc(KV_MAX(cw->fresh.n, 1), 1);
	if (cw->todo == NULL || cw->fresh.n > UINT32_MAX) {
		watch_fail_memory(cw);
		return;
	}
	if (cw->never_listed) {
		/* The names as of `delivered` are not known. So no key counts
		 * as created or gone, and all keys with a later index are
		 * reported. */
		cw->never_listed = false;
		cw->known_n = cw->fresh.n;
	} else if (!compare_names(cw)) {
		watch_fail_memory(cw);
		return;
	}
	if (cw->fresh.n > WATCH_SECTION && !cw->has_indexes &&
	    !cw->mostly_changed && !cw->lists_pairs) {
		section_probe_start(cw);
		return;
	}
	for (size_t i = 0; i < cw->fresh.n; i++) {
		cw->todo[i] |= TODO_CHECK;
	}
	section_probe_done(cw);
}

/* ---- what the caller knows ----------------------------------------------- */

static void ask_known(struct consul_watch *cw)
{
	cw->known_reading = true;
	cw->w->known->next(cw->w->known, cw->known_after, on_known, cw);
}

/* Adds a page of the caller's keys to the known names. Keys outside of the tree
 * are left out. */
static bool add_known(struct consul_watch *cw, const struct store_page *page)
{
	struct arena scratch = {0};
	bool ok = true;

	for (size_t i = 0; i < page->n && ok; i++) {
		struct slice key =
		    consul_stored(cw->c, &scratch, page->pairs[i].key);

		uint64_t index = page->pairs[i].unreadable
				     ? NAME_HIDDEN
				     : page->pairs[i].index;

		ok = key.p != NULL &&
		     (!keep_name(cw, key) || names_add(&cw->known, key, index));
	}
	arena_free(&scratch);
	return ok;
}

/* Notes the page's last key, behind which the next page begins. */
static bool note_after(struct consul_watch *cw, const struct store_page *page)
{
	cw->known_after = paging_copy_after(page, &cw->after_arena);
	return cw->known_after.p != NULL;
}

static void on_known(void *ctx, int status, struct store_page *page)
{
	struct consul_watch *cw = ctx;
	struct kv_err err;
	bool more;
	bool ok;

	cw->known_reading = false;
	if (cw->ended || cw->next == NULL) {
		store_page_free(page);
		if (cw->ended) {
			watch_ended(cw);
		}
		return;
	}
	if (status != KV_OK) {
		(void)kv_fail(&err, status,
			      "consul: the list of known keys cannot be read");
		watch_fail(cw, &err);
		return;
	}
	more = paging_has_next(page);
	ok = add_known(cw, page) && (!more || note_after(cw, page));
	store_page_free(page);
	if (!ok) {
		watch_fail_memory(cw);
	} else if (more) {
		ask_known(cw);
	} else {
		cw->has_indexes = true;
		cw->known_read = true;
		names_sort(&cw->known);
		compare(cw);
	}
}

/* ---- the beginning ------------------------------------------------------- */

/* A restore ends a wait early, even if it leaves the tree as it is. */
static bool has_waited_in_full(const struct consul_watch *cw)
{
	uint64_t took_ms = sched_now(cw->c->st->sched) - cw->call.sent_ms;

	return cw->call.wait_ms > 0 && took_ms >= cw->call.wait_ms;
}

/* The names are listed, and the round stands for this index. */
static void compare_at(struct consul_watch *cw, uint64_t index)
{
	cw->round_index = index;
	if (cw->round_index < cw->found_to) {
		watch_fail_lost(cw, "the index went back", (struct slice){0});
	} else if (cw->w->known != NULL && !cw->known_read && !cw->one_key) {
		ask_known(cw);
	} else {
		compare(cw);
	}
}

/* A forced round has listed the names, without a wait. */
static void on_forced_names(struct http_call *call)
{
	struct consul_watch *cw = call->ctx;
	uint64_t index;

	if (names_taken(cw, call, &index) != KV_OK) {
		return;
	}
	POINT("consul.names");
	cw->list_index = index;
	compare_at(cw, KV_MAX(cw->global, index));
}

/* The wait for a change has ended. */
static void on_awaited_names(struct http_call *call)
{
	struct consul_watch *cw = call->ctx;
	bool has_run_out = has_waited_in_full(cw);
	uint64_t index;

	if (cw->lists_pairs && !small_take_answer(cw, call)) {
		names_drop(cw);
		watch_round_start(cw, true);
		return;
	}
	if (names_taken(cw, call, &index) != KV_OK) {
		return;
	}
	POINT("consul.names");
	if (watches_whole_tree(cw) &&
	    cw->list_hides_keys != cw->c->hides_keys) {
		/* The rights may have changed since the wait began. */
		watch_round_start(cw, true);
		return;
	}
	if (has_run_out && quiet_may_wait_on(cw, index)) {
		watch_quiet(cw);
		return;
	}
	cw->list_index = index;
	if (has_run_out && index <= cw->found_to && quiet_is_same(cw)) {
		quiet_check(cw);
		return;
	}
	if (index <= cw->found_to || (cw->fresh.n == 0 && cw->known.n > 0)) {
		/* Three cases: the wait has ended without a change; the
		 * index went back; or all keys are gone. The store's own index
		 * tells what happened. It also cannot be read when the token
		 * has lost all its rights. */
		watch_round_start(cw, true);
		return;
	}
	if (call->code != 200 || cw->lists_pairs) {
		cw->began_ms = sched_now(cw->c->st->sched);
	}
	compare_at(cw, index);
}

void names_end_wait(struct consul_watch *cw)
{
	names_drop(cw);
	names_start(cw, 1, on_awaited_names);
}

static void on_index(struct http_call *call)
{
	struct consul_watch *cw = call->ctx;

	if (!watch_take_index(cw, call)) {
		return;
	}
	names_start(cw, 0, on_forced_names);
}

void watch_round_repeat(struct consul_watch *cw)
{
	PRE(!cw->forced);
	names_free(&cw->kept); /* `known` still has these */
	cw->plan_n = 0;
	ahead_clear(cw);
	watch_round_start(cw, true);
}

void watch_round_start(struct consul_watch *cw, bool forced)
{
	cw->forced = forced;
	cw->began_ms = sched_now(cw->c->st->sched);
	cw->began_bytes = cw->c->http->bytes;
	if (!forced && small_maybe_sample(cw)) {
		return;
	}
	if (!forced) {
		names_start(cw, http_wait_ms(cw->c->http, HTTP_WAIT_LONG_MS),
			    on_awaited_names);
		return;
	}
	watch_index_path(cw, &cw->call);
	cw->call.done = on_index;
	cw->call.ctx = cw;
	http_start(cw->c->http, &cw->call);
}
