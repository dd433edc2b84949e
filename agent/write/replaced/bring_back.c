/* bring_back.c: the commands that bring back saved values. */
#include "agent/write/replaced/bring_back.h"

#include "agent/context/text/command_text.h"
#include "agent/context/text/escape.h"
#include "agent/context/text/scheme.h"
#include "agent/write/replaced/replaced.h"
#include "conf/suggest.h"
#include "state/saved_files.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/time_text.h"
#include "store/internal/folder.h"

/* A document cannot be written, and a folder is usually a checkout. */
static bool source_is_edited_by_hand(const struct bring_back *b)
{
	return b->source_is_folder || scheme_is(b->source, "file");
}

static struct bring_back from_settings(const struct conf_route *conf,
				       bool source_is_folder)
{
	return (struct bring_back){.source = conf->source,
				   .target = conf->target,
				   .source_is_folder = source_is_folder,
				   .escapes =
				       conf->escape == CONF_ESCAPE_PERCENT,
				   .is_once = conf->is_once};
}

struct bring_back bring_back_of(const struct store_registry *registry,
				const struct conf_route *conf)
{
	return from_settings(conf, store_uri_is_folder(registry, conf->source));
}

struct bring_back bring_back_of_open(const struct store *source,
				     const struct conf_route *conf)
{
	return from_settings(conf, store_is_folder(source));
}

enum bring_back_way bring_back_way(const struct bring_back *b)
{
	bool is_restore = b->is_once && scheme_is(b->source, "sqlite");

	if (b->target_is_primary || is_restore) {
		return BRING_BACK_TO_TARGET;
	}
	if (source_is_edited_by_hand(b)) {
		return b->is_once ? BRING_BACK_TO_TARGET
				  : BRING_BACK_TO_PAUSED_TARGET;
	}
	if (b->is_once && !b->source_went_back) {
		return BRING_BACK_TO_TARGET;
	}
	return BRING_BACK_TO_SOURCE;
}

const char *bring_back_overwrites(enum bring_back_way way)
{
	return way == BRING_BACK_TO_SOURCE ? "source" : "target";
}

static const char *state_option(const struct bring_back *b,
				enum bring_back_way way)
{
	if (b->is_stateless) {
		return " --stateless";
	}
	/* A second paste must not undo what applications wrote after the first.
	 */
	return way == BRING_BACK_TO_SOURCE ? " --drift keep" : "";
}

static const char *store_to_write(const struct bring_back *b,
				  enum bring_back_way way)
{
	return way == BRING_BACK_TO_SOURCE ? b->source : b->target;
}

static bool drops_acls(const struct bring_back *b)
{
	if (command_uri_says(b->target, "acls", "copy")) {
		return false;
	}
	return command_uri_says(b->source, "acls", "open") ||
	       command_uri_says(b->target, "acls", "open") ||
	       command_uri_says(b->target, "inherit_acls", "yes");
}

/* If the route does not copy ACLs, the file has only those of the copies, which
 * must not open the originals. */
char *bring_back_uri(const struct bring_back *b, enum bring_back_way way)
{
	const char *store = store_to_write(b, way);
	char *shorter, *uri;

	if (way != BRING_BACK_TO_SOURCE || !scheme_is_zookeeper(store) ||
	    !drops_acls(b)) {
		return command_uri(store);
	}
	shorter = command_without_option(store, "acls");
	uri = command_with_option(shorter, "inherit_acls", "yes");
	kv_free(shorter);
	return uri;
}

char *bring_back_command(const struct bring_back *b, enum bring_back_way way,
			 const char *file)
{
	const char *store = store_to_write(b, way);
	bool renames = b->escapes && scheme_is_zookeeper(store) !=
					 scheme_is_zookeeper(b->target);
	char *escaped = escape_bytes(slice_str(file));
	char *uris[] = {kv_asprintf("sqlite:%s", escaped),
			bring_back_uri(b, way)};
	char *words[] = {command_word(uris[0]), command_word(uris[1])};
	char *command = kv_asprintf("kvmirror sync %s %s%s%s", words[0],
				    words[1], state_option(b, way),
				    renames ? " --escape percent" : "");

	for (size_t i = 0; i < KV_COUNT(uris); i++) {
		kv_free(uris[i]);
		kv_free(words[i]);
	}
	kv_free(escaped);
	return command;
}

char *bring_back_show(const char *file)
{
	char *escaped = escape_bytes(slice_str(file));
	char *uri = kv_asprintf("sqlite:%s", escaped);
	char *word = command_word(uri);
	char *command = kv_asprintf("kvmirror store tree %s", word);

	kv_free(escaped);
	kv_free(uri);
	kv_free(word);
	return command;
}

char *bring_back_show_earlier(const char *file)
{
	char *show, *command;

	if (!saved_file_has_below(file, REPLACED_EARLIER)) {
		return NULL;
	}
	show = bring_back_show(file);
	command = kv_asprintf("%s " REPLACED_EARLIER, show);
	kv_free(show);
	return command;
}

static char *uri_word(const char *uri)
{
	char *absolute = command_uri(uri);
	char *word = command_word(absolute);

	kv_free(absolute);
	return word;
}

static char *route_words(const char *route_or_source, const char *target)
{
	char *from, *to, *words;

	if (target == NULL) {
		return kv_strdup(LONG_ROUTE_WORD(route_or_source));
	}
	from = uri_word(route_or_source);
	to = uri_word(target);
	words = kv_asprintf("%s %s", from, to);
	kv_free(from);
	kv_free(to);
	return words;
}

char *bring_back_undelete(const char *route_or_source, const char *target,
			  const char *tree, uint64_t since_ms,
			  const char *options)
{
	char *route = route_words(route_or_source, target);
	char *word = command_word(tree[0] == '\0' ? "/" : tree);
	char when[TIME_TEXT_MAX];
	char *command =
	    kv_asprintf("kvmirror undelete %s %s --since %s%s", route, word,
			time_text(since_ms, when), options);

	kv_free(route);
	kv_free(word);
	return command;
}

char *bring_back_deletes(const struct conf_route *conf,
			 const struct latest_deletes *d)
{
	if (conf_is_from_file(conf) || conf->way_back) {
		return bring_back_undelete(conf->name, NULL, d->tree,
					   d->first_ms,
					   suggest_config_options());
	}
	return bring_back_undelete(conf->source, conf->target, d->tree,
				   d->first_ms, suggest_switch_options());
}

bool bring_back_reads_paths(const struct store *source,
			    const struct store *target)
{
	const char *path = store_uri(source)->path;

	if (path != NULL && saved_file_has_name(path)) {
		return !store_capabilities(target)->hierarchical;
	}
	return store_capabilities(source)->hierarchical;
}
