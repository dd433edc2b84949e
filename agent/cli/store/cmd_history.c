/* cmd_history.c: `kvmirror store history URI [KEY]`: prints past changes,
 * oldest first.
 *
 * In the text for a whole tree, a *run* of many deletes, or of many puts, is
 * one line. Other changes may arrive in the middle of a run, so lines wait in a
 * queue until the runs before them have ended:
 *
 *   page --> add_event --> queue of lines --> print_ended
 */
#include <curl/curl.h>
#include <inttypes.h>

#include "agent/cli/cli.h"
#include "agent/cli/copy/history_advice.h"
#include "agent/cli/out.h"
#include "agent/process/loop.h"
#include "store/base/text/time_text.h"
#include "store/history.h"

/* So many changes make a run, or a write, large. */
#define LARGE 10
/* A pause of this length ends a run. */
#define PAUSE_MS 2000
/* The mirror may stall for this long in the middle of a large delete. */
#define STALL_MS 15000
/* A client that deletes a tree key by key needs less than this for each. */
#define KEY_MS 200
/* Writes that are this close are taken for parts of one. */
#define CLOSE_MS 10
/* Single deletes that go on for longer are an application's normal work. */
#define STEADY_MS 10000
#define QUEUE_MAX 16384

/* One change, or a large run that began with it. */
struct line {
	struct list link;
	struct store_event first; /* its key is in `key` */
	uint64_t n;
	uint64_t last; /* revision */
	uint64_t last_ms;
	size_t common; /* so many bytes begin all keys of the run */
	size_t tree;   /* of those, the key that each one is, or is below */
	uint8_t key[];
};

/* The run that has not ended yet. Until it is large, each change has a line. */
struct run {
	struct line *lines[LARGE]; /* lines[0] is NULL if there is no run */
	uint64_t write;		   /* these three: of its last change */
	uint64_t time_ms;
	struct kv_hash top;
	bool has_large_write;
};

struct history {
	const struct cli_args *args;
	struct out out;
	struct store *store;
	struct store_history req;
	char *decoded; /* KEY with its %XX decoded */
	struct list queue;
	size_t queued;
	struct run runs[2]; /* by `deleted` */
	struct history_advice advice;
	bool found;
	struct kv_err err;
};

static const char *action_of(const struct store_event *e)
{
	return e->deleted ? "delete" : "put";
}

static void print_json(struct out *out, const struct store_event *e)
{
	json_t *object = json_object();
	char when[TIME_TEXT_MAX];

	json_add_text(object, "time", time_text_ms(e->time_ms, when));
	json_add_uint(object, "revision", e->revision);
	json_add_uint(object, "before", e->write - 1);
	json_add_text(object, "action", action_of(e));
	json_add_key(object, "key", e->key);
	if (!e->deleted) {
		json_add_base64(object, "value", e->value);
	}
	out_json(out, object);
}

static bool is_in_tree(const struct line *l, struct slice key)
{
	struct slice top = slice_of(l->key, l->tree);

	return slice_eq(key, top) || slice_below(key, top);
}

/* Did the run change a key and those below it, as opposed to all keys that
 * begin with certain bytes? */
static bool is_whole_tree(const struct line *l)
{
	return l->tree == l->common;
}

static bool is_within(const struct line *l, struct slice key)
{
	if (is_whole_tree(l)) {
		return is_in_tree(l, key);
	}
	return slice_starts(key, slice_of(l->key, l->common));
}

static void print_run(struct history *h, const struct line *l)
{
	const struct store_event *e = &l->first;
	char *pattern = history_pattern(slice_of(l->key, l->common));

	out_text(&h->out, "-r%" PRIu64 "\t%s\t", l->last, action_of(e));
	out_bytes(&h->out, slice_str(pattern));
	out_text(&h->out, "\t%" PRIu64 " keys; before: at=r%" PRIu64 "\n", l->n,
		 e->write - 1);
	if (e->deleted) {
		struct history_delete run = {.begin =
						 slice_of(l->key, l->common),
					     .is_tree = is_whole_tree(l),
					     .before = e->write - 1,
					     .first_ms = e->time_ms,
					     .last_ms = l->last_ms};
		char *command = history_advice_command(&h->advice, &run);

		out_text(&h->out, "  ");
		out_value(&h->out, slice_str(command));
		out_text(&h->out, "\n");
		kv_free(command);
	}
	kv_free(pattern);
}

static void print_line(struct history *h, const struct line *l)
{
	struct out *out = &h->out;
	const struct store_event *e = &l->first;
	char when[TIME_TEXT_MAX];

	out_text(out, "%s\tr%" PRIu64, time_text_ms(e->time_ms, when),
		 e->revision);
	if (l->n < LARGE) {
		out_text(out, "\t%s\t", action_of(e));
		out_key(out, e->key);
		out_text(out, "\n");
		return;
	}
	print_run(h, l);
}

/* ---- runs ---- */

/* The hash of the key's first segment, or of nothing if it has only one. */
static struct kv_hash top_of(struct slice key)
{
	const uint8_t *end =
	    key.n > 1 ? memchr(key.p + 1, '/', key.n - 1) : NULL;

	return kv_hash(
	    slice_of(key.p, end == NULL ? 0 : (size_t)(end - key.p)));
}

/* Does the change end the run, whatever its own kind is? A long pause does, and
 * so does a large write that undoes it. */
static bool ends(const struct run *r, const struct store_event *e,
		 bool large_write)
{
	const struct line *l = r->lines[0];
	bool within = l->n >= LARGE && is_within(l, e->key);
	bool may_stall =
	    l->first.deleted && l->n >= LARGE && (within || !e->deleted);

	if (e->write == r->write) {
		return false;
	}
	if (e->time_ms - r->time_ms > (may_stall ? STALL_MS : PAUSE_MS)) {
		return true;
	}
	return within && large_write && e->deleted != l->first.deleted;
}

/* Does the change continue the run? The file does not know which command of a
 * client caused a change. In doubt, deletes are joined: the moment before the
 * run is then too early rather than too late. */
static bool continues(const struct run *r, const struct store_event *e,
		      bool large_write)
{
	const struct line *l = r->lines[0];
	uint64_t age = e->time_ms - l->first.time_ms;
	struct kv_hash top = top_of(e->key);

	if (e->write == r->write) {
		return true;
	}
	if (!e->deleted) {
		return large_write && r->has_large_write;
	}
	if (age > PAUSE_MS + l->n * KEY_MS ||
	    (large_write && !r->has_large_write && age > STEADY_MS)) {
		return false;
	}
	return kv_hash_eq(&top, &r->top) || (l->n >= LARGE && l->common == 1) ||
	       e->time_ms - r->time_ms <= CLOSE_MS;
}

static void drop_line(struct history *h, struct line *l)
{
	list_remove(&l->link);
	kv_free(l);
	h->queued--;
}

/* Prints the lines before the first run that has not ended. If more than `most`
 * lines would be left, that run ends here. */
static void print_ended(struct history *h, size_t most)
{
	while (h->queued > 0) {
		struct line *l =
		    kv_container_of(h->queue.next, struct line, link);
		struct run *r = &h->runs[l->first.deleted];

		if (l == r->lines[0]) {
			if (h->queued <= most) {
				return;
			}
			*r = (struct run){0};
		}
		print_line(h, l);
		drop_line(h, l);
	}
}

static struct line *queue_line(struct history *h, const struct store_event *e)
{
	struct line *l = kv_malloc(sizeof *l + e->key.n);

	*l = (struct line){.first = *e, .common = e->key.n, .tree = e->key.n};
	memcpy(l->key, e->key.p, e->key.n);
	l->first.key = slice_of(l->key, e->key.n);
	list_init(&l->link);
	list_push_back(&h->queue, &l->link);
	h->queued++;
	return l;
}

static void add_event(struct history *h, const struct store_event *e,
		      bool large_write)
{
	struct run *r = &h->runs[e->deleted];
	struct line *l;
	size_t n;

	for (size_t i = 0; i < KV_COUNT(h->runs); i++) {
		if (h->runs[i].lines[0] != NULL &&
		    ends(&h->runs[i], e, large_write)) {
			h->runs[i] = (struct run){0};
		}
	}
	if (r->lines[0] != NULL && !continues(r, e, large_write)) {
		*r = (struct run){0};
	}
	n = r->lines[0] == NULL ? 0 : (size_t)r->lines[0]->n;
	if (n < LARGE) {
		r->lines[n] = queue_line(h, e);
	}
	for (size_t i = 1; n == LARGE - 1 && i < LARGE; i++) {
		drop_line(h, r->lines[i]);
	}
	l = r->lines[0];
	l->n++;
	l->last = e->revision;
	l->last_ms = e->time_ms;
	l->common = KV_MIN(l->common, e->key.n);
	while (memcmp(l->key, e->key.p, l->common) != 0) {
		l->common--;
	}
	while (l->tree > 0 &&
	       !(is_in_tree(l, e->key) && is_in_tree(l, l->first.key))) {
		l->tree--;
	}
	r->write = e->write;
	r->time_ms = e->time_ms;
	r->top = top_of(e->key);
	r->has_large_write = r->has_large_write || large_write;
	/* With KEY, each change is printed at once. */
	print_ended(h, h->req.key.n > 0 ? 0 : QUEUE_MAX);
}

/* ---- reading ---- */

/* Does a large write begin with this event? One that the end of the page may
 * cut short is judged by the write before it. */
static bool is_large_write(const struct history *h, size_t i)
{
	const struct store_event *e = h->req.events;

	if (i + LARGE > h->req.n) {
		return h->req.more && e[i].write == e[h->req.n - 1].write &&
		       h->runs[e[i].deleted].has_large_write;
	}
	return e[i].write == e[i + LARGE - 1].write &&
	       e[i].deleted == e[i + LARGE - 1].deleted;
}

/* If KEY has no changes, it may be a name as this command prints it. */
static bool try_decoded(struct history *h)
{
	size_t typed = h->req.key.n;
	int n = 0;

	if (h->found || h->decoded != NULL || typed == 0) {
		return false;
	}
	h->decoded = curl_easy_unescape(NULL, h->args->args[2], 0, &n);
	h->req.key = slice_of(h->decoded, (size_t)n);
	return h->decoded != NULL && (size_t)n != typed;
}

static void read_page(struct history *h)
{
	if (store_history(h->store, &h->req) != KV_OK) {
		h->err = h->req.err;
		store_close(h->store, NULL, NULL);
	}
}

static void page_cb(struct store_history *req)
{
	struct history *h = req->data;

	h->err = req->err;
	for (size_t i = 0; h->err.status == KV_OK && i < req->n; i++) {
		if (h->args->json) {
			print_json(&h->out, &req->events[i]);
		} else {
			add_event(h, &req->events[i], is_large_write(h, i));
		}
		req->after = req->events[i].revision;
		h->found = true;
	}
	if (h->err.status == KV_OK && out_ok(&h->out) &&
	    (req->more || try_decoded(h))) {
		read_page(h);
	} else {
		store_close(h->store, NULL, NULL);
	}
}

static int run(struct history *h, const struct cli *cli)
{
	const struct cli_args *a = h->args;
	struct loop loop;

	if (a->n_args > 3) {
		return kv_fail(&h->err, KV_BAD_ARGUMENT,
			       "too many arguments; see kvmirror store --help");
	}
	h->req = (struct store_history){
	    .key = slice_str(a->n_args > 2 ? a->args[2] : ""),
	    .names_only = !a->json,
	    .cb = page_cb,
	    .data = h};
	if (h->req.key.n > 0 && h->req.key.p[0] != '/') {
		return kv_fail(&h->err, KV_BAD_ARGUMENT,
			       "KEY must begin with '/'; the order is URI KEY");
	}
	if (cli_apply_log(a, NULL, &h->err) != KV_OK ||
	    loop_open(&loop, &h->err) != KV_OK) {
		return h->err.status;
	}
	if (store_open(cli->registry, loop.sched, a->args[1], 0, &h->store,
		       &h->err) == KV_OK) {
		if (store_keeps_backups(h->store)) {
			history_advice_init(&h->advice, h->store);
		}
		read_page(h);
	} else if (h->err.status == KV_KEY_NOT_FOUND) {
		h->err.status = KV_BAD_ARGUMENT; /* the file does not exist */
	}
	loop_close(&loop);
	print_ended(h, 0);
	out_flush(&h->out);
	return h->err.status;
}

int cmd_history(const struct cli *cli, struct cli_args *args)
{
	struct history h = {.args = args};
	char when[TIME_TEXT_MAX];
	int code = CLI_OK;

	out_init(&h.out);
	list_init(&h.queue);
	if (run(&h, cli) != KV_OK) {
		(void)kv_wrap(&h.err, "store history");
		code = cli_error(&h.err);
	} else if (!h.found) {
		code = cli_complain(args->n_args > 2 ? CLI_DIFFERENT : CLI_OK,
				    "store history: no changes%s since the "
				    "history begins, at %s",
				    args->n_args > 2 ? " of this key" : "",
				    time_text_ms(h.req.oldest.time_ms, when));
	}
	history_advice_free(&h.advice);
	curl_free(h.decoded);
	return out_finish(&h.out, code);
}
