/* ctl_reload.c: what `ctl reload` says about the routes that it has changed. */
#include "agent/cli/ctl/ctl_reload.h"

#include "agent/cli/clock.h"
#include "agent/cli/edits/warnings.h"
#include "agent/report/json.h"

/* For all routes together. One that was following may first drain for 10 s. */
#define PATIENCE_MS 15000
#define POLL_MS 100

static const char *const sides[] = {"source", "target"};

/* ---- waiting ---- */

static bool has_side(const json_t *change, const char *word)
{
	return strcmp(json_text_of(change, "source"), word) == 0 ||
	       strcmp(json_text_of(change, "target"), word) == 0;
}

static bool drops_ledger(const json_t *change)
{
	return has_side(change, "new") && !json_flag_of(change, "rebuilt");
}

/* Is the route about to find out more? One that is paused, stands by or cannot
 * reach its stores is not. */
static bool is_finding_out(const json_t *route)
{
	const json_t *change = json_object_get(route, "store_change");
	const char *phase = json_text_of(route, "phase");

	if (strcmp(phase, "INIT") == 0 || strcmp(phase, "LOADING") == 0) {
		return true;
	}
	/* A route in doubt is HELD even while it asks its stores. */
	if (strcmp(phase, "HELD") == 0 &&
	    json_text_of(route, "error")[0] == '\0') {
		return has_side(change, "unknown");
	}
	return strcmp(phase, "PROBING") == 0 && has_side(change, "unknown");
}

static bool has_loaded_ledger(const json_t *route)
{
	return strcmp(json_text_of(route, "phase"), "STANDBY") != 0 &&
	       json_number_of(route, "keys") > 0;
}

/* Gives this word to each store that the reload has changed. */
static void describe_changed_stores(json_t *change, const char *word)
{
	for (size_t i = 0; i < KV_COUNT(sides); i++) {
		if (json_is_string(json_object_get(change, sides[i]))) {
			json_add_text(change, sides[i], word);
		}
	}
}

/* Updates `change`. True: it is worth asking again. */
static bool ask_route(struct admin_client *c, const char *name, json_t *change)
{
	char *path = admin_route_path(name, NULL);
	struct kv_err err = {0};
	json_t *route = NULL;
	bool asks_again = false;

	if (admin_client_get(c, path, &route, &err) == KV_OK) {
		json_t *found = json_object_get(route, "store_change");

		asks_again = is_finding_out(route);
		if (json_is_object(found)) {
			(void)json_object_update(change, found);
		} else if (!asks_again && has_loaded_ledger(route)) {
			describe_changed_stores(
			    change, "same"); /* an edit was taken back */
		}
	} else if (c->code == 404) {
		describe_changed_stores(change,
					"new"); /* that ends a way back */
	}
	json_decref(route);
	kv_free(path);
	return asks_again;
}

void reload_await_stores(struct admin_client *c, json_t *answer)
{
	uint64_t end_ms = cli_now_ms() + PATIENCE_MS;
	json_t *warnings = json_object_get(answer, "warnings");
	const char *name;
	json_t *change;

	json_object_foreach(json_object_get(answer, "store_change"), name,
			    change)
	{
		while (ask_route(c, name, change) && cli_now_ms() < end_ms) {
			cli_sleep_ms(POLL_MS);
		}
		if (c->code == 404) {
			(void)warnings_add(
			    warnings, name,
			    "the reverse route has stopped; `status` shows "
			    "which store is primary now");
		} else if (drops_ledger(change)) {
			warnings_add_ledger(warnings, name, NULL);
		}
	}
}

/* ---- showing ---- */

static void show_store(struct out *o, const char *name, const json_t *change,
		       const char *side)
{
	const char *word = json_text_of(change, side);
	bool keeps_ledger = !drops_ledger(change);

	if (strcmp(word, "same") == 0) {
		out_text(
		    o, "  %s: the %s is the same store at a new address%s\n",
		    name, side, keeps_ledger ? "; the ledger is kept" : "");
	} else if (strcmp(word, "new") == 0) {
		out_text(o, "  %s: the %s is a new store; the ledger is %s\n",
			 name, side, keeps_ledger ? "kept" : "dropped");
	} else if (strcmp(word, "unknown") == 0) {
		out_text(o,
			 "  %s: the %s has changed, and is not identified yet; "
			 "the log will say which store it is\n",
			 name, side);
	}
}

static void show_warnings(struct out *o, const json_t *warnings)
{
	for (size_t i = 0; i < json_array_size(warnings); i++) {
		const json_t *warning = json_array_get(warnings, i);
		const char *command = json_text_of(warning, "command");

		out_text(o, "  %s: warning: %s\n",
			 json_text_of(warning, "route"),
			 json_text_of(warning, "text"));
		if (command[0] != '\0') {
			out_text(o,
				 "    Review them after the copy:\n      %s\n",
				 command);
		}
	}
}

void reload_show(struct out *o, const json_t *answer)
{
	json_t *routes = json_object_get(answer, "routes"), *names, *name,
	       *change;
	bool has_changed = json_flag_of(answer, "file_changed");
	const char *what, *route;
	size_t i;

	out_text(o, "%s has %schanged%s\n", json_text_of(answer, "file"),
		 has_changed ? "" : "not ",
		 json_object_size(routes) == 0 ? "; no route is affected" : "");
	json_object_foreach(routes, what, names)
	{
		json_array_foreach(names, i, name)
		{
			out_text(o, "  %s: %s\n", what,
				 json_string_value(name));
		}
	}
	json_object_foreach(json_object_get(answer, "store_change"), route,
			    change)
	{
		for (i = 0; i < KV_COUNT(sides); i++) {
			show_store(o, route, change, sides[i]);
		}
	}
	show_warnings(o, json_object_get(answer, "warnings"));
}
