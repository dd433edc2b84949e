/* files.c: passes the calls about excluded files on to the backend. */
#include "store/internal/files.h"

#include "store/store_ops.h"

bool store_drops_extensions(const struct store *st)
{
	return st->drops_extensions;
}

bool store_exclude_files(struct store *st, struct store_globs globs)
{
	return !st->drops_extensions || st->ops->exclude_files(st, globs);
}

enum store_exclusion store_find_excluded_file(const struct store *st,
					      struct slice key,
					      enum store_which_files which,
					      char path[SLICE_PRINT_MAX])
{
	if (st->ops->find_excluded_file == NULL) {
		return STORE_NOT_EXCLUDED;
	}
	return (enum store_exclusion)st->ops->find_excluded_file(
	    st, key, (int)which, path);
}

void store_visit_excluded_files(const struct store *st,
				struct store_files_visitor visitor)
{
	if (st->ops->visit_excluded_files != NULL) {
		st->ops->visit_excluded_files(st, visitor);
	}
}
