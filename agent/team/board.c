/* board.c: the cards of all agents that use one meta prefix of one target.
 * One request is under way at a time. Its callback wakes step(), which takes
 * the result and begins what next_task() names. */
#include "agent/team/board.h"

#include "agent/rules/backoff.h"
#include "store/base/log.h"
#include "store/base/scope.h"
#include "store/internal/paging.h"

/* So many writes in a row that cannot be read back are a refusal. */
#define UNSEEN_MAX 3
#define RETRY_MAX_MS 1000
#define REFUSED_RETRY_MS 30000
/* Changes that come within this time share one write. */
#define WRITE_GAP_MS 200
/* How long a close waits for the lease to end. */
#define CLOSE_MS 1000
/* A list that does not fit its front so often in a row is damaged. */
#define MISFITS_MAX 3

enum task { NO_TASK, TASK_LEASE, TASK_FRONTS, TASK_LIST, TASK_WRITE, TASK_END };

struct cards {
	struct card *items;
	size_t n, cap;
	struct store_version own_front; /* if this agent's card is among them */
};

struct board {
	struct board_params p;
	uint64_t id;	    /* of this agent's card */
	struct arena arena; /* the strings of `p`, and this agent's keys */
	struct slice front_key, list_key;
	struct store *store; /* or NULL */
	enum { BOARD_OPEN, BOARD_ENDS, BOARD_CLOSES, BOARD_CLOSED } stage;

	/* ---- what is under way */
	struct sched_task step;
	struct scope scope;
	enum task task; /* until the step has seen its result */
	struct scope_work work;
	struct store_req *request;
	struct scope_timer poll, retry, gap, limit;
	struct backoff backoff;
	struct kv_err err; /* of the last request that has failed, or KV_OK */
	uint64_t refused_ms;

	/* ---- the lease */
	struct store_lease_req lease;
	bool has_lease;

	/* ---- reading */
	bool is_read_due;
	struct cards cards;	   /* of the last complete read */
	bool has_read_with_lease;  /* the present one */
	struct store_page *fronts; /* the last page of a read under way */
	size_t next_front;
	struct cards gathered;
	unsigned misfits;
	struct store_scan scan;
	struct slice asked; /* the key of a list */

	/* ---- writing */
	struct card posted; /* id 0: there is none yet */
	uint64_t editions;
	unsigned unseen; /* writes since a read has found the card */
	bool is_write_due;
	struct store_op ops[2];
	struct store_write write;
	struct arena scratch; /* of the request under way */
};

static void wake(void *ctx)
{
	struct board *b = ctx;

	scope_wake(&b->scope);
}

static struct slice key_in(const struct board *b, const char *folder,
			   uint64_t id, struct arena *arena)
{
	char name[CARD_ID_MAX];
	char *text;
	struct slice key;

	card_print_id(id, name);
	text = kv_asprintf("%s/%s/%s", b->p.dir, folder, name);
	key = slice_dup(arena, slice_str(text));
	kv_free(text);
	return key;
}

static void cards_clear(struct cards *cards)
{
	for (size_t i = 0; i < cards->n; i++) {
		card_clear(&cards->items[i]);
	}
	kv_free(cards->items);
	*cards = (struct cards){0};
}

static const struct card *cards_find(const struct cards *cards, uint64_t id)
{
	for (size_t i = 0; i < cards->n; i++) {
		if (cards->items[i].id == id) {
			return &cards->items[i];
		}
	}
	return NULL;
}

/* ---- errors ---- */

static bool is_refusal(int status)
{
	enum kv_class class = kv_status_class(status);

	return class == KV_CLASS_FATAL || status == KV_TOO_LARGE ||
	       status == KV_INVALID_KEY || status == KV_NO_SPACE;
}

/* The routes report an outage of the target themselves. */
static void fail(struct board *b, const struct kv_err *err)
{
	uint64_t delay_ms = backoff_next(&b->backoff, sched_random(b->p.sched));

	if (b->stage != BOARD_OPEN) {
		return;
	}
	if (is_refusal(err->status)) {
		delay_ms = KV_MIN(b->p.ttl_ms, REFUSED_RETRY_MS);
		b->refused_ms = sched_now(b->p.sched);
	}
	if (is_refusal(err->status) && !is_refusal(b->err.status)) {
		LOG_WARN("ha: the agents cannot be compared, and routes are "
			 "neither spread nor handed over",
			 LOG_S("reason", err->text));
	}
	b->err = *err;
	scope_timer_start(&b->scope, &b->retry, delay_ms, wake, b);
	sched_post(b->p.sched, b->p.owner);
}

/* ---- TASK_LEASE and TASK_END ---- */

static void lease_lost(void *ctx, const struct kv_err *why KV_UNUSED)
{
	struct board *b = ctx;

	b->has_lease = false;
	b->has_read_with_lease = false;
	sched_post(b->p.sched, b->p.owner);
	wake(b);
}

static void lease_ended(struct store_lease_req *req)
{
	struct board *b = req->data;

	/* Set here, because the lease may be lost again before the step. If
	 * that has happened already, nothing is granted. */
	b->has_lease = b->task == TASK_LEASE && req->granted_ms != 0;
	(void)scope_end(&b->work);
}

/* A card must outlast the locks of a frozen agent, which are renewed at other
 * moments. The request keeps the ID, so a lease that still exists is reused. */
static void begin_lease(struct board *b)
{
	b->lease.ttl_ms = b->p.ttl_ms + b->p.ttl_ms / 2;
	b->lease.granted_ms = 0;
	b->lease.lost = lease_lost;
	b->lease.lost_ctx = b->lease.data = b;
	b->lease.cb = lease_ended;
	b->request = &b->lease.req;
	if ((b->store == NULL &&
	     store_open(b->p.registry, b->p.sched, b->p.uri, STORE_FOR_RECORDS,
			&b->store, &b->lease.err) != KV_OK) ||
	    store_lease(b->store, &b->lease) != KV_OK) {
		lease_ended(&b->lease);
	}
}

static void conclude_lease(struct board *b)
{
	if (b->lease.err.status != KV_OK) {
		fail(b, &b->lease.err);
	}
	b->is_read_due = true;
}

static void begin_end(struct board *b)
{
	b->request = &b->lease.req;
	if (store_lease_end(b->store, &b->lease) != KV_OK) {
		lease_ended(&b->lease);
	}
}

/* After an error the lease expires by itself. */
static void conclude_end(struct board *b)
{
	POST(!b->has_lease);
}

/* ---- TASK_FRONTS and TASK_LIST ---- */

static bool differs_from_store(const struct board *b)
{
	const struct card *stored = cards_find(&b->cards, b->id);

	return stored == NULL || !card_has_same_list(stored, &b->posted) ||
	       !card_has_same_front(stored, &b->posted);
}

static void drop_read(struct board *b)
{
	store_page_free(b->fronts);
	b->fronts = NULL;
	cards_clear(&b->gathered);
}

static void finish_read(struct board *b)
{
	cards_clear(&b->cards);
	b->cards = b->gathered;
	b->gathered = (struct cards){0};
	drop_read(b);
	b->misfits = 0;
	b->has_read_with_lease = b->has_lease;
	if (cards_find(&b->cards, b->id) != NULL) {
		b->unseen = 0;
	}
	b->is_write_due = b->posted.id != 0 && differs_from_store(b);
	/* A refused write is not over just because a read has worked. */
	if (!b->is_write_due || !is_refusal(b->err.status)) {
		kv_err_clear(&b->err);
	}
	if (!b->is_write_due) {
		backoff_reset(&b->backoff);
	}
	sched_post(b->p.sched, b->p.owner);
}

static uint64_t id_of_front(const struct store_pair *pair)
{
	size_t start = pair->key.n;

	while (start > 0 && pair->key.p[start - 1] != '/') {
		start--;
	}
	return card_parse_id(
	    slice_of(pair->key.p + start, pair->key.n - start));
}

/* Takes over the card, which has its entries. */
static enum card_fit gather(struct board *b, struct card *card,
			    const struct store_pair *front)
{
	struct cards *all = &b->gathered;
	enum card_fit fit = card_parse_front(card, front->value);

	if (fit != CARD_FITS) {
		card_clear(card);
		return fit;
	}
	card->id = id_of_front(front);
	if (card->id == b->id) {
		all->own_front = front->version;
	}
	mem_grow((void **)&all->items, &all->cap, all->n + 1, sizeof *card);
	all->items[all->n++] = *card;
	return fit;
}

/* Continues up to the next card whose list must be read. */
static void take_fronts(struct board *b)
{
	for (; b->next_front < b->fronts->n; b->next_front++) {
		const struct store_pair *front =
		    &b->fronts->pairs[b->next_front];
		uint64_t id = id_of_front(front);
		const struct card *known = cards_find(&b->cards, id);
		struct card card = {0};

		if (id == 0) {
			continue;
		}
		if (known != NULL && known->n > 0) {
			card.edition = known->edition;
			card.n = known->n;
			card.entries = kv_memdup(known->entries,
						 card.n * sizeof *card.entries);
		}
		if (gather(b, &card, front) == CARD_HAS_OTHER_LIST) {
			return;
		}
	}
	if (!paging_has_next(b->fronts)) {
		finish_read(b);
	}
}

static void scan_ended(struct store_scan *scan)
{
	struct board *b = scan->data;

	(void)scope_end(&b->work);
}

static void begin_scan(struct board *b, struct store_scan scan)
{
	b->scan = scan;
	b->scan.cb = scan_ended;
	b->scan.data = b;
	b->request = &b->scan.req;
	if (store_scan(b->store, &b->scan) != KV_OK) {
		scan_ended(&b->scan);
	}
}

static void poll_fired(void *ctx)
{
	struct board *b = ctx;

	b->is_read_due = true;
	wake(b);
}

static void begin_fronts(struct board *b)
{
	struct slice dir = b->front_key, after = {0};

	dir.n -= CARD_ID_MAX; /* the ID and its slash */
	if (b->fronts != NULL) {
		after = paging_after(b->fronts);
	} else {
		b->is_read_due = false;
		scope_timer_start(&b->scope, &b->poll, b->p.ttl_ms / 3,
				  poll_fired, b);
	}
	begin_scan(b, (struct store_scan){.dir = dir, .after = after});
}

static void fail_read(struct board *b)
{
	drop_read(b);
	b->is_read_due = true;
	fail(b, &b->scan.err);
}

static void conclude_fronts(struct board *b)
{
	if (b->scan.err.status != KV_OK) {
		fail_read(b);
		return;
	}
	store_page_free(b->fronts);
	b->fronts = b->scan.page;
	b->next_front = 0;
	take_fronts(b);
}

static void begin_list(struct board *b)
{
	b->asked =
	    key_in(b, "routes", id_of_front(&b->fronts->pairs[b->next_front]),
		   &b->scratch);
	begin_scan(b, (struct store_scan){.keys = &b->asked, .n_keys = 1});
}

static bool gather_with_list(struct board *b, const struct store_page *page)
{
	struct card card = {0};

	return page->n > 0 &&
	       card_parse_list(&card, page->pairs[0].value,
			       page->pairs[0].index) &&
	       gather(b, &card, &b->fronts->pairs[b->next_front]) == CARD_FITS;
}

static void conclude_list(struct board *b)
{
	bool fits;

	if (b->scan.err.status != KV_OK) {
		fail_read(b);
		return;
	}
	fits = gather_with_list(b, b->scan.page);
	store_page_free(b->scan.page);
	if (!fits && ++b->misfits < MISFITS_MAX) {
		drop_read(b); /* the card has changed since */
		b->is_read_due = true;
		return;
	}
	b->next_front++;
	take_fronts(b);
}

/* ---- TASK_WRITE ---- */

static void add_put(struct board *b, struct slice key, char *text)
{
	b->ops[b->write.n_ops++] =
	    (struct store_op){.key = key,
			      .value = slice_dup(&b->scratch, slice_str(text)),
			      .leased = true};
	kv_free(text);
}

/* A route that gets another source is a newcomer to that source's twins. */
static void keep_seniority(struct card *card, const struct card *stored)
{
	for (size_t i = 0; i < card->n; i++) {
		struct card_entry *e = &card->entries[i];
		const struct card_entry *was =
		    stored == NULL ? NULL : card_find(stored, e);

		e->since = 0;
		if (was != NULL && was->source == e->source) {
			e->since = was->since;
		}
	}
}

static void write_ended(struct store_write *w)
{
	struct board *b = w->data;

	(void)scope_end(&b->work);
}

static void begin_write(struct board *b)
{
	const struct card *stored = cards_find(&b->cards, b->id);

	b->write =
	    (struct store_write){.ops = b->ops, .cb = write_ended, .data = b};
	if (stored != NULL && card_has_same_list(stored, &b->posted)) {
		b->posted.edition = stored->edition;
	} else {
		b->posted.edition = ++b->editions;
		keep_seniority(&b->posted, stored);
		add_put(b, b->list_key, card_print_list(&b->posted));
	}
	add_put(b, b->front_key, card_print_front(&b->posted));
	/* A restore may have taken the stored card since it was read. Other
	 * agents would ignore a front without its list. */
	if (stored != NULL) {
		struct store_op *front = &b->ops[b->write.n_ops - 1];

		front->guard = STORE_GUARD_VERSION;
		front->expect = b->cards.own_front;
	}
	b->request = &b->write.req;
	if (store_write(b->store, &b->write) != KV_OK) {
		write_ended(&b->write);
	}
}

static void conclude_write(struct board *b)
{
	if (b->write.err.status != KV_OK) {
		fail(b, &b->write.err);
	} else if (++b->unseen > UNSEEN_MAX) {
		(void)kv_fail(&b->write.err, KV_DENIED,
			      "%s/agents can be written, but not read",
			      b->p.dir);
		fail(b, &b->write.err);
	} else {
		kv_err_clear(&b->err);
	}
	b->is_read_due = true;
	scope_timer_start(&b->scope, &b->gap, WRITE_GAP_MS, wake, b);
}

/* ---- the step ---- */

/* clang-format off */
static const struct {
	void (*begin)(struct board *b);
	void (*conclude)(struct board *b);
} tasks[] = {
    [TASK_LEASE]  = {begin_lease,  conclude_lease},
    [TASK_FRONTS] = {begin_fronts, conclude_fronts},
    [TASK_LIST]   = {begin_list,   conclude_list},
    [TASK_WRITE]  = {begin_write,  conclude_write},
    [TASK_END]    = {begin_end,    conclude_end},
};
/* clang-format on */

static enum task next_task(const struct board *b)
{
	if (b->stage != BOARD_OPEN) {
		return b->has_lease && !b->scope.canceled ? TASK_END : NO_TASK;
	}
	if (scope_timer_running(&b->retry)) {
		return NO_TASK;
	}
	if (b->fronts != NULL) {
		return b->next_front < b->fronts->n ? TASK_LIST : TASK_FRONTS;
	}
	if (!b->has_lease) {
		return TASK_LEASE;
	}
	if (b->is_read_due) {
		return TASK_FRONTS;
	}
	if (b->is_write_due && !scope_timer_running(&b->gap)) {
		return TASK_WRITE;
	}
	return NO_TASK;
}

static void cancel_request(void *ctx)
{
	struct board *b = ctx;

	store_cancel(b->request);
}

static void store_closed(void *ctx)
{
	struct board *b = ctx;

	b->stage = BOARD_CLOSED;
	sched_post(b->p.sched, b->p.owner);
}

static void close_store(struct board *b)
{
	b->stage = BOARD_CLOSES;
	scope_cancel(&b->scope);
	if (b->store != NULL) {
		store_close(b->store, store_closed, b);
	} else {
		store_closed(b);
	}
}

static void step(struct sched_task *task)
{
	struct board *b = kv_container_of(task, struct board, step);

	if (scope_is_pending(&b->work) || b->stage > BOARD_ENDS) {
		return;
	}
	if (b->task != NO_TASK) {
		tasks[b->task].conclude(b);
	}
	b->task = next_task(b);
	if (b->task != NO_TASK) {
		arena_reset(&b->scratch);
		scope_begin(&b->scope, &b->work, cancel_request, b);
		tasks[b->task].begin(b);
	} else if (b->stage == BOARD_ENDS) {
		close_store(b);
	}
}

/* ---- for the owner ---- */

static const char *keep(struct board *b, const char *text)
{
	return arena_memdup(&b->arena, text, strlen(text) + 1);
}

struct board *board_open(const struct board_params *p)
{
	struct board *b = kv_calloc(1, sizeof *b);

	b->p = *p;
	b->id = sched_random(p->sched) | 1;
	b->p.uri = keep(b, p->uri);
	b->p.dir = keep(b, p->dir);
	b->front_key = key_in(b, "agents", b->id, &b->arena);
	b->list_key = key_in(b, "routes", b->id, &b->arena);
	b->step.run = step;
	b->backoff.max_ms = RETRY_MAX_MS;
	scope_init(&b->scope, p->sched, &b->step);
	wake(b);
	return b;
}

void board_post(struct board *b, struct card *card)
{
	card_clear(&b->posted);
	b->posted = *card;
	b->posted.id = b->id;
	*card = (struct card){0};
	b->is_write_due = differs_from_store(b);
	if (b->is_write_due) {
		wake(b);
	}
}

void board_refresh(struct board *b)
{
	if (is_refusal(b->err.status)) {
		scope_timer_stop(&b->retry);
	}
	b->is_read_due = true;
	wake(b);
}

struct board_view board_view(const struct board *b)
{
	struct board_view view = {.cards = b->cards.items,
				  .n = b->cards.n,
				  .is_refused = is_refusal(b->err.status),
				  .refused_ms = b->refused_ms,
				  .is_failing = b->err.status != KV_OK};

	if (b->has_read_with_lease) {
		view.own = cards_find(&b->cards, b->id);
	}
	return view;
}

static void stop_waiting(void *ctx)
{
	struct board *b = ctx;

	scope_cancel(&b->scope);
	wake(b);
}

void board_close(struct board *b)
{
	PRE(b->stage == BOARD_OPEN);
	b->stage = BOARD_ENDS;
	if (scope_is_pending(&b->work)) {
		cancel_request(b);
	}
	scope_timer_start(&b->scope, &b->limit, CLOSE_MS, stop_waiting, b);
	wake(b);
}

bool board_is_closed(const struct board *b)
{
	return b->stage == BOARD_CLOSED;
}

void board_free(struct board *b)
{
	PRE(b->stage == BOARD_CLOSED);
	sched_unpost(&b->step);
	drop_read(b);
	cards_clear(&b->cards);
	card_clear(&b->posted);
	arena_free(&b->scratch);
	arena_free(&b->arena);
	kv_free(b);
}
