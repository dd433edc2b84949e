/* orders.c: what a person has asked of a route: one row for each route that was
 * asked for something. The row belongs to the route's name. So it is there
 * before the route's stores could be opened, and it stays when the
 * configuration names other stores.
 *
 * The row has a checksum: a damaged one could end a pause. */
#include "state/state_int.h"

static int64_t orders_sum(const char *name, const struct state_orders *o)
{
	uint64_t parts[] = {sum_text(name),  o->paused_ms,  o->until_ms,
			    o->reconcile_ms, o->release_ms, o->verify_ms,
			    o->serial};

	return sum_of_numbers(parts, KV_COUNT(parts));
}

int state_orders_load(struct state *st, const char *name,
		      struct state_orders *o, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_ORDERS_LOAD);

	memset(o, 0, sizeof *o);
	sql_text(&q, name);
	if (sql_next(&q)) {
		o->paused_ms = sql_get_u64(&q);
		o->until_ms = sql_get_u64(&q);
		o->reconcile_ms = sql_get_u64(&q);
		o->release_ms = sql_get_u64(&q);
		o->verify_ms = sql_get_u64(&q);
		o->serial = sql_get_u64(&q);
		if (sql_get_int(&q) != orders_sum(name, o)) {
			sql_stop(&q, KV_BROKEN,
				 "a route's saved commands are invalid");
		}
	}
	return sql_close(&q, err);
}

static int drop(struct state *st, const char *name, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_ORDERS_DROP);

	sql_text(&q, name);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

int orders_save(struct state *st, const char *name,
		const struct state_orders *o, struct kv_err *err)
{
	struct sql q;

	if ((o->paused_ms | o->reconcile_ms | o->release_ms | o->verify_ms |
	     o->serial) == 0) {
		return drop(st, name, err);
	}
	q = sql_open(st, SQL_ORDERS_SAVE);
	sql_text(&q, name);
	sql_u64(&q, o->paused_ms);
	sql_u64(&q, o->until_ms);
	sql_u64(&q, o->reconcile_ms);
	sql_u64(&q, o->release_ms);
	sql_u64(&q, o->verify_ms);
	sql_u64(&q, o->serial);
	sql_int(&q, orders_sum(name, o));
	(void)sql_run(&q);
	return sql_close(&q, err);
}

int state_orders_save(struct state *st, const char *name,
		      const struct state_orders *o, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_WRITE, err);

	if (status != KV_OK) {
		return status;
	}
	return tx_end(st, orders_save(st, name, o, err), err);
}
