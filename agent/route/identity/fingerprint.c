/* fingerprint.c: describes a route as text, which the state keeps beside the
 * ledger. A text is a list of fields (state/fields.h). The state files of users
 * have these texts, and a route whose text changes has to reconcile. */
#include "agent/route/identity/fingerprint.h"

#include "agent/rules/identity/identity.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/rules/lease.h"
#include "conf/settings.h"
#include "state/fields.h"
#include "store/base/files/input.h"
#include "store/base/files/path.h"
#include "store/base/text/host.h"
#include "store/internal/folder.h"

static bool is_document(const struct uri *u)
{
	return strcmp(u->scheme, "file") == 0;
}

bool fingerprint_is_known_by_path(const struct store *st)
{
	return store_is_folder(st) || is_document(store_uri(st));
}

char *fingerprint_path(const struct uri *u, bool is_folder)
{
	if (is_document(u) && input_is_stream(u->path)) {
		return kv_strdup("-");
	}
	return is_folder || is_document(u) ? path_as_written(u->path)
					   : path_absolute(u->path);
}

static void append_store(char **text, const char *name, const struct store *st)
{
	const struct uri *u = store_uri(st);

	fields_append(text, name, u->scheme);
	for (size_t i = 0; u->path == NULL && i < u->n_endpoints; i++) {
		char buf[sizeof "127.0.0.1:65535"];

		fields_append(
		    text, "endpoint",
		    host_as_numeric(u->endpoints[i], buf, sizeof buf));
	}
	if (u->path != NULL) {
		char *absolute = fingerprint_path(u, store_is_folder(st));

		fields_append(text, "path", absolute);
		kv_free(absolute);
	}
	fields_append(text, "prefix", u->prefix);
	/* The options that say which store it is, for example ?prefix=. */
	for (size_t i = 0; i < u->n_options; i++) {
		if (store_is_named_by(st, u->options[i].name)) {
			fields_append(text, u->options[i].name,
				      u->options[i].value);
		}
	}
}

/* Appends the options that change which keys the store shows. */
static void append_view(char **text, const char *name, const struct store *st)
{
	char *view = store_view(st);

	if (view[0] != '\0') {
		fields_append(text, name, view);
	}
	kv_free(view);
}

/* Appends all settings after whose change a route has to reconcile. */
static void append_filters(char **text, const struct conf_route *conf)
{
	for (const struct conf_setting *s = conf_settings; s->key != NULL;
	     s++) {
		if ((s->flags & CONF_RECONCILES) == 0) {
			continue;
		}
		if (s->kind == CONF_GLOBS) {
			size_t n;
			char *const *globs = conf_globs(conf, s, &n);

			for (size_t i = 0; i < n; i++) {
				fields_append(text, s->key, globs[i]);
			}
		} else {
			fields_append(text, s->key, conf_word(conf, s));
		}
	}
	if (conf->leases == CONF_LEASES_KEEP &&
	    lease_short_ttl(conf) != CONF_LEASE_TTL) {
		char *seconds = kv_asprintf("%u", conf->lease_ttl);

		fields_append(text, "lease_ttl", seconds);
		kv_free(seconds);
	}
}

void route_fingerprint(const struct conf_route *conf,
		       const struct store *source, const struct store *target,
		       char **stores, char **filters)
{
	*stores = NULL;
	append_store(stores, "source", source);
	append_store(stores, "target", target);
	fields_append(stores, "escape", conf_escape_name(conf->escape));

	*filters = NULL;
	append_filters(filters, conf);
	if (conf->meta_prefix != NULL) {
		fields_append(filters, "meta_prefix", conf->meta_prefix);
	}
	append_view(filters, "source_view", source);
	append_view(filters, "target_view", target);
}

/* ---- comparing ---- */

static bool is_endpoint(const struct field *f)
{
	return field_is(f, "endpoint");
}

/* Do two stores have an endpoint in common, or does neither have any? */
static bool share_endpoint(struct slice saved, struct slice now)
{
	struct field f;
	bool any = fields_find(saved, slice_str("endpoint"), &f);

	while (fields_take(&now, &f)) {
		if (!is_endpoint(&f)) {
			continue;
		}
		if (fields_have(saved, "endpoint", f.value)) {
			return true;
		}
		any = true;
	}
	return !any;
}

static struct slice without_tls(struct slice scheme)
{
	static const char *const with_tls[] = {"etcds", "zks", "consuls"};

	for (size_t i = 0; i < KV_COUNT(with_tls); i++) {
		if (slice_eq(scheme, slice_str(with_tls[i]))) {
			return slice_of(scheme.p, scheme.n - 1);
		}
	}
	return scheme;
}

static bool same_field(const struct field *saved, const struct field *now)
{
	if (!slice_eq(saved->name, now->name)) {
		return false;
	}
	if (field_is(now, "source") || field_is(now, "target")) {
		return slice_eq(without_tls(saved->value),
				without_tls(now->value));
	}
	return slice_eq(saved->value, now->value);
}

/* The fields of one store; empty: the text does not have that side. */
static struct slice side_of(struct slice text, const char *side)
{
	struct slice begin = text, end;
	struct field f;

	while (fields_take(&text, &f) && !field_is(&f, side)) {
		begin = text;
	}
	end = text;
	while (fields_take(&text, &f) && !field_is(&f, "target") &&
	       !field_is(&f, "escape")) {
		end = text;
	}
	return slice_of(begin.p, begin.n - end.n);
}

static enum fingerprint_change change_of_value(const struct field *f)
{
	return field_is(f, "path") || field_is(f, "base_path")
		   ? FINGERPRINT_ADDRESS
		   : FINGERPRINT_TREE;
}

/* Of a field that was added or removed. */
static enum fingerprint_change change_of_presence(const struct field *f)
{
	if (field_is(f, "dc") || field_is(f, "namespace") ||
	    field_is(f, "partition")) {
		return FINGERPRINT_SELECTOR;
	}
	return change_of_value(f);
}

enum fingerprint_change
fingerprint_change_of(struct slice saved, struct slice now, const char *side)
{
	struct slice was = side_of(saved, side), is = side_of(now, side);
	enum fingerprint_change change =
	    share_endpoint(was, is) ? FINGERPRINT_SAME : FINGERPRINT_ADDRESS;
	struct field a, b;

	for (struct slice rest = was; fields_take(&rest, &a);) {
		if (is_endpoint(&a)) {
			continue;
		}
		if (!fields_find(is, a.name, &b)) {
			change = KV_MAX(change, change_of_presence(&a));
		} else if (!same_field(&a, &b)) {
			change = KV_MAX(change, change_of_value(&a));
		}
	}
	for (struct slice rest = is; fields_take(&rest, &b);) {
		if (!is_endpoint(&b) && !fields_find(was, b.name, &a)) {
			change = KV_MAX(change, change_of_presence(&b));
		}
	}
	return change;
}

/* Returns what comes after the two stores: `escape`, and any damage. */
static struct slice after_stores(struct slice text)
{
	struct slice rest = text;
	struct field f;

	while (fields_take(&rest, &f) && !field_is(&f, "escape")) {
		text = rest;
	}
	return text;
}

static bool changes_at_most(struct slice saved, struct slice now,
			    enum fingerprint_change most)
{
	return fingerprint_change_of(saved, now, "source") <= most &&
	       fingerprint_change_of(saved, now, "target") <= most &&
	       slice_eq(after_stores(saved), after_stores(now));
}

bool fingerprint_same(struct slice saved, struct slice now)
{
	return changes_at_most(saved, now, FINGERPRINT_SAME);
}

bool fingerprint_same_side(struct slice saved, struct slice now,
			   const char *side)
{
	return fingerprint_change_of(saved, now, side) == FINGERPRINT_SAME;
}

bool fingerprint_same_trees(struct slice saved, struct slice now)
{
	return changes_at_most(saved, now, FINGERPRINT_SELECTOR);
}

enum ledger_fit fingerprint_ledger_fit(const char *saved, const char *now)
{
	if (fingerprint_same(slice_str(saved), slice_str(now))) {
		return LEDGER_FITS;
	}
	if (fingerprint_same_trees(slice_str(saved), slice_str(now))) {
		return LEDGER_MAY_FIT;
	}
	return LEDGER_DOES_NOT_FIT;
}

bool fingerprint_one_has_moved(struct slice saved, struct slice now)
{
	return fingerprint_same_trees(saved, now) &&
	       fingerprint_same_side(saved, now, "source") !=
		   fingerprint_same_side(saved, now, "target");
}

char *fingerprint_saved_path(const char *stores, const char *side)
{
	struct slice path =
	    fields_value(side_of(slice_str(stores), side), "path");

	return kv_asprintf("%.*s", (int)path.n, (const char *)path.p);
}

/* Do they differ before either ends, or has an escape? */
static bool prefixes_part(struct slice saved, const char *now)
{
	for (size_t i = 0; i < saved.n && now[i] != '\0' && now[i] != '%';
	     i++) {
		if (saved.p[i] != (uint8_t)now[i]) {
			return isalnum(saved.p[i]) && isalnum((uint8_t)now[i]);
		}
	}
	return false;
}

bool fingerprint_is_apart(const char *stores, const struct store *tree)
{
	struct slice text = slice_str(stores), name = slice_str("prefix");
	struct field f;

	while (fields_take(&text, &f)) {
		if (slice_eq(f.name, name) &&
		    !prefixes_part(f.value, store_uri(tree)->prefix)) {
			return false;
		}
	}
	return text.n == 0;
}

bool fingerprint_never_deletes(const char *saved)
{
	return slice_eq(fields_value(slice_str(saved), "delete"),
			slice_str("never"));
}

bool fingerprint_same_policies(struct slice saved, struct slice now)
{
	static const char *const names[] = {"conflict", "drift", "pair",
					    "shared"};

	for (size_t i = 0; i < KV_COUNT(names); i++) {
		if (!slice_eq(fields_value(saved, names[i]),
			      fields_value(now, names[i]))) {
			return false;
		}
	}
	return true;
}

static bool take_filter(struct slice *text, struct field *f)
{
	while (fields_take(text, f)) {
		if (field_is(f, "include") || field_is(f, "exclude")) {
			return true;
		}
	}
	return false;
}

static bool same_filters(struct slice saved, struct slice now)
{
	struct field a, b;

	while (take_filter(&saved, &a)) {
		if (!take_filter(&now, &b) || !same_field(&a, &b)) {
			return false;
		}
	}
	return !take_filter(&now, &b);
}

bool fingerprint_has_filters_of(const char *saved,
				const struct conf_route *conf)
{
	char *now = NULL;
	bool is_same;

	append_filters(&now, conf);
	is_same = same_filters(slice_str(saved), slice_str(now));
	kv_free(now);
	return is_same;
}

static void add_glob(char ***globs, size_t *n, struct slice glob)
{
	*globs = kv_realloc(*globs, (*n + 1) * sizeof **globs);
	(*globs)[(*n)++] =
	    kv_asprintf("%.*s", (int)glob.n, (const char *)glob.p);
}

void fingerprint_read_filters(struct slice text, struct conf_route *conf)
{
	struct field f;

	PRE(conf->n_include + conf->n_exclude == 0);
	while (take_filter(&text, &f)) {
		if (field_is(&f, "include")) {
			add_glob(&conf->include, &conf->n_include, f.value);
		} else {
			add_glob(&conf->exclude, &conf->n_exclude, f.value);
		}
	}
}

/* ---- for people -----------------------------------------------------------*/

/* Appends a field of a store to its URI and frees the shorter one. `last` is
 * the name of the field before. */
static char *extend_uri(char *uri, const struct field *f, struct slice last)
{
	bool after_endpoint = slice_eq(last, slice_str("endpoint"));
	struct slice name = {0};
	const char *before = "";
	char *longer;

	if (is_endpoint(f)) {
		before = after_endpoint ? "," : "//";
	} else if (!after_endpoint && f->value.n > 0 &&
		   !slice_eq(f->name, slice_str("path"))) {
		before = strchr(uri, '?') == NULL ? "?" : "&";
		name = f->name;
	}
	longer =
	    kv_asprintf("%s%s%.*s%s%.*s", uri, before, (int)name.n,
			name.n == 0 ? "" : (const char *)name.p,
			name.n == 0 ? "" : "=", (int)f->value.n, f->value.p);
	kv_free(uri);
	return longer;
}

char *fingerprint_uri(const char *stores, const char *side)
{
	struct slice text = slice_str(stores), last = {0};
	struct field f;
	char *uri = NULL;

	while (uri == NULL && fields_take(&text, &f)) {
		if (slice_eq(f.name, slice_str(side))) {
			uri = kv_asprintf("%.*s:", (int)f.value.n, f.value.p);
		}
	}
	while (uri != NULL && fields_take(&text, &f) &&
	       !slice_eq(f.name, slice_str("target")) &&
	       !slice_eq(f.name, slice_str("escape"))) {
		uri = extend_uri(uri, &f, last);
		last = f.name;
	}
	return uri;
}

bool fingerprint_escapes(const char *stores)
{
	return fields_have(slice_str(stores), "escape", slice_str("percent"));
}

char *fingerprint_plain_uri(const struct store_registry *registry,
			    const char *uri)
{
	struct kv_err err = {0};
	struct store *st;
	char *text = NULL, *plain;

	if (store_name(registry, uri, &st, &err) != KV_OK) {
		return NULL;
	}
	append_store(&text, "source", st);
	plain = fingerprint_uri(text, "source");
	kv_free(text);
	store_forget(st);
	return plain;
}

enum state_stores fingerprint_compare_ledgers(const struct state_summary *a,
					      const struct state_summary *b)
{
	const char *one = identity_present(&a->checkpoint.source);
	const char *other = identity_present(&b->checkpoint.source);
	struct slice ours = slice_str(a->stores), theirs = slice_str(b->stores);

	if (!fingerprint_same_trees(ours, theirs)) {
		return STATE_STORES_OTHER;
	}
	/* A selector needs proof, and the caller compares only the source's
	 * versions. */
	if (fingerprint_change_of(ours, theirs, "target") ==
	    FINGERPRINT_SELECTOR) {
		return STATE_STORES_OTHER;
	}
	if (fingerprint_change_of(ours, theirs, "source") ==
	    FINGERPRINT_SELECTOR) {
		return STATE_STORES_UNSURE;
	}
	if (one[0] != '\0' && other[0] != '\0') {
		return strcmp(one, other) == 0 ? STATE_STORES_SAME
					       : STATE_STORES_OTHER;
	}
	return fingerprint_same_side(ours, theirs, "source")
		   ? STATE_STORES_SAME
		   : STATE_STORES_UNSURE;
}

struct slice fingerprint_sharers(const char *filters)
{
	return fields_value(slice_str(filters), "shared");
}

/* name_others() in route_related.c writes the list. */
bool fingerprint_next_sharer(struct slice *list, struct slice *name)
{
	if (slice_starts(*list, slice_str("|"))) {
		*list = slice_of(list->p + 1, list->n - 1);
	}
	return fields_take_counted(list, name);
}

bool fingerprint_names_sharer(const char *filters, struct slice name)
{
	struct slice list = fingerprint_sharers(filters), other;

	while (fingerprint_next_sharer(&list, &other)) {
		if (slice_eq(other, name)) {
			return true;
		}
	}
	return false;
}
