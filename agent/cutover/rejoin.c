/* rejoin.c: the stages of a rejoin. The first pass saves what only the old
 * store has, and the second one makes the old store equal to the primary. */
#include <stdio.h>
#include <sys/stat.h>

#include "agent/cutover/cutover_int.h"
#include "agent/write/mark_format.h"
#include "store/base/path.h"
#include "store/base/point.h"

static const struct state_cut *record_of(const struct cutover *c)
{
	return &agent_find_record(c->agent, c->name)->row;
}

/* ---- LOOK ---- */

enum cutover_result rejoin_check_record(struct cutover *c)
{
	struct primary_status now;

	if (!primary_status_of(record_of(c), &now) ||
	    now.way == MARK_FINISHED || agent_find(c->agent, c->name) == NULL) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "route %s does not wait for a store to rejoin", c->name);
	}
	if (now.side != cutover_side(c)) {
		cutover_set_direction(c, now.side == MARK_SOURCE);
		return CUTOVER_REPEAT;
	}
	if (now.way == MARK_RUNNING) {
		(void)snprintf(c->st.reason, sizeof c->st.reason,
			       "route %s is running already", c->st.to);
		return cutover_succeed(c);
	}
	if (!c->st.old_answers) {
		return cutover_abort(c, CUTOVER_ABORTED,
				     "the old store does not answer yet");
	}
	return CUTOVER_PROCEED;
}

/* A rejoin that repeats looks only once. */
void rejoin_begin_look(struct cutover *c)
{
	if (!c->look.is_done) {
		c->live = agent_find(c->agent, c->name);
		cutover_begin_look(c);
	}
}

enum cutover_result rejoin_check_look(struct cutover *c)
{
	return c->look.is_done ? CUTOVER_PROCEED : cutover_check_look(c);
}

/* ---- the file ---- */

/* The file has room again, is complete, or has failed. */
static void rescue_moved(void *ctx)
{
	struct cutover *c = ctx;
	const struct kv_err *err = &rescue_result(c->rescue)->err;
	const struct agent_route *pass = c->pass.route;

	if (err->status != KV_OK) {
		cutover_abort(c, CUTOVER_FAILED,
			      "cannot save the old store's keys: %s",
			      err->text);
	} else if (pass != NULL && !pass->removed) {
		route_go_on(pass->route);
	}
	scope_wake(&c->scope);
}

/* Fails if the store `uri` of route `r` is the file. */
static int check_store(const struct agent_route *r, const char *uri,
		       const struct store *file, const char *path,
		       struct kv_err *err)
{
	struct store *used;
	int status = store_name(r->agent->p.registry, uri, &used, err);

	if (status == KV_OK && store_same_place(used, file)) {
		status =
		    kv_fail(err, KV_BAD_ARGUMENT, "%s is a store of route %s",
			    path, r->conf.name);
	}
	store_forget(used);
	return status;
}

static int check_unused(struct agent *a, const char *uri, const char *path,
			struct kv_err *err)
{
	struct agent_route *r = NULL;
	struct store *file = NULL;
	int status = store_name(a->p.registry, uri, &file, err);

	while (status == KV_OK && (r = agent_next(a, r)) != NULL) {
		status = check_store(r, r->conf.source, file, path, err);
		if (status == KV_OK) {
			status =
			    check_store(r, r->conf.target, file, path, err);
		}
	}
	store_forget(file);
	return status;
}

static bool is_older(const char *path, uint64_t seconds)
{
	struct stat file;

	return stat(path, &file) == 0 && file.st_size > 0 &&
	       (uint64_t)file.st_mtime < seconds;
}

/* The default name of the file depends on the failover, so that a second
 * attempt finds it again. */
static int open_rescue(struct cutover *c, uint64_t failed_ms,
		       struct kv_err *err)
{
	struct agent *a = c->agent;
	char *path = c->save != NULL ? kv_strdup(c->save)
				     : rescue_path(a->p.state_path, c->name,
						   failed_ms / 1000);
	char *escaped, *uri;
	int status;

	c->st.saved_file = path_absolute(path);
	escaped = mark_escape(slice_str(c->st.saved_file));
	uri = kv_asprintf("sqlite:%s", escaped);
	status = check_unused(a, uri, path, err);
	if (status == KV_OK && is_older(path, failed_ms / 1000)) {
		status =
		    kv_fail(err, KV_BAD_ARGUMENT,
			    "%s exists, and is older than the failover", path);
	}
	if (status == KV_OK) {
		status = rescue_open(a->p.registry, agent_sched(a), uri,
				     rescue_moved, c, &c->rescue, err);
	}
	kv_free(path);
	kv_free(escaped);
	kv_free(uri);
	return status;
}

enum cutover_result rejoin_open_file(struct cutover *c)
{
	struct kv_err err = {0};

	PRE(record_of(c)->waiting && c->rescue == NULL);
	if (open_rescue(c, agent_row_mark(record_of(c)).time_ms, &err) !=
	    KV_OK) {
		return cutover_abort(
		    c, CUTOVER_FAILED,
		    "cannot save the old store's keys: %.300s; name another "
		    "file with --save",
		    err.text);
	}
	return CUTOVER_PROCEED;
}

/* ---- the two passes ---- */

/* Both run under the name of the route that runs afterwards. False: the rejoin
 * is aborted. */
static bool make_conf(struct cutover *c, struct conf_route *conf)
{
	struct kv_err err = {0};

	if (cutover_next_conf(c, conf, &err) != KV_OK) {
		cutover_abort(c, CUTOVER_FAILED, "%s", err.text);
		return false;
	}
	conf->delete_policy = CONF_DELETE_OWNED;
	conf->max_delete = (struct conf_max_delete){CONF_FUSE_PERCENT, 100};
	/* A value that was written since the first pass is not saved. */
	conf->conflict = CONF_STOP;
	conf->drift = CONF_DRIFT_REPAIR;
	conf->counters = CONF_COUNTERS_DROP;
	return true;
}

void rejoin_begin_save(struct cutover *c)
{
	struct conf_route conf;

	if (make_conf(c, &conf)) {
		adopt_clear(c->adopt);
		c->adopt->rescue = c->rescue;
		cutover_begin_pass(c, &conf, true);
	}
}

enum cutover_result rejoin_check_save(struct cutover *c)
{
	if (cutover_check_pass(c) == CUTOVER_OVER) {
		return CUTOVER_OVER;
	}
	c->st.equal = c->adopt->equal;
	cutover_take_clients(c, &c->st.clients);
	rescue_finish(c->rescue);
	return CUTOVER_PROCEED;
}

enum cutover_result rejoin_await_file(struct cutover *c)
{
	const struct rescue_result *file = rescue_result(c->rescue);

	if (!file->finished) {
		return CUTOVER_WAIT;
	}
	POINT("rejoin.saved");
	c->st.saved = file->keys;
	c->st.is_saved = true;
	return CUTOVER_PROCEED;
}

void rejoin_begin_copy(struct cutover *c)
{
	struct conf_route conf;

	PRE(c->st.is_saved);
	if (!make_conf(c, &conf)) {
		return;
	}
	/* Leases are left to the route that follows. */
	if (conf.leases == CONF_LEASES_KEEP) {
		conf.leases = CONF_LEASES_SKIP;
	}
	cutover_begin_pass(c, &conf, false);
}

void rejoin_begin_switch(struct cutover *c)
{
	struct mark mark = {.way = MARK_RUNNING,
			    .index = c->pass.target_index,
			    .time_ms = record_of(c)->cut_ms};

	cutover_commit(c, &mark);
	cutover_send(c);
}
