/* kvfile_options.c: makes the file agree with the options `history` and
 * `attributes`, which sqlite_options.c has read from the URI. */
#include "store/sqlite/kvfile_sql.h"

/* Sets *ms to how long the file keeps its history; 0: it has none. */
static int read_keep_ms(struct kvfile *f, uint64_t *ms)
{
	int64_t n = 0;
	int rc = f->has[SCHEMA_HISTORY] ? kvfile_run(f, KVFILE_KEEP_MS, &n)
					: SQLITE_OK;

	*ms = (uint64_t)n;
	return rc;
}

static bool lacks_options(const struct kvfile *f, uint64_t keep_ms)
{
	if (f->attributes == KVFILE_KEEPS && !f->has[SCHEMA_ATTRS]) {
		return true;
	}
	return f->history_given && f->history_ms != keep_ms;
}

static int write_options(struct kvfile *f, uint64_t newest)
{
	int rc = SQLITE_OK;

	if (f->attributes == KVFILE_KEEPS) {
		rc = kvfile_add_part(f, SCHEMA_ATTRS);
	}
	if (rc == SQLITE_OK && f->history_given) {
		rc = schema_set_history(f->h, f->has[SCHEMA_HISTORY],
					f->history_ms, newest);
	}
	return rc == SQLITE_OK ? kvfile_run(f, KVFILE_COMMIT, NULL) : rc;
}

/* Writes the options `history` and `attributes` into the file, if it differs.
 * Without `is_real`, only says what that would remove. */
static int set_options(struct kvfile *f, bool is_real, struct kv_err *err)
{
	struct kvfile_head head = {0};
	uint64_t keep_ms = 0;
	int rv = kvfile_begin_bare(f, KVFILE_READ, &head, err);
	int rc;

	if (rv != KV_OK) {
		return rv;
	}
	rc = read_keep_ms(f, &keep_ms);
	if (rc == SQLITE_OK && f->history_given && f->history_ms < keep_ms) {
		rc = kvfile_tell_shortening(f, head.index, is_real);
	}
	if (rc == SQLITE_OK && is_real && lacks_options(f, keep_ms)) {
		kvfile_end(f);
		rv = kvfile_begin_bare(f, KVFILE_UPKEEP, &head, err);
		if (rv != KV_OK) {
			return rv;
		}
		rc = write_options(f, head.index);
	}
	if (rc != SQLITE_OK) {
		rv = kvfile_fail(f, rc, "setting its history or attributes",
				 err);
	}
	kvfile_end(f);
	return rv;
}

int kvfile_apply_options(struct kvfile *f, struct kv_err *err)
{
	int rv = KV_OK;

	if (f->options_set ||
	    (!f->history_given && f->attributes != KVFILE_KEEPS)) {
		return KV_OK;
	}
	if (f->create || f->writer) {
		rv = set_options(f, true, err);
		f->options_set = rv == KV_OK;
	} else if (f->is_target && !f->told_options) {
		rv = set_options(f, false, err);
		f->told_options = rv == KV_OK;
	}
	return rv;
}
