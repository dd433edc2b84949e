/* json_members.h: reads members of a JSON object (jansson). If the object is
 * NULL, or the member is missing or of another type, the result is "", 0 or
 * false. */
#ifndef KV_JSON_MEMBERS_H
#define KV_JSON_MEMBERS_H

#include <jansson.h>

#include "store/base/base.h"

static inline const char *json_text_of(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text == NULL ? "" : text;
}

/* A negative number gives 0. */
static inline uint64_t json_number_of(const json_t *object, const char *name)
{
	json_int_t n = json_integer_value(json_object_get(object, name));

	return n < 0 ? 0 : (uint64_t)n;
}

static inline bool json_flag_of(const json_t *object, const char *name)
{
	return json_is_true(json_object_get(object, name));
}

#endif /* KV_JSON_MEMBERS_H */
