/* store_print.c: prints the pairs and changes that a store returns. */
#include "agent/cli/store/store_print.h"

#include <inttypes.h>

#include "agent/cli/cli.h"
#include "store/internal/unreadable.h"

/* Adds the attributes of a key, such as its ACL, if it has any. */
static void add_attrs(json_t *object, struct slice attrs)
{
	if (attrs.n > 0) {
		json_add_base64(object, "attrs", attrs);
	}
}

static void print_object(struct out *out, json_t *object, struct slice value)
{
	if (json_object_get(object, "value") != NULL) {
		out_json_value(out, object, value);
	} else {
		out_json(out, object);
	}
}

void print_pair_json(struct out *out, const struct store_pair *p, bool value)
{
	json_t *object = json_object();

	json_add_key(object, "key", p->key);
	if (p->unreadable) {
		json_add_bool(object, "unreadable", true);
	} else if (value) {
		json_add_text(object, "value", "");
		add_attrs(object, p->attrs);
	}
	json_add_uint(object, "index", p->index);
	json_add_uint(object, "version", p->version.a);
	if (p->version.b != 0) {
		json_add_uint(object, "version_b", p->version.b);
	}
	print_object(out, object, p->value);
}

static void print_change_json(struct out *out, const struct store_change *ch)
{
	json_t *object = json_object();

	json_add_text(object, "action", store_action_name(ch->action));
	json_add_key(object, "key", ch->key);
	if (ch->unreadable) {
		json_add_bool(object, "unreadable", true);
	} else if (ch->action != STORE_DELETE) {
		json_add_text(object, "value", "");
		add_attrs(object, ch->attrs);
	}
	json_add_uint(object, "index", ch->index);
	json_add_uint(object, "version", ch->version.a);
	json_add_bool(object, "inferred", ch->inferred);
	print_object(out, object, ch->value);
}

void print_watch_change(struct out *out, bool json,
			const struct store_change *ch)
{
	if (json) {
		print_change_json(out, ch);
		return;
	}
	out_text(out, "%" PRIu64 "\t%s\t", ch->index,
		 store_action_name(ch->action));
	out_key(out, ch->key);
	if (ch->action != STORE_DELETE && !ch->unreadable) {
		out_text(out, "\t");
		out_value(out, ch->value);
	}
	out_text(out, "\n");
}

void print_watch_start(struct out *out, bool json, const struct store_batch *b)
{
	json_t *object;

	if (!json) {
		out_text(out, "%" PRIu64 "\t%s\n", b->index,
			 store_action_name(STORE_INIT));
		return;
	}
	object = json_object();
	json_add_text(object, "action", store_action_name(STORE_INIT));
	json_add_uint(object, "index", b->index);
	out_json(out, object);
}

bool explain_unreadable(const char *command, const struct store *st,
			struct slice key)
{
	const char *why =
	    key.n > 0 ? store_why_unreadable(st, key) : store_why_hiding(st);
	char name[SLICE_PRINT_MAX];

	if (why == NULL) {
		return false;
	}
	(void)cli_complain(CLI_DIFFERENT, "%s: cannot read %s: %s", command,
			   key.n > 0 ? slice_print(key, name, sizeof name)
				     : "the whole tree",
			   why);
	return true;
}
