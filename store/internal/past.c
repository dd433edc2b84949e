/* past.c: the option `at` and the watch of a view; see past.h. */
#include "store/internal/past.h"

#include <inttypes.h>
#include <stdlib.h>

/* etcd's revisions are signed 64-bit numbers. */
#define REVISION_DIGITS_MAX 18

static uint64_t parse_revision(const char *text)
{
	size_t digits = text[0] == 'r' ? strspn(text + 1, "0123456789") : 0;

	if (digits == 0 || digits > REVISION_DIGITS_MAX ||
	    text[1 + digits] != '\0') {
		return 0;
	}
	return strtoull(text + 1, NULL, 10);
}

int past_read_option(const struct store *st, uint64_t *revision,
		     struct kv_err *err)
{
	const struct uri *u = st->uri;
	char *text = NULL;
	int rv = option_text(st->ops->options, u->options, u->n_options, "at",
			     &text, err);

	*revision = text == NULL ? 0 : parse_revision(text);
	if (text != NULL && strstr(text, "..") != NULL) {
		rv = kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "%s: at=MOMENT.. needs an SQLite backup with a history; "
		    "for etcd and its snapshots, name the revision before the "
		    "first delete, without the dots, such as at=r4711",
		    st->ops->name);
	} else if (text != NULL && *revision == 0) {
		rv = kv_fail(err, KV_BAD_ARGUMENT,
			     "%s: option at must be a revision, such as "
			     "at=r4711, because etcd keeps no times; kvmirror "
			     "store history lists the revisions",
			     st->ops->name);
	}
	kv_free(text);
	return rv;
}

int past_check_revision(const struct past_span *span, uint64_t revision,
			struct kv_err *err)
{
	if (revision < span->oldest) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "revision %" PRIu64 " has been compacted; the "
			       "oldest that is left is at=r%" PRIu64,
			       revision, span->oldest);
	}
	if (revision > span->newest) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "there is no revision %" PRIu64
			       "; the newest is at=r%" PRIu64,
			       revision, span->newest);
	}
	return KV_OK;
}

/* ---- the watch ----------------------------------------------------------- */

struct past_start {
	struct store_scan scan;
	struct past_watch *watch; /* NULL: its request was canceled */
	uint64_t after;
	struct slice key; /* of a watch of one key; in `bytes` */
	uint8_t bytes[];
};

static void end_request(struct past_watch *p)
{
	struct store_next *next = p->next;

	p->next = NULL;
	store_done(&next->req);
}

/* Answers with a batch that has no changes, except for the `pair` of a watch of
 * one key. */
static void answer(struct past_watch *p, const struct store_pair *pair)
{
	struct store_batch *b = store_batch_new();
	struct store_change *change = NULL;
	size_t cap = 0;

	if (b != NULL && pair != NULL) {
		change = store_batch_add(b, &cap, pair->key, pair->value);
	}
	if (b == NULL || (pair != NULL && change == NULL)) {
		store_batch_free(b);
		(void)kv_fail(&p->next->err, KV_NO_MEMORY,
			      "no memory for a watch");
		end_request(p);
		return;
	}
	if (change != NULL) {
		change->action = STORE_GET;
		change->tx_end = true;
		change->index = pair->index;
		change->version = pair->version;
		change->leased = pair->leased;
		change->lease = pair->lease;
		change->any_lease = pair->leased || pair->other_lease;
	}
	b->init = !p->has_started;
	b->index = p->origin.index;
	b->origin = p->origin;
	p->has_started = true;
	p->next->batch = b;
	end_request(p);
}

static void take_page(const struct past_start *s, const struct store_page *page)
{
	struct past_watch *p = s->watch;
	const struct store_pair *pair =
	    s->key.n > 0 && page->n > 0 ? &page->pairs[0] : NULL;

	if (s->after != 0 && s->after != page->origin.index) {
		(void)kv_fail(&p->next->err, KV_HISTORY_LOST,
			      "a view of revision %" PRIu64
			      " has no changes to watch; use store history",
			      page->origin.index);
		end_request(p);
	} else if (pair != NULL && pair->unreadable) {
		(void)kv_fail(&p->next->err, KV_DENIED,
			      "the key to watch cannot be read");
		end_request(p);
	} else {
		p->origin = page->origin;
		answer(p, pair);
	}
}

static void started_cb(struct store_scan *req)
{
	struct past_start *s = req->data;

	if (s->watch != NULL) {
		s->watch->start = NULL;
		if (req->err.status == KV_OK) {
			take_page(s, req->page);
		} else {
			s->watch->next->err = req->err;
			end_request(s->watch);
		}
	}
	store_page_free(req->page);
	kv_free(s);
}

static int start(struct past_watch *p, struct store_watch *w,
		 struct kv_err *err)
{
	struct past_start *s = kv_calloc(1, sizeof *s + w->key.n);

	if (s == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "no memory for a watch");
	}
	s->watch = p;
	s->after = w->after;
	s->scan = (struct store_scan){.cb = started_cb, .data = s};
	if (w->key.n > 0) {
		s->key =
		    slice_of(memcpy(s->bytes, w->key.p, w->key.n), w->key.n);
		s->scan.keys = &s->key;
		s->scan.n_keys = 1;
	} else {
		s->scan.origin_only = s->scan.names_only = true;
		s->scan.limit = 1;
	}
	if (store_scan(w->store, &s->scan) != KV_OK) {
		*err = s->scan.err;
		kv_free(s);
		return err->status;
	}
	p->start = s;
	return KV_OK;
}

int past_changes(struct past_watch *p, struct store_watch *w,
		 struct store_next *req)
{
	int rv = p->has_started ? KV_OK : start(p, w, &req->err);

	if (rv == KV_OK) {
		p->next = req;
		past_wanted(p);
	}
	return rv;
}

void past_wanted(struct past_watch *p)
{
	if (p->has_started && p->next != NULL &&
	    IN(1, p->next->want, p->origin.index)) {
		answer(p, NULL);
	}
}

bool past_confirm(struct past_watch *p, struct store_watch *w)
{
	if (p->has_started) {
		store_watch_confirmed(w, p->origin.index);
	}
	return p->has_started;
}

void past_cancel(struct past_watch *p)
{
	if (p->start != NULL) {
		p->start->watch = NULL;
		store_cancel(&p->start->scan.req);
		p->start = NULL;
	}
	(void)kv_fail(&p->next->err, KV_CANCELED, "the watch was canceled");
	end_request(p);
}
