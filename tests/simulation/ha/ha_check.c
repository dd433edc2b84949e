/* ha_check.c: finds the agent that leads, and checks what sim_check.c cannot:
 *   - only the agent that got the lock last writes, to the tree or the journal;
 *   - deletes that wait go on waiting, and a pause lasts, whoever leads;
 *   - the journal stays small.
 * Nothing is forgiven a new leader, unless the journal was damaged.
 */
#include "agent/context/env.h"
#include "agent/journal/piece.h"
#include "ha.h"
#include "state/orders.h"

#define KEY(k) (int)(k).n, (const char *)(k).p

/* ---- deletes that wait ---- */

/* Never 0, which in sim_key.held means that no delete waits. */
static size_t source_revs(const struct sim *sim, const struct sim_key *k)
{
	return KV_MAX(sim_source_revs(sim, k), (size_t)1);
}

/* A hold counts once the leader has had the time to copy it. */
static void note_hold(struct sim *sim)
{
	struct ha *ha = sim->ha;
	uint64_t now = sim->sched.now_ms;
	uint64_t trouble_ms =
	    KV_MAX(KV_MAX(ha->leader->frozen_until_ms, sim->fault_ms),
		   sim->full_disk_until_ms);

	if (ha->hold != sim->agent.status.hold ||
	    sim->agent.status.phase != ROUTE_HELD) {
		ha->hold = sim->agent.status.hold;
		ha->hold_ms = now;
	}
	/* Two kinds of hold may end by themselves: of foreign keys, and one
	 * that is due to the deletes of the last hour, whose cause is not
	 * saved. */
	if (sim->conf.delete_policy == CONF_DELETE_ALL || ha->hold == 0 ||
	    ha->hold_ms == 0 || now < KV_MAX(ha->hold_ms, trouble_ms) + 5000) {
		return;
	}
	ha->hold_ms = 0;
	if (route_env_of(sim->agent.route)->pos.cp.hold.cause ==
	    STATE_HOLD_NONE) {
		return;
	}
	for (size_t i = 0; i < sim->n_keys; i++) {
		struct sim_key *k = &sim->keys[i];
		const struct fake_key *fk = fake_find(&sim->source, k->source);
		bool absent = fk == NULL || !fake_now(fk)->present;

		k->hold_lost = false;
		k->held = absent && check_is_held_key(sim, k)
			      ? source_revs(sim, k)
			      : 0;
	}
}

/* ---- the journal ---- */

/* False: the key holds no piece of the journal. */
static bool piece_of(const struct sim *sim, const struct fake_key *k,
		     struct piece *p)
{
	struct store_pair pair = {.key = k->key, .value = fake_now(k)->value};
	struct state_position at;
	enum record_kind kind;

	if (!fake_now(k)->present ||
	    !record_key_parse(sim->ha->dir, k->key, &kind, &at) ||
	    kind != KIND_PIECE || piece_parse(&pair, p) != RECORD_INTACT) {
		return false;
	}
	p->tip.end = at;
	return true;
}

/* A base that was written wholly after the damage repairs it. The first
 * segment lets the other agents start; it is no base if a restore has brought
 * back an old journal. */
static void note_piece(struct sim *sim, const struct fake_key *k)
{
	struct ha *ha = sim->ha;
	struct piece p;

	if (!piece_of(sim, k, &p)) {
		return;
	}
	if (ha->setting == HA_FIRST && p.last) {
		ha->setting = HA_ON;
	}
	if (p.base) {
		ha->repairs = ha->repairs || p.first;
		ha->damaged = ha->damaged && !(ha->repairs && p.last);
		sim->counts->bases += p.first && p.after.term == p.tip.end.term;
		sim->counts->later_pieces += !p.first;
	}
}

void ha_check_journal(struct sim *sim)
{
	const struct fake_world *w = &sim->target;
	struct journal_tip tip = {0};
	size_t bytes = 0, others = 0, base;
	bool whole = false;
	struct piece p;

	for (size_t i = 0; i < w->n_keys; i++) {
		const struct fake_key *k = w->keys[i];

		if (!piece_of(sim, k, &p)) {
			others += fake_is_meta(k->key) && fake_now(k)->present;
			continue;
		}
		bytes += p.bytes.n;
		if (p.first) {
			whole = p.base || (whole && state_position_cmp(
							p.after, tip.end) == 0);
		}
		tip = p.last ? p.tip : tip;
	}
	base = KV_MAX(tip.base_bytes, 3 * sim->n_keys * 48);
	if (sim->ha->setting == HA_ON && !whole) {
		run_fail("the journal has a gap");
	} else if (bytes > 2 * (base + w->kind.caps.max_bytes) ||
		   others > 300) {
		run_fail("the journal has %zu bytes and %zu other keys; its "
			 "base has %llu bytes",
			 bytes, others, (unsigned long long)tip.base_bytes);
	}
}

/* ---- writes ---- */

/* Every agent writes its own cards, with or without a lock. The same holds for
 * a probe, whose random name nobody else uses. */
static bool needs_no_lock(struct slice key)
{
	return slice_starts(key, slice_str("/.kvmirror/ha/agents/")) ||
	       slice_starts(key, slice_str("/.kvmirror/ha/routes/")) ||
	       slice_starts(key, slice_str("/.kvmirror/probe-"));
}

void ha_applied(struct fake_world *w, struct fake_key *key,
		const struct store_op *op, void *ctx)
{
	struct sim *sim = ctx;
	struct ha *ha = sim->ha;
	struct sim_key *k;

	if (op == NULL) {
		check_applied(w, key, op, ctx);
		return;
	}
	if (w->sender != w->holder && !needs_no_lock(key->key) &&
	    !EXCUSED(sim->counts, ha_unfenced, w->sender <= ha->unfenced)) {
		run_fail("client %u wrote %.*s, and %u has the lock", w->sender,
			 KEY(key->key), w->holder);
	}
	if (!fake_is_meta(key->key)) {
		k = sim_key_of_target(sim, key->key);
		if (k != NULL && op->kind == STORE_OP_DELETE && !k->shown &&
		    k->held == source_revs(sim, k)) {
			run_fail("%.*s was held, and nobody released it",
				 KEY(key->key));
		}
		check_applied(w, key, op, ctx);
		return;
	}
	trace("target %llu: client %u %s %.*s, %zu bytes%s",
	      (unsigned long long)w->index, w->sender,
	      op->kind == STORE_OP_PUT ? "puts" : "deletes", KEY(key->key),
	      op->value.n, w->late ? ", late" : "");
	ha->journal_writes++;
	note_piece(sim, key);
	if (op->guard == STORE_GUARD_ABSENT && key->revs[key->n - 2].present) {
		run_fail("the note %.*s exists already", KEY(key->key));
	}
}

/* ---- pauses, and a damaged journal ---- */

static uint64_t paused_ms(const struct sim *sim, const struct ha_agent *a)
{
	struct state_orders o = {0};
	struct kv_err err;

	return a != NULL && a->state != NULL &&
		       state_orders_load(a->state, sim->conf.name, &o, &err) ==
			   KV_OK
		   ? o.paused_ms
		   : 0;
}

void ha_check_pause(const struct ha_agent *a)
{
	struct sim *sim = a->sim;

	if (sim->person.rests && sim->person.rests_until_ms == 0 &&
	    paused_ms(sim, a) == 0) {
		run_fail("agent %s does not know of the pause", a->name);
	}
}

void ha_damage(struct sim *sim)
{
	struct ha *ha = sim->ha;
	uint64_t pause = paused_ms(sim, ha->leader);

	sim->counts->journals_damaged++;
	ha->damaged = true;
	ha->repairs = false;
	ha->pause_at_risk = true;
	for (size_t i = 0; i < ha->n; i++) {
		struct ha_agent *a = &ha->agents[i];

		a->knows_pause = pause != 0 && paused_ms(sim, a) == pause;
		if (a->sched.client == ha->holder && a->life == LIFE_UP &&
		    a->route == NULL) {
			ha->lock = 0; /* it is loading: see note_holder() */
		}
	}
}

/* An agent has the lock. If the journal is damaged, it knows what is in its own
 * state, and no more. */
static void note_holder(struct sim *sim)
{
	struct ha *ha = sim->ha;
	bool all = false, pause = false;

	ha->holder = sim->target.holder;
	ha->lock = sim->target.lock_lease;
	for (size_t i = 0; i < ha->n; i++) {
		const struct ha_agent *a = &ha->agents[i];

		all |= a->sched.client == ha->holder && a->knows_all;
		pause |= a->sched.client == ha->holder && a->knows_pause;
	}
	if (!ha->damaged || all) {
		return;
	}
	trace("the state goes back%s", pause ? ", with its pause" : "");
	sim_agent_went_back(sim, 0);
	ha->pause_is_lost = !pause && ha->pause_at_risk;
	for (size_t i = 0; i < sim->n_keys; i++) {
		sim->keys[i].hold_lost = true;
	}
}

/* The last leader may still answer a pause that it had written to the journal
 * before the damage. */
static void forget_lost_pause(struct sim *sim)
{
	struct ha *ha = sim->ha;

	if (sim->person.rests &&
	    EXCUSED(sim->counts, ha_pause_lost, ha->pause_is_lost)) {
		sim->person.rests = false;
	}
	ha->pause_is_lost &= sim->person.waits;
}

/* ---- who leads ---- */

void ha_route_starts(struct ha_agent *a)
{
	struct sim *sim = a->sim;

	if (sim->ha->setting == HA_ENDING) {
		sim->ha->setting = HA_OFF;
	}
}

static void begin_term(struct sim *sim, struct ha_agent *leader)
{
	struct ha *ha = sim->ha;

	trace("agent %s leads", leader->name);
	sim->counts->terms++;
	for (size_t i = 0; i < ha->n; i++) {
		ha->agents[i].knows_all = &ha->agents[i] == leader;
	}
	ha->hold = 0;
	sim->last_saved = 0;
	sim_agent_forget_deletes(sim);
	check_disturb(sim);
	check_checkpoint(sim);
	ha_check_pause(leader);
}

void ha_look(struct sim *sim)
{
	struct ha *ha = sim->ha;
	struct ha_agent *leader = NULL;

	if (ha->era != sim->target.era) {
		ha->era = sim->target.era;
		ha_damage(sim);
	}
	ha->pause_at_risk &= sim->person.rests || sim->person.waits;
	if (ha->lock != sim->target.lock_lease) {
		note_holder(sim);
	}
	forget_lost_pause(sim);
	for (size_t i = 0; i < ha->n; i++) {
		struct ha_agent *a = &ha->agents[i];

		a->sched.now_ms = sim->sched.now_ms;
		if (a->route != NULL &&
		    (ha->setting == HA_OFF || a->sched.client == ha->holder)) {
			leader = a;
		}
	}
	if (ha->leader != NULL && leader != ha->leader) {
		enum route_phase was = sim->agent.status.phase;

		sim->counts->terms_in_copy += was == ROUTE_RECONCILING;
		sim->counts->terms_held += was == ROUTE_HELD;
		sim->counts->terms_paused += was == ROUTE_PAUSED;
		check_disturb(sim);
	}
	ha->leader = leader;
	ha_enter(sim, leader);
	sim->agent = (struct sim_agent){0};
	sim->state = NULL;
	if (leader == NULL) {
		return;
	}
	sim->agent.life = leader->life;
	sim->agent.route = leader->route;
	sim->state = leader->state;
	sim_agent_look(sim);
	if (ha->term != leader->sched.client) {
		ha->term = leader->sched.client;
		begin_term(sim, leader);
	}
	note_hold(sim);
}
