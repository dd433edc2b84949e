/* rejoin_file.c: the file in which a rejoin saves the old store's keys. */
#include <errno.h>
#include <sys/stat.h>

#include "agent/context/text/escape.h"
#include "agent/cutover/cutover_int.h"
#include "store/base/files/path.h"
#include "store/base/point.h"

/* How long a rejoin waits for its client to find the file. */
#define CLIENT_MS 30000

/* ---- opening it ---- */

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

/* A new file gets this mode from the store. */
static int make_private(const char *path, struct kv_err *err)
{
	static const char *const suffixes[] = {"", "-wal", "-shm"};
	int status = KV_OK;

	for (size_t i = 0; status == KV_OK && i < KV_COUNT(suffixes); i++) {
		char *name = kv_asprintf("%s%s", path, suffixes[i]);
		struct stat file;

		if (stat(name, &file) == 0 && S_ISREG(file.st_mode) &&
		    chmod(name, S_IRUSR | S_IWUSR) != 0) {
			status =
			    kv_fail(err, KV_DENIED,
				    "cannot set the mode of %s to 0600: %s",
				    name, strerror(errno));
		}
		kv_free(name);
	}
	return status;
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
	escaped = escape_bytes(slice_str(c->st.saved_file));
	uri = kv_asprintf("sqlite:%s", escaped);
	status = check_unused(a, uri, path, err);
	if (status == KV_OK && is_older(path, failed_ms / 1000)) {
		status =
		    kv_fail(err, KV_BAD_ARGUMENT,
			    "%s exists, and is older than the failover", path);
	}
	if (status == KV_OK) {
		status = make_private(path, err);
	}
	if (status == KV_OK) {
		status = rescue_open(a->p.registry, c->source, c->st.saved_file,
				     rescue_moved, c, &c->rescue, err);
	}
	kv_free(path);
	kv_free(escaped);
	kv_free(uri);
	return status;
}

enum cutover_result rejoin_open_file(struct cutover *c)
{
	const struct state_cut *cut_row =
	    &agent_find_cut_row(c->agent, c->name)->row;
	struct kv_err err = {0};

	PRE(cut_row->waiting && c->rescue == NULL);
	if (open_rescue(c, agent_row_mark(cut_row).time_ms, &err) != KV_OK) {
		return cutover_abort(
		    c, CUTOVER_FAILED,
		    "cannot save the old store's keys: %.300s; name another "
		    "file with --save",
		    err.text);
	}
	return CUTOVER_PROCEED;
}

/* ---- before anything is overwritten ---- */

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

enum cutover_result rejoin_await_client(struct cutover *c)
{
	if (!c->st.order.checks_file || c->st.is_seen) {
		return CUTOVER_PROCEED;
	}
	if (cutover_now(c) - c->stage_ms < CLIENT_MS) {
		return CUTOVER_WAIT;
	}
	return cutover_abort(
	    c, CUTOVER_ABORTED,
	    "the command has not confirmed that it sees the "
	    "saved file, and the old store is unchanged; repeat "
	    "the command");
}

void cutover_file_seen(struct agent *a, const char *name, const char *id)
{
	struct cutover *c = cutover_named(a, name);
	char own[PATH_FILE_ID_MAX];

	if (c == NULL || !c->st.order.checks_file || !c->st.is_saved ||
	    c->st.is_seen) {
		return;
	}
	c->st.is_seen = id[0] != '\0' &&
			strcmp(id, path_file_id(c->st.saved_file, own)) == 0;
	if (!c->st.is_seen) {
		cutover_abort(
		    c, CUTOVER_ABORTED,
		    "this command cannot see the file %.200s that the agent "
		    "has written, so the old store is unchanged. A service may "
		    "have a private /tmp: leave out --save, or name a "
		    "folder that both can see",
		    c->st.saved_file);
	}
}
