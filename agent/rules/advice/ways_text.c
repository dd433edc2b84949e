/* ways_text.c: turns the table of ways out into text for one route. */
#include <ctype.h>
#include <inttypes.h>

#include "agent/rules/advice/ways_out.h"
#include "conf/suggest.h"
#include "store/base/text/shell_word.h"

struct placeholder {
	const char *name, *value;
};

static const char *or_else(const char *text, const char *otherwise)
{
	return text != NULL ? text : otherwise;
}

static const struct placeholder *find(const struct placeholder *p,
				      const char *text)
{
	while (p->name != NULL &&
	       strncmp(text, p->name, strlen(p->name)) != 0) {
		p++;
	}
	POST(p->name != NULL && p->value != NULL);
	return p;
}

/* Replaces *text by `longer`, which may have been made from it. */
static void replace(char **text, char *longer)
{
	kv_free(*text);
	*text = longer;
}

char *way_expand(const char *text, const struct situation *s)
{
	char *lacks = kv_asprintf("%" PRIu64, s->target_lacks);
	const struct placeholder all[] = {
	    {"{route}", LONG_ROUTE_WORD(s->route)},
	    {"{base}", LONG_ROUTE_WORD(or_else(s->base, s->route))},
	    {"{back}", (s->facts & FACT_IS_REVERSE) != 0 ? " --back" : ""},
	    {"{source}", or_else(s->source, "the source")},
	    {"{target}", or_else(s->target, "the target")},
	    {"{unowned}", or_else(s->unowned, "")},
	    {"{saved_to_source}", s->saved_to_source},
	    {"{saved_to_target}", s->saved_to_target},
	    {"{obstacle}", s->obstacle},
	    {"{lacks}", lacks},
	    {"{hold}", s->hold},
	    {"{copy_back}", s->copy_back},
	    {"{again}", s->again},
	    {"{follow}",
	     (s->facts & FACT_IS_OF_URIS) != 0
		 ? "Repeat the command with --rollback follow"
		 : "Set the route's `rollback` to `follow` for one pass"},
	    {"{options}", suggest_options()},
	    {"{config}", suggest_config_options()},
	    {"{switch}", or_else(s->switch_options, suggest_switch_options())},
	    {NULL, NULL}};
	char *out = kv_strdup("");
	const char *next;

	while ((next = strchr(text, '{')) != NULL) {
		const struct placeholder *p = find(all, next);

		replace(&out, kv_asprintf("%s%.*s%s", out, (int)(next - text),
					  text, p->value));
		text = next + strlen(p->name);
	}
	replace(&out, kv_asprintf("%s%s", out, text));
	kv_free(lacks);
	return out;
}

char *way_heading(const struct way *way, const struct situation *s)
{
	static const char *const stores[] = {
	    [WAY_KEEPS_BOTH] = "nothing",
	    [WAY_OVERWRITES_SOURCE] = "{source}",
	    [WAY_OVERWRITES_TARGET] = "{target}"};
	char *text =
	    kv_asprintf("%s (overwrites %s)", way->when, stores[way->effect]);

	replace(&text, way_expand(text, s));
	return text;
}

static const char *only_step(const struct way *way, const struct situation *s)
{
	const char *text = NULL;

	for (size_t i = 0; i < WAY_STEPS_MAX; i++) {
		if (way_step_applies(&way->steps[i], s)) {
			PRE(text == NULL);
			text = way->steps[i].text;
		}
	}
	POST(text != NULL);
	return text;
}

static void append_way(char **line, const struct way *way,
		       const struct situation *s)
{
	char *heading = way_heading(way, s);
	char *command = way_expand(only_step(way, s), s);

	heading[0] = (char)tolower((unsigned char)heading[0]);
	replace(line,
		kv_asprintf("%s%s%s: `%s`", *line, **line == '\0' ? "" : "; ",
			    heading, command));
	kv_free(heading);
	kv_free(command);
}

char *ways_out_line(const char *route, enum wait_reason reason, size_t room)
{
	struct situation s = {.reason = reason, .route = route};
	const struct way *ways[WAYS_MAX];
	size_t n = ways_out(&s, ways);
	char *line = kv_strdup("");

	for (size_t i = 0; i < n; i++) {
		append_way(&line, ways[i], &s);
	}
	if (strlen(line) > room) {
		replace(&line, way_expand("`kvmirror status {route}{options}` "
					  "shows what you can do",
					  &s));
	}
	return line;
}
