/* walk_marks.c: the traces that a switch leaves: marks and notices in the
 * stores, and cut rows in the state files. The operator knows nothing of them.
 * They decide when checks are waived. */
#include "state/orders.h"
#include "walk.h"

static bool has_text(const json_t *object, const char *name, const char *text)
{
	const char *found = json_string_value(json_object_get(object, name));

	return found != NULL && strcmp(found, text) == 0;
}

/* ---- marks ---- */

static bool is_notice_key(struct slice key)
{
	return slice_below(key, slice_str("/.kvmirror/notices"));
}

bool is_mark_key(struct slice key)
{
	return is_notice_key(key) ||
	       slice_below(key, slice_str("/.kvmirror/primary"));
}

static bool is_of_tree(const json_t *mark, const struct walk_tree *t)
{
	const char *prefix = json_string_value(json_object_get(mark, "prefix"));

	return prefix != NULL &&
	       strncmp(prefix + 1, t->name, strlen(t->name)) == 0;
}

/* `side` is the store that it makes primary. */
static struct trace_of_switch
parse_mark(struct slice text, const struct walk_tree *t, enum site_world side)
{
	json_t *mark = json_loadb((const char *)text.p, text.n, 0, NULL);
	struct trace_of_switch found = {0};

	if (is_of_tree(mark, t) && !has_text(mark, "way_back", "pending")) {
		found.primary = side;
		found.generation = (uint64_t)json_integer_value(
		    json_object_get(mark, "generation"));
		if (has_text(mark, "way_back", "waiting")) {
			found.way = WAY_WAITING;
		} else if (has_text(mark, "way_back", "finished")) {
			found.way = WAY_FINISHED;
		} else if (has_text(mark, "way_back", "forgotten")) {
			found.way = WAY_FORGOTTEN;
			found.primary = SITE_EAST;
		}
	}
	json_decref(mark);
	return found;
}

static struct trace_of_switch newer(struct trace_of_switch a,
				    struct trace_of_switch b)
{
	return b.generation > a.generation ? b : a;
}

static void refresh(struct walk_tree *t, const struct fake_world *world,
		    enum site_world side)
{
	t->marks[side] = t->notices[side] = (struct trace_of_switch){0};
	for (size_t i = 0; i < world->n_keys; i++) {
		const struct fake_key *k = world->keys[i];
		const struct fake_rev *r = fake_now(k);

		if (!r->present || !is_mark_key(k->key)) {
			continue;
		}
		if (is_notice_key(k->key)) {
			t->notices[side] =
			    newer(t->notices[side],
				  parse_mark(r->value, t, other_side(side)));
		} else {
			t->marks[side] = newer(t->marks[side],
					       parse_mark(r->value, t, side));
		}
	}
	t->newest = newer(t->newest, newer(t->marks[side], t->notices[side]));
}

void marks_refresh(struct walk *w, enum site_world side)
{
	for (size_t i = 0; i < w->n_trees; i++) {
		refresh(&w->trees[i], &w->site.worlds[side], side);
	}
}

struct trace_of_switch tree_mark(const struct walk_tree *t)
{
	return newer(newer(t->marks[SITE_WEST], t->marks[SITE_EAST]),
		     newer(t->notices[SITE_WEST], t->notices[SITE_EAST]));
}

/* ---- cut rows ---- */

static struct trace_of_switch parse_cut_row(const struct state_cut *row)
{
	struct trace_of_switch cut_row = {.generation = row->generation,
					  .primary = row->back ? SITE_EAST
							       : SITE_WEST};

	if (state_cut_is_forgotten(row)) {
		cut_row.way = WAY_FORGOTTEN;
		cut_row.primary = SITE_EAST;
	} else if (row->waiting) {
		cut_row.way = WAY_WAITING;
	} else if (row->finished_ms != 0) {
		cut_row.way = WAY_FINISHED;
	}
	return cut_row;
}

static struct trace_of_switch read_cut_row(struct state *st,
					   const struct walk_tree *t)
{
	struct trace_of_switch newest = {0};
	struct arena arena = {0};
	struct state_cut *rows;
	size_t n;
	int status = state_cuts_load(st, &arena, &rows, &n, NULL);

	POST(status == KV_OK);
	for (size_t i = 0; i < n; i++) {
		if (strncmp(rows[i].name, t->name, strlen(t->name)) == 0) {
			newest = newer(newest, parse_cut_row(&rows[i]));
		}
	}
	arena_free(&arena);
	return newest;
}

struct trace_of_switch cut_row_in(struct slice state, const struct walk_tree *t)
{
	struct trace_of_switch cut_row = {0};
	struct state *st;

	if (state.n > 0) {
		int status = state_from_dump(state.p, state.n, &st, NULL);

		POST(status == KV_OK);
		cut_row = read_cut_row(st, t);
		state_close(st);
	}
	return cut_row;
}

struct trace_of_switch node_cut_row(const struct walk_node *n,
				    const struct walk_tree *t)
{
	const struct machine *m = n->machine;

	return m->holder == NULL ? cut_row_in(m->state, t)
				 : read_cut_row(m->holder->held, t);
}

/* --finish does not wait for its mark, so only a cut row may show it. */
static bool has_ended(const struct walk *w, const struct walk_tree *t)
{
	for (size_t i = 0; i < w->n_nodes; i++) {
		struct trace_of_switch cut_row = node_cut_row(&w->nodes[i], t);

		if (cut_row.way == WAY_FINISHED &&
		    cut_row.generation >= t->newest.generation) {
			return true;
		}
	}
	return t->newest.way == WAY_FINISHED || t->newest.way == WAY_FORGOTTEN;
}

bool tree_has_trace(const struct walk *w, const struct walk_tree *t)
{
	enum site_world primary = t->newest.primary;
	/* Such a cut row does not stay with a route that changes. */
	bool is_new_route =
	    t->has_new_address[other_side(primary)] && has_ended(w, t);
	bool all_have_cut_row = true;

	/* A notice about another address does not replace a machine's own. */
	if (t->had_alias && t->newest.way == WAY_FORGOTTEN &&
	    t->notices[SITE_WEST].generation < t->newest.generation) {
		return false;
	}
	/* Only the last rehearsal is recognized at another address. */
	if (is_new_route && t->newest.way == WAY_FORGOTTEN &&
	    t->marks[SITE_WEST].generation != 0) {
		return false;
	}
	/* Notices and cut rows name the primary by its address. */
	if (t->has_new_address[primary] || is_new_route) {
		return newer(t->marks[primary], t->notices[primary])
			   .generation >= t->newest.generation;
	}
	for (size_t i = 0; i < w->n_nodes; i++) {
		if (node_cut_row(&w->nodes[i], t).generation <
		    t->newest.generation) {
			all_have_cut_row = false;
		}
	}
	return all_have_cut_row ||
	       tree_mark(t).generation >= t->newest.generation;
}

bool node_is_behind(const struct walk_node *n, const struct walk_tree *t,
		    enum site_world side)
{
	uint64_t known = newer(t->marks[side], t->notices[side]).generation;
	uint64_t newest = t->newest.generation;

	for (size_t i = 0; i < n->w->n_nodes; i++) {
		newest =
		    KV_MAX(newest, node_cut_row(&n->w->nodes[i], t).generation);
	}
	known = KV_MAX(known, node_cut_row(n, t).generation);
	return known < newest && machine_wall_ms(n->machine) <= newest;
}

bool tree_has_unaware_agent(const struct walk *w, const struct walk_tree *t)
{
	for (size_t i = 0; w->has_switched && i < w->n_nodes; i++) {
		const struct walk_node *n = &w->nodes[i];

		if (node_has_agent(n) &&
		    node_cut_row(n, t).primary != t->primary) {
			return true;
		}
	}
	return false;
}
