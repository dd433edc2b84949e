/* walk_marks.c: the traces that a switch leaves: marks in the stores, and
 * records in the state files. The operator knows nothing of them. They decide
 * which events are risky, and when checks are waived. */
#include "state/orders.h"
#include "walk.h"

static bool has_text(const json_t *object, const char *name, const char *text)
{
	const char *found = json_string_value(json_object_get(object, name));

	return found != NULL && strcmp(found, text) == 0;
}

/* ---- marks ---- */

bool is_mark_key(struct slice key)
{
	return slice_below(key, slice_str("/.kvmirror/primary"));
}

static bool is_of_tree(const json_t *mark, const struct tree *t)
{
	const char *prefix = json_string_value(json_object_get(mark, "prefix"));

	return prefix != NULL &&
	       strncmp(prefix + 1, t->name, strlen(t->name)) == 0;
}

static struct trace_of_switch
parse_mark(struct slice text, const struct tree *t, enum site_world side)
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

struct trace_of_switch mark_at(const struct walk *w, const struct tree *t,
			       enum site_world side, struct fake_moment moment)
{
	const struct fake_world *world = &w->site.worlds[side];
	struct trace_of_switch newest = {0};

	for (size_t i = 0; moment.index > 0 && i < world->n_keys; i++) {
		const struct fake_key *k = world->keys[i];
		const struct fake_rev *r =
		    is_mark_key(k->key) ? fake_then(k, moment) : NULL;

		if (r != NULL) {
			newest = newer(newest, parse_mark(r->value, t, side));
		}
	}
	return newest;
}

void marks_refresh(struct walk *w, enum site_world side)
{
	const struct fake_world *world = &w->site.worlds[side];
	struct fake_moment now = {world->era, world->index};

	for (size_t i = 0; i < w->n_trees; i++) {
		struct tree *t = &w->trees[i];

		t->marks[side] = mark_at(w, t, side, now);
		t->written[side] =
		    KV_MAX(t->written[side], t->marks[side].generation);
	}
}

struct trace_of_switch tree_mark(const struct tree *t)
{
	return newer(t->marks[SITE_WEST], t->marks[SITE_EAST]);
}

bool tree_lacks_mark(const struct tree *t)
{
	return t->marks[t->primary].generation < t->written[t->primary];
}

/* ---- records ---- */

static struct trace_of_switch parse_record(const struct state_cut *row)
{
	struct trace_of_switch record = {.generation = row->generation,
					 .primary =
					     row->back ? SITE_EAST : SITE_WEST};

	if (row->waiting) {
		record.way = WAY_WAITING;
	} else if (row->finished_ms != 0) {
		record.way = WAY_FINISHED;
	}
	return record;
}

static struct trace_of_switch read_record(struct state *st,
					  const struct tree *t)
{
	struct trace_of_switch newest = {0};
	struct arena arena = {0};
	struct state_cut *rows;
	size_t n;
	int status = state_cuts_load(st, &arena, &rows, &n, NULL);

	POST(status == KV_OK);
	for (size_t i = 0; i < n; i++) {
		if (strncmp(rows[i].name, t->name, strlen(t->name)) == 0) {
			newest = newer(newest, parse_record(&rows[i]));
		}
	}
	arena_free(&arena);
	return newest;
}

struct trace_of_switch record_in(struct slice state, const struct tree *t)
{
	struct trace_of_switch record = {0};
	struct state *st;

	if (state.n > 0) {
		int status = state_from_dump(state.p, state.n, &st, NULL);

		POST(status == KV_OK);
		record = read_record(st, t);
		state_close(st);
	}
	return record;
}

struct trace_of_switch node_record(const struct node *n, const struct tree *t)
{
	const struct machine *m = n->machine;

	return m->holder == NULL ? record_in(m->state, t)
				 : read_record(m->holder->held, t);
}

bool tree_has_unaware_agent(const struct walk *w, const struct tree *t)
{
	for (size_t i = 0; w->has_switched && i < w->n_nodes; i++) {
		const struct node *n = &w->nodes[i];

		if (node_has_agent(n) &&
		    node_record(n, t).primary != t->primary) {
			return true;
		}
	}
	return false;
}
