/* export.c: passes the calls of export.h on to the backend. */
#include "store/internal/export.h"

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
	return store_reads_exports(st) && st->ops->is_export(st);
}
