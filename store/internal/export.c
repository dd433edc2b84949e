/* export.c: passes the calls of export.h on to the backend. */
#include "store/internal/export.h"

#include "store/internal/backup.h"
#include "store/store_ops.h"

bool store_reads_exports(const struct store *st)
{
	return st->ops->check_exports != NULL;
}

bool store_check_exports(struct store *st, export_check_fn *check,
			 const char *target)
{
	PRE(store_reads_exports(st));
	return st->ops->check_exports(st, check, target);
}

bool store_is_export(const struct store *st)
{
	struct store_peek peek = {0};
	struct kv_err err = {0};
	bool is_backup;

	if (store_reads_exports(st)) {
		return st->ops->is_export(st);
	}
	if (!store_keeps_backups(st)) {
		return false;
	}
	is_backup =
	    store_peek(st, &peek, &err) != KV_OK || peek.n_manifests > 0;
	store_peek_free(&peek);
	return is_backup;
}
