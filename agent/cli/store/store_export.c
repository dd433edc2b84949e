/* store_export.c: `store tree --format consul`, which prints what `consul kv
 * import` reads. */
#include "agent/cli/store/store_export.h"

#include <inttypes.h>

#include "store/base/text/base64.h"
#include "store/internal/backup.h"

int export_check(const struct cli_args *args, struct kv_err *err)
{
	if (args->format == NULL) {
		return KV_OK;
	}
	if (strcmp(args->args[0], "tree") != 0 || args->json) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "store: --format works only with tree, and "
			       "without --json");
	}
	if (strcmp(args->format, "consul") != 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "store tree: --format must be consul");
	}
	return KV_OK;
}

int export_open_flags(const struct cli *cli, const char *uri, unsigned *flags,
		      struct kv_err *err)
{
	unsigned of_export = 0;

	return store_backup_flags(cli->registry, uri, "file:-?format=consul",
				  true, flags, &of_export, err);
}

/* The import cleans each name like a path, so a//b would overwrite a/b. */
static bool is_importable(struct slice key)
{
	size_t begin = 1;

	for (size_t i = 0; i < key.n; i++) {
		if (key.p[i] < ' ' || key.p[i] == 0x7f) {
			return false; /* Consul refuses these in a URL */
		}
	}

	for (size_t i = 1; i <= key.n; i++) {
		struct slice segment = slice_of(key.p + begin, i - begin);

		if (i < key.n && key.p[i] != '/') {
			continue;
		}
		if (segment.n == 0 && i < key.n) {
			return false;
		}
		if (slice_eq(segment, slice_str(".")) ||
		    slice_eq(segment, slice_str(".."))) {
			return false;
		}
		begin = i + 1;
	}
	return key.n > 1 && slice_is_utf8(key);
}

/* jansson cannot print Flags above 2^63. */
static void print_entry(struct out *out, const struct store_pair *p)
{
	json_t *name = json_stringn((const char *)p->key.p + 1, p->key.n - 1);
	char *quoted = json_dumps(name, JSON_ENCODE_ANY | JSON_ENSURE_ASCII);
	char *value = kv_malloc(BASE64_LENGTH(p->value.n) + 1);
	size_t n = base64_encode(p->value, BASE64_STANDARD, value);
	uint64_t flags = 0;

	for (size_t i = 0; i < p->attrs.n; i++) {
		flags = flags << 8 | p->attrs.p[i];
	}
	out_text(out, "{\"key\":");
	out_bytes(out, slice_str(quoted));
	out_text(out, ",\"flags\":%" PRIu64 ",\"value\":\"", flags);
	out_bytes(out, slice_of(value, n));
	out_text(out, "\"}");
	kv_free(value);
	kv_free(quoted);
	json_decref(name);
}

void export_pair(struct store_export *e, struct out *out,
		 const struct store_pair *p)
{
	/* Consul's UI creates such a key, app/, for the folder app. */
	bool is_own_folder = p->key.n == 1 && p->value.n + p->attrs.n == 0;
	char name[SLICE_PRINT_MAX];

	if (p->unreadable || is_own_folder) {
		return;
	}
	if (slice_eq(p->key, slice_str(STORE_PREFIX_KEY))) {
		e->refused++;
		(void)cli_complain(
		    CLI_DIFFERENT,
		    "store tree: this format has no name for the value of the "
		    "prefix itself; give the prefix as KEY instead of in the "
		    "URI, or add the KEY / to export only the keys below it");
		return;
	}
	if (!is_importable(p->key)) {
		e->refused++;
		(void)cli_complain(CLI_DIFFERENT,
				   "store tree: consul kv import cannot create "
				   "a key named %s",
				   slice_print(p->key, name, sizeof name));
		return;
	}
	out_text(out, e->printed == 0 ? "[\n" : ",\n");
	e->printed++;
	print_entry(out, p);
}

int export_end(const struct store_export *e, const struct cli_args *args,
	       struct out *out, int code)
{
	if (code != CLI_OK || e->refused > 0) {
		return cli_complain(
		    CLI_DIFFERENT,
		    "store tree: keys are missing, so the export "
		    "is left unfinished");
	}
	out_text(out, e->printed == 0 ? "[]\n" : "\n]\n");
	if (e->printed == 0 && !args->allow_empty) {
		return cli_complain(CLI_DIFFERENT,
				    "store tree: the export has no keys; check "
				    "the prefix and its permissions, or accept "
				    "that with --allow-empty");
	}
	return CLI_OK;
}
