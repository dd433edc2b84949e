/* folder.c: asks a store's backend whether it is a folder. */
#include "store/internal/folder.h"

#include "store/calls/store_impl.h"

bool store_is_folder(const struct store *st)
{
	return st->ops->tree_path != NULL;
}

bool store_uri_is_folder(const struct store_registry *r, const char *uri)
{
	const struct store_ops *ops;
	struct uri *u;

	if (uri == NULL || uri_parse(uri, &u, NULL) != KV_OK) {
		return false;
	}
	ops = registry_find(r, u->scheme);
	uri_free(u);
	return ops != NULL && ops->tree_path != NULL;
}
