/* prefix_key.c: which stores can be given the key STORE_PREFIX_KEY. */
#include "store/internal/prefix_key.h"

#include "store/internal/folder.h"

bool store_holds_prefix_value(const struct store *st)
{
	return store_has_prefix_key(st) && !store_is_folder(st);
}
