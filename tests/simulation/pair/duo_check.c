/* duo_check.c: what must hold of each write of kvmirror, of its rows and
 * intents, and of both sides at the end.
 */
#include <stdio.h>

#include "agent/route/route_int.h"
#include "agent/rules/content.h"
#include "duo.h"

#define KEY(k) (int)(k)->name.n, (const char *)(k)->name.p
#define VALUE(v)                                                             \
	(v).present ? (int)(v).bytes.n : 6,                                  \
	    (v).present ? (const char *)((v).bytes.n > 0 ? (v).bytes.p       \
							 : (const void *)"") \
			: "absent"

struct duo_value duo_now(const struct fake_world *w, struct slice key)
{
	const struct fake_key *k = fake_find(w, key);
	struct duo_value v = {false, slice_of(NULL, 0)};

	if (k != NULL && fake_now(k)->present) {
		v.present = true;
		v.bytes = fake_now(k)->value;
	}
	return v;
}

bool duo_same(struct duo_value a, struct duo_value b)
{
	return a.present == b.present &&
	       (!a.present || slice_eq(a.bytes, b.bytes));
}

struct duo_key *duo_find(struct duo *d, struct slice name)
{
	for (size_t i = 0; i < d->n_keys; i++) {
		if (slice_eq(d->keys[i].name, name)) {
			return &d->keys[i];
		}
	}
	return NULL;
}

static struct kv_hash hash_of(struct duo_value v)
{
	struct slice value, attrs;

	fake_split(v.bytes, &value, &attrs);
	return content_hash(content_of(value, attrs));
}

/* ---- what happens -------------------------------------------------------- */

void duo_user_wrote(struct duo *d, size_t side, struct duo_key *k)
{
	struct duo_value now = duo_now(&d->worlds[side], k->name);

	d->user_writes++;
	d->counts->user_writes++;
	d->counts->user_deletes += !now.present;
	trace("%s %llu: user: %.*s = %.*s", d->worlds[side].name,
	      (unsigned long long)d->worlds[side].index, KEY(k), VALUE(now));
	k->fate = DUO_ORDINARY;
	duo_order_user(d, side, k);
}

/* No ping-pong. */
static void check_number(struct duo *d, struct duo_key *k)
{
	if (k->writes_allowed > 0) {
		k->writes_allowed--;
	} else if (!EXCUSED(d->counts, extra_write, duo_past_is_lost(d, k))) {
		run_fail("%.*s: kvmirror has written it more often than users",
			 KEY(k));
	}
}

void duo_applied(struct fake_world *w, struct fake_key *key,
		 const struct store_op *op, void *ctx)
{
	struct duo *d = ctx;
	struct duo_key *k;

	if (op == NULL) {
		duo_transactions_wrote(d, w == &d->worlds[0] ? 1 : 0);
		return;
	}
	k = duo_find(d, key->key);
	if (k == NULL || k->outside) {
		run_fail("a key was written that is nobody's: %.*s",
			 (int)key->key.n, (const char *)key->key.p);
		return;
	}
	if (op->guard == STORE_GUARD_NONE) {
		run_fail("%.*s was written without a guard", KEY(k));
	}
	duo_steer_wrote(d, w == &d->worlds[0] ? 1 : 0, key->key);
	d->agent_writes++;
	d->counts->agent_writes++;
	trace("%s %llu: kvmirror: %.*s = %.*s (guard %llu)%s", w->name,
	      (unsigned long long)w->index, KEY(k), VALUE(duo_now(w, k->name)),
	      (unsigned long long)op->expect.a, w->late ? ", late" : "");
	duo_order_wrote(d, w == &d->worlds[0] ? 0 : 1, k);
	duo_revived_wrote(d, w == &d->worlds[0] ? 0 : 1, k);
	check_number(d, k);
}

static void trace_row(size_t route, const struct state_row *row)
{
	trace("row %zu: %.*s kind %d index %llu version %llu", route,
	      (int)row->key.n, (const char *)row->key.p, (int)row->kind,
	      (unsigned long long)row->source_index,
	      (unsigned long long)row->version_a);
}

void duo_saved(struct duo *d, size_t route, const struct state_commit *c)
{
	duo_revived_saved(d, route, c);
	for (size_t i = 0; i < c->n_rows; i++) {
		struct duo_key *k = duo_find(d, c->rows[i].key);
		const struct state_row *reverse = NULL;

		for (size_t t = 0; t < c->n_reverse_rows; t++) {
			if (slice_eq(c->reverse_rows[t].key, c->rows[i].key)) {
				reverse = &c->reverse_rows[t];
				trace_row(1 - route, reverse);
			}
		}
		trace_row(route, &c->rows[i]);
		if (k != NULL) {
			duo_order_saved(d, route, k, &c->rows[i], reverse);
		}
	}
}

/* ---- the end ------------------------------------------------------------- */

bool duo_equal(struct duo *d, char *why, size_t cap)
{
	for (size_t i = 0; i < d->n_keys; i++) {
		const struct duo_key *k = &d->keys[i];
		struct duo_value v[2] = {duo_now(&d->worlds[0], k->name),
					 duo_now(&d->worlds[1], k->name)};

		if (!k->outside && !duo_same(v[0], v[1])) {
			(void)snprintf(why, cap,
				       "%.*s is '%.*s' left, '%.*s' right",
				       KEY(k), VALUE(v[0]), VALUE(v[1]));
			return false;
		}
	}
	return true;
}

/* Row ids of both routes as they stand in the state; false: not there. */
static bool load_rows(struct duo *d, size_t route, struct state_row *rows)
{
	struct slice names[DUO_KEYS_MAX];
	struct state_summary *routes;
	struct kv_err err = {0};
	struct arena a;
	size_t n = 0;
	bool found = false;

	for (size_t i = 0; i < d->n_keys; i++) {
		names[i] = d->keys[i].name;
	}
	arena_init(&a);
	if (state_summaries(d->harness.state, &a, &routes, &n, &err) != KV_OK) {
		n = 0;
	}
	for (size_t i = 0; i < n; i++) {
		if (strcmp(routes[i].name, d->conf[route].name) == 0 &&
		    state_ledger_get(d->harness.state, routes[i].route, names,
				     d->n_keys, rows, &err) == KV_OK) {
			found = true;
		}
	}
	arena_free(&a);
	return found;
}

static void check_row(struct duo *d, size_t route, const struct duo_key *k,
		      const struct state_row *row)
{
	const struct fake_world *to = &d->worlds[1 - route];
	const struct fake_key *fk = fake_find(to, k->name);
	struct duo_value now = duo_now(to, k->name);
	struct kv_hash hash;

	d->counts->rows_checked++;
	if (!now.present) {
		if (state_row_is_ours(row)) {
			run_fail("%.*s is gone, and %s has a row of it", KEY(k),
				 d->conf[route].name);
		}
		return;
	}
	hash = hash_of(now);
	if (row->kind != STATE_ROW_OWNED || !kv_hash_eq(&row->hash, &hash)) {
		run_fail("%.*s: the row of %s says another value", KEY(k),
			 d->conf[route].name);
	} else if ((row->version_a != fake_now(fk)->version.a ||
		    row->version_b != fake_now(fk)->version.b) &&
		   !EXCUSED(d->counts, row_without_version,
			    row->version_a == 0)) {
		run_fail("%.*s: the row of %s has version %llu, not %llu",
			 KEY(k), d->conf[route].name,
			 (unsigned long long)row->version_a,
			 (unsigned long long)fake_now(fk)->version.a);
	}
}

void duo_check_rows(struct duo *d)
{
	struct state_row rows[DUO_KEYS_MAX];

	for (size_t i = 0; i < 2; i++) {
		if (!load_rows(d, i, rows)) {
			run_fail("the rows of %s cannot be read",
				 d->conf[i].name);
			return;
		}
		for (size_t k = 0; k < d->n_keys; k++) {
			if (!d->keys[k].outside) {
				check_row(d, i, &d->keys[k], &rows[k]);
			}
		}
	}
}

void duo_end_excuses(struct duo *d)
{
	d->strict = true;
	d->was_restored[0] = false;
	d->was_restored[1] = false;
	for (struct duo_key *k = d->keys; k < d->keys + d->n_keys; k++) {
		if (!k->outside) {
			duo_order_compared(d, k);
		}
		k->writes_allowed = 0;
		k->has_older_rows = false;
	}
}
