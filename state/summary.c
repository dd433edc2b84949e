/* summary.c: saves and loads what `status` shows of a route. */
#include "state/summary.h"

#include "state/state_int.h"

static int live_save(struct state *st, int64_t route,
		     const struct state_live *live, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_LIVE_SAVE);

	sql_int(&q, route);
	sql_text(&q, live->phase);
	sql_u64(&q, live->seen);
	sql_u64(&q, live->applied);
	sql_text(&q, live->held);
	sql_text(&q, live->error);
	sql_u64(&q, live->wall_ms);
	sql_u64(&q, live->lag_ms);
	sql_int(&q, live->error_side);
	sql_u64(&q, live->left_out);
	sql_text(&q, live->left_out_text);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

int state_live_save(struct state *st, int64_t route,
		    const struct state_live *live, struct kv_err *err)
{
	int status = state_check_place(st, err);

	if (status == KV_OK) {
		status = live_save(st, route, live, err);
	}
	place_show_trouble(st, status);
	return status;
}

int state_live_forget(struct state *st, const char *only, struct kv_err *err)
{
	int status = sql_exec(st, "DELETE FROM live WHERE route < 0", err);
	struct sql q;

	if (status != KV_OK) {
		return status;
	}
	q = sql_open_once(st,
			  "UPDATE live SET phase = '', seen = 0, applied = 0,"
			  " held = '', error = '', left_out = 0,"
			  " left_out_text = '' WHERE route NOT IN (SELECT id"
			  " FROM route JOIN stamp USING(name) WHERE exact)"
			  " AND (?1 = '' OR route IN"
			  " (SELECT id FROM route WHERE name = ?1))");
	sql_text(&q, only == NULL ? "" : only);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

static void live_read(struct sql *q, struct state_live *live)
{
	sql_get_text(q, live->phase, sizeof live->phase);
	live->seen = sql_get_u64(q);
	live->applied = sql_get_u64(q);
	sql_get_text(q, live->held, sizeof live->held);
	sql_get_text(q, live->error, sizeof live->error);
	live->wall_ms = sql_get_u64(q);
	live->lag_ms = sql_get_u64(q);
	live->error_side = (unsigned)sql_get_int(q) & STATE_SIDES;
	live->left_out = sql_get_u64(q);
	sql_get_text(q, live->left_out_text, sizeof live->left_out_text);
}

int64_t state_live_number(const char *name)
{
	return (int64_t)(sum_part(slice_str(name)) | (uint64_t)1 << 63);
}

int state_live_load(struct state *st, int64_t route, struct state_live *live,
		    struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_LIVE_LOAD);

	memset(live, 0, sizeof *live);
	sql_int(&q, route);
	if (sql_next(&q)) {
		live_read(&q, live);
	}
	return sql_close(&q, err);
}

static void summary_read(struct sql *q, struct arena *arena, void *row)
{
	struct state_summary *s = row;
	struct row_tally t = {0};

	s->route = sql_get_int(q);
	s->name = sql_get_string(q, arena);
	s->stores = sql_get_string(q, arena);
	s->filters = sql_get_string(q, arena);
	s->former_filters = sql_get_string(q, arena);
	s->keys = tally_count(sql_get_int(q));
	s->quarantine = tally_count(sql_get_int(q));
	s->foreign = tally_count(sql_get_int(q));
	s->held = tally_count(sql_get_int(q));
	t.hold = sql_get_int(q);
	s->hold = hold_id(&t);
	s->intents = tally_count(sql_get_int(q));
	s->leased = tally_count(sql_get_int(q));
	live_read(q, &s->live);
}

/* Reads what has a table of its own. */
static int summary_complete(struct state *st, struct state_summary *s,
			    struct kv_err *err)
{
	int status = state_checkpoint_load(st, s->route, &s->checkpoint, err);

	if (s->checkpoint.doubt.hold != 0) {
		s->hold = s->checkpoint.doubt.hold;
	} else if (s->held == 0 || !s->checkpoint.complete) {
		s->hold = 0;
	}
	return status == KV_OK ? state_orders_load(st, s->name, &s->orders, err)
			       : status;
}

/* `name` NULL: all routes. */
static int summaries(struct state *st, const char *name, struct arena *arena,
		     struct state_summary **routes, size_t *n,
		     struct kv_err *err)
{
	struct sql q = sql_open(st, name == NULL ? SQL_SUMMARIES : SQL_SUMMARY);
	int status;

	if (name != NULL) {
		sql_text(&q, name);
	}
	status = sql_rows(&q, arena, sizeof **routes, summary_read,
			  (void **)routes, n, err);
	for (size_t i = 0; status == KV_OK && i < *n; i++) {
		status = summary_complete(st, &(*routes)[i], err);
	}
	return status;
}

int state_summaries(struct state *st, struct arena *arena,
		    struct state_summary **routes, size_t *n,
		    struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_READ, err);

	*routes = NULL;
	*n = 0;
	if (status != KV_OK) {
		return status;
	}
	return tx_end(st, summaries(st, NULL, arena, routes, n, err), err);
}

int state_summary_of(struct state *st, const char *name, struct arena *arena,
		     struct state_summary **route, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_READ, err);
	size_t n = 0;

	*route = NULL;
	if (status != KV_OK) {
		return status;
	}
	return tx_end(st, summaries(st, name, arena, route, &n, err), err);
}
