/* prefix_key.c: which stores have the key STORE_PREFIX_KEY. */
#include "store/internal/prefix_key.h"

#include "store/internal/backup.h"
#include "store/internal/folder.h"
#include "store/uri.h"

bool store_has_prefix_key(const struct store *st)
{
	return store_uri(st)->prefix_n > 0 || store_keeps_backups(st);
}

bool store_holds_prefix_value(const struct store *st)
{
	return store_has_prefix_key(st) && !store_is_folder(st);
}
