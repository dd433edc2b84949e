/* diff_out.c: prints the lines and the totals of `diff`. */
#include "agent/cli/copy/diff_out.h"

#include "agent/cli/progress.h"
#include "agent/cli/summary.h"

static void side_json(json_t *object, const char *name,
		      const struct diff_side *side)
{
	char index[32], hash[32];

	(void)snprintf(index, sizeof(index), "%s_index", name);
	(void)snprintf(hash, sizeof(hash), "%s_hash", name);
	if (side->present && !side->unreadable) {
		json_add_uint(object, index, side->index);
		json_add_hash(object, hash, &side->hash);
	} else {
		json_add_text(object, index, NULL);
		json_add_text(object, hash, NULL);
	}
}

static void print_json(const struct diff_out *o, const struct diff_entry *e)
{
	json_t *object = json_object();

	json_add_text(object, "kind", diff_kind_name(e->kind));
	json_add_key(object, "key", e->key);
	if (e->source_key.n > 0 && !slice_eq(e->source_key, e->key)) {
		json_add_key(object, "source_key", e->source_key);
	}
	if (o->route != NULL) {
		json_add_text(object, "route", o->route);
	}
	if (diff_lacks_acl(e, &e->source, &e->target)) {
		json_add_bool(object, "lacks_acl", true);
	}
	side_json(object, "source", &e->source);
	side_json(object, "target", &e->target);
	out_json(o->out, object);
}

void diff_out_line(struct diff_out *o, const struct diff_entry *e)
{
	if (e->kind == DIFF_UNREADABLE) {
		o->unreadable++;
	} else {
		o->differing++;
		o->lacking_acls += diff_lacks_acl(e, &e->source, &e->target);
	}
	if (o->json) {
		print_json(o, e);
		return;
	}
	if (o->names_route) {
		out_text(o->out, "%s\t", o->route);
	}
	out_text(o->out, "%s ", diff_kind_name(e->kind));
	out_key(o->out, e->key);
	out_text(o->out, "\n");
}

void diff_out_sum(const struct diff_out *o, uint64_t equal)
{
	char keys[64];

	out_flush(o->out);
	if (!progress_has_terminal() || !out_ok(o->out)) {
		return;
	}
	if (o->names_route) {
		(void)fprintf(stderr, "%s: ", o->route);
	}
	if (equal + o->differing + o->unreadable == 0) {
		(void)fprintf(stderr,
			      "%s keys to compare on either side; check the "
			      "prefixes and filters.\n",
			      o->names_route ? "no" : "No");
		return;
	}
	if (o->differing > 0) {
		(void)fprintf(stderr, "%s; ",
			      summary_count(keys, sizeof keys, o->differing,
					    "key differs", "keys differ"));
	}
	if (o->lacking_acls > 0) {
		(void)fprintf(stderr, "%s; ",
			      summary_count(keys, sizeof keys, o->lacking_acls,
					    "of them has another ACL",
					    "of them have other ACLs"));
	}
	if (o->unreadable > 0) {
		(void)fprintf(stderr, "%s could not be read; ",
			      summary_count(keys, sizeof keys, o->unreadable,
					    "key", "keys"));
	}
	(void)fprintf(
	    stderr, "%s equal.\n",
	    summary_count(keys, sizeof keys, equal, "key is", "keys are"));
}
