/* prefix_value.c: when the value at the prefix itself is a key of a route. */
#include "agent/rules/prefix_value.h"

#include "store/internal/prefix_key.h"
#include "store/uri.h"

bool prefix_value_is_copied(const struct conf_route *conf)
{
	if (conf->prefix_value == CONF_PREFIX_VALUE_AUTO) {
		return conf->n_include == 0;
	}
	return conf->prefix_value == CONF_PREFIX_VALUE_COPY;
}

bool prefix_value_is_read(const struct conf_route *conf,
			  const struct store *source)
{
	const char *data = uri_option(store_uri(source), "data");

	if (conf->prefix_value == CONF_PREFIX_VALUE_AUTO && data != NULL &&
	    strcmp(data, "leaves") == 0) {
		return false;
	}
	return prefix_value_is_copied(conf) && store_has_prefix_key(source);
}

bool prefix_value_is_auto(const struct conf_route *conf, struct slice key)
{
	return conf->prefix_value == CONF_PREFIX_VALUE_AUTO &&
	       slice_eq(key, slice_str(STORE_PREFIX_KEY));
}

bool prefix_value_is_set(const struct store_pair *pair)
{
	if (pair == NULL) {
		return false;
	}
	/* A value that is too large to be read has an index. A denied one has
	 * none, and may not exist. */
	return pair->unreadable ? pair->index != 0 : pair->value.n > 0;
}

bool prefix_value_is_key(const struct store_pair *source,
			 const struct state_row *row)
{
	return prefix_value_is_set(source) || state_row_is_ours(row) ||
	       (row != NULL && row->kind == STATE_ROW_CLAIM);
}
