/* inspect.c: turns a forecast and its inventory into JSON. */
#include "agent/report/inspect.h"

void report_finding(json_t *list, enum finding_kind kind, const char *level,
		    const struct finding *f)
{
	json_t *entry = json_object();

	json_add_text(entry, "kind", finding_name(kind));
	json_add_text(entry, "level", level);
	json_add_uint(entry, "count", f->n);
	json_add_text(entry, "example",
		      f->example[0] == '\0' ? NULL : f->example);
	json_add_text(entry, "text", f->text);
	if (f->brief[0] != '\0') {
		json_add_text(entry, "brief", f->brief);
	}
	json_array_append_new(list, entry);
}

static void add_entries(json_t *list, const struct forecast *f, bool fails)
{
	for (size_t i = 0; i < f->n_entries; i++) {
		const struct forecast_entry *e = &f->entries[i];

		if (e->fails == fails) {
			report_finding(list, e->kind,
				       fails ? "blocking" : "warning",
				       &e->finding);
		}
	}
}

json_t *report_findings(const struct forecast *f)
{
	json_t *list = json_array();

	add_entries(list, f, true);
	add_entries(list, f, false);
	return list;
}

static const struct {
	const char *name, *rank, *detail;
} lists[INVENTORY_LISTS] = {
    [INVENTORY_SUBTREES] = {"subtrees", "bytes", "keys"},
    [INVENTORY_CHILDREN] = {"most_children", "children", NULL},
    [INVENTORY_LEASES] = {"leased_subtrees", "keys", NULL},
    [INVENTORY_COUNTERS] = {"counters", "counter", "names"},
    [INVENTORY_VALUES] = {"largest_values", "bytes", NULL},
    [INVENTORY_NAMES] = {"longest_names", "bytes", NULL},
    [INVENTORY_ACLS] = {"acl_keys", NULL, NULL},
    [INVENTORY_FLAGS] = {"flag_keys", NULL, NULL},
};

static void add_list(json_t *object, const struct inventory *inv,
		     enum inventory_list which)
{
	const struct inventory_rows *l = &inv->lists[which];
	json_t *list = json_add_array(object, lists[which].name);

	for (size_t i = 0; i < l->n; i++) {
		const struct inventory_row *row = l->rows[i];
		json_t *entry = json_object();

		json_add_key(entry, "key", slice_of(row->key, row->length));
		if (lists[which].rank != NULL) {
			json_add_uint(entry, lists[which].rank, row->rank);
		}
		if (lists[which].detail != NULL) {
			json_add_uint(entry, lists[which].detail, row->detail);
		}
		json_array_append_new(list, entry);
	}
}

json_t *report_inspect(const struct forecast *f)
{
	const struct inventory *inv = f->inventory;
	json_t *object = json_object();

	json_add_uint(object, "keys", inv->keys);
	json_add_uint(object, "bytes", inv->bytes);
	json_add_uint(object, "leased", inv->leased);
	json_add_uint(object, "sequential", inv->sequential);
	json_add_uint(object, "acls", inv->lists[INVENTORY_ACLS].total);
	json_add_uint(object, "flags", inv->lists[INVENTORY_FLAGS].total);
	for (enum inventory_list which = 0; which < INVENTORY_LISTS; which++) {
		add_list(object, inv, which);
	}
	if (f->conf->target != NULL) {
		json_t *target = json_add_object(object, "target");

		json_add_uint(target, "keys", f->at_target);
		json_add_uint(target, "equal", f->equal);
		json_add_uint(target, "different", f->seen[FINDING_CONFLICT].n);
		json_add_uint(target, "extra", f->seen[FINDING_FOREIGN].n);
	}
	json_object_set_new(object, "findings", report_findings(f));
	return object;
}
