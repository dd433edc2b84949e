/* convert.c: the conversions that an old file and an old journal share. */
#include "state/upgrade/convert.h"

#include <stdio.h>
#include <stdlib.h>

#include "state/fields.h"

#define DAY_MS ((uint64_t)24 * 3600 * 1000)
/* They are copied now, or not counted. */
#define DROPPED_ACLS 2

/* ---- rows
 *
 *   kind         was stored as  source_index  version_a      version_b
 *   OVERRIDDEN   YIELDED        any           0              INT64_MAX
 *   CLAIM        STALE          0             0              0
 *   REVIVED      STALE          any           revived_index  INT64_MAX */

void convert_row(struct state_row *row)
{
	bool is_special = row->version_b == INT64_MAX;

	if (row->kind == STATE_ROW_YIELDED && is_special &&
	    row->version_a == 0) {
		row->kind = STATE_ROW_OVERRIDDEN;
		row->version_b = 0;
	} else if (row->kind == STATE_ROW_STALE && is_special) {
		row->kind = STATE_ROW_REVIVED;
		row->revived_index = row->version_a;
		row->version_a = row->version_b = 0;
	} else if (row->kind == STATE_ROW_STALE &&
		   (row->source_index | row->version_a | row->version_b) == 0) {
		row->kind = STATE_ROW_CLAIM;
	}
}

enum state_deletion convert_deletion(const char *why)
{
	static const char *const of_copy[] = {
	    "leased at the source, and leases: skip",
	    "given up by the route that owned it",
	    "let go by the route that had it"};

	for (size_t i = 0; i < KV_COUNT(of_copy); i++) {
		if (strcmp(why, of_copy[i]) == 0) {
			return STATE_DELETION_OF_COPY;
		}
	}
	return strcmp(why, "reported by the source") == 0
		   ? STATE_DELETION_REPORTED
		   : STATE_DELETION_INFERRED;
}

/* ---- filters */

static bool has_option(struct slice view, const char *name)
{
	return memmem(view.p, view.n, name, strlen(name)) != NULL;
}

/* Early versions copied keys that this `exclude` leaves out today: those below
 * its matches, and the files of a folder. Later ones said in a field that they
 * did not copy those files. */
static bool was_narrower(struct slice stores, struct slice filters,
			 struct slice exclude)
{
	bool is_name = memchr(exclude.p, '/', exclude.n) == NULL &&
		       !slice_starts(exclude, slice_str("**"));
	bool ends_in_stars =
	    exclude.n >= 2 && memcmp(exclude.p + exclude.n - 2, "**", 2) == 0;
	struct slice view = fields_value(filters, "source_view");
	bool has_files =
	    fields_have(stores, "source", slice_str("dir")) &&
	    (has_option(view, "strip=") || has_option(view, "expand="));

	if (is_name || !ends_in_stars) {
		return true;
	}
	return has_files && fields_value(filters, "exclude_files").n == 0;
}

/* The keys below an `include` without wildcards were not listed. */
static bool may_omit_keys(struct slice include)
{
	return memchr(include.p, '*', include.n) == NULL ||
	       memchr(include.p, '\\', include.n) != NULL;
}

static void copy_field(char **text, const struct field *f)
{
	char *name = kv_asprintf("%.*s", (int)f->name.n, f->name.p);
	char *value = kv_asprintf("%.*s", (int)f->value.n, f->value.p);

	fields_append(text, name, value);
	kv_free(name);
	kv_free(value);
}

/* The two settings after `drift` were left out if they had their defaults. */
static void add_setting(char **text, struct slice filters, const char *name,
			const char *otherwise)
{
	struct field f;

	if (fields_find(filters, slice_str(name), &f)) {
		copy_field(text, &f);
	} else {
		fields_append(text, name, otherwise);
	}
}

const char *convert_filters(const char *stores, const char *filters,
			    struct arena *arena)
{
	struct slice all = slice_str(filters), rest = all;
	char *text = kv_strdup("");
	bool is_outdated = false;
	const char *result;
	struct field f;

	while (fields_take(&rest, &f)) {
		bool is_dropped = field_is(&f, "exclude_name") ||
				  field_is(&f, "exclude_files");

		if (!is_dropped && !field_is(&f, "leases") &&
		    !field_is(&f, "prefix_value")) {
			copy_field(&text, &f);
		}
		if (field_is(&f, "drift")) {
			add_setting(&text, all, "leases", "drop");
			add_setting(&text, all, "prefix_value", "auto");
		}
		is_outdated |= field_is(&f, "exclude") &&
			       was_narrower(slice_str(stores), all, f.value);
		is_outdated |=
		    field_is(&f, "include") && may_omit_keys(f.value);
	}
	if (is_outdated) { /* no route has this field, so it reconciles */
		fields_append(&text, "outdated", "yes");
	}
	result = rest.n == 0 ? arena_memdup(arena, text, strlen(text) + 1)
			     : filters; /* it is no list of fields */
	kv_free(text);
	return result;
}

/* ---- checkpoints */

static struct state_store store_of(const char *text)
{
	struct state_store s = {0};
	size_t n = strlen(text);

	if (strcmp(text, "??") == 0) {
		return (struct state_store){.history = HISTORY_DOUBTED};
	}
	if (text[0] == '?') {
		s.history = HISTORY_REPLACED;
		n = strcspn(++text, "@");
	}
	if (text[n] == '@') {
		s.address = (uint32_t)strtoul(text + n + 1, NULL, 16);
	}
	(void)snprintf(s.identity, sizeof s.identity, "%.*s", (int)n, text);
	return s;
}

/* Most numbers have kept their names. Returns whether the text has a hold. */
static bool read_counters(const char *text, struct state_checkpoint *cp)
{
	static const char example[] = "example ";
	bool knows_hold = false;
	char *end;

	for (size_t n; text[n = strcspn(text, "= ")] == '=';) {
		struct slice name = slice_of(text, n);
		uint64_t value = strtoull(text + n + 1, &end, 10);

		checkpoint_set(cp, name, value);
		if (slice_eq(name, slice_str("keeps_drift"))) {
			cp->is_settings_pass = value != 0;
			cp->replaces_replay = value == 2;
		}
		cp->dropped.counted |= slice_eq(name, slice_str("dropped"));
		knows_hold |= slice_eq(name, slice_str("hold_known"));
		text = end + strspn(end, " ");
	}
	if (strncmp(text, example, strlen(example)) == 0) {
		(void)snprintf(cp->dropped.key, sizeof cp->dropped.key, "%s",
			       text + strlen(example));
	}
	return knows_hold;
}

/* Early versions counted deletes without the number of keys before them. */
static void add_peaks(struct state_fuse *fuse, uint64_t keys)
{
	uint64_t deletes[1 + STATE_FUSE_OLDER] = {fuse->deletes};

	memcpy(deletes + 1, fuse->older, sizeof fuse->older);
	for (size_t i = 0; i < KV_COUNT(deletes); i++) {
		keys += deletes[i];
		if (deletes[i] > 0 && fuse->peaks[i] == 0) {
			fuse->peaks[i] = keys;
		}
	}
}

/* The filters before an interrupted reconcile were not saved. They may have
 * left out any key up to the index that the route had reached. A route that
 * doubts its source has given that up, but knows how far the source was. */
static int guess_former_filters(struct state *st, struct route_row *route,
				struct state_checkpoint *cp, struct kv_err *err)
{
	uint64_t reached = cp->source.history == HISTORY_DOUBTED
			       ? cp->source_index
			       : cp->index;
	enum history worst = KV_MAX(cp->source.history, cp->target.history);

	if (cp->complete || cp->counters.reconciles == 0 || reached == 0 ||
	    worst == HISTORY_REPLACED) {
		return KV_OK;
	}
	cp->has_former_filters = true;
	cp->widened_at = reached;
	route->former_filters = "7:filters=16:7:exclude=3:/**\n\n";
	return route_row_save(st, route, err);
}

static int convert(struct state *st, struct route_row *route,
		   const struct row_tally *t, const struct old_checkpoint *old,
		   struct state_checkpoint *cp, struct kv_err *err)
{
	bool has_servers =
	    fields_value(slice_str(route->stores), "endpoint").n > 0;
	int status;

	cp->source = store_of(old->source);
	cp->target = store_of(old->target);
	/* Why these deletes wait was not saved, so only a person ends that. */
	if (!read_counters(old->counters, cp) && t->held > 0) {
		cp->hold = (struct state_hold){.cause = STATE_HOLD_MANY};
	}
	add_peaks(&cp->fuse, tally_keys(t));
	if (cp->doubt.cause == STATE_DOUBT_ROLLBACK && !state_has_run(cp)) {
		cp->doubt.cause = STATE_DOUBT_FIRST_COPY;
		cp->doubt.target_lacks = cp->doubt.mark;
		cp->doubt.mark = 0;
	}
	cp->replaced.file_is_routine =
	    cp->replaced.file_ms != 0 && cp->replaced.file_ms % DAY_MS == 0;
	status = guess_former_filters(st, route, cp, err);
	/* The first versions adopted keys on other clients' leases, and chose
	 * the keys of a raw_prefix and with a lease differently. */
	if (cp->complete && has_servers &&
	    !(old->owners && cp->dropped.counted)) {
		cp->complete = false;
		cp->is_settings_pass = true;
	}
	if (cp->dropped.attr == DROPPED_ACLS) {
		cp->dropped = (struct state_dropped){.counted = true};
	}
	return status;
}

/* The log of deleted values has missed the route's deletes so far. */
static int note_last_delete(struct state *st, int64_t route,
			    struct state_logged *logged, struct kv_err *err)
{
	struct sql q = sql_open_once(
	    st,
	    "SELECT coalesce(max(wall_ms), 0) FROM deleted WHERE route = ?");

	sql_int(&q, route);
	if (sql_next(&q)) {
		logged->serial = logged->time_ms = sql_get_u64(&q);
	}
	return sql_close(&q, err);
}

int convert_checkpoint(struct state *st, const char *name,
		       const struct old_checkpoint *old,
		       struct state_checkpoint *cp, struct kv_err *err)
{
	struct arena arena = {0};
	struct route_row route;
	struct row_tally t;
	int status = route_row_load(st, name, &arena, &route, err);

	if (status == KV_OK) {
		status = tally_get(st, route.id, &t, err);
	}
	if (status == KV_OK) {
		status =
		    note_last_delete(st, route.id, &cp->replaced.logged, err);
	}
	if (status == KV_OK && route.id != 0) {
		status = convert(st, &route, &t, old, cp, err);
	}
	arena_free(&arena);
	return status;
}
