/* team.c: the seats of a team, and its round, which runs whenever a board has
 * news, and at least once a second:
 *
 *   look at each route --> census --> choices and offers --> post the cards
 */
#include <stdio.h>

#include "agent/team/team_int.h"
#include "agent/write/marks/mark_scan.h"
#include "agent/write/marks/marks.h"
#include "store/internal/member.h"

#define ROUND_MS 1000
#define ROUNDS_PER_TTL 6
/* Between two rounds, the team rests a millisecond for so many routes. */
#define ROUTES_PER_REST_MS 20

static struct table *table_at(struct list *link)
{
	return kv_container_of(link, struct table, link);
}

/* ---- tables ---- */

static bool is_table_for(const struct table *table, const char *uri,
			 const char *dir, uint32_t ttl_ms)
{
	return !table->is_closing && table->ttl_ms == ttl_ms &&
	       strcmp(table->uri, uri) == 0 && strcmp(table->dir, dir) == 0;
}

static struct table *need_table(struct team *t, const struct conf_route *conf,
				const struct store *target)
{
	char *uri = marks_uri(target, conf->meta_prefix);
	char *dir = kv_asprintf("%s/ha", mark_meta_leaf(conf->meta_prefix));
	struct table *table;

	for (struct list *l = t->tables.next; l != &t->tables; l = l->next) {
		if (is_table_for(table_at(l), uri, dir, conf->ha_ttl_ms)) {
			kv_free(uri);
			kv_free(dir);
			return table_at(l);
		}
	}
	table = kv_calloc(1, sizeof *table);
	*table = (struct table){
	    .team = t, .uri = uri, .dir = dir, .ttl_ms = conf->ha_ttl_ms};
	table->board =
	    board_open(&(struct board_params){.registry = t->p.registry,
					      .sched = t->p.sched,
					      .uri = uri,
					      .dir = dir,
					      .ttl_ms = conf->ha_ttl_ms,
					      .owner = &t->round});
	list_init(&table->link);
	list_push_back(&t->tables, &table->link);
	return table;
}

static void drop_left_seats(struct table *table)
{
	size_t n = 0;

	for (size_t i = 0; i < table->n; i++) {
		if (table->seats[i]->users > 0) {
			table->seats[n++] = table->seats[i];
		} else {
			kv_free(table->seats[i]);
		}
	}
	table->n = n;
}

static void tidy_table(struct table *table)
{
	drop_left_seats(table);
	if (table->n == 0 && !table->is_closing) {
		table->is_closing = true;
		board_close(table->board);
	}
	if (board_is_closed(table->board)) {
		list_remove(&table->link);
		board_free(table->board);
		kv_free(table->seats);
		kv_free(table->uri);
		kv_free(table->dir);
		kv_free(table);
	}
}

static void post_card(const struct table *table)
{
	const struct team *t = table->team;
	struct card card = {.agent = t->id, .priority = t->priority};

	memcpy(card.name, t->name, sizeof card.name);
	card.entries = kv_calloc(table->n, sizeof *card.entries);
	for (size_t i = 0; i < table->n; i++) {
		if (!choice_awaits_twin(table->seats[i])) {
			card.entries[card.n++] = table->seats[i]->entry;
		}
	}
	board_post(table->board, &card);
}

/* ---- the round ---- */

/* An agent that only spreads a route could take it back at once. */
static enum card_state state_while_reopening(const struct seat *s)
{
	bool is_spread =
	    s->offer.released_ms != 0 && !s->offer.is_for_unfitness;

	return is_spread ? CARD_READY : CARD_UNFIT;
}

void seat_look(struct seat *s)
{
	s->facts = s->table->team->p.hooks->look(s->route);
	if (s->facts.state != CARD_UNCHECKED) {
		s->entry.state = s->facts.state;
	} else if (state_shows_stores(s->entry.state)) {
		s->entry.state = state_while_reopening(s);
	}
	if (failure_lasts(s) && s->entry.state == CARD_READY) {
		s->entry.state = CARD_FAILED;
	}
	if (s->facts.identity != 0) {
		s->entry.identity = s->facts.identity;
	}
	/* It would not keep a route that it is offered. */
	if (s->entry.state == CARD_READY &&
	    seat_barred_by(s).difference != SEAT_SAME) {
		s->entry.state = CARD_UNFIT;
	}
}

/* Also lists the seats in t->seats. */
static void look_at_all(struct team *t)
{
	t->n = 0;
	for (struct list *l = t->tables.next; l != &t->tables; l = l->next) {
		const struct table *table = table_at(l);

		mem_grow((void **)&t->seats, &t->seats_cap, t->n + table->n + 1,
			 sizeof(struct seat *));
		for (size_t i = 0; i < table->n; i++) {
			t->seats[t->n++] = table->seats[i];
			seat_look(table->seats[i]);
		}
	}
}

static void run_round(struct team *t)
{
	uint64_t delay_ms = ROUND_MS;

	for (struct list *l = t->tables.next; l != &t->tables;) {
		l = l->next;
		tidy_table(table_at(l->prev));
	}
	look_at_all(t);
	if (team_is_empty(t)) {
		sched_timer_stop(&t->timer);
		t->p.emptied(t->p.ctx);
		return;
	}
	census_take(t);
	for (size_t i = 0; i < t->n; i++) {
		choice_review(t->seats[i]);
	}
	offer_review(t);
	for (struct list *l = t->tables.next; l != &t->tables; l = l->next) {
		if (!table_at(l)->is_closing) {
			post_card(table_at(l));
		}
		delay_ms =
		    KV_MIN(delay_ms, table_at(l)->ttl_ms / ROUNDS_PER_TTL);
	}
	sched_timer_start(t->p.sched, &t->timer, delay_ms);
}

/* A round looks at all routes, and each of them may ask for one. */
static void maybe_run_round(struct sched_task *task)
{
	struct team *t = kv_container_of(task, struct team, round);
	uint64_t now = sched_now(t->p.sched);

	if (now < t->rests_until_ms) {
		sched_timer_start(t->p.sched, &t->timer,
				  t->rests_until_ms - now);
		return;
	}
	t->rests_until_ms = now + t->n / ROUTES_PER_REST_MS;
	run_round(t);
}

static void timer_fired(struct sched_timer *timer)
{
	team_wake(kv_container_of(timer, struct team, timer));
}

struct team *team_open(const struct team_params *p)
{
	struct team *t = kv_calloc(1, sizeof *t);

	t->p = *p;
	t->id = sched_random(p->sched) | 1;
	(void)snprintf(t->name, sizeof t->name, "%s", p->name);
	t->p.name = t->name;
	list_init(&t->tables);
	t->round.run = maybe_run_round;
	t->timer.fire = timer_fired;
	return t;
}

bool team_is_empty(const struct team *t)
{
	return t == NULL || list_empty(&t->tables);
}

void team_free(struct team *t)
{
	PRE(team_is_empty(t));
	if (t != NULL) {
		sched_unpost(&t->round);
		kv_free(t->seats);
		kv_free(t->routes);
		kv_free(t);
	}
}

void team_wake(struct team *t)
{
	if (!team_is_empty(t)) {
		sched_post(t->p.sched, &t->round);
	}
}

/* ---- seats ---- */

/* Frees the text. */
static uint64_t hash_of(char *text)
{
	uint64_t hash = card_hash(slice_str(text));

	kv_free(text);
	return hash;
}

static uint64_t hash_of_tree(const struct store *st)
{
	size_t n = 0;
	char *prefix = store_tree_prefix(st, &n);
	uint64_t hash = card_hash(slice_of(prefix, n));

	kv_free(prefix);
	return hash;
}

static uint64_t hash_of_source(const struct store *source)
{
	const struct uri *u = store_uri(source);

	return hash_of(kv_asprintf("%s %s %s %llx", store_backend(source),
				   store_roster_area(u),
				   u->path == NULL ? "" : u->path,
				   (unsigned long long)hash_of_tree(source)));
}

static size_t place_for(const struct table *table, const struct card_entry *e)
{
	size_t low = 0, high = table->n;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (card_entry_cmp(&table->seats[middle]->entry, e) < 0) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	return low;
}

static struct seat *need_seat(struct table *table, struct card_entry entry)
{
	size_t i = place_for(table, &entry);
	struct seat *s;

	if (i < table->n &&
	    card_entry_cmp(&table->seats[i]->entry, &entry) == 0) {
		return table->seats[i];
	}
	s = kv_calloc(1, sizeof *s);
	s->table = table;
	s->entry = entry;
	mem_grow((void **)&table->seats, &table->cap, table->n + 1,
		 sizeof(struct seat *));
	memmove(table->seats + i + 1, table->seats + i,
		(table->n++ - i) * sizeof(struct seat *));
	table->seats[i] = s;
	return s;
}

static void describe_stores(struct seat *s, const struct store *source,
			    const struct store *target)
{
	uint64_t address = card_hash(slice_str(store_uri(source)->shown));

	if (s->entry.address != address) {
		s->entry.identity = 0;
		s->entry.state = CARD_UNCHECKED;
	}
	s->entry.address = address;
	s->entry.source = hash_of_source(source);
	s->views =
	    hash_of(store_view(source)) + 2 * hash_of(store_view(target));
}

struct seat *seat_take(struct team *t, const struct conf_route *conf,
		       void *route)
{
	struct store *source = NULL, *target = NULL;
	struct seat *s = NULL;
	struct kv_err err;

	if (store_name(t->p.registry, conf->source, &source, &err) == KV_OK &&
	    store_name(t->p.registry, conf->target, &target, &err) == KV_OK) {
		s = need_seat(need_table(t, conf, target),
			      (struct card_entry){
				  .tree = hash_of_tree(target),
				  .name = card_hash(slice_str(conf->name)),
				  .state = CARD_UNCHECKED});
		s->route = route;
		s->users++;
		s->choice = LEAD_PASS;
		describe_stores(s, source, target);
		seat_update(s, conf);
	}
	store_forget(source);
	store_forget(target);
	return s;
}

void seat_update(struct seat *s, const struct conf_route *conf)
{
	if (s == NULL) {
		return;
	}
	s->entry.settings = hash_of(conf_route_describe(conf)) ^ s->views;
	s->table->team->priority = conf->ha_priority;
	s->table->team->ttl_ms = conf->ha_ttl_ms;
	team_wake(s->table->team);
}

void seat_leave(struct seat *s, const void *route)
{
	if (s == NULL) {
		return;
	}
	if (s->route == route) {
		s->route = NULL;
	}
	s->users--;
	team_wake(s->table->team);
}
