/* json.c: adds members to JSON objects (jansson), and reads them. */

#include "agent/report/json.h"

#include "store/base/mem.h"
#include "store/base/text/base64.h"

void json_use_kv_malloc(void)
{
	json_set_alloc_funcs(kv_malloc, kv_free);
}

void json_add_uint(json_t *object, const char *name, uint64_t n)
{
	json_object_set_new(object, name, json_integer((json_int_t)n));
}

void json_add_bool(json_t *object, const char *name, bool b)
{
	json_object_set_new(object, name, json_boolean(b));
}

void json_add_text(json_t *object, const char *name, const char *text)
{
	json_t *value;

	if (text == NULL) {
		json_object_set_new(object, name, json_null());
		return;
	}
	value = json_string(text);
	if (value == NULL) { /* it is not UTF-8 */
		size_t cap = 3 * strlen(text) + 4;
		char *printed = kv_malloc(cap);

		value = json_string(slice_print(slice_str(text), printed, cap));
		kv_free(printed);
	}
	json_object_set_new(object, name, value);
}

void json_add_hash(json_t *object, const char *name, const struct kv_hash *hash)
{
	char hex[KV_HASH_HEX_MAX];

	json_object_set_new(object, name, json_string(kv_hash_hex(hash, hex)));
}

static void add_digits(json_t *object, const char *name, struct slice bytes,
		       enum base64_form form)
{
	char *text = kv_malloc(BASE64_LENGTH(bytes.n) + 1);
	size_t n = base64_encode(bytes, form, text);

	json_object_set_new(object, name, json_stringn(text, n));
	kv_free(text);
}

void json_add_base64(json_t *object, const char *name, struct slice bytes)
{
	add_digits(object, name, bytes, BASE64_STANDARD);
}

void json_add_cursor(json_t *object, const char *name, struct slice key)
{
	add_digits(object, name, key, BASE64_URL);
}

void json_add_key(json_t *object, const char *name, struct slice key)
{
	char b64[64];

	if (slice_is_utf8(key)) {
		json_object_set_new(
		    object, name,
		    json_stringn(key.n == 0 ? "" : (const char *)key.p, key.n));
		return;
	}
	(void)snprintf(b64, sizeof(b64), "%s_b64", name);
	json_add_base64(object, b64, key);
}

json_t *json_add_array(json_t *object, const char *name)
{
	json_t *part = json_array();

	json_object_set_new(object, name, part);
	return part;
}

json_t *json_add_object(json_t *object, const char *name)
{
	json_t *part = json_object();

	json_object_set_new(object, name, part);
	return part;
}

struct slice json_get_key(const json_t *object, const char *name,
			  struct arena *arena)
{
	const json_t *text = json_object_get(object, name);
	struct slice key = {0};
	char b64[64];

	if (json_is_string(text)) {
		return slice_of(json_string_value(text),
				json_string_length(text));
	}
	(void)snprintf(b64, sizeof(b64), "%s_b64", name);
	text = json_object_get(object, b64);
	if (!json_is_string(text) ||
	    base64_decode(
		slice_of(json_string_value(text), json_string_length(text)),
		BASE64_URL, arena, &key) != KV_OK) {
		return slice_of(NULL, 0);
	}
	return key;
}
