/* cmd_undelete.c: `kvmirror undelete`: brings deleted keys back from the log of
 * deleted values. See undelete.h. */
#include <inttypes.h>
#include <unistd.h>

#include "agent/cli/clock.h"
#include "agent/cli/summary.h"
#include "agent/cli/undelete/undelete.h"
#include "agent/context/dropped.h"
#include "agent/context/text/command_text.h"
#include "agent/context/text/escape.h"
#include "agent/rules/advice/store_label.h"
#include "agent/rules/filter.h"
#include "conf/suggest.h"
#include "state/saved_files.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/shown.h"
#include "store/base/text/time_text.h"

/* On a terminal, no more keys are named. */
#define NAMED_MAX 20

/* ---- the command line ---- */

static int take_tree(struct undelete *u, struct kv_err *err)
{
	const char *typed = u->args->args[u->args->n_args - 1];
	size_t n = strlen(typed);
	char shown[SHOWN_MAX];

	if (typed[0] != '/' && strcmp(typed, STORE_PREFIX_KEY) != 0) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "TREE %s: a tree begins with '/' and is relative "
		    "to the store's prefix, as in /item",
		    shown_word(typed, shown));
	}
	u->tree = kv_strdup(typed);
	if (typed[n - 1] == '/') {
		u->tree[n - 1] = '\0';
	}
	u->globs[1] = glob_of_bytes(slice_str(u->tree));
	u->globs[0] = kv_asprintf("%s/**", u->globs[1]);
	return KV_OK;
}

static int take_args(struct undelete *u, struct kv_err *err)
{
	const struct cli_args *a = u->args;
	char shown[SHOWN_MAX];

	if (a->n_args == 3 && a->conf != NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "give -c FILE ROUTE or SOURCE TARGET, not both");
	}
	if (take_tree(u, err) != KV_OK) {
		return err->status;
	}
	if (a->since == NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "--since is missing; give a time before the "
			       "first wrong delete, such as 1h. `kvmirror "
			       "status --key TREE` prints the whole command");
	}
	if (!time_parse_past(a->since, cli_wall_ms(), &u->since_ms)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "--since %s: expected a time with its zone "
			       "(2026-03-01T12:00:00Z), or a duration before "
			       "now (1h)",
			       shown_word(a->since, shown));
	}
	if (a->save != NULL && (a->dry_run || a->overwrites)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "--save writes to no store, so it takes neither "
			       "--dry-run nor --overwrite");
	}
	if (a->save != NULL && access(a->save, F_OK) == 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "--save %s: the file exists; choose a new name",
			       shown_word(a->save, shown));
	}
	return KV_OK;
}

/* ---- the result ---- */

static const char *tree_text(const struct undelete *u)
{
	return u->tree[0] == '\0' ? "/" : u->tree;
}

static bool has_lost_values(const struct undelete *u)
{
	return u->lacks_until_ms != 0 && u->lacks_until_ms >= u->since_ms;
}

static void print_json(const struct undelete *u, struct out *o)
{
	json_t *object = json_object();

	json_add_text(object, "route", u->route);
	json_add_key(object, "tree", slice_str(tree_text(u)));
	json_add_uint(object, "since_ms", u->since_ms);
	json_add_text(object, "primary",
		      u->is_target_primary ? "target" : "source");
	json_add_bool(object, "dry_run", u->args->dry_run);
	json_add_uint(object, "found", u->found);
	json_add_uint(object, "created", u->created);
	json_add_uint(object, "equal", u->equal);
	json_add_uint(object, "overwritten",
		      u->args->overwrites ? json_array_size(u->differing) : 0);
	(void)json_object_set(object, "differing", u->differing);
	(void)json_object_set_new(
	    object, "not_copied",
	    u->not_copied != NULL ? json_incref(u->not_copied) : json_array());
	(void)json_object_set_new(object, "replaced",
				  u->replaced != NULL ? json_incref(u->replaced)
						      : json_null());
	(void)json_object_set(object, "not_kept", u->not_kept);
	(void)json_object_set(object, "only_copied", u->only_copied);
	json_add_bool(object, "complete",
		      !has_lost_values(u) && u->pending == NULL &&
			  json_array_size(u->only_copied) == 0);
	json_add_uint(object, "lacks_until_ms",
		      has_lost_values(u) ? u->lacks_until_ms : 0);
	out_json(o, object);
}

static void print_differing(const struct undelete *u, struct out *o)
{
	size_t n = json_array_size(u->differing);
	size_t named = o->terminal ? KV_MIN(n, (size_t)NAMED_MAX) : n;
	struct arena arena = {0};
	char keys[SUMMARY_MAX];

	if (n == 0) {
		return;
	}
	(void)summary_count(keys, sizeof keys, n, "key", "keys");
	if (u->args->overwrites) {
		out_text(o, "%s %s with another value:\n",
			 u->args->dry_run ? "Would overwrite" : "Overwrote",
			 keys);
	} else {
		out_text(o,
			 "%s %s another value now; to replace %s, add "
			 "--overwrite:\n",
			 keys, plural(n, "has", "have"),
			 plural(n, "it", "them"));
	}
	for (size_t i = 0; i < named; i++) {
		out_text(o, "  ");
		out_key(o, json_get_key(json_array_get(u->differing, i), "key",
					&arena));
		out_text(o, "\n");
		arena_reset(&arena);
	}
	if (named < n) {
		out_text(o, "  and %zu more, which --json lists\n", n - named);
	}
	arena_free(&arena);
}

static void print_copy(const struct undelete *u, struct out *o)
{
	char *store = u->is_target_primary ? store_label(u->target, u->source)
					   : store_label(u->source, u->target);
	char keys[SUMMARY_MAX];

	out_text(
	    o, "%s back %s to %s", u->args->dry_run ? "Would bring" : "Brought",
	    summary_count(keys, sizeof keys, u->created, "key", "keys"), store);
	if (u->equal > 0) {
		out_text(
		    o, "; %s already there",
		    summary_count(keys, sizeof keys, u->equal, "was", "were"));
	}
	out_text(o, ".\n");
	print_differing(u, o);
	kv_free(store);
}

static void print_saved(const struct undelete *u, struct out *o)
{
	char *path = escape_bytes(slice_str(u->file));
	char *uri = kv_asprintf("sqlite:%s", path);
	char *word = command_word(uri);
	char values[SUMMARY_MAX];

	out_text(
	    o, "Saved %s. To read %s:\n    kvmirror store tree %s\n",
	    summary_count(values, sizeof values, u->found, "value", "values"),
	    plural(u->found, "it", "them"), word);
	kv_free(path);
	kv_free(uri);
	kv_free(word);
}

static int say_nothing_found(const struct undelete *u)
{
	char *tree = command_word(tree_text(u));
	char when[TIME_TEXT_MAX];

	(void)cli_complain(CLI_OK,
			   "undelete: the log has no value of %s since %s; to "
			   "see its deletes, "
			   "run kvmirror status --key %s%s",
			   tree, time_text(u->since_ms, when), tree,
			   suggest_options());
	kv_free(tree);
	return CLI_DIFFERENT;
}

static void name_unkept_keys(const struct undelete *u)
{
	size_t n = json_array_size(u->not_kept);
	char keys[SUMMARY_MAX], key[SLICE_PRINT_MAX];
	struct arena arena = {0};

	if (n == 0) {
		return;
	}
	(void)cli_complain(
	    CLI_OK,
	    "undelete: the log has not kept %s, such as %s. It keeps no leased "
	    "keys, no keys that are younger than a minute, and nothing for a "
	    "target with a history, which `kvmirror store history` shows",
	    summary_count(keys, sizeof keys, n, "deleted key", "deleted keys"),
	    slice_print(
		json_get_key(json_array_get(u->not_kept, 0), "key", &arena),
		key, sizeof key));
	arena_free(&arena);
}

static void print_copy_back(const struct undelete *u)
{
	char *other = command_uri(u->is_target_primary ? u->source : u->target);
	char *words[] = {command_word(other), command_word(u->primary),
			 command_word(u->globs[0]), command_word(u->globs[1])};
	bool is_root = u->tree[0] == '\0';

	(void)fprintf(stderr,
		      "    kvmirror sync %s %s --stateless --delete never "
		      "--conflict target-wins%s --include %s%s%s\n",
		      words[0], words[1], u->escapes ? " --escape percent" : "",
		      words[2], is_root ? "" : " --include ",
		      is_root ? "" : words[3]);
	for (size_t i = 0; i < KV_COUNT(words); i++) {
		kv_free(words[i]);
	}
	kv_free(other);
}

static int name_only_copied_keys(const struct undelete *u, int code)
{
	size_t n = json_array_size(u->only_copied);
	char keys[SUMMARY_MAX], key[SLICE_PRINT_MAX];
	struct arena arena = {0};

	code = cli_complain(
	    code,
	    "undelete: the primary still lacks %s, such as %s. The log does "
	    "not "
	    "have %s, because the other store still does. %s",
	    summary_count(keys, sizeof keys, n, "key", "keys"),
	    slice_print(
		json_get_key(json_array_get(u->only_copied, 0), "key", &arena),
		key, sizeof key),
	    plural(n, "it", "them"),
	    u->never_deletes
		? "This copies back all that the tree lacks, whenever it was "
		  "deleted:"
		: "Let the route run, and then repeat this command");
	if (u->never_deletes) {
		print_copy_back(u);
	}
	arena_free(&arena);
	return code;
}

/* Says which deleted keys may still be missing. Returns the exit code, which
 * was `code` so far. */
static int warn_of_missing(const struct undelete *u, int code)
{
	char when[TIME_TEXT_MAX], keys[SUMMARY_MAX];
	int worse = KV_MAX(code, CLI_DIFFERENT);

	name_unkept_keys(u);
	if (u->lacks_acls && u->created > 0) {
		(void)cli_complain(
		    CLI_OK,
		    "undelete: the route does not copy ACLs, so new znodes get "
		    "their parent's, without world:anyone:r. If clients "
		    "without "
		    "a login must read them, add that entry with setAcl");
	}
	if (u->lacks_flags && u->created > 0) {
		(void)cli_complain(CLI_OK, "undelete: the route does not copy "
					   "Flags, so " DROPPED_FLAGS_ADVICE);
	}
	if (has_lost_values(u)) {
		code = cli_complain(
		    worse,
		    "undelete: the log lacks values that were deleted up to "
		    "%s, "
		    "so keys may still be missing. They have expired, were not "
		    "saved, or went to a lost file; with `ha`, also run this "
		    "command at the other agents",
		    time_text(u->lacks_until_ms, when));
	}
	if (u->pending != NULL) {
		code = cli_complain(
		    worse,
		    "undelete: the route may not have copied all deletes, so "
		    "keys may still be missing: %s. See kvmirror status%s",
		    u->pending, suggest_options());
	}
	if (json_array_size(u->only_copied) > 0) {
		code = name_only_copied_keys(u, worse);
	}
	if (u->nameless > 0) {
		code = cli_complain(
		    worse, "undelete: the primary cannot hold the names of %s",
		    summary_count(keys, sizeof keys, u->nameless, "key",
				  "keys"));
	}
	return code;
}

/* ---- the command ---- */

static int refuse_read_only(const struct undelete *u, const struct kv_err *why)
{
	char *words = kv_strdup("");
	int code;

	for (size_t i = 0; i < u->args->n_args; i++) {
		char *word = command_word(u->args->args[i]);
		char *longer = kv_asprintf("%s %s", words, word);

		kv_free(word);
		kv_free(words);
		words = longer;
	}
	code =
	    cli_complain(CLI_DIFFERENT,
			 "undelete: %s. To get the values as a file that you "
			 "can read:",
			 why->text);
	(void)fprintf(
	    stderr, "    kvmirror undelete%s --since %s --save deleted.db%s\n",
	    words, time_text_ms(u->since_ms, (char[TIME_TEXT_MAX]){}),
	    suggest_switch_options());
	kv_free(words);
	return code;
}

static int bring_back(struct undelete *u)
{
	struct kv_err err = {0};

	if (u->found == 0) {
		return say_nothing_found(u);
	}
	if (u->args->save != NULL) {
		return CLI_OK;
	}
	if (cli_prepare_store(u->cli, u->primary, CLI_WRITES, &err) != KV_OK) {
		return refuse_read_only(u, &err);
	}
	return undelete_copy(u);
}

static int fail(struct kv_err *err)
{
	(void)kv_wrap(err, "undelete");
	return cli_error(err);
}

static int run(struct undelete *u, struct out *o)
{
	struct kv_err err = {0};
	int code;

	if (take_args(u, &err) != KV_OK ||
	    undelete_find_place(u, &err) != KV_OK) {
		return fail(&err);
	}
	u->file = u->args->save != NULL ? kv_strdup(u->args->save)
					: saved_file_scratch(u->state_path);
	if (undelete_write_file(u, &err) != KV_OK ||
	    undelete_find_lack(u, &err) != KV_OK) {
		return fail(&err);
	}
	code = bring_back(u);
	if (code > CLI_DIFFERENT) {
		return code;
	}
	if (u->args->json) {
		print_json(u, o);
	} else if (u->has_copied) {
		print_copy(u, o);
	} else if (u->args->save != NULL && u->found > 0) {
		print_saved(u, o);
	}
	out_flush(o);
	return warn_of_missing(u, code);
}

static void clear(struct undelete *u)
{
	char *texts[] = {u->tree,   u->state_path, u->route,   u->reverse,
			 u->source, u->target,	   u->primary, u->pending,
			 u->file,   u->globs[0],   u->globs[1]};

	for (size_t i = 0; i < KV_COUNT(texts); i++) {
		kv_free(texts[i]);
	}
	deleted_log_free(u->log);
	key_table_clear(&u->keys);
	key_table_clear(&u->parents);
	json_decref(u->not_kept);
	json_decref(u->only_copied);
	json_decref(u->differing);
	json_decref(u->not_copied);
	json_decref(u->replaced);
}

int cmd_undelete(const struct cli *cli, struct cli_args *args)
{
	struct undelete u = {.cli = cli,
			     .args = args,
			     .differing = json_array(),
			     .not_kept = json_array(),
			     .only_copied = json_array()};
	struct kv_err err = {0};
	struct out o;
	int code;

	out_init(&o);
	code = run(&u, &o);
	if (u.file != NULL && args->save == NULL &&
	    saved_file_remove(u.file, &err) != KV_OK) {
		code = KV_MAX(code, fail(&err));
	}
	clear(&u);
	return out_finish(&o, code);
}
