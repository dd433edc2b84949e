/* json.h: adds members to JSON objects (jansson), and reads them. Texts and
 * keys need not be UTF-8. */
#ifndef KV_JSON_H
#define KV_JSON_H

#include <jansson.h>

#include "store/base/hash.h"
#include "store/base/slice.h"
#include "store/base/text/json_members.h"

/* Makes jansson allocate with kv_malloc. Call it once, before any other. */
void json_use_kv_malloc(void);

void json_add_uint(json_t *object, const char *name, uint64_t n);
void json_add_bool(json_t *object, const char *name, bool b);
/* A NULL text becomes null. A text that is not UTF-8 is printed with %XX. */
void json_add_text(json_t *object, const char *name, const char *text);
void json_add_hash(json_t *object, const char *name,
		   const struct kv_hash *hash);
void json_add_base64(json_t *object, const char *name, struct slice bytes);
/* Adds a key as a text that needs no escaping in a URL: see BASE64_URL. */
void json_add_cursor(json_t *object, const char *name, struct slice key);
/* Adds the key as member NAME. A key that is not UTF-8 becomes NAME_b64, in
 * base64. */
void json_add_key(json_t *object, const char *name, struct slice key);
/* Adds an empty array or object as member NAME and returns it. It belongs to
 * `object`. */
json_t *json_add_array(json_t *object, const char *name);
json_t *json_add_object(json_t *object, const char *name);

/* Reads a key that json_add_key has added. It is in the arena, and NULL when
 * the object has none. */
struct slice json_get_key(const json_t *object, const char *name,
			  struct arena *arena);

#endif /* KV_JSON_H */
