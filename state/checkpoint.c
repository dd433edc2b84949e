/* checkpoint.c: loads and saves a route's checkpoint, with its checksum. */
#include "state/state_int.h"

static int64_t checkpoint_sum(int64_t route, const struct state_checkpoint *cp,
			      struct slice json)
{
	uint64_t parts[] = {(uint64_t)route, sum_text(cp->source.identity),
			    sum_text(cp->target.identity), sum_part(json)};

	return sum_of_numbers(parts, KV_COUNT(parts));
}

static void checkpoint_read(struct sql *q, int64_t route,
			    struct state_checkpoint *cp)
{
	struct slice json;

	sql_get_text(q, cp->source.identity, sizeof cp->source.identity);
	sql_get_text(q, cp->target.identity, sizeof cp->target.identity);
	json = sql_get_blob(q);
	if (sql_get_int(q) != checkpoint_sum(route, cp, json) ||
	    !checkpoint_parse(json, cp)) {
		sql_stop(q, KV_BROKEN, "a route's checkpoint");
	}
}

int state_checkpoint_load(struct state *st, int64_t route,
			  struct state_checkpoint *cp, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_CHECKPOINT_LOAD);

	memset(cp, 0, sizeof *cp);
	sql_int(&q, route);
	if (sql_next(&q)) {
		checkpoint_read(&q, route, cp);
	} else if (q.query.at_end) {
		progress_fail_missing(&q);
	}
	return sql_close(&q, err);
}

int checkpoint_save(struct state *st, int64_t route,
		    const struct state_checkpoint *cp, struct kv_err *err)
{
	char text[CHECKPOINT_JSON_MAX];
	struct slice json = checkpoint_print(cp, text);
	struct sql q = sql_open(st, SQL_CHECKPOINT_SAVE);

	PRE(memchr(cp->source.identity, 0, sizeof cp->source.identity));
	PRE(memchr(cp->target.identity, 0, sizeof cp->target.identity));
	sql_text(&q, cp->source.identity);
	sql_text(&q, cp->target.identity);
	sql_text(&q, text);
	sql_int(&q, checkpoint_sum(route, cp, json));
	sql_int(&q, route);
	if (sql_run(&q) == 0) {
		progress_fail_missing(&q);
	}
	return sql_close(&q, err);
}
