/* status_screen.c: which routes `status` shows, and in which
 * order. However many routes there are, the problems should fit on the screen.
 */
#include "agent/cli/status/status_members.h"
#include "store/base/text/shown.h"

/* With more routes, the healthy ones are only counted. */
#define LISTED_MAX 5
/* With more problems, their ways out are not shown. */
#define EXPLAINED_MAX 2

/* In the order of the screen. */
enum group { NEEDS_YOU, WARNING, FINE, REMOVED, GROUPS };

struct screen {
	struct out *out;
	uint64_t now_ms;
	const json_t *routes;
	json_t *groups[GROUPS]; /* arrays of routes */
	json_t *reverses;	/* by route_key() */
	bool has_several_files;
	bool is_verbose;
};

/* Routes of different state files may have the same name. */
static char *route_key(const json_t *in_file, const char *name)
{
	return kv_asprintf("%s\n%s", word(in_file, "state"), name);
}

static const json_t *find_reverse(const struct screen *s, const json_t *in_file,
				  const char *name)
{
	char *key = route_key(in_file, name);
	const json_t *reverse = json_object_get(s->reverses, key);

	kv_free(key);
	return reverse;
}

static enum group group_of(const json_t *r)
{
	const json_t *overview = json_object_get(r, "overview");

	if (strcmp(word(overview, "state"), "removed") == 0) {
		return REMOVED;
	}
	if (strcmp(word(overview, "level"), "needs_you") == 0) {
		return NEEDS_YOU;
	}
	return strcmp(word(overview, "level"), "fine") == 0 ? FINE : WARNING;
}

static void group_routes(struct screen *s, const json_t *reverses)
{
	const char *file = word(json_array_get(s->routes, 0), "state");
	json_t *r;
	size_t i;

	json_array_foreach(reverses, i, r)
	{
		char *key = route_key(r, word(r, "name"));

		json_object_set(s->reverses, key, r);
		kv_free(key);
	}
	json_array_foreach(s->routes, i, r)
	{
		if (find_reverse(s, r, word(r, "name")) == NULL) {
			json_array_append(s->groups[group_of(r)], r);
		}
		s->has_several_files |= strcmp(word(r, "state"), file) != 0;
	}
}

static size_t size_of(const struct screen *s, enum group group)
{
	return json_array_size(s->groups[group]);
}

static void print_group(const struct screen *s, enum group group, bool explains)
{
	const json_t *r;
	size_t i;

	json_array_foreach(s->groups[group], i, r)
	{
		const char *name =
		    json_text_of(json_object_get(r, "overview"), "reverse");
		struct status_brief brief = {.route = r,
					     .reverse =
						 find_reverse(s, r, name),
					     .now_ms = s->now_ms,
					     .is_verbose = s->is_verbose};

		status_print_headline(s->out, &brief);
		if (explains || s->is_verbose) {
			status_print_explanation(s->out, &brief);
		}
		if (s->has_several_files || s->is_verbose) {
			print_line(s->out, "  ", "State file", r, "state");
		}
	}
}

static void print_counts(const struct screen *s, size_t problems)
{
	size_t fine = size_of(s, FINE), removed = size_of(s, REMOVED);

	if (fine > 0) {
		out_text(s->out, "%zu %s%s fine.\n", fine,
			 problems > 0 ? "other " : "",
			 plural(fine, "route is", "routes are"));
	}
	if (removed > 0) {
		out_text(s->out, "%zu %s no longer configured.\n", removed,
			 plural(removed, "route is", "routes are"));
	}
}

static void print_leaders(const struct screen *s)
{
	json_t *counts = json_object(), *count;
	const char *leader;
	const json_t *r;
	size_t i;

	json_array_foreach(s->routes, i, r)
	{
		if (is_standby(r)) {
			leader = leader_of(r);
			json_add_uint(counts, leader,
				      number(counts, leader) + 1);
		}
	}
	json_object_foreach(counts, leader, count)
	{
		uint64_t n = (uint64_t)json_integer_value(count);

		out_text(s->out,
			 "This agent is a standby for %" PRIu64
			 " %s; the leader is ",
			 n, plural(n, "route", "routes"));
		print_blanked(s->out, leader);
		out_text(s->out, ".\n");
	}
	json_decref(counts);
}

static void print_groups(const struct screen *s)
{
	size_t urgent = size_of(s, NEEDS_YOU);
	size_t problems = urgent + size_of(s, WARNING);
	size_t all = problems + size_of(s, FINE) + size_of(s, REMOVED);

	print_group(s, NEEDS_YOU, urgent <= EXPLAINED_MAX);
	print_group(s, WARNING, problems <= EXPLAINED_MAX);
	if (s->is_verbose || (problems <= EXPLAINED_MAX && all <= LISTED_MAX)) {
		print_group(s, FINE, true);
		print_group(s, REMOVED, false);
	} else {
		print_counts(s, problems);
		print_leaders(s);
	}
	if (s->is_verbose || problems <= EXPLAINED_MAX) {
		return;
	}
	if (urgent > 0) { /* they may have scrolled off the screen */
		out_text(s->out, "%zu %s you. ", urgent,
			 plural(urgent, "route needs", "routes need"));
	}
	out_text(s->out,
		 "Add a route's name%s to the command to see what to do.\n",
		 s->has_several_files ? " and --state" : "");
}

void status_print_screen(struct out *o, const json_t *result,
			 const json_t *reverses, bool is_verbose)
{
	struct screen s = {.out = o,
			   .is_verbose = is_verbose,
			   .now_ms = number(result, "now_ms"),
			   .routes = json_object_get(result, "routes"),
			   .reverses = json_object()};

	for (size_t i = 0; i < GROUPS; i++) {
		s.groups[i] = json_array();
	}
	group_routes(&s, reverses);
	print_groups(&s);
	for (size_t i = 0; i < GROUPS; i++) {
		json_decref(s.groups[i]);
	}
	json_decref(s.reverses);
}
