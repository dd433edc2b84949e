/* story_faults.c: stores that refuse some requests, and state files that fail.
 */
#include <sqlite3.h>

#include "story.h"

struct refusal {
	enum fake_access access;
	const char *prefix;
	int status;
	unsigned count;
};

struct state_fault {
	bool is_full;
	const char *damaged_table;
};

static struct {
	struct refusal refusals[SITE_WORLDS];
	struct state_fault states[SITE_MACHINES];
} faults;

void faults_reset(void)
{
	memset(&faults, 0, sizeof faults);
}

/* ---- stores ---- */

static struct refusal *refusal_of(const struct fake_world *w)
{
	return &faults.refusals[w - host_a->site->worlds];
}

static int screen(struct fake_world *w, enum fake_access access,
		  struct slice key)
{
	struct refusal *r = refusal_of(w);

	if (access != r->access || !slice_starts(key, slice_str(r->prefix))) {
		return KV_OK;
	}
	r->count++;
	return r->status;
}

void refuse(struct fake_world *w, enum fake_access access, const char *prefix,
	    int status)
{
	trace("%s: requests for %s get %d", w->name, prefix, status);
	*refusal_of(w) = (struct refusal){access, prefix, status, 0};
	w->screen = screen;
}

void stall(struct fake_world *w, enum fake_access access, const char *prefix)
{
	refuse(w, access, prefix, FAKE_STALLS);
}

unsigned refusals(const struct fake_world *w)
{
	return refusal_of(w)->count;
}

void lose_mark_write(struct fake_world *w, enum fake_fate fate)
{
	w->fate = fate;
	refuse(w, FAKE_WRITES, MARKS, KV_UNKNOWN_OUTCOME);
	AWAIT(refusals(w) > 0);
	repair(w);
}

void infer_deletes(struct fake_world *w)
{
	w->kind.caps.told_deletes = false;
	w->kind.caps.resumable = false;
	w->kind.at = false;
}

void take_down(struct fake_world *w)
{
	trace("%s: is down", w->name);
	w->outage_until_ms = SITE_FOREVER;
	fake_cut(w);
}

void repair(struct fake_world *w)
{
	trace("%s: is repaired", w->name);
	w->outage_until_ms = 0;
	w->screen = NULL;
}

/* ---- state files ---- */

static struct state_fault *state_fault_of(const struct machine *m)
{
	return &faults.states[m - m->site->machines];
}

void fill_state(struct machine *m)
{
	state_fault_of(m)->is_full = true;
}

void damage_state(struct machine *m, const char *table)
{
	state_fault_of(m)->damaged_table = table;
}

void repair_state(struct machine *m)
{
	*state_fault_of(m) = (struct state_fault){0};
}

void lose_state(struct machine *m)
{
	PRE(m->holder == NULL);
	m->state = (struct slice){0};
}

static bool reads_table(sqlite3_stmt *statement, const char *table)
{
	const char *from = strstr(sqlite3_sql(statement), "FROM ");

	return from != NULL && sqlite3_stmt_readonly(statement) &&
	       slice_starts(slice_str(from + strlen("FROM ")),
			    slice_str(table));
}

int __real_sqlite3_step(sqlite3_stmt *statement);
int __wrap_sqlite3_step(sqlite3_stmt *statement);
int __wrap_sqlite3_step(sqlite3_stmt *statement)
{
	const struct state_fault *f;

	if (site_current() == NULL) {
		return __real_sqlite3_step(statement);
	}
	f = state_fault_of(site_current()->machine);
	if (f->is_full && !sqlite3_stmt_readonly(statement)) {
		return SQLITE_FULL;
	}
	if (f->damaged_table != NULL &&
	    reads_table(statement, f->damaged_table)) {
		return SQLITE_IOERR;
	}
	return __real_sqlite3_step(statement);
}
