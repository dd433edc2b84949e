/* status_deletes.c: the latest deletes of a tree for `status --key`, from the
 * log of deleted values. */
#include "agent/cli/clock.h"
#include "agent/cli/status/status_members.h"
#include "agent/cli/summary.h"
#include "agent/write/replaced/bring_back.h"
#include "conf/suggest.h"
#include "state/deleted_log/deleted_log.h"
#include "state/lists.h"
#include "store/base/text/shown.h"

#define BURSTS 3
#define DATE_CHARS (sizeof "2027-01-05" - 1)

static json_t *burst_json(const struct status *s, const char *route,
			  const char *tree, const struct deleted_burst *burst)
{
	const char *const *words = s->args->args;
	bool has_uris = s->args->n_args == 2;
	char *command = bring_back_undelete(
	    has_uris ? words[0] : route, has_uris ? words[1] : NULL, tree,
	    burst->first_ms, suggest_switch_options());
	json_t *object = json_object();

	json_add_uint(object, "time_ms", burst->first_ms);
	json_add_uint(object, "keys", burst->keys);
	json_add_text(object, "command", command);
	kv_free(command);
	return object;
}

/* Such keys are still at the target, so the log lacks them. */
static bool holds_deletes_below(struct report_file *f, int64_t route,
				struct slice tree)
{
	char *start = kv_asprintf("%.*s/", (int)tree.n, (const char *)tree.p);
	struct state_held *held = NULL;
	struct kv_err err = {0};
	size_t n = 0;
	bool holds = state_held_page(f->state, route, slice_str(start), 1,
				     &f->arena, &held, &n, &err) == KV_OK &&
		     n > 0 && slice_starts(held[0].key, slice_str(start));

	kv_free(start);
	return holds;
}

/* After a switch, both directions show the deletes of both. */
void status_add_deletes(struct status *s, struct report_file *f,
			const struct state_summary *saved, struct slice key,
			json_t *known)
{
	const struct state_cut *cut = report_file_switch_of(f, saved->name);
	const char *route = cut != NULL ? cut->name : saved->name;
	char *reverse = cut != NULL ? kv_asprintf("%s-back", route) : NULL;
	char *tree = kv_asprintf("%.*s", (int)key.n, (const char *)key.p);
	struct deleted_query q = {
	    .route = route, .reverse = reverse, .tree = key};
	struct deleted_log *log = deleted_log_new(f->path);
	json_t *list = json_add_array(known, "deletes");
	struct deleted_burst bursts[BURSTS];
	struct kv_err err = {0};
	size_t n = 0;

	if (key.n > 0 && key.p[key.n - 1] == '/') {
		q.tree.n--;
	}
	if (deleted_log_bursts(log, &q, bursts, BURSTS, &n, &err) != KV_OK) {
		s->code = cli_error(&err);
		n = 0;
	}
	for (size_t i = 0; i < n; i++) {
		(void)json_array_append_new(
		    list, burst_json(s, route, tree, &bursts[i]));
	}
	json_add_bool(known, "held_below",
		      holds_deletes_below(f, saved->route, q.tree));
	deleted_log_free(log);
	kv_free(reverse);
	kv_free(tree);
}

/* The date is left out if it is today's. */
static void print_time(struct out *o, uint64_t ms)
{
	char when[TIME_TEXT_MAX], now[TIME_TEXT_MAX];

	(void)time_text(ms, when);
	if (strncmp(when, time_text(cli_wall_ms(), now), DATE_CHARS) != 0) {
		out_text(o, "on %.*s ", (int)DATE_CHARS, when);
	}
	out_text(o, "at %.8s UTC", when + DATE_CHARS + 1);
}

/* Both directions of a route have the same list. */
static bool was_shown(struct status *s, const json_t *list)
{
	const char *command = word(json_array_get(list, 0), "command");
	bool is_known = key_table_has(&s->shown_deletes, slice_str(command));

	(void)key_table_add(&s->shown_deletes, slice_str(command));
	return is_known;
}

void status_print_deletes(struct status *s, const json_t *known)
{
	const json_t *list = json_object_get(known, "deletes");
	struct out *o = &s->out;
	char keys[SUMMARY_MAX];

	if (json_flag_of(known, "held_below")) {
		out_text(o, "%s: deletes below ", word(known, "route"));
		print_key_of(o, known);
		out_text(o,
			 " are held, so the target still has those keys, and "
			 "`undelete` does not. For the remedy:\n"
			 "    kvmirror status%s\n",
			 suggest_switch_options());
	}
	if (json_array_size(list) == 0 || was_shown(s, list)) {
		return;
	}
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *burst = json_array_get(list, i);
		uint64_t n = number(burst, "keys");

		out_text(o, "%s: %s below ", word(known, "route"),
			 summary_count(keys, sizeof keys, n, "key", "keys"));
		print_key_of(o, known);
		out_text(o, " %s deleted ", plural(n, "was", "were"));
		print_time(o, number(burst, "time_ms"));
		out_text(o, ". To bring %s back%s:\n    %s\n",
			 plural(n, "it", "them"),
			 i > 0 ? ", along with the later ones" : "",
			 word(burst, "command"));
	}
}
