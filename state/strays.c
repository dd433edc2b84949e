/* strays.c: the servers that were found not to be the store of their URI. */
#include "state/strays.h"

#include "state/state_int.h"

int state_stray_load(struct state *st, const char *server, bool *is_stray,
		     struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_STRAY_LOAD);

	sql_text(&q, server);
	*is_stray = sql_next(&q);
	return sql_close(&q, err);
}

int state_stray_save(struct state *st, const char *server, bool is_stray,
		     struct kv_err *err)
{
	struct sql q;
	int status;

	if ((st->flags & STATE_READ) != 0) {
		return KV_OK;
	}
	status = tx_begin(st, SQL_BEGIN_WRITE, err);
	if (status != KV_OK) {
		return status;
	}
	q = sql_open(st, is_stray ? SQL_STRAY_SAVE : SQL_STRAY_DROP);
	sql_text(&q, server);
	(void)sql_run(&q);
	return tx_end(st, sql_close(&q, err), err);
}
