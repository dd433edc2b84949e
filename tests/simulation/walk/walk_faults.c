/* walk_faults.c: what goes wrong with processes, links, stores, state files
 * and configurations. */
#include <signal.h>
#include <sqlite3.h>

#include "walk.h"

#define INDEX_RAISE 1000
/* Heartbeats use so many of the indexes that a restored store gives out again.
 */
#define CATCH_UP_MOST 60

static enum site_world any_side(struct walk *w)
{
	return walk_one_in(w, 2) ? SITE_EAST : SITE_WEST;
}

/* From a hiccup to longer than every timeout. */
static uint64_t draw_end(struct walk *w)
{
	static const size_t longest_ms[] = {500, 8000, 25000, 100000};

	return walk_now(w) + 1 + walk_pick(w, longest_ms[walk_pick(w, 4)]);
}

/* ---- processes ---- */

static void kill_agent(struct walk_node *n)
{
	n->w->counts->agents_killed += node_has_agent(n);
	node_kill(n);
}

/* The machine is gone, and its agent stays down. */
static void lose_agent(struct walk_node *n)
{
	n->wants_agent = false;
	kill_agent(n);
}

static void stop_agent(struct walk_node *n)
{
	n->w->counts->agents_stopped += node_has_agent(n);
	node_stop(n);
}

static void freeze(struct walk *w, struct process *p)
{
	p->frozen_until_ms = draw_end(w);
	trace("%s/%u: is frozen until %llu ms", p->machine->name, p->pid,
	      (unsigned long long)p->frozen_until_ms);
}

static void freeze_agent(struct walk_node *n)
{
	if (node_has_agent(n)) {
		n->w->counts->agents_frozen++;
		freeze(n->w, n->agent);
	}
}

void fault_freeze_others(const struct walk_node *n)
{
	struct walk *w = n->w;

	w->trouble_ms = walk_now(w);
	for (size_t i = 0; i < w->n_nodes; i++) {
		if (&w->nodes[i] != n) {
			freeze_agent(&w->nodes[i]);
		}
	}
}

static void hit_command(struct walk_node *n)
{
	struct process *p = n->w->commands[0].process;

	if (process_has_ended(p)) {
		kill_agent(n);
	} else if (walk_one_in(n->w, 3)) {
		freeze(n->w, p);
	} else {
		n->w->counts->commands_killed++;
		process_kill(p);
	}
}

/* ---- links and disks ---- */

void fault_outage(struct walk *w, enum site_world side, uint64_t until_ms)
{
	struct fake_world *world = &w->site.worlds[side];

	trace("%s: is down until %lld ms", world->name, (long long)until_ms);
	w->counts->outages++;
	world->outage_until_ms = until_ms;
	fake_cut(world);
}

static void outage(struct walk_node *n)
{
	enum site_world side = any_side(n->w);

	fault_outage(n->w, side, draw_end(n->w));
}

static void cut_link_until(struct walk_node *n, enum site_world side,
			   uint64_t until_ms)
{
	trace("%s: does not reach %s until %lld ms", n->machine->name,
	      n->w->site.worlds[side].name, (long long)until_ms);
	n->w->counts->links_cut++;
	machine_cut_link(n->machine, side, until_ms);
}

static void cut_link(struct walk_node *n)
{
	struct walk *w = n->w;
	enum site_world side = any_side(w);

	cut_link_until(n, side, walk_one_in(w, 5) ? SITE_FOREVER : draw_end(w));
}

/* Only with `ha`, whose agents check their disks. */
static void fill_disk(struct walk_node *n)
{
	if (n->w->has_ha && node_has_agent(n)) {
		n->w->counts->disks_filled++;
		n->machine->disk_full_until_ms = draw_end(n->w);
		trace("%s: the disk is full until %llu ms", n->machine->name,
		      (unsigned long long)n->machine->disk_full_until_ms);
	}
}

int __real_sqlite3_step(sqlite3_stmt *statement);
int __wrap_sqlite3_step(sqlite3_stmt *statement);
int __wrap_sqlite3_step(sqlite3_stmt *statement)
{
	const struct process *p = site_current();

	if (p != NULL && p == p->machine->holder &&
	    site_now(p->machine->site) < p->machine->disk_full_until_ms &&
	    !sqlite3_stmt_readonly(statement)) {
		return SQLITE_FULL;
	}
	return __real_sqlite3_step(statement);
}

static void end_by_now(const struct walk *w, uint64_t *until_ms)
{
	*until_ms = KV_MIN(*until_ms, walk_now(w));
}

void faults_heal(struct walk *w)
{
	trace("all stores and links are up, and nothing is frozen");
	members_repair(w);
	for (enum site_world side = SITE_EAST; side <= SITE_WEST; side++) {
		end_by_now(w, &w->site.worlds[side].outage_until_ms);
		for (size_t i = 0; i < w->n_nodes; i++) {
			end_by_now(
			    w, &w->nodes[i].machine->links_cut_until_ms[side]);
		}
	}
	for (size_t i = 0; i < w->n_nodes; i++) {
		end_by_now(w, &w->nodes[i].machine->disk_full_until_ms);
	}
	for (size_t i = 0; i < w->site.n_running; i++) {
		end_by_now(w, &w->site.running[i]->frozen_until_ms);
	}
}

/* ---- stores ---- */

static void compact(struct walk_node *n)
{
	struct fake_world *world = &n->w->site.worlds[any_side(n->w)];

	trace("%s: is compacted", world->name);
	fake_compact(world, world->index);
}

static void split_server(struct walk_node *n)
{
	enum site_world side = any_side(n->w);

	members_split(n->w, side, draw_end(n->w));
}

static bool changes_mark(const struct fake_tx *tx)
{
	return tx->n > 0 && is_mark_key(tx->events[0].key->key);
}

/* Any earlier moment, or the index 0 for a wipe. Backups are often made right
 * after a switch. */
static struct fake_moment draw_moment(struct walk *w,
				      const struct fake_world *world)
{
	size_t i;

	if (world->n_txs == 0 || walk_one_in(w, 3)) {
		return (struct fake_moment){0};
	}
	i = walk_pick(w, world->n_txs);
	if (walk_one_in(w, 2)) {
		while (i > 0 && !changes_mark(&world->txs[i])) {
			i--;
		}
	}
	return (struct fake_moment){world->txs[i].era, world->txs[i].index};
}

static void note_restored_copies(const struct walk *w, struct walk_tree *t)
{
	for (size_t key = 0; key < w->n_keys; key++) {
		const struct fake_key *k = tree_key(w, t, key, tree_mirror(t));

		if (k != NULL && value_number(fake_now(k)) !=
				     value_number(fake_now(k) - 1)) {
			copy_note_unknown(t, key, EXCUSE_REAPPEARED);
			t->keys[key].has_drifted = true;
		}
	}
}

static void note_restore(struct walk *w, enum site_world side, bool is_wipe)
{
	marks_refresh(w, side);
	values_write_off(w);
	for (size_t i = 0; i < WALK_COMMANDS; i++) {
		w->commands[i].saw_restore = true;
	}
	for (size_t i = 0; i < w->n_trees; i++) {
		struct walk_tree *t = &w->trees[i];

		if (side == t->primary) {
			t->primary_is_wiped = t->primary_is_wiped || is_wipe;
			w->counts->primaries_wiped += is_wipe;
		} else {
			note_restored_copies(w, t);
			t->mirror_is_damaged = true;
			w->counts->mirrors_wiped += is_wipe;
			w->counts->mirrors_restored += !is_wipe;
		}
		for (size_t key = 0; key < w->n_keys; key++) {
			t->keys[key].changed_ms = walk_now(w);
		}
	}
	check_traces(w);
}

/* As a snapshot that is restored into a running Consul. */
static bool may_rewind(const struct fake_world *world, struct fake_moment to)
{
	return world->kind.keeps_equal && to.index >= world->born &&
	       to.era == world->era;
}

/* Before any agent sees the restored store, its index passes the former one. */
static void overtake(struct walk *w, enum site_world side, uint64_t former)
{
	struct fake_world *world = &w->site.worlds[side];

	w->counts->restores_overtaken++;
	if (walk_one_in(w, 2)) {
		/* An election, or etcd's --bump-revision --mark-compacted. */
		trace("%s: its index is raised", world->name);
		world->index = KV_MAX(world->index, former) + INDEX_RAISE;
		fake_compact(world, world->index);
	}
	while (world->index <= former) {
		uint64_t before = world->index;

		if (former - before < CATCH_UP_MOST) {
			apps_beat(w, side);
		}
		if (world->index == before) {
			world->index++; /* a write outside the trees */
		}
	}
}

void fault_restore_to(struct walk *w, enum site_world side,
		      struct fake_moment to, bool gets_identity)
{
	struct fake_world *world = &w->site.worlds[side];
	uint64_t former = world->index;

	w->trouble_ms = walk_now(w);
	trace("%s: goes back to index %llu of era %u%s", world->name,
	      (unsigned long long)to.index, to.era,
	      gets_identity ? ", with a new identity" : "");
	if (may_rewind(world, to)) {
		fake_rewind(world, to.index);
		values_note_rewind(w, side);
	} else {
		fake_restore_moment(world, to, gets_identity);
	}
	if (gets_identity) {
		w->identity_era[side] = world->era;
	} else {
		limits_note_restore(w, side);
	}
	note_restore(w, side, to.index == 0);
	if (to.index != 0 && !walk_one_in(w, 3)) {
		overtake(w, side, former);
		apps_beat(w, side);
	}
}

void fault_restore(struct walk *w, enum site_world side)
{
	const struct fake_world *world = &w->site.worlds[side];
	struct fake_moment to = draw_moment(w, world);
	bool gets_identity = world->identity[0] != '\0' && walk_one_in(w, 2);

	fault_restore_to(w, side, to, gets_identity);
}

static void restore_store(struct walk_node *n)
{
	fault_restore(n->w, any_side(n->w));
}

/* ---- state files ---- */

/* An empty backup removes the file. */
static bool replace_state(struct walk_node *n, struct state_backup backup)
{
	const struct process *holder = n->machine->holder;

	if (holder != NULL && holder != n->agent) {
		return false;
	}
	node_kill(n);
	n->machine->state = backup.state;
	n->restored = backup;
	for (size_t i = 0; i < n->w->n_trees; i++) {
		copies_lose_ledger(n, &n->w->trees[i], EXCUSE_STATE_LOST);
	}
	check_traces(n->w);
	return true;
}

void fault_lose_state(struct walk_node *n)
{
	if (replace_state(n, (struct state_backup){0})) {
		trace("%s: the state file is gone", n->machine->name);
		n->w->counts->states_lost++;
	}
}

static void restore_state(struct walk_node *n)
{
	size_t i;

	if (n->n_backups == 0) {
		node_keep_backup(n);
		return;
	}
	i = walk_pick(n->w, n->n_backups);
	if (replace_state(n, n->backups[i])) {
		trace("%s: the state file goes back to backup %zu",
		      n->machine->name, i + 1);
		n->w->counts->states_restored++;
		limits_note_old_state(n);
	}
}

/* ---- configurations ---- */

void node_reload(struct walk_node *n)
{
	node_write_conf(n);
	if (node_has_agent(n)) {
		process_signal(n->agent, SIGHUP);
	}
}

void node_set_up(struct walk_node *n, struct setup setup)
{
	struct walk *w = n->w;

	for (size_t i = 0; i < w->n_trees; i++) {
		if (setup.names[i] != n->setup.names[i]) {
			copies_lose_ledger(n, &w->trees[i], EXCUSE_RENAMED);
		}
	}
	n->setup = setup;
	node_write_conf(n);
}

/* All agents end before any has the new addresses and names of `from`. */
static void roll_out(struct walk *w, const struct walk_node *from)
{
	struct setup setup = from->setup;

	for (size_t i = 0; i < w->n_nodes; i++) {
		struct walk_node *n = &w->nodes[i];

		node_kill(n);
		setup.settings = n->setup.settings;
		node_set_up(n, setup);
	}
}

static bool has_command(const struct walk *w)
{
	return w->commands[0].process != NULL || w->commands[1].process != NULL;
}

/* Must a route keep its ledger when the store gets a new address? Only the past
 * can prove that of a store whose keys have all changed. */
static bool is_recognizable(const struct walk *w, enum site_world side)
{
	const struct fake_world *world = &w->site.worlds[side];

	return world->kind.at && world->era == 0 && world->compacted == 0;
}

static void note_move(struct walk *w, enum site_world side)
{
	if (is_recognizable(w, side)) {
		return;
	}
	for (size_t i = 0; i < w->n_trees; i++) {
		copies_lose_ledgers(w, &w->trees[i], EXCUSE_STORE_MOVED);
	}
}

/* The store moves, or is rebuilt elsewhere, or one machine gets another address
 * of it. */
static void move_store(struct walk_node *n)
{
	struct walk *w = n->w;
	enum site_world side = any_side(w);
	bool is_alias = walk_one_in(w, 3);

	for (struct walk_tree *t = w->trees; t < w->trees + w->n_trees; t++) {
		t->has_new_address[side] = true;
		t->had_alias = t->had_alias || is_alias;
	}
	check_traces(w);
	w->counts->stores_moved++;
	note_move(w, side);
	n->setup.ports[side]++;
	if (is_alias) {
		node_reload(n);
		return;
	}
	trace("%s: has moved", w->site.worlds[side].name);
	w->site.worlds[side].first_port = n->setup.ports[side];
	if (walk_one_in(w, 2)) {
		fault_restore(w, side);
		note_move(w, side);
	}
	roll_out(w, n);
}

static void rename_route(struct walk_node *n)
{
	struct walk *w = n->w;
	size_t tree;

	if (!w->renames) {
		return;
	}
	w->counts->routes_renamed++;
	tree = walk_pick(w, w->n_trees);
	n->setup.names[tree] = (n->setup.names[tree] + 1) % 3;
	copies_lose_ledger(n, &w->trees[tree], EXCUSE_RENAMED);
	if (walk_one_in(w, 2)) {
		node_reload(n);
	} else {
		roll_out(w, n);
	}
}

static void change_settings(struct walk_node *n)
{
	n->w->counts->settings_changed++;
	if (strstr(n->setup.settings, "delete: never") != NULL) {
		n->w->kept_copies_ms = walk_now(n->w);
	}
	n->setup.settings = plan_draw_settings(n->w);
	node_reload(n);
}

/* ---- one of them ---- */

struct fault {
	void (*strike)(struct walk_node *n);
	unsigned weight, weight_in_command;
};

static const struct fault faults[] = {
    {kill_agent, 3, 8},	      {lose_agent, 1, 2},      {stop_agent, 1, 3},
    {freeze_agent, 2, 5},     {hit_command, 0, 3},     {outage, 2, 4},
    {cut_link, 2, 5},	      {compact, 1, 1},	       {restore_store, 8, 2},
    {fault_lose_state, 3, 3}, {restore_state, 3, 3},   {move_store, 2, 0},
    {rename_route, 2, 1},     {change_settings, 2, 2}, {split_server, 4, 4},
    {fill_disk, 2, 2},
};

static unsigned weight_of(const struct walk *w, const struct fault *f)
{
	return has_command(w) ? f->weight_in_command : f->weight;
}

void fault_strike(struct walk_node *n)
{
	struct walk *w = n->w;
	const struct fault *f = faults;
	size_t dice = 0;

	for (size_t i = 0; i < KV_COUNT(faults); i++) {
		dice += weight_of(w, &faults[i]);
	}
	for (dice = walk_pick(w, dice); dice >= weight_of(w, f); f++) {
		dice -= weight_of(w, f);
	}
	if (walk_one_in(w, 5)) {
		n = &w->nodes[walk_pick(w, w->n_nodes)];
	}
	w->trouble_ms = walk_now(w);
	f->strike(n);
}

void fault_strike_hard(struct walk_node *n)
{
	struct walk *w = n->w;
	uint64_t until_ms = walk_now(w) + 15000 + walk_pick(w, 60000);

	w->trouble_ms = walk_now(w);
	if (walk_one_in(w, 2)) {
		kill_agent(n);
		if (!node_has_agent(n) && walk_one_in(w, 2)) {
			fault_lose_state(n);
		}
		return;
	}
	cut_link_until(n, SITE_EAST, until_ms);
	cut_link_until(n, SITE_WEST, until_ms);
}
