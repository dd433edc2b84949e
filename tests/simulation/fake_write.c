/* fake_write.c: writes at the fake server: done, refused, lost, or done long
 * after the client has given up. */
#include "fake_impl.h"

/* What comes with the operations of a write. */
struct ties {
	unsigned client;
	uint64_t sent_ms;
	struct slice prefix; /* of its keys */
	uint64_t lease;	     /* that leased ops hang on */
	struct slice record; /* empty, or the key of the lock that it needs */
	uint64_t token;
	struct slice note_key, note_value;
};

/* A write without a client, on its way to the server. */
struct late_write {
	struct list link; /* in its world */
	struct sim_event event;
	struct fake_world *w;
	struct store_op *ops;
	size_t n;
	bool loose;
	struct ties ties;
	uint64_t until_ms; /* it lands by then: caps.write_timeout_ms */
};

static struct store_write *write_of(struct fake_req *fr)
{
	return kv_container_of(fr->req, struct store_write, req);
}

/* ---- what the server does ------------------------------------------------ */

static int guard_check(const struct fake_world *w, const struct store_op *op)
{
	const struct fake_key *k = fake_find(w, op->key);
	const struct fake_rev *r = k == NULL ? NULL : fake_now(k);
	bool present = r != NULL && r->present;

	if (fake_denies_write(w, op->key)) {
		w->counts->hidden_denied++;
		return KV_DENIED;
	}
	if (op->kind == STORE_OP_DELETE && !present) {
		return KV_KEY_NOT_FOUND;
	}
	if (w->plant == PLANT_NO_GUARD) {
		return KV_OK;
	}
	if (op->guard == STORE_GUARD_ABSENT && present) {
		return KV_KEY_EXISTS;
	}
	if (op->guard == STORE_GUARD_VERSION &&
	    (!present || !store_version_eq(op->expect, r->version))) {
		return KV_KEY_MODIFIED;
	}
	return KV_OK;
}

static bool is_failure(const struct store_op *op)
{
	return op->status != KV_OK && !(op->status == KV_KEY_NOT_FOUND &&
					op->guard == STORE_GUARD_NONE);
}

/* A file only records a key's lease, which is not played. */
static bool is_leased(const struct fake_world *w, const struct store_op *op)
{
	return op->leased && !w->kind.caps.records_leases;
}

/* What the server keeps of a put. */
static struct slice whole_of(struct fake_world *w, const struct store_op *op)
{
	bool attrs = op->attrs.n > 0 && w->plant != PLANT_LOST_ATTRS;
	size_t n = op->value.n;
	uint8_t *p;

	w->counts->planted += op->attrs.n > 0 && !attrs;
	if (fake_is_meta(op->key) || (!attrs && !is_leased(w, op))) {
		return op->value;
	}
	p = region_alloc(w->region, n + op->attrs.n + 2);
	memcpy(p, op->value.p, n);
	if (attrs) {
		w->counts->attrs_put++;
		p[n++] = FAKE_ATTRS;
		memcpy(p + n, op->attrs.p, op->attrs.n);
		n += op->attrs.n;
	}
	if (is_leased(w, op)) {
		w->counts->leased_put++;
		p[n++] = FAKE_LEASED;
	}
	return slice_of(p, n);
}

/* Does the server leave the key as it is? */
static bool keep_equal(struct fake_world *w, struct store_op *op)
{
	const struct fake_key *k = fake_find(w, op->key);
	const struct fake_rev *r = k == NULL ? NULL : fake_now(k);

	if (!w->kind.keeps_equal || op->kind != STORE_OP_PUT || r == NULL ||
	    !r->present || op->leased || r->lease != 0 ||
	    !slice_eq(r->value, whole_of(w, op))) {
		return false;
	}
	w->counts->kept_equal++;
	op->index = r->index;
	op->version = r->version;
	return true;
}

/* The lease of a leased op, given that of the store; NULL: it has ended. */
static struct fake_lease *lease_for(struct fake_world *w,
				    const struct store_op *op, uint64_t lease)
{
	return w->kind.caps.named_leases && op->lease.id != 0
		   ? fake_lease_named(w, op->lease.id)
		   : fake_lease_find(w, lease);
}

static void perform(struct fake_world *w, struct store_op *op, uint64_t lease)
{
	struct fake_key *k;

	if (op->status != KV_OK || keep_equal(w, op)) {
		return;
	}
	if (op->kind == STORE_OP_PUT) {
		fake_put(w, op->key, whole_of(w, op), FAKE_AGENT);
		fake_bind(w, op->key,
			  is_leased(w, op) ? lease_for(w, op, lease)->id : 0);
		w->counts->ops_put++;
	} else {
		fake_delete(w, op->key, FAKE_AGENT);
		w->counts->ops_deleted++;
	}
	k = fake_find(w, op->key);
	op->index = w->index;
	if (op->kind == STORE_OP_PUT) {
		op->version = fake_now(k)->version;
	}
	if (w->applied != NULL) {
		w->applied(w, k, op, w->ctx);
	}
}

/* Is an op to hang on a lease that has ended? Then nothing is done. */
static bool has_no_lease(struct fake_world *w, struct store_op *ops, size_t n,
			 uint64_t lease)
{
	bool lacks_one = false;

	for (size_t i = 0; i < n; i++) {
		lacks_one |= is_leased(w, &ops[i]) &&
			     lease_for(w, &ops[i], lease) == NULL;
	}
	if (!lacks_one) {
		return false;
	}
	for (size_t i = 0; i < n; i++) {
		ops[i].status = KV_CANCELED;
	}
	w->counts->lease_missing++;
	return true;
}

/* Does the write depend on a lock that has ended? */
static bool has_no_lock(struct fake_world *w, const struct ties *t)
{
	const struct fake_key *k = fake_find(w, t->record);
	const struct fake_rev *r = k == NULL ? NULL : fake_now(k);

	if (t->record.n == 0 ||
	    (w->plant == PLANT_NO_FENCE && t->note_key.n > 0)) {
		return false;
	}
	return r == NULL || !r->present || r->version.a != t->token ||
	       fake_lease_find(w, r->lease) == NULL;
}

static void put_note(struct fake_world *w, const struct ties *t)
{
	struct store_op op = {.kind = STORE_OP_PUT,
			      .key = t->note_key,
			      .value = t->note_value,
			      .guard = STORE_GUARD_ABSENT};

	if (op.key.n > 0) {
		perform(w, &op, 0);
	}
}

/* Are ops whose guard fails left out, while the others are done? A server may
 * also refuse a loose write as a whole. */
static bool leaves_out(struct fake_world *w, size_t n, bool loose)
{
	return loose && n > w->kind.caps.max_ops && sim_chance(&w->rand, 3, 4);
}

/* The planted bug: the answer to a loose write is read wrongly, so that an op
 * counts as done which was left out. */
static bool plant_blind(struct fake_world *w, size_t n)
{
	if (w->plant != PLANT_LOOSE_BLIND || n <= w->kind.caps.max_ops) {
		return false;
	}
	w->counts->planted++;
	return true;
}

/* The planted bug: what a scan saw is taken for a guard. */
static void plant_sure_gap(struct fake_world *w, struct store_write *req)
{
	if (w->plant != PLANT_SURE_GAP || !req->in_gap) {
		return;
	}
	for (size_t i = 0; i < req->n_ops; i++) {
		w->counts->planted += req->ops[i].guard != STORE_GUARD_NONE;
		req->ops[i].guard = STORE_GUARD_NONE;
	}
}

/* Status of the whole write. The ops have their keys as the world has them. */
static int perform_stored(struct fake_world *w, struct store_op *ops, size_t n,
			  bool loose, struct ties t)
{
	bool apart = leaves_out(w, n, loose);
	int status = KV_OK;

	w->counts->writes++;
	w->counts->loose_writes += n > w->kind.caps.max_ops;
	if (has_no_lock(w, &t)) {
		w->counts->fenced++;
		for (size_t i = 0; i < n; i++) {
			ops[i].status = KV_CANCELED;
		}
		return KV_CANNOT_LOCK;
	}
	if (has_no_lease(w, ops, n, t.lease)) {
		return KV_CANNOT_LOCK;
	}
	fake_contest_race(w, ops, n);
	w->sender = t.client;
	w->sent_ms = t.sent_ms;
	for (size_t i = 0; i < n; i++) {
		ops[i].version = (struct store_version){0, 0};
		ops[i].status = guard_check(w, &ops[i]);
		if (!is_failure(&ops[i])) {
			continue;
		}
		w->counts->guards_failed++;
		w->guards_failed++;
		status = status == KV_OK ? ops[i].status : status;
		if (!w->kind.caps.atomic && !apart) {
			for (size_t k = i + 1; k < n; k++) {
				ops[k].status = KV_CANCELED;
			}
			break;
		}
	}
	if (status != KV_OK && w->kind.caps.atomic && !apart) {
		for (size_t i = 0; i < n; i++) {
			if (!is_failure(&ops[i])) {
				ops[i].status = KV_CANCELED;
			}
		}
		return status;
	}
	fake_begin(w);
	for (size_t i = plant_blind(w, n) ? 1 : 0; i < n; i++) {
		perform(w, &ops[i], t.lease);
	}
	if (w->plant != PLANT_NOTE_APART) {
		put_note(w, &t);
	}
	fake_end(w);
	w->counts->loose_parts += status != KV_OK && apart;
	if (w->applied != NULL) {
		w->applied(w, NULL, NULL, w->ctx);
	}
	return status;
}

static int perform_all(struct fake_world *w, struct store_op *ops, size_t n,
		       bool loose, struct ties t)
{
	struct slice *keys;
	int status;

	if (t.prefix.n == 0) {
		return perform_stored(w, ops, n, loose, t);
	}
	keys = region_alloc(w->region, n * sizeof *keys);
	for (size_t i = 0; i < n; i++) {
		keys[i] = ops[i].key;
		ops[i].key = fake_stored_key(w, t.prefix, keys[i]);
	}
	status = perform_stored(w, ops, n, loose, t);
	for (size_t i = 0; i < n; i++) {
		ops[i].key = keys[i];
	}
	return status;
}

/* ---- late writes --------------------------------------------------------- */

static bool any_failed(const struct store_op *ops, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (ops[i].status != KV_OK) {
			return true;
		}
	}
	return false;
}

void fake_late_kill(struct list *l)
{
	struct late_write *late = kv_container_of(l, struct late_write, link);

	sim_event_stop(&late->event);
	list_remove(&late->link);
}

void fake_late_land(struct list *l)
{
	struct late_write *late = kv_container_of(l, struct late_write, link);
	struct fake_world *w = late->w;

	fake_late_kill(l);
	FAKE_TRACE(w, "%s: a late write of %zu lands", w->name, late->n);
	w->late = true;
	(void)perform_all(w, late->ops, late->n, late->loose, late->ties);
	w->late = false;
	if (any_failed(late->ops, late->n)) {
		w->counts->late_guard_failed++;
	} else {
		w->counts->landed_late++;
	}
}

void fake_land_overdue(struct fake_world *w)
{
	struct list *next;

	for (struct list *l = w->late_writes.next; l != &w->late_writes;
	     l = next) {
		next = l->next;
		if (kv_container_of(l, struct late_write, link)->until_ms <
		    w->sched->now_ms) {
			fake_late_land(l);
		}
	}
}

static void late_event(struct sim_event *e)
{
	fake_late_land(&kv_container_of(e, struct late_write, event)->link);
}

static struct ties ties_of(const struct store_write *req)
{
	const struct fake_req *fr = req->req.impl;
	const struct store *st = req->req.store;
	const struct fake_store *fs = st->impl;

	return (struct ties){.client = fs->client,
			     .sent_ms = fr->sent_ms,
			     .prefix = fs->prefix,
			     .lease = fr->lease,
			     .record = st->fence == NULL ? req->record
							 : st->fence->record,
			     .token = req->lock.token,
			     .note_key = req->note_key,
			     .note_value = req->note_value};
}

void fake_write_answered(struct fake_req *fr)
{
	struct fake_world *w = fr->fs->w;
	struct ties t = ties_of(write_of(fr));

	if (w->plant == PLANT_NOTE_APART && t.note_key.n > 0 &&
	    !fake_is_down(fr->fs) && !has_no_lock(w, &t)) {
		w->counts->planted++;
		w->sender = t.client;
		fake_begin(w);
		put_note(w, &t);
		fake_end(w);
	}
}

static void send_late(struct fake_world *w, const struct store_write *req)
{
	struct late_write *late = region_alloc(w->region, sizeof *late);
	uint64_t limit = (uint64_t)w->kind.caps.write_timeout_ms + 1;

	late->w = w;
	late->until_ms = w->sched->now_ms + limit - 1;
	late->n = req->n_ops;
	late->loose = req->loose;
	late->ties = ties_of(req);
	late->ties.record = region_dup(w->region, late->ties.record);
	late->ties.note_key = region_dup(w->region, req->note_key);
	late->ties.note_value = region_dup(w->region, req->note_value);
	late->ops = region_alloc(w->region, req->n_ops * sizeof *late->ops);
	for (size_t i = 0; i < req->n_ops; i++) {
		late->ops[i] = req->ops[i];
		late->ops[i].key = region_dup(w->region, req->ops[i].key);
		late->ops[i].value = region_dup(w->region, req->ops[i].value);
		late->ops[i].attrs = region_dup(w->region, req->ops[i].attrs);
	}
	list_init(&late->link);
	list_push_back(&w->late_writes, &late->link);
	late->event.fire = late_event;
	late->event.what = "late write";
	sim_event_start(w->sched, &late->event, false,
			w->fate == FATE_DRAWN ? sim_below(&w->rand, limit)
					      : limit / 2);
}

/* ---- no answer ----------------------------------------------------------- */

static enum fake_fate draw_fate(struct fake_world *w)
{
	/* Where a write is done or dead at once, nothing is left to come. */
	uint64_t kinds = w->kind.caps.write_timeout_ms == 0 ? 2 : 3;

	if (w->fate != FATE_DRAWN) {
		return w->fate;
	}
	return (enum fake_fate)(FATE_NEVER + sim_below(&w->rand, kinds));
}

/* Would the server refuse the write, as the one ahead of it is not done? */
static bool is_stopped(const struct fake_world *w,
		       const struct store_write *req)
{
	const struct store_write *ahead = req->turn.ahead;
	const struct fake_req *fr = ahead == NULL ? NULL : ahead->req.impl;

	return !w->kind.goes_on &&
	       (fr == NULL ? req->turn.lost
			   : !fr->at_server || ahead->err.status != KV_OK);
}

static void meet_fate(struct fake_world *w, struct store_write *req)
{
	switch (is_stopped(w, req) ? FATE_NEVER : draw_fate(w)) {
	case FATE_DONE:
		w->counts->unknown_done++;
		(void)perform_all(w, req->ops, req->n_ops, req->loose,
				  ties_of(req));
		break;
	case FATE_LATER:
		w->counts->unknown_later++;
		send_late(w, req);
		break;
	case FATE_DRAWN:
	case FATE_NEVER:
	default:
		w->counts->unknown_never++;
		break;
	}
}

static void set_ops(struct store_write *req, int status)
{
	for (size_t i = 0; i < req->n_ops; i++) {
		req->ops[i].status = status;
		req->ops[i].version = (struct store_version){0, 0};
		req->ops[i].index = 0;
	}
}

static void fail_write(struct fake_req *fr, int status, const char *why)
{
	struct fake_world *w = fr->fs->w;

	if (status == KV_UNKNOWN_OUTCOME && w->unanswered != NULL) {
		w->unanswered(fr->fs->client, write_of(fr), w->ctx);
	}
	write_of(fr)->out_of_turn = false;
	set_ops(write_of(fr),
		status == KV_UNKNOWN_OUTCOME ? status : KV_CANCELED);
	fake_fail(fr, status, why);
}

/* The order of writes is kept: nothing behind a failed one is done. */
static void fail_behind(struct fake_req *fr)
{
	struct fake_store *fs = fr->fs;
	struct list *l;

	if (!fs->w->kind.caps.ordered) {
		return;
	}
	for (l = fr->link.next; l != &fs->reqs; l = l->next) {
		struct fake_req *other =
		    kv_container_of(l, struct fake_req, link);

		if (other->req->kind == STORE_REQ_WRITE &&
		    other->stage == FAKE_SENT) {
			fail_write(other, KV_CANCELED,
				   "a write before it failed");
		}
	}
}

void fake_write_lost(struct fake_req *fr, int surely, const char *why)
{
	struct fake_world *w = fr->fs->w;

	if (!fr->at_server && sim_chance(&w->rand, 1, 3)) {
		fail_write(fr, surely, why); /* surely not sent */
	} else {
		if (!fr->at_server) {
			meet_fate(w, write_of(fr));
		}
		fail_write(fr, KV_UNKNOWN_OUTCOME, why);
	}
	fail_behind(fr);
}

void fake_write_refuse(struct fake_req *fr, int status, const char *why)
{
	if (status == KV_UNKNOWN_OUTCOME) {
		meet_fate(fr->fs->w, write_of(fr));
	}
	fail_write(fr, status, why);
	fail_behind(fr);
}

void fake_write_orphan(struct fake_req *fr)
{
	if (fr->stage == FAKE_SENT && !fr->at_server) {
		meet_fate(fr->fs->w, write_of(fr));
	}
}

/* ---- arrival ------------------------------------------------------------- */

/* Is one that was sent before still on its way? */
static bool must_wait(const struct fake_req *fr)
{
	const struct list *l;

	if (!fr->fs->w->kind.caps.ordered) {
		return false;
	}
	for (l = fr->fs->reqs.next; l != &fr->link; l = l->next) {
		const struct fake_req *other =
		    kv_container_of(l, const struct fake_req, link);

		if (other->req->kind == STORE_REQ_WRITE &&
		    other->stage == FAKE_SENT) {
			return true;
		}
	}
	return false;
}

uint32_t fake_room_behind(const struct store_write *ahead,
			  bool deletes KV_UNUSED)
{
	const struct fake_req *fr = ahead->req.impl;
	const struct fake_kind *k = &fr->fs->w->kind;

	return k->has_room ? k->caps.max_ops : 0;
}

/* May the server do a write that was sent behind another one? If not, the write
 * waits or is refused. */
static bool has_turn(struct fake_req *fr)
{
	struct fake_world *w = fr->fs->w;
	struct store_write *req = write_of(fr);
	const struct store_write *ahead = req->turn.ahead;
	const struct fake_req *other = ahead == NULL ? NULL : ahead->req.impl;
	bool early = other != NULL && other->stage == FAKE_SENT;

	if (early && w->plant == PLANT_OVERTAKES) {
		w->counts->planted++;
		return true;
	}
	if (early && w->kind.goes_on) {
		fake_req_after(fr, 10);
		return false;
	}
	if (is_stopped(w, req)) {
		w->counts->out_of_turn++;
		store_turn_missed(req);
		fake_answer(fr);
		return false;
	}
	w->counts->writes_behind++;
	return true;
}

static bool has_put(const struct store_write *req)
{
	for (size_t i = 0; i < req->n_ops; i++) {
		if (req->ops[i].kind == STORE_OP_PUT) {
			return true;
		}
	}
	return false;
}

/* As etcd does: a full server goes on to take deletes. */
static void refuse_puts(struct store_write *req)
{
	for (size_t i = 0; i < req->n_ops; i++) {
		if (req->ops[i].kind == STORE_OP_PUT) {
			req->ops[i].status = KV_NO_SPACE;
		}
	}
}

/* What goes wrong before the server looks at it; true: something did. */
static bool refuse(struct fake_req *fr)
{
	struct fake_world *w = fr->fs->w;
	const struct store_write *req = write_of(fr);
	uint64_t now = w->sched->now_ms;

	if (req->epoch != 0 && req->epoch != fr->fs->epoch) {
		w->counts->stale_epoch++;
		fail_write(fr, KV_NOT_REACHABLE, "another connection by now");
	} else if (fake_is_down(fr->fs) ||
		   fake_roll(w, w->faults.unreachable)) {
		w->counts->unreachable++;
		fail_write(fr, KV_NOT_REACHABLE, "not sent");
	} else if (fake_roll(w, w->faults.timed_out)) {
		w->counts->timed_out++;
		fail_write(fr, KV_TIMED_OUT, "not sent in time");
	} else if (now < w->denied_until_ms) {
		w->counts->denied++;
		fail_write(fr, KV_DENIED, "credentials refused");
	} else if (now < w->no_space_until_ms && has_put(req)) {
		w->counts->no_space++;
		/* As etcd may: it does the write, and reports that it is full.
		 */
		if (req->behind == NULL && now % 4 == 0) {
			w->counts->unknown_done++;
			(void)perform_all(w, req->ops, req->n_ops, req->loose,
					  ties_of(req));
			write_of(fr)->settled = true;
			fail_write(fr, KV_UNKNOWN_OUTCOME,
				   "database space exceeded");
			return true;
		}
		fail_write(fr, KV_NO_SPACE, "database space exceeded");
		refuse_puts(write_of(fr));
	} else {
		return false;
	}
	return true;
}

void fake_write_arrive(struct fake_req *fr)
{
	struct fake_world *w = fr->fs->w;
	struct store_write *req = write_of(fr);
	uint64_t missing;
	int status;

	fake_land_overdue(w);
	missing = w->counts->lease_missing;
	if (must_wait(fr)) {
		fake_req_after(fr, 1);
		return;
	}
	if (req->behind != NULL && !has_turn(fr)) {
		return;
	}
	if (refuse(fr)) {
		fail_behind(fr);
		return;
	}
	if (fake_roll(w, w->faults.lost_write)) {
		fake_write_refuse(fr, KV_UNKNOWN_OUTCOME, "no answer");
		return;
	}
	if (fake_roll(w, w->faults.cut)) {
		fake_cut(w);
		return;
	}
	plant_sure_gap(w, req);
	status = perform_all(w, req->ops, req->n_ops, req->loose, ties_of(req));
	fr->at_server = true;
	fake_origin(fr->fs, &req->origin);
	if (status != KV_OK) {
		req->lacks_lease = w->kind.caps.named_leases &&
				   w->counts->lease_missing > missing;
		(void)kv_fail(&req->err, status, "%s: refused", w->name);
		fake_answer(fr);
		fail_behind(fr);
		return;
	}
	fake_answer(fr);
}
