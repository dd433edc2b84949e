/* fuzz_document.c: any bytes as a file of each format. The result is sorted
 * keys, or an error with a line. The JSON scanner agrees with jansson on the
 * syntax. */
#include <jansson.h>

#include "store/document/document.h"
#include "tests/fuzz/fuzz.h"

static void compare_with_jansson(struct slice text, const struct kv_err *err)
{
	json_error_t error;
	json_t *json =
	    json_loadb((const char *)text.p, text.n,
		       JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, &error);

	if (json != NULL) {
		FUZZ_CHECK(strstr(err->text, ": not JSON") == NULL);
	} else if (err->status == KV_OK && text.p[0] < 0x80) {
		FUZZ_CHECK(
		    json_error_code(&error) == json_error_numeric_overflow ||
		    json_error_code(&error) == json_error_null_byte_in_key);
	}
	json_decref(json);
}

static void parse_as(enum document_format f, enum document_lists lists,
		     struct slice text)
{
	struct document d = {0};
	struct kv_err err = {0};

	if (document_parse(f, lists, DOCUMENT_NAMES_FULL, text, &d, &err) !=
	    KV_OK) {
		FUZZ_CHECK(d.n == 0 && strncmp(err.text, "line ", 5) == 0);
	}
	for (size_t i = 0; i < d.n; i++) {
		FUZZ_CHECK(document_find(&d, d.pairs[i].key) == &d.pairs[i]);
		FUZZ_CHECK(f >= DOCUMENT_CONSUL ||
			   slice_is_utf8(d.pairs[i].value));
	}
	if (f == DOCUMENT_JSON) {
		compare_with_jansson(text, &err);
	}
	document_free(&d);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	static const char *const names[] = {NULL, ".env", "a.yml", "a.json"};
	struct slice text = slice_of(p, n);
	enum document_format f;

	for (size_t i = 0; i < KV_COUNT(names); i++) {
		FUZZ_CHECK(document_guess(names[i], DOCUMENT_LISTS_JSON, text,
					  &f, NULL) != KV_NO_MEMORY);
	}
	FUZZ_CHECK(document_guess(NULL, DOCUMENT_LISTS_NUMBERED, text, &f,
				  NULL) != KV_NO_MEMORY);
	for (f = DOCUMENT_YAML; f <= DOCUMENT_ETCD_V2; f++) {
		parse_as(f, DOCUMENT_LISTS_JSON, text);
	}
	parse_as(DOCUMENT_YAML, DOCUMENT_LISTS_NUMBERED, text);
	return 0;
}
