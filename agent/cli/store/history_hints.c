/* history_hints.c: suggests commands after a list; see history_hints.h. */
#include "agent/cli/store/history_hints.h"

#include "agent/cli/out.h"
#include "agent/context/text/command_text.h"
#include "agent/context/text/escape.h"
#include "agent/rules/filter.h"

/* Frees the command. cli_complain() would shorten a long one. */
static void suggest(const char *text, char *command)
{
	out_blank_controls(command);
	(void)fprintf(stderr, "kvmirror: store history: %s: %s\n", text,
		      command);
	kv_free(command);
}

/* A recursive delete also takes the key above the others. */
#define TREE_FILTERS "--include '/TREE/**' --include /TREE"

/* A history knows only the store that it came from. A restore into the old
 * store would never reach the applications. */
#define USE_PRIMARY \
	"a cutover or failover, use the primary's URI as the command's target"

/* Frees the line. */
static void print_indented(char *line)
{
	out_blank_controls(line);
	(void)fprintf(stderr, "  %s\n", line);
	kv_free(line);
}

/* Filters are relative to the backup's prefix, but the list to the URI's. One
 * of the two prefixes begins with the other. */
static void print_for_backup(const struct history_advice *a, struct slice tree)
{
	struct slice longer = tree.n > a->prefix.n ? tree : a->prefix;
	size_t common = KV_MIN(tree.n, a->prefix.n);
	char *rest =
	    glob_of_bytes(slice_of(longer.p + common, longer.n - common));

	print_indented(history_advice_for_file(a, tree, TREE_FILTERS));
	if (tree.n > common) {
		print_indented(kv_asprintf(
		    "# for the keys listed below %s; leave that out of /TREE",
		    rest));
	} else if (a->prefix.n > common) {
		print_indented(
		    kv_asprintf("# /TREE is %s, or begins with it", rest));
	}
	kv_free(rest);
}

/* A file can have several backups, each with its own prefix and source. */
static void print_for_file(const struct history_advice *a)
{
	const struct store_manifest *manifests = a->peek.manifests;

	if (a->peek.n_manifests == 0) {
		print_for_backup(a, a->prefix);
	}
	for (size_t i = 0; i < a->peek.n_manifests; i++) {
		if (i == 0 ||
		    !slice_eq(manifests[i].tree, manifests[i - 1].tree)) {
			print_for_backup(a, manifests[i].tree);
		}
	}
}

void print_restore_hint(const struct history_advice *advice)
{
	bool is_etcd = advice->uri != NULL;
	const char *moment;

	(void)fprintf(
	    stderr,
	    "kvmirror: store history: to undo deletes%s, fill in and run:\n",
	    is_etcd ? " that have no command" : "");
	if (is_etcd) {
		print_indented(
		    history_advice_for_etcd(advice, 0, TREE_FILTERS));
		moment = "the revision before the first wrong delete, such as "
			 "r22; --json lists each";
	} else {
		print_for_file(advice);
		moment = "a revision or time shortly before the first wrong "
			 "delete, such as r22 or 10m";
	}
	(void)fprintf(
	    stderr,
	    "MOMENT is %s.\n"
	    "/TREE is the lost tree; for all keys, leave out both --include.\n"
	    "Add --exclude for a queue inside the tree, or its finished jobs "
	    "come back.\n"
	    "After " USE_PRIMARY ".\n",
	    moment);
}

void print_primary_hint(void)
{
	(void)fputs("kvmirror: store history: after " USE_PRIMARY "\n", stderr);
}

/* The URI with all its other options, but for another tree. A new string. */
static char *with_tree(const struct uri *u, const char *option,
		       struct slice tree)
{
	char *half = command_without_option(u->text, "prefix");
	char *text = command_without_option(half, "raw_prefix");
	const char *options = strchr(text, '?');
	size_t start = u->path != NULL ? 0 : strlen(u->scheme) + strlen("://");
	size_t n = start + strcspn(text + start, u->path != NULL ? "?" : "/?");
	char *value = escape_bytes(tree);
	char *uri = kv_asprintf("%.*s%s%c%s=%s", (int)n, text,
				options == NULL ? "" : options,
				options == NULL ? '?' : '&', option, value);

	kv_free(half);
	kv_free(text);
	kv_free(value);
	return uri;
}

/* Frees the URI. */
static void suggest_list(const char *text, char *uri, const char *key)
{
	char *uri_word = command_word(uri);
	char *key_word = key == NULL ? kv_strdup("") : command_word(key);

	suggest(text, kv_asprintf("kvmirror store history %s%s%s", uri_word,
				  key == NULL ? "" : " ", key_word));
	kv_free(uri);
	kv_free(uri_word);
	kv_free(key_word);
}

void print_unslashed_hint(const struct uri *u, const char *key, bool exist)
{
	char *tree;

	if (uri_option(u, "raw_prefix") != NULL) {
		return;
	}
	tree = kv_asprintf("%s/", u->prefix);
	suggest_list(exist ? "names that do not begin with '/' are left out; "
			     "to list them, run"
			   : "if the names do not begin with '/', run",
		     with_tree(u, "raw_prefix", slice_str(tree + 1)), key);
	kv_free(tree);
}

void print_folder_hint(const struct uri *u, const char *key)
{
	const char *raw = uri_option(u, "raw_prefix");
	const char *slash = key[strlen(key) - 1] == '/' ? "" : "/";
	char *tree = raw != NULL ? kv_asprintf("%s%s%s", raw, key + 1, slash)
				 : kv_asprintf("%s%s%s", u->prefix, key, slash);

	suggest_list("KEY names a single key; for the keys below it, run",
		     with_tree(u, raw != NULL ? "raw_prefix" : "prefix",
			       slice_str(tree)),
		     NULL);
	kv_free(tree);
}

void print_prefix_key_hint(const struct uri *u, bool exists)
{
	const char *raw = uri_option(u, "raw_prefix");
	struct slice name = slice_str(raw != NULL ? raw : u->prefix);
	size_t parent;
	char *key;

	if (name.n > 0 && name.p[name.n - 1] == '/') {
		name.n--;
	}
	parent = name.n;
	while (parent > 0 && name.p[parent - 1] != '/') {
		parent--;
	}
	if (parent == name.n) {
		return;
	}
	key = kv_asprintf("/%.*s", (int)(name.n - parent), name.p + parent);
	suggest_list(exists ? "the URI names a key, but only keys below it are "
			      "listed; for the key itself, run"
			    : "if the URI names the key itself, run",
		     with_tree(u, raw != NULL ? "raw_prefix" : "prefix",
			       slice_of(name.p, parent)),
		     key);
	kv_free(key);
}
