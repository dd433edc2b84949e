/* nesting.c: refuses keys that would land below their own prefix. */
#include "agent/read/prefix/nesting.h"

#include "agent/context/text/command_text.h"
#include "agent/read/prefix/slashes.h"
#include "store/uri.h"

static bool is_on_purpose(const struct uri *source)
{
	const char *option = strstr(source->text, "?prefix=");

	if (option == NULL) {
		option = strstr(source->text, "&prefix=");
	}
	return option != NULL && (source->prefix_n == 0 ||
				  option[strcspn(option + 1, "&")] == '/');
}

int nesting_refuse(const struct uri *source, const struct uri *target,
		   const char *option, const char *more, struct kv_err *err)
{
	char *uri = command_with_prefix(source, option);
	char *word = command_word(uri);
	char *place = slashes_start_of(target);
	const char *purpose = source->prefix_n == 0
				  ? "add prefix=/"
				  : "end its present prefix with a slash";
	bool is_file = source->path != NULL; /* so the URI has no password */
	int status = kv_fail(
	    err, KV_BAD_ARGUMENT,
	    "the keys would land below their own prefix, in %s. To restore "
	    "them to their place, %s %s%s. To nest them on purpose, %s instead",
	    place,
	    is_file ? "replace the file's URI with"
		    : "give the source's URI the option",
	    is_file ? word : option, more, purpose);

	kv_free(uri);
	kv_free(word);
	kv_free(place);
	return status;
}

/* Refuses the keys if at least this share of them begins with `start`. */
static int check_start(const struct export_keys *keys, const struct uri *target,
		       const char *start, bool is_raw, enum export_share least,
		       struct kv_err *err)
{
	char *option;
	int status;

	if (keys->share(keys, start, is_raw) < least) {
		return KV_OK;
	}
	option = command_start_option(start, is_raw);
	status = nesting_refuse(keys->uri, target, option, "", err);
	kv_free(option);
	return status;
}

static const char *without_slash(const char *name)
{
	return name + (name[0] == '/');
}

/* The part of the target's prefix that the source's lacks, such as "app/", as a
 * new string. It is empty unless the target's prefix is below the source's. */
static char *missing_part(const struct uri *source, const char *root,
			  const struct uri *target)
{
	char *own = slashes_start_of(source);
	char *from = kv_asprintf("%s%s", root, own),
	     *to = slashes_start_of(target);
	size_t n = strlen(without_slash(from));
	bool is_below = strncmp(without_slash(to), without_slash(from), n) == 0;
	char *part = kv_strdup(is_below ? without_slash(to) + n : "");

	kv_free(own);
	kv_free(from);
	kv_free(to);
	return part;
}

/* With the target /prod/app, one key below /prod/app shows the mistake. Below
 * /app, only all keys do: otherwise that folder is one of many. */
static int check_part(const struct export_keys *keys, const struct uri *target,
		      const char *part, struct kv_err *err)
{
	bool is_raw = uri_option(keys->uri, "raw_prefix") != NULL;
	char *own = slashes_start_of(keys->uri);
	enum export_share least = EXPORT_SOME_KEYS;
	int status = KV_OK;

	while (status == KV_OK && strchr(part, '/') != NULL) {
		char *start = kv_asprintf("%s%s", own, part);

		status = check_start(keys, target, start, is_raw, least, err);
		kv_free(start);
		part = strchr(part, '/') + 1;
		least = EXPORT_ALL_KEYS;
	}
	kv_free(own);
	return status;
}

int nesting_check(const struct export_keys *keys, const char *root,
		  const struct uri *target, struct kv_err *err)
{
	const char *raw = uri_option(target, "raw_prefix");
	char *part = missing_part(keys->uri, root, target);
	int status = KV_OK;

	if (part[0] != '\0' && !is_on_purpose(keys->uri)) {
		if (raw != NULL) {
			status = check_start(keys, target, raw, true,
					     EXPORT_SOME_KEYS, err);
		}
		if (status == KV_OK && part[strlen(part) - 1] == '/') {
			status = check_part(keys, target, part, err);
		}
	}
	kv_free(part);
	return status;
}

/* ---- files ---- */

static int check_export(const struct export_keys *keys, const char *target,
			struct kv_err *err)
{
	struct uri *u = NULL;
	int status = uri_parse(target, &u, err);

	if (status == KV_OK) {
		status = nesting_check(keys, "", u, err);
	}
	uri_free(u);
	return status;
}

bool nesting_guard_applies(const struct conf_route *conf,
			   const struct store *source)
{
	struct uri *target = NULL;
	char *part;
	bool applies;

	if (!store_reads_exports(source) || conf->target == NULL ||
	    uri_parse(conf->target, &target, NULL) != KV_OK) {
		return false;
	}
	part = missing_part(store_uri(source), "", target);
	applies = part[0] != '\0';
	kv_free(part);
	uri_free(target);
	return applies;
}

void nesting_guard(const struct conf_route *conf, struct store *source)
{
	if (nesting_guard_applies(conf, source)) {
		bool ok =
		    store_check_exports(source, check_export, conf->target);

		POST(ok); /* in the agent, a failed allocation ends the program
			   */
	}
}
