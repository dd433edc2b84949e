/* walk_apps.c: the applications, and what has become of the values that they
 * wrote. Each value is unique, so that it can be traced through both stores. */
#include <stdio.h>
#include <stdlib.h>

#include "walk.h"

#define WRITES_MAX 10

/* ---- keys and values ---- */

static struct slice key_text(const struct walk_tree *t, size_t key,
			     char text[WALK_WORD])
{
	(void)snprintf(text, WALK_WORD, "/%s/%c", t->name, (char)('a' + key));
	return slice_str(text);
}

const struct fake_key *tree_key(const struct walk *w, const struct walk_tree *t,
				size_t key, enum site_world side)
{
	char text[WALK_WORD];

	return fake_find(&w->site.worlds[side], key_text(t, key, text));
}

const struct fake_rev *tree_rev(const struct walk *w, const struct walk_tree *t,
				size_t key, enum site_world side)
{
	const struct fake_key *k = tree_key(w, t, key, side);

	return k != NULL && fake_now(k)->present ? fake_now(k) : NULL;
}

struct walk_tree *tree_of_key(struct walk *w, struct slice stored, size_t *key)
{
	char text[WALK_WORD];

	*key = (size_t)(stored.p[stored.n - 1] - 'a');
	for (size_t i = 0; *key < w->n_keys && i < w->n_trees; i++) {
		if (slice_eq(stored, key_text(&w->trees[i], *key, text))) {
			return &w->trees[i];
		}
	}
	return NULL;
}

size_t value_number(const struct fake_rev *r)
{
	if (r == NULL || !r->present) {
		return 0;
	}
	return strtoul((const char *)r->value.p + 1, NULL, 10);
}

static bool has_number(const struct fake_world *world, size_t number)
{
	for (size_t i = 0; i < world->n_keys; i++) {
		if (value_number(fake_now(world->keys[i])) == number) {
			return true;
		}
	}
	return false;
}

bool value_is_saved(const struct walk *w, size_t number)
{
	return has_number(&w->site.worlds[SITE_DISK], number) ||
	       has_number(&w->site.worlds[SITE_LOG], number);
}

static bool is_at(const struct walk *w, size_t number, enum site_world side)
{
	const struct value *v = &w->values[number];

	return value_number(tree_rev(w, v->tree, v->key, side)) == number;
}

bool value_exists(const struct walk *w, size_t number)
{
	return is_at(w, number, SITE_EAST) || is_at(w, number, SITE_WEST) ||
	       value_is_saved(w, number);
}

void values_note_rewind(struct walk *w, enum site_world side)
{
	for (size_t i = 1; i < w->n_values; i++) {
		struct value *v = &w->values[i];
		const struct fake_key *k = tree_key(w, v->tree, v->key, side);

		if (k != NULL && !fake_now(k)->present &&
		    value_number(fake_now(k) - 1) == i) {
			v->is_lost_unseen = true;
		}
	}
}

void values_write_off(struct walk *w)
{
	for (size_t i = 1; i < w->n_values; i++) {
		if (w->values[i].is_owed && !value_exists(w, i)) {
			trace("v%zu is destroyed, and not by kvmirror", i);
			(void)walk_excuses(w, EXCUSE_DESTROYED_BY_FAULT);
			w->values[i].is_owed = false;
		}
	}
}

/* Numbers begin at 1. */
static size_t new_value(struct walk *w, struct walk_tree *t, size_t key)
{
	size_t number = KV_MAX(w->n_values, (size_t)1);

	region_grow(&w->site.region, (void **)&w->values, &w->cap_values,
		    number + 1, sizeof *w->values);
	w->values[number] =
	    (struct value){.tree = t, .key = key, .is_owed = true};
	w->n_values = number + 1;
	return number;
}

/* Puts that value; 0: deletes the key. */
static void change(struct walk *w, struct walk_tree *t, size_t key,
		   enum site_world side, size_t number)
{
	struct fake_world *world = &w->site.worlds[side];
	enum fake_writer who = side == t->primary ? FAKE_OWNER : FAKE_FOREIGN;
	char name[WALK_WORD], text[WALK_WORD];

	(void)snprintf(text, sizeof text, "v%zu", number);
	fake_begin(world);
	if (number == 0) {
		fake_delete(world, key_text(t, key, name), who);
	} else {
		fake_put(world, key_text(t, key, name), slice_str(text), who);
		w->values[number].has_been_at[side] = true;
	}
	fake_end(world);
	t->keys[key].changed_ms = walk_now(w);
	t->keys[key].is_delete_due = false;
	trace("%s %llu: %s %s %s %s", world->name,
	      (unsigned long long)world->index,
	      who == FAKE_OWNER ? "an application" : "a stray client",
	      number == 0 ? "deletes" : "puts", name, number == 0 ? "" : text);
}

/* ---- at the primary ---- */

/* A client replaces the key at that side, and so gives up its values there. */
static void supersede(struct walk *w, const struct walk_tree *t, size_t key,
		      enum site_world side)
{
	for (size_t i = 1; i < w->n_values; i++) {
		struct value *v = &w->values[i];

		if (v->tree == t && v->key == key && v->has_been_at[side]) {
			v->is_owed = false;
		}
	}
}

void tree_waive(struct walk *w, struct walk_tree *t, enum excuse why)
{
	t->waiver = why;
	for (size_t key = 0; key < w->n_keys; key++) {
		struct value *v =
		    &w->values[value_number(tree_rev(w, t, key, t->primary))];

		if (v->is_replaced_at_mirror) {
			v->looks_superseded = true;
		}
	}
}

void apps_write(struct walk *w, struct walk_tree *t, size_t key, bool deletes)
{
	if (!deletes || tree_rev(w, t, key, t->primary) != NULL) {
		t->keys[key].unnoticed = EXCUSE_NONE;
		t->keys[key].has_drifted = false;
		t->keys[key].had_two_agents = false;
	}
	supersede(w, t, key, t->primary);
	change(w, t, key, t->primary, deletes ? 0 : new_value(w, t, key));
	w->counts->values_written++;
}

static bool is_down(const struct walk *w, enum site_world side)
{
	return walk_now(w) < w->site.worlds[side].outage_until_ms;
}

static bool may_write(const struct walk *w, const struct walk_tree *t)
{
	return !t->is_undecided && !t->writers_stopped &&
	       !is_down(w, t->primary);
}

/* ---- heartbeats ---- */

static void beat(struct walk *w, struct walk_tree *t, size_t key)
{
	size_t value = value_number(tree_rev(w, t, key, t->primary));
	bool is_constant = key >= w->n_keys - w->n_constant;

	w->counts->heartbeats++;
	if (!is_constant || value == 0) {
		apps_write(w, t, key, false);
	} else if (!w->site.worlds[t->primary].kind.keeps_equal) {
		bool is_owed = w->values[value].is_owed;

		supersede(w, t, key, t->primary);
		w->values[value].is_owed = is_owed;
		change(w, t, key, t->primary, value);
	}
}

void apps_beat(struct walk *w, enum site_world side)
{
	for (struct walk_tree *t = w->trees; t < w->trees + w->n_trees; t++) {
		if (t->primary != side || t->primary_is_wiped ||
		    !may_write(w, t)) {
			continue;
		}
		for (size_t key = w->n_keys - w->n_heartbeats; key < w->n_keys;
		     key++) {
			beat(w, t, key);
		}
	}
}

/* ---- sessions ---- */

#define SESSION_KEY "/session"

bool is_session_key(struct slice key)
{
	size_t n = strlen(SESSION_KEY);

	return key.n > n && memcmp(key.p + key.n - n, SESSION_KEY, n) == 0;
}

static void set_session(struct walk *w, const struct walk_tree *t,
			enum site_world side, bool is_open)
{
	static const char leased[] = {'s', FAKE_LEASED, '\0'};
	struct fake_world *world = &w->site.worlds[side];
	char name[WALK_WORD];
	const struct fake_key *k;

	(void)snprintf(name, sizeof name, "/%s" SESSION_KEY, t->name);
	k = fake_find(world, slice_str(name));
	if (!is_open && (k == NULL || fake_now(k)->writer != FAKE_OWNER)) {
		return;
	}
	fake_begin(world);
	if (is_open) {
		fake_put(world, slice_str(name), slice_str(leased), FAKE_OWNER);
	} else {
		fake_delete(world, slice_str(name), FAKE_LEASE);
	}
	fake_end(world);
	trace("%s: the session of %s %s", world->name, name,
	      is_open ? "begins" : "ends");
	w->counts->sessions += is_open;
}

void apps_end_sessions(struct walk *w, const struct walk_tree *t)
{
	set_session(w, t, SITE_EAST, false);
	set_session(w, t, SITE_WEST, false);
}

/* ---- when they write ---- */

static void write_fire(struct sim_event *e)
{
	struct walk *w = kv_container_of(e, struct walk, next_write);
	struct walk_tree *t = &w->trees[walk_pick(w, w->n_trees)];
	size_t key = walk_pick(w, w->n_keys - w->n_heartbeats);

	if (w->has_sessions && walk_one_in(w, 6)) {
		set_session(w, t, t->primary,
			    may_write(w, t) && walk_one_in(w, 2));
	} else if (may_write(w, t)) {
		bool exists = tree_rev(w, t, key, t->primary) != NULL;

		apps_write(w, t, key, walk_one_in(w, 4) && exists);
	}
	/* Clients that a failover has left behind. */
	if (tree_mark(t).way == WAY_WAITING && walk_one_in(w, 2)) {
		apps_stray(w);
	}
	if (--w->writes_left > 0) {
		sim_event_start(&w->site.clock, e, false,
				walk_pick(w, walk_one_in(w, 2) ? 30 : 600));
	} else {
		apps_beat(w, t->primary);
	}
}

void apps_wake(struct walk *w)
{
	w->writes_left = 1 + (unsigned)walk_pick(w, WRITES_MAX);
	w->next_write.fire = write_fire;
	w->next_write.what = "application";
	sim_event_stop(&w->next_write);
	sim_event_start(&w->site.clock, &w->next_write, false,
			walk_pick(w, 200));
}

/* ---- at the mirror ---- */

static bool may_stray(const struct walk *w, const struct walk_tree *t)
{
	return !t->is_undecided && !tree_is_switching(w, t) &&
	       !is_down(w, tree_mirror(t));
}

static void note_replaced_at_mirror(struct walk *w, const struct walk_tree *t,
				    size_t key)
{
	bool may_run_wrong_way = w->checks_only_values || tree_is_waived(t);

	for (size_t i = 1; i < w->n_values; i++) {
		struct value *v = &w->values[i];

		if (v->tree == t && v->key == key &&
		    v->has_been_at[tree_mirror(t)]) {
			v->is_replaced_at_mirror = true;
			v->looks_superseded |= may_run_wrong_way;
		}
	}
}

static void write_stray(struct walk *w, struct walk_tree *t, size_t key,
			size_t number)
{
	note_replaced_at_mirror(w, t, key);
	change(w, t, key, tree_mirror(t), number);
	key_note_unnoticed(w, &t->keys[key], EXCUSE_DRIFT);
	t->keys[key].has_drifted = true;
	copy_note_unknown(t, key, EXCUSE_CLIENTS_KEY);
	w->counts->stray_writes++;
	values_write_off(w);
}

/* An equal value is easily taken for the route's own. */
static void write_equal_stray(struct walk *w, struct walk_tree *t, size_t key)
{
	write_stray(w, t, key, value_number(tree_rev(w, t, key, t->primary)));
}

void apps_put_stray(struct walk *w, struct walk_tree *t, size_t key)
{
	write_stray(w, t, key, new_value(w, t, key));
}

void apps_stray(struct walk *w)
{
	struct walk_tree *t = &w->trees[walk_pick(w, w->n_trees)];
	size_t key = walk_pick(w, w->n_keys);

	if (!may_stray(w, t)) {
		return;
	}
	if (walk_one_in(w, 3)) {
		write_equal_stray(w, t, key);
	} else if (walk_one_in(w, 4)) {
		write_stray(w, t, key, 0);
	} else {
		apps_put_stray(w, t, key);
	}
}

void apps_straddle(struct walk *w, struct walk_tree *t)
{
	size_t key = walk_pick(w, w->n_keys);

	if (!may_write(w, t)) {
		return;
	}
	apps_write(w, t, key, false);
	if (may_stray(w, t)) {
		write_equal_stray(w, t, key);
	}
	walk_wait(w, walk_pick(w, 1000));
	if (may_stray(w, t)) {
		write_stray(w, t, key, new_value(w, t, key));
	}
}
