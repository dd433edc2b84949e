/* left_out.c: finds keys that a reader may expect of a source's URI, but
 * that the URI leaves out. */
#include "agent/upkeep/left_out.h"

#include "state/summary.h"

#include <inttypes.h>
#include <stdio.h>

#include "agent/rules/prefix_value.h"
#include "store/internal/page_nodes.h"

static void finish(struct left_out *b)
{
	b->busy = b->begun = b->finding = false;
	b->done(b);
}

bool left_out_is_whole(const struct store *source)
{
	const struct uri *u = store_uri(source);

	return u->prefix_n == 0 && !u->prefix_given;
}

/* Are names without a '/' worth a warning? If the URI has the prefix /traefik
 * and nothing is there, traefik/ may have been meant. If it has no prefix, all
 * keys were meant, unless it says prefix=/. */
static bool wants_names(const struct left_out *b)
{
	return store_uri(b->source)->prefix_n > 0
		   ? b->empty
		   : left_out_is_whole(b->source);
}

/* Writes the text; `first` is an example of the names. */
static void explain(struct left_out *b, struct slice first)
{
	const struct uri *u = store_uri(b->source);
	char name[SLICE_PRINT_MAX];
	int n = snprintf(b->text, sizeof b->text,
			 "%" PRIu64 " %s left out, as the name does not begin "
			 "with '/', for example %s: ",
			 b->names, b->names == 1 ? "key is" : "keys are",
			 slice_print(first, name, sizeof name));
	size_t at = KV_MIN((size_t)n, sizeof b->text - 1);

	if (!store_takes_option(b->source, "raw_prefix")) {
		n = snprintf(b->text + at, sizeof b->text - at,
			     "only names that begin with '/' are copied");
	} else if (u->prefix_n > 0) {
		n = snprintf(b->text + at, sizeof b->text - at,
			     "to include such keys, replace the prefix with "
			     "?raw_prefix=%s/%s",
			     u->prefix + 1,
			     b->has_no_target
				 ? ""
				 : ", in both URIs if the target is etcd");
	} else if (b->has_no_target) {
		n = snprintf(
		    b->text + at, sizeof b->text - at,
		    "to include such keys, add ?raw_prefix= to the URI");
	} else {
		n = snprintf(
		    b->text + at, sizeof b->text - at,
		    "to include such keys, add ?raw_prefix= to both URIs (the "
		    "target must be etcd, or /x becomes //x)");
	}
	at = KV_MIN(at + (size_t)n, sizeof b->text - 1);
	(void)snprintf(
	    b->text + at, sizeof b->text - at, "%s",
	    u->prefix_n > 0
		? ""
		: "; to do without them, add ?prefix=/ to the source's URI");
}

static void clear_names(struct left_out *b)
{
	b->names = 0;
	b->text[0] = '\0';
}

static void names_cb(struct store_scan *req)
{
	struct left_out *b = req->data;

	if (req->page != NULL && req->page->n > 0) {
		b->names = req->page->total;
		explain(b, req->page->pairs[0].key);
	} else if (req->err.status == KV_OK) {
		clear_names(b);
	}
	store_page_free(req->page);
	finish(b);
}

static void find_names(struct left_out *b)
{
	b->scan =
	    (struct store_scan){.unslashed = true, .cb = names_cb, .data = b};
	if (!wants_names(b)) {
		clear_names(b);
		finish(b);
	} else if (store_scan(b->source, &b->scan) != KV_OK) {
		finish(b);
	}
}

/* The scan has ended, and the prefix's value is known: the names are next. */
static void find(struct left_out *b)
{
	b->busy = true;
	b->value = b->found;
	find_names(b);
}

static void value_cb(struct store_scan *req)
{
	struct left_out *b = req->data;
	bool canceled = b->canceled || req->err.status == KV_CANCELED;

	if (req->page != NULL && req->page->n > 0 &&
	    !store_carries_prefix_value(b->source)) {
		const struct store_pair *pair = &req->page->pairs[0];

		b->found = pair->value.n;
		b->is_value_denied =
		    pair->unreadable && !prefix_value_is_set(pair);
	}
	if (req->page != NULL && req->page->nodes != NULL) {
		b->counter = req->page->nodes->counter;
		b->children = req->page->nodes->children;
	}
	store_page_free(req->page);
	b->busy = false;
	if (canceled) {
		finish(b);
	} else if (b->finding) {
		find(b);
	}
}

void left_out_begin(struct left_out *b, struct store *source,
		    void (*done)(struct left_out *b))
{
	PRE(!b->busy);
	b->source = source;
	b->done = done;
	b->begun = true;
	b->finding = b->canceled = false;
	b->found = 0;
	b->is_value_denied = false;
	b->counter = 0;
	b->prefix_key = slice_str(STORE_PREFIX_KEY);
	b->scan = (struct store_scan){
	    .keys = &b->prefix_key, .n_keys = 1, .cb = value_cb, .data = b};
	if (b->wants_value || store_has_counters(source, source)) {
		b->busy = store_scan(source, &b->scan) == KV_OK;
	}
}

void left_out_find(struct left_out *b, struct store *source, bool empty,
		   void (*done)(struct left_out *b))
{
	if (!b->begun) {
		left_out_begin(b, source, done);
	}
	PRE(b->source == source && b->done == done && !b->finding);
	b->finding = true;
	b->empty = empty;
	if (!b->busy) {
		find(b);
	}
}

void left_out_count(struct left_out *b, struct store *source, bool empty,
		    void (*done)(struct left_out *b))
{
	PRE(!b->busy);
	b->source = source;
	b->done = done;
	b->empty = empty;
	b->busy = true;
	find_names(b);
}

void left_out_finish_forecast(const struct left_out *b, struct forecast *f)
{
	f->saved.left_out = b->names;
	memcpy(f->saved.left_out_text, b->text, sizeof b->text);
	if (b->counter > 0) {
		outline_add_counter(&f->outline, b->prefix_key, b->counter,
				    b->children);
	}
	forecast_finish(f);
}

void left_out_cancel(struct left_out *b)
{
	if (b->busy) {
		b->canceled = true;
		store_cancel(&b->scan.req);
	}
}
