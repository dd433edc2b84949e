/* walk_plant.c: bugs that are planted on purpose, to see that the walk finds
 * them. Each changes what the product's code passes to another of its parts. */
#include "agent/process/agent_int.h"
#include "agent/read/switch/rescue.h"
#include "agent/rules/identity/row_compare.h"
#include "agent/write/apply/decide.h"
#include "site_int.h"
#include "walk.h"

/* X(constant, name) */
#define PLANT_MAP(X)                                                         \
	X(NO_BUG, "none")                                                    \
	/* In agent/cutover: */                                              \
	/* A failover starts the reverse route without a rejoin. */          \
	X(NO_REJOIN, "no-rejoin")                                            \
	/* A new mark does not outrank the other store's. */                 \
	X(LOW_GENERATION, "low-generation")                                  \
	/* A switch whose mark may have been written is given up. */         \
	X(UNSURE_GIVEN_UP, "unsure-given-up")                                \
	/* Of several routes, the later ones get no pending mark. */         \
	X(NO_PLEDGE, "no-pledge")                                            \
	/* The second pass of a rejoin overwrites what was not saved. */     \
	X(REJOIN_OVERWRITES, "rejoin-overwrites")                            \
	/* Elsewhere: */                                                     \
	/* A look at the marks never expires. */                             \
	X(STALE_LOOK, "stale-look")                                          \
	/* A rejoin does not save one of the keys. */                        \
	X(UNSAVED, "unsaved")                                                \
	/* A route does not save the value of one key. */                    \
	X(UNRESCUED, "unrescued")                                            \
	/* The way back ignores the deletes of one key in its watch. */      \
	X(DROPPED_DELETE, "dropped-delete")                                  \
	/* A key of the source that is older than its row proves nothing. */ \
	X(NO_WITNESS, "no-witness")                                          \
	/* The marks are never read, so routes run the wrong way. It breaks  \
	 * no promise of check 2. */                                         \
	X(WRONG_WAY, "wrong-way")                                            \
	/* Two addresses always count as two stores. */                      \
	X(ONTO_ITSELF, "onto-itself")                                        \
	/* Health is "fine", whatever the route does. */                     \
	X(ALWAYS_FINE, "always-fine")                                        \
	/* A paused route cannot be resumed. */                              \
	X(NO_RESUME, "no-resume")

#define CONSTANT(constant, name) constant,
enum plant { PLANT_MAP(CONSTANT) };

#define NAME(constant, name) name,
const char *const plant_names[] = {PLANT_MAP(NAME)};
const size_t n_plant_names = KV_COUNT(plant_names);

static enum plant planted;
static struct walk *walk;

void plant_set(struct walk *w, unsigned plant)
{
	w->checks_only_values = plant == WRONG_WAY;
	planted = (enum plant)plant;
	walk = w;
}

/* ---- marks ---- */

static void (*keepers_cb)(struct mark_write *w);

static void hide_doubt(struct mark_write *w)
{
	if (w->err.status == KV_UNKNOWN_OUTCOME) {
		w->err.status = KV_NOT_REACHABLE;
	}
	keepers_cb(w);
}

static void plant_in_mark(struct mark_write *w)
{
	if (planted == NO_REJOIN && w->mark.way == MARK_WAITING) {
		w->mark.way = MARK_RUNNING;
	} else if (planted == LOW_GENERATION && w->side == MARK_SOURCE) {
		w->mark.generation = 1;
	} else if (planted == NO_PLEDGE && w->mark.way == MARK_PENDING) {
		w->what = MARK_TRY;
	} else if (planted == UNSURE_GIVEN_UP) {
		keepers_cb = w->cb;
		w->cb = hide_doubt;
	}
}

/* It also makes the moment at which a mark is sent a point for traps. */
WRAPPED(bool, mark_write_start, struct mark_write *w);
bool __wrap_mark_write_start(struct mark_write *w)
{
	if (w->what != MARK_TRY) {
		(void)walk_reached(walk, "mark.sent");
	}
	if (w->what == MARK_PUT && w->mark.kind == MARK_PRIMARY) {
		plant_in_mark(w);
	}
	return __real_mark_write_start(w);
}

/* ---- a rejoin ---- */

WRAPPED(int, agent_open_pass, struct agent *a, struct conf_route *conf,
	const struct agent_pass *pass, struct agent_route **out,
	struct kv_err *err);
int __wrap_agent_open_pass(struct agent *a, struct conf_route *conf,
			   const struct agent_pass *pass,
			   struct agent_route **out, struct kv_err *err)
{
	if (planted == REJOIN_OVERWRITES && pass->adopt == NULL) {
		conf->conflict = CONF_SOURCE_WINS;
	}
	return __real_agent_open_pass(a, conf, pass, out, err);
}

WRAPPED(void, rescue_add, struct rescue *r, struct slice key,
	struct slice value);
void __wrap_rescue_add(struct rescue *r, struct slice key, struct slice value)
{
	if (planted != UNSAVED || !slice_eq(key, slice_str("/b"))) {
		__real_rescue_add(r, key, value);
	}
}

/* ---- saving ---- */

WRAPPED(void, decide_rescue, struct batch *b, struct batch_item *it,
	enum save_need need, const struct store_pair *old);
void __wrap_decide_rescue(struct batch *b, struct batch_item *it,
			  enum save_need need, const struct store_pair *old)
{
	bool skips = planted == UNRESCUED && slice_eq(it->key, slice_str("/b"));

	__real_decide_rescue(b, it, skips ? SAVE_NOT : need, old);
}

/* ---- the way back ---- */

static bool all_trees_have_moved(void)
{
	for (size_t i = 0; i < walk->n_trees; i++) {
		if (walk->trees[i].primary != SITE_WEST) {
			return false;
		}
	}
	return true;
}

/* The ledger keeps its row, so any full comparison repairs the damage. */
WRAPPED(struct batch_item *, batch_change, struct batch *b, struct slice key,
	struct slice source_key, struct content content, bool is_delete,
	uint64_t index, bool *found);
struct batch_item *__wrap_batch_change(struct batch *b, struct slice key,
				       struct slice source_key,
				       struct content content, bool is_delete,
				       uint64_t index, bool *found)
{
	if (planted == DROPPED_DELETE && is_delete &&
	    slice_eq(key, slice_str("/b")) && all_trees_have_moved()) {
		trace("the planted bug drops a delete");
		key = source_key = slice_str("/none");
	}
	return __real_batch_change(b, key, source_key, content, is_delete,
				   index, found);
}

/* ---- a restored source ---- */

WRAPPED(enum row_finding, row_compare, enum row_side side,
	const struct state_row *row, const struct store_pair *pair);
enum row_finding __wrap_row_compare(enum row_side side,
				    const struct state_row *row,
				    const struct store_pair *pair)
{
	enum row_finding finding = __real_row_compare(side, row, pair);

	if (planted == NO_WITNESS && side == ROW_AT_SOURCE &&
	    finding == ROW_OLDER) {
		return ROW_UNKNOWN;
	}
	return finding;
}

/* ---- the old direction ---- */

WRAPPED(int, route_open, const struct route_params *p, struct route **out,
	struct kv_err *err);
int __wrap_route_open(const struct route_params *p, struct route **out,
		      struct kv_err *err)
{
	struct route_params blind = *p;

	if (planted == WRONG_WAY && p->marks != NULL && p->follow) {
		p->marks->checked = true;
		blind.marks = NULL;
	}
	return __real_route_open(&blind, out, err);
}

WRAPPED(bool, marks_are_fresh, const struct marks *m);
bool __wrap_marks_are_fresh(const struct marks *m)
{
	return planted == STALE_LOOK || __real_marks_are_fresh(m);
}

/* ---- a route onto itself ---- */

WRAPPED(void, ends_connected, struct marks *m,
	const struct store_origin *source, const struct store_origin *target,
	uint64_t later_index);
void __wrap_ends_connected(struct marks *m, const struct store_origin *source,
			   const struct store_origin *target,
			   uint64_t later_index)
{
	if (planted != ONTO_ITSELF) {
		__real_ends_connected(m, source, target, later_index);
	}
}

/* ---- what the operator sees, and orders ---- */

WRAPPED(struct route_health, route_health, const struct route_status *s,
	uint64_t now_ms);
struct route_health __wrap_route_health(const struct route_status *s,
					uint64_t now_ms)
{
	struct route_health health = __real_route_health(s, now_ms);

	if (planted == ALWAYS_FINE) {
		health.level = HEALTH_FINE;
	}
	return health;
}

WRAPPED(void, route_command, struct route *r, struct route_command *c);
void __wrap_route_command(struct route *r, struct route_command *c)
{
	if (planted == NO_RESUME && c->order == ROUTE_ORDER_RESUME) {
		c->order = ROUTE_ORDER_PAUSE;
	}
	__real_route_command(r, c);
}
