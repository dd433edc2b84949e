/* walk_status.c: the operator reads `kvmirror status`. Checks 3 and 4 compare
 * that with the truth. */
#include <stdio.h>

#include "agent/report/json.h"
#include "walk.h"

/* Health may be "fine" for this long while the mirror lacks a value: a route
 * is allowed a minute of lag, and needs some time to notice trouble. */
#define LOOKS 4
#define BETWEEN_LOOKS_MS 50000

/* A standby notices within this time that it could not work: two `ttl`. */
#define UNFIT_MS 20000

/* Without trouble, a change has arrived after this time. */
#define CAUGHT_UP_MS 100000

#define ADVICE_MAX 8

/* ---- status --json ---- */

static const json_t *find_route(const json_t *status, const char *name,
				const char *suffix)
{
	const json_t *route;
	char whole[2 * WALK_WORD];
	size_t i;

	(void)snprintf(whole, sizeof whole, "%s%s", name, suffix);
	json_array_foreach(json_object_get(status, "routes"), i, route)
	{
		if (strcmp(json_text_of(route, "name"), whole) == 0) {
			return route;
		}
	}
	return NULL;
}

/* Is the member `name` of the member `part` this text? */
static bool shows(const json_t *route, const char *part, const char *name,
		  const char *text)
{
	return strcmp(json_text_of(json_object_get(route, part), name), text) ==
	       0;
}

static void read_running_route(const json_t *route, struct view *v)
{
	const json_t *ha = json_object_get(route, "ha");
	bool is_standby = shows(route, "ha", "role", "standby");

	v->is_standby = is_standby;
	v->is_leader = shows(route, "ha", "role", "leader");
	v->is_unfit = json_is_string(json_object_get(ha, "unfit"));
	v->is_paused = json_is_object(json_object_get(route, "paused"));
	v->is_in_doubt = shows(route, "doubt", "cause", "mark");
	v->is_fine = v->is_fine && shows(route, "health", "level", "fine");
	(void)snprintf(v->phase, sizeof v->phase, "%s",
		       json_text_of(is_standby ? ha : route, "phase"));
	(void)snprintf(v->hold, sizeof v->hold, "%s",
		       json_text_of(route, "hold"));
	(void)snprintf(
	    v->trouble, sizeof v->trouble, "%s",
	    json_text_of(json_object_get(route, "health"), "reason"));
}

static struct view read_view(const json_t *status, const char *name)
{
	const json_t *route = find_route(status, name, "");
	const json_t *back = find_route(status, name, "-back");
	struct view v = {.is_known = route != NULL,
			 .is_way_back = back != NULL};

	v.primary =
	    shows(route, "primary", "side", "target") ? SITE_WEST : SITE_EAST;
	if (shows(route, "primary", "way_back", "waiting")) {
		v.way = WAY_WAITING;
	} else if (shows(route, "primary", "way_back", "finished")) {
		v.way = WAY_FINISHED;
	}
	v.is_fine = shows(route, "health", "level", "fine");
	read_running_route(back != NULL ? back : route, &v);
	if (v.is_in_doubt) {
		v.primary = other_side(v.primary);
	}
	return v;
}

static bool copies_nothing(const struct view *v)
{
	/* It may not lead a route whose stores it cannot recognize. */
	if (v->is_standby && (v->is_unfit || strcmp(v->phase, "CLOSED") == 0)) {
		return true;
	}
	return v->way != WAY_RUNNING || v->is_paused || v->is_in_doubt;
}

/* Has it been unable to work since the last fault, and for long enough? */
static bool is_disabled(const struct walk_node *n, const struct view *v)
{
	const struct walk *w = n->w;
	enum site_world source = v->is_way_back ? SITE_WEST : SITE_EAST;
	uint64_t until_ms = KV_MAX(n->machine->links_cut_until_ms[source],
				   n->machine->disk_full_until_ms);
	uint64_t since_ms = KV_MAX(w->trouble_ms, n->agent->started_ms);

	since_ms = KV_MAX(since_ms, n->agent->frozen_until_ms);
	return until_ms > walk_now(w) && walk_now(w) > since_ms + UNFIT_MS;
}

/* An agent may rightly wait if it has another name for a route, or an address
 * at which it cannot recognize a store. */
static bool has_same_route(const struct walk *w, const struct walk_tree *t)
{
	size_t tree = (size_t)(t - w->trees);

	for (size_t i = 1; i < w->n_nodes; i++) {
		if (w->nodes[i].setup.names[tree] !=
		    w->nodes[0].setup.names[tree]) {
			return false;
		}
	}
	return !tree_has_new_address(t);
}

/* Why may a standby be unfit, or a route have no leader? */
static enum excuse excuse_standby(const struct walk *w,
				  const struct walk_tree *t)
{
	if (!walk_is_settled(w)) {
		return EXCUSE_NOT_SETTLED;
	}
	return has_same_route(w, t) ? EXCUSE_NONE : EXCUSE_OTHER_ROUTES;
}

static void check_standby(const struct walk_node *n, const struct walk_tree *t,
			  const struct view *v)
{
	struct walk *w = n->w;

	if (!v->is_standby || !node_has_agent(n)) {
		return;
	}
	w->counts->standbys_checked++;
	if (v->is_fine && is_disabled(n, v)) {
		walk_fail(w, 4, "the standby on %s is fine, but could not work",
			  n->machine->name);
	}
	if (v->is_unfit && !walk_excuses(w, excuse_standby(w, t))) {
		walk_fail(w, 4,
			  "the standby on %s could work, but denies it: %s",
			  n->machine->name, v->trouble);
	}
}

/* A machine with other names or addresses may stand by for a switched route,
 * and so has no next leader. It must not call that fine. */
static bool shows_former_leader(struct walk *w, const struct walk_tree *t,
				const struct view *v)
{
	return strcmp(v->phase, "CLOSED") == 0 &&
	       (v->is_fine || !walk_excuses(w, excuse_standby(w, t)));
}

/* Why may `status` name another primary than the operator was told? */
static enum excuse excuse_direction(const struct walk *w,
				    const struct walk_tree *t,
				    const struct view *v)
{
	if (!walk_is_settled(w)) {
		return EXCUSE_NOT_SETTLED;
	}
	/* A machine with other addresses may not learn of a switch. That does
	 * no harm as long as it copies nothing. */
	if (tree_has_new_address(t) && copies_nothing(v)) {
		return EXCUSE_IDLE_AT_NEW_ADDRESS;
	}
	return tree_waiver(t);
}

/* A route that follows after a long calm has copied every older change. This
 * comes before the operator tidies up, which could repair a dropped one. */
static void check_caught_up(const struct walk_node *n, struct walk_tree *t,
			    const struct view *v)
{
	struct walk *w = n->w;
	struct comparison how = {.has_compared = v->is_fine};
	struct verdict verdict;

	if (!walk_is_settled(w) || copies_nothing(v) || v->is_standby ||
	    v->primary != t->primary || strcmp(v->phase, "FOLLOWING") != 0) {
		return;
	}
	w->counts->calm_comparisons++;
	how.before_ms = walk_now(w) - CAUGHT_UP_MS;
	verdict = tree_compare(w, t, how);
	if (walk_accepts(w, &verdict)) {
		copies_note_adopted(n, t, how.before_ms);
	} else if (!walk_excuses(w, tree_waiver(t))) {
		walk_fail(w, 4, "the route on %s follows, but /%s/%c differs",
			  n->machine->name, t->name, verdict.letter);
	}
}

static void check_view(struct walk_node *n, const struct walk_tree *t,
		       const struct view *v)
{
	struct walk *w = n->w;

	trace("%s: status shows %s %s, primary %s, way %d, %s%s",
	      n->machine->name, t->name, v->phase,
	      w->site.worlds[v->primary].name, (int)v->way,
	      v->is_fine ? "fine" : "not fine: ", v->trouble);
	if (shows_former_leader(w, t, v)) {
		walk_fail(w, 4, "status on %s shows a former leader of %s",
			  n->machine->name, t->name);
	}
	w->counts->primaries_checked +=
	    excuse_direction(w, t, v) == EXCUSE_NONE;
	if (v->primary != t->primary &&
	    !walk_excuses(w, excuse_direction(w, t, v))) {
		walk_fail(w, 3,
			  "the operator was told that %s is the primary of %s, "
			  "but status on %s names the other store",
			  w->site.worlds[t->primary].name, t->name,
			  n->machine->name);
	}
}

void status_look(struct walk_node *n, struct view views[WALK_TREES])
{
	struct walk *w = n->w;
	struct process *p = site_spawn(n->machine, "status --json");
	char name[WALK_WORD];
	json_t *status;

	walk_await(w, p);
	status = json_loads(p->output, 0, NULL);
	for (size_t i = 0; i < w->n_trees; i++) {
		views[i] =
		    read_view(status, node_route_name(n, &w->trees[i], name));
		if (views[i].is_known) {
			check_view(n, &w->trees[i], &views[i]);
			check_standby(n, &w->trees[i], &views[i]);
			check_caught_up(n, &w->trees[i], &views[i]);
		}
	}
	json_decref(status);
}

/* ---- health ---- */

static bool claims_health(const struct view *v)
{
	return v->is_known && v->is_fine && v->way != WAY_FINISHED;
}

static void check_health(struct walk *w, const struct walk_tree *t,
			 uint64_t since_ms,
			 const unsigned fine_looks[SITE_MACHINES])
{
	struct verdict v =
	    tree_compare(w, t,
			 (struct comparison){.before_ms = since_ms + 1,
					     .has_compared = true});

	w->counts->lacks_watched += !v.is_accepted;
	for (size_t i = 0; i < w->n_nodes; i++) {
		if (fine_looks[i] == LOOKS && !walk_accepts(w, &v) &&
		    !walk_excuses(w, tree_waiver(t))) {
			walk_fail(
			    w, 4,
			    "health on %s stays fine while /%s/%c differs",
			    w->nodes[i].machine->name, t->name, v.letter);
		}
	}
}

void status_watch(struct walk *w)
{
	unsigned fine_looks[WALK_TREES][SITE_MACHINES] = {{0}};
	uint64_t since_ms;

	walk_wait(w, 5000); /* for the applications */
	since_ms = walk_now(w);
	for (unsigned look = 0; look < LOOKS && !run_failed(); look++) {
		struct view views[SITE_MACHINES][WALK_TREES] = {0};

		walk_wait(w, look == 0 ? 0 : BETWEEN_LOOKS_MS);
		for (size_t i = 0; i < w->n_nodes; i++) {
			if (!node_has_agent(&w->nodes[i])) {
				continue;
			}
			status_look(&w->nodes[i], views[i]);
			for (size_t k = 0; k < w->n_trees; k++) {
				fine_looks[k][i] += claims_health(&views[i][k]);
			}
		}
		leaders_check(w, views);
	}
	for (size_t k = 0; k < w->n_trees; k++) {
		check_health(w, &w->trees[k], since_ms, fine_looks[k]);
	}
}

/* ---- wait ---- */

static bool awaits_delete(const struct walk *w, const struct walk_tree *t,
			  size_t key)
{
	return tree_rev(w, t, key, t->primary) == NULL &&
	       tree_rev(w, t, key, tree_mirror(t)) != NULL;
}

/* May deletes be held at this moment? `status` answers later, and the hold can
 * end meanwhile if an application creates one of its keys again. */
static bool may_hold_deletes(struct walk_node *n, const struct walk_tree *t)
{
	const struct walk *w = n->w;
	struct view views[WALK_TREES];
	bool awaited_delete[WALK_KEYS] = {false};

	for (size_t key = 0; key < w->n_keys; key++) {
		awaited_delete[key] = awaits_delete(w, t, key);
	}
	status_look(n, views);
	for (size_t key = 0; key < w->n_keys; key++) {
		if (awaited_delete[key] &&
		    tree_rev(w, t, key, t->primary) != NULL) {
			return true;
		}
	}
	return views[t - w->trees].hold[0] != '\0';
}

void status_wait(struct walk_node *n)
{
	struct walk *w = n->w;
	const struct walk_tree *t = &w->trees[walk_pick(w, w->n_trees)];
	struct comparison how = {.before_ms = walk_now(w)};
	char name[WALK_WORD];
	struct process *p = site_spawn(n->machine, "wait %s%s --timeout 5s",
				       node_route_name(n, t, name),
				       t->primary == SITE_WEST ? "-back" : "");
	struct verdict v, if_held;

	walk_await(w, p);
	if (p->code != 0) {
		return;
	}
	w->counts->waits_checked++;
	/* Both come first, because time passes while `status` runs. */
	v = tree_compare(w, t, how);
	how.allows_held = true;
	if_held = tree_compare(w, t, how);
	if (!v.is_accepted && may_hold_deletes(n, t)) {
		v = if_held;
	}
	if (!walk_accepts(w, &v) && !walk_excuses(w, tree_waiver(t))) {
		walk_fail(w, 3, "wait has succeeded, but /%s/%c differs",
			  t->name, v.letter);
	}
}

/* ---- advice ---- */

/* Takes a word that is no option: a command's name, or a route's. */
static void take_name(struct walk *w, const char *word, struct command *c)
{
	static const struct {
		const char *word;
		enum verb verb;
	} verbs[] = {{"cutover", VERB_CUTOVER}, {"failover", VERB_FAILOVER},
		     {"--rejoin", VERB_REJOIN}, {"--finish", VERB_FINISH},
		     {"--forget", VERB_FORGET}, {"resume", VERB_RESUME},
		     {"release", VERB_RELEASE}, {"reconcile", VERB_RECONCILE},
		     {"cancel", VERB_CANCEL}};

	for (size_t i = 0; i < KV_COUNT(verbs); i++) {
		if (strcmp(word, verbs[i].word) == 0) {
			c->verb = verbs[i].verb;
		}
	}
	for (size_t i = 0; i < w->n_trees; i++) {
		if (strncmp(word, w->trees[i].name, strlen(w->trees[i].name)) ==
		    0) {
			c->trees[0] = &w->trees[i];
			c->of_way_back = strstr(word, "-back") != NULL;
		}
	}
}

/* Reads the command that begins at `text`. False: it changes nothing, or
 * it moves the primary, which walk_runbook.c decides. */
static bool parse_advice(struct walk_node *n, const char *text,
			 struct command *c)
{
	char line[256], *rest = NULL;
	const char *before = "";

	(void)snprintf(line, sizeof line, "%.*s", (int)strcspn(text, "\n`;,()"),
		       text);
	*c = (struct command){.verb = VERB_RELOAD, .node = n, .n_trees = 1};
	for (const char *word = strtok_r(line, " ", &rest); word != NULL;
	     word = strtok_r(NULL, " ", &rest)) {
		take_name(n->w, word, c);
		c->back = c->back || strcmp(word, "--back") == 0;
		c->force = c->force || strcmp(word, "--force") == 0;
		if (strcmp(before, "--hold") == 0) {
			(void)snprintf(c->hold, sizeof c->hold, "%s", word);
		}
		before = word;
	}
	return c->verb != VERB_RELOAD && c->verb != VERB_FAILOVER &&
	       c->verb != VERB_FORGET && c->trees[0] != NULL;
}

void status_follow_advice(struct walk_node *n)
{
	struct walk *w = n->w;
	struct process *p = site_spawn(n->machine, "status -v");
	struct command advice[ADVICE_MAX];
	size_t count = 0;

	walk_await(w, p);
	for (const char *at = strstr(p->output, "kvmirror ");
	     at != NULL && count < ADVICE_MAX;
	     at = strstr(at + 1, "kvmirror ")) {
		count += parse_advice(n, at, &advice[count]);
	}
	if (count > 0) {
		struct command *c = &advice[walk_pick(w, count)];

		if (c->verb == VERB_RELEASE &&
		    strstr(p->output, "is not the old store") != NULL) {
			trace("the operator ignores the warning");
			tree_waive(w, c->trees[0], EXCUSE_WAIVED_RELEASE);
		}
		/* The advice is only for a source that is the old store. */
		if (c->verb == VERB_REJOIN &&
		    c->trees[0]->primary == SITE_EAST &&
		    strstr(p->output, "the target may have taken over") !=
			NULL) {
			return;
		}
		w->counts->advice_followed++;
		command_run(w, c);
	}
}
