/* consul_garbled.c: finds keys whose names are not UTF-8
 * (store/internal/garbled.h). A transaction reports such a key as missing,
 * because it was not given the real name. Only a list shows whether the key
 * exists.
 *
 *   missing items with garbled names --> one list --> those in it are hidden
 */
#include "store/consul/read/consul_fetch.h"
#include "store/internal/garbled.h"

bool fetch_needs_name(const struct consul *c, struct slice name)
{
	/* A watch reports such a key only once. If a scan then copied it, the
	 * copy would become outdated without being quarantined. */
	if (consul_was_refused(c, name)) {
		return true;
	}
	/* The entry may be that of another key. */
	return name.n > 0 && memmem(name.p, name.n, STORE_REPLACEMENT,
				    strlen(STORE_REPLACEMENT)) != NULL;
}

static bool may_exist(const struct consul_item *it)
{
	return it->state == ITEM_MISSING && store_is_garbled(it->key);
}

/* The whole characters that both names begin with. */
static struct slice common_start(struct slice a, struct slice b)
{
	size_t n = 0;

	while (n < a.n && n < b.n && a.p[n] == b.p[n]) {
		n++;
	}
	while (!slice_is_utf8(slice_of(a.p, n))) {
		n--;
	}
	return slice_of(a.p, n);
}

/* Finds a prefix of the real names of all items that may exist. False: there
 * are no such items. */
static bool find_prefix(const struct fetch *f, struct slice *prefix)
{
	bool found = false;

	for (size_t i = 0; i < f->n; i++) {
		struct slice start = f->items[i].key;

		if (may_exist(&f->items[i])) {
			start.n = store_ungarbled_length(start);
			*prefix = found ? common_start(*prefix, start) : start;
			found = true;
		}
	}
	return found;
}

static bool keep_name(const void *ctx KV_UNUSED, struct slice name)
{
	return store_is_garbled(name);
}

static void begin_names(struct http_call *call)
{
	struct fetch *f = call->ctx;

	names_free(&f->garbled.names);
	f->garbled.reader = (struct names_reader){
	    .out = &f->garbled.names, .keep = keep_name, .flags_garbled = true};
}

static int on_names(struct http_call *call, const uint8_t *p, size_t n)
{
	struct fetch *f = call->ctx;

	return names_feed(&f->garbled.reader, p, n);
}

static void hide_listed(struct fetch *f)
{
	struct consul_names *names = &f->garbled.names;

	names_sort(names);
	for (size_t i = 0; i < f->n; i++) {
		struct consul_item *it = &f->items[i];
		size_t at = names_find(names, it->key);

		if (may_exist(it) && at < names->n &&
		    slice_eq(names_at(names, at), it->key)) {
			it->state = ITEM_HIDDEN;
		}
	}
}

static void on_listed(struct http_call *call)
{
	struct fetch *f = call->ctx;
	struct names_reader *reader = &f->garbled.reader;

	if (http_check(call, true) != KV_OK) {
		f->err = call->err;
	} else if (call->code == 200 && names_end(reader) != KV_OK) {
		(void)kv_fail(&f->err, reader->status,
			      "consul: the list of names is not understood");
	} else {
		hide_listed(f);
	}
	fetch_stop_garbled(f);
	f->done(f);
}

void fetch_find_garbled(struct fetch *f)
{
	struct http_call *call = &f->garbled.call;
	struct consul_list list = {.how = f->how};

	if (f->err.status != KV_OK || !find_prefix(f, &list.prefix)) {
		f->done(f);
		return;
	}
	consul_list_path(f->consul, call, &list);
	call->gzip = true;
	call->ctx = f;
	call->data = on_names;
	call->again = begin_names;
	call->done = on_listed;
	begin_names(call);
	http_start(f->consul->http, call);
}

void fetch_stop_garbled(struct fetch *f)
{
	http_cancel(&f->garbled.call);
	http_call_reset(&f->garbled.call);
	names_free(&f->garbled.names);
}
