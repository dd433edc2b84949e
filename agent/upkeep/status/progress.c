/* progress.c: how far a reconcile is, and what the last one has done. */
#include "agent/upkeep/status/progress.h"

void copy_begin(struct copy *copy)
{
	copy->found_equal = copy->u->env->counts.found_equal;
	if (copy->open) {
		/* It starts over after an error. The keys that it has written
		 * will be found equal, and must not count twice. */
		copy->found_equal +=
		    copy->u->env->counts.written - copy->written;
		return;
	}
	copy->open = true;
	copy->began_ms = sched_now(copy->u->env->sched);
	copy->written = copy->u->env->counts.written;
	copy->bytes = copy->u->env->counts.written_bytes;
	copy->value_bytes = copy->u->env->counts.value_bytes;
	copy->counters = copy->u->env->pos.cp.counters;
}

/* The counters begin anew when the ledger does. */
static uint64_t gain(uint64_t now, uint64_t before)
{
	return now < before ? now : now - before;
}

static uint64_t all_filtered(const struct copy *copy)
{
	const struct conf_route *c = copy->u->env->conf;

	return c->n_include + c->n_exclude > 0 &&
		       seed_source_count(copy->seed) == 0
		   ? copy->seed->progress.total
		   : 0;
}

static uint64_t count_equal(const struct copy *copy)
{
	uint64_t found = copy->u->env->counts.found_equal;

	return found - KV_MIN(found, copy->found_equal);
}

void copy_end(struct copy *copy)
{
	const struct state_counters *c = &copy->u->env->pos.cp.counters;

	copy->open = false;
	copy->last.n++;
	copy->last.keys = seed_source_count(copy->seed);
	copy->last.put = gain(c->puts, copy->counters.puts);
	copy->last.bytes = copy->u->env->counts.value_bytes - copy->value_bytes;
	copy->last.equal = count_equal(copy);
	copy->last.deleted = gain(c->deletes, copy->counters.deletes);
	copy->last.conflicts = gain(c->conflicts, copy->counters.conflicts);
	copy->last.refused = copy->u->env->lists.quarantine;
	copy->last.filtered = all_filtered(copy);
	copy->last.ended_ms = sched_now(copy->u->env->sched);
	copy->last.took_ms = copy->last.ended_ms - copy->began_ms;
}

/* The number of keys, as the source says. If it does not, those of the ledger
 * that the merge has not met yet are left. 0: neither knows. */
static uint64_t total_keys(const struct copy *copy,
			   const struct merge_progress *m)
{
	if (m->total > 0 || copy->u->env->lists.keys <= m->passed) {
		return m->total;
	}
	return m->keys + copy->u->env->lists.keys - m->passed;
}

/* The rate, in thousandths of keys a second, at which `keys` keys that needed
 * `used` of a budget can pass it. A budget starts full, so the measured rate is
 * too high at first; and it lags behind a limit that was just lowered. */
static uint64_t allowed_rate(const struct budget *b, uint64_t keys,
			     uint64_t used)
{
	double rate =
	    (double)b->rate * 1000 * (double)keys / (double)KV_MAX(used, 1);

	return b->rate == 0 || used == 0 || rate > 1e15 ? UINT64_MAX
							: (uint64_t)rate;
}

/* Fills in the rate and the time left. Large values under max_bytes may pass at
 * less than one key a second, hence the thousandths. */
static void estimate(const struct copy *copy, const struct merge_progress *m,
		     struct copy_progress *p)
{
	const struct route_env *env = copy->u->env;
	uint64_t rate =
	    pace_get(&copy->seed->pace, sched_now(env->sched), m->keys * 1000);
	uint64_t most =
	    KV_MIN(allowed_rate(&env->pace.keys_out, m->merged,
				env->counts.written - copy->written),
		   allowed_rate(&env->pace.bytes_out, m->merged, p->bytes));

	p->left_s = merge_seconds_left(m->keys * 1000, p->total * 1000, rate);
	if (env->pace.throttled.waiting > 0 && most < rate) {
		rate = most;
		p->left_s =
		    merge_seconds_left(m->merged * 1000, p->total * 1000, rate);
	}
	p->keys_per_s = (rate + 500) / 1000;
}

struct copy_result copy_result(const struct copy *copy)
{
	const struct route_env *env = copy->u->env;
	struct copy_result result = copy->last;

	if (copy->u->dry_run) {
		result.filtered = all_filtered(copy);
	}
	if (!env->follows && result.n > 0) {
		/* Deletes that waited are carried out after FINISH. */
		result.deleted =
		    gain(env->pos.cp.counters.deletes, copy->counters.deletes);
	}
	return result;
}

struct copy_progress copy_progress(const struct copy *copy, bool scans)
{
	struct copy_progress p = {.running = true,
				  .bytes = copy->u->env->counts.written_bytes -
					   copy->bytes};
	struct merge_progress m = {0};

	if (scans) {
		seed_progress(copy->seed, &m);
	}
	p.keys = m.keys;
	p.total = total_keys(copy, &m);
	if (scans) {
		estimate(copy, &m, &p);
	}
	return p;
}
