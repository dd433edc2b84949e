/* store_label.c: what a message calls one of a route's two stores. */
#include "agent/rules/advice/store_label.h"

#include <string.h>

#include "store/uri.h"

char *store_label(const char *uri, const char *other)
{
	struct uri *parsed = NULL;
	bool has_own_server = uri_parse(uri, &parsed, NULL) == KV_OK &&
			      parsed->n_endpoints > 0 &&
			      strstr(other, parsed->endpoints[0]) == NULL;
	char *label = kv_strdup(has_own_server ? parsed->endpoints[0] : uri);

	uri_free(parsed);
	return label;
}
