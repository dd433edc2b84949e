/* copy_back.c: the command that copies a route's target back to its source. */
#include "agent/report/copy_back.h"

#include "agent/context/env_counters.h"
#include "agent/context/text/command_text.h"
#include "agent/process/agent_int.h"
#include "agent/rules/slips.h"
#include "store/internal/acls.h"
#include "store/uri.h"

bool copy_back_is_from_backup(const struct conf_route *conf)
{
	struct uri *u = NULL;
	bool has_history;

	if (uri_parse(conf->target, &u, NULL) != KV_OK) {
		return false;
	}
	has_history = uri_option(u, "history") != NULL;
	uri_free(u);
	return has_history;
}

bool copy_back_loses_acls(const struct store *source)
{
	return store_has_counters(source, source) &&
	       !store_copies_acls(source) && store_has_login(source);
}

/* A ZooKeeper's copies of a route that drops ACLs may be open, and its source
 * may be open on purpose. */
static char *uri_of_source(const struct agent_route *r)
{
	if (copy_back_loses_acls(r->source) &&
	    store_has_counters(r->target, r->target)) {
		return command_with_option(r->conf.source, "inherit_acls",
					   "yes");
	}
	if (store_has_login(r->target) && !store_has_login(r->source) &&
	    !store_copies_acls(r->source) &&
	    store_uri(r->source)->n_endpoints > 0) {
		return command_with_option(r->conf.source, "acls", "open");
	}
	return command_uri(r->conf.source);
}

static void add_word(char **line, const char *text)
{
	char *shorter = *line, *word = command_word(text);

	*line = shorter == NULL ? kv_strdup(word)
				: kv_asprintf("%s %s", shorter, word);
	kv_free(shorter);
	kv_free(word);
}

static void add_option(char **line, const char *name, const char *value)
{
	add_word(line, name);
	add_word(line, value);
}

static void add_pattern(char **line, const char *name, const char *glob,
			const char *source)
{
	char *pattern = pattern_for_source(glob, source);

	add_option(line, name, pattern);
	kv_free(pattern);
}

static void add_uri(char **line, const char *uri, const char *suffix)
{
	char *absolute = command_uri(uri);
	char *whole = kv_asprintf("%s%s", absolute, suffix);

	add_word(line, whole);
	kv_free(whole);
	kv_free(absolute);
}

/* Has the route seen a mark or a notice of any switch at its source? */
static bool has_source_switched(const struct agent_route *r)
{
	const struct marks *marks =
	    r->route == NULL ? NULL : route_source_marks(r->route);

	return marks != NULL && marks_handover(marks)->generation != 0;
}

char *copy_back_arguments(const struct agent_route *r, bool only_missing)
{
	const struct conf_route *conf = &r->conf;
	bool source_has_counters = store_has_counters(r->source, r->source);
	char *line = NULL, *source = uri_of_source(r);

	add_uri(&line, conf->target,
		copy_back_is_from_backup(conf) ? "&at=0s" : "");
	add_word(&line, source);
	kv_free(source);
	add_option(&line, "--delete", "never");
	/* The ledger of an earlier refill would make this one skip keys. */
	add_word(&line, "--stateless");
	for (size_t i = 0; i < conf->n_include; i++) {
		add_pattern(&line, "--include", conf->include[i], conf->target);
	}
	for (size_t i = 0; i < conf->n_exclude; i++) {
		add_pattern(&line, "--exclude", conf->exclude[i], conf->target);
	}
	if (conf->escape == CONF_ESCAPE_PERCENT) {
		add_option(&line, "--escape", "percent");
	}
	if (conf->prefix_value == CONF_PREFIX_VALUE_COPY) {
		add_option(&line, "--prefix-value", "copy");
	} else if (conf->prefix_value == CONF_PREFIX_VALUE_SKIP) {
		add_option(&line, "--prefix-value", "skip");
	}
	if (conf->counters == CONF_COUNTERS_ALL) {
		add_option(&line, "--counters", "all");
	} else if (source_has_counters && !copy_back_is_from_backup(conf) &&
		   !counters_are_kept(conf, r->source, r->target)) {
		add_option(&line, "--counters", "names");
	}
	if (conf->leases == CONF_LEASES_SKIP) {
		add_option(&line, "--leases", "skip");
	}
	if (conf->meta_prefix != NULL) {
		add_option(&line, "--meta-prefix", conf->meta_prefix);
	}
	/* The target may resemble a store that the source has taken over from.
	 */
	if (has_source_switched(r) && !copy_back_is_from_backup(conf)) {
		add_word(&line, "--not-old-store");
	}
	if (only_missing) {
		add_option(&line, "--conflict", "target-wins");
	}
	return line;
}
