/* bulletin.c: a bulletin as JSON. A reader ignores members that it does not
 * know, and takes a missing one as empty. */
#include "agent/journal/bulletin.h"

#include <jansson.h>
#include <stdio.h>

#include "store/base/text/json_members.h"

static const char *const fill_words[] = {[FILL_NO] = "",
					 [FILL_MAYBE] = "maybe",
					 [FILL_YES] = "yes",
					 [FILL_PENDING] = "pending"};

bool bulletin_eq(const struct bulletin *a, const struct bulletin *b)
{
	if (strcmp(a->command, b->command) != 0 ||
	    a->command_since_ms != b->command_since_ms) {
		return false;
	}
	if (strcmp(a->source_primary, b->source_primary) != 0 ||
	    strcmp(a->source_tree, b->source_tree) != 0 ||
	    a->source_abandoned_ms != b->source_abandoned_ms) {
		return false;
	}
	if (a->left_out != b->left_out ||
	    strcmp(a->left_out_text, b->left_out_text) != 0) {
		return false;
	}
	if (a->target_may_lack != b->target_may_lack ||
	    a->is_comparing != b->is_comparing) {
		return false;
	}
	return a->lost_ms == b->lost_ms && a->source_fill == b->source_fill &&
	       a->client_changes == b->client_changes;
}

bool bulletin_is_empty(const struct bulletin *b)
{
	static const struct bulletin empty;

	return bulletin_eq(b, &empty);
}

static void add_number(json_t *object, const char *name, uint64_t n)
{
	if (n != 0) {
		(void)json_object_set_new(object, name,
					  json_integer((json_int_t)n));
	}
}

/* A text that is not UTF-8 is left out. */
static void add_text(json_t *object, const char *name, const char *text)
{
	if (text[0] != '\0') {
		(void)json_object_set_new(object, name, json_string(text));
	}
}

char *bulletin_format(const struct bulletin *b, uint64_t term, uint64_t beat)
{
	json_t *object = json_object();
	char *text;
	size_t n;

	add_number(object, "term", term);
	add_number(object, "beat", beat);
	add_number(object, "ttl_ms", b->ttl_ms);
	add_text(object, "command", b->command);
	add_number(object, "command_since_ms", b->command_since_ms);
	add_text(object, "source_primary", b->source_primary);
	add_text(object, "source_tree", b->source_tree);
	add_number(object, "source_abandoned_ms", b->source_abandoned_ms);
	add_text(object, "source_filled", fill_words[b->source_fill]);
	add_number(object, "left_out", b->left_out);
	add_text(object, "left_out_reason", b->left_out_text);
	add_number(object, "lost_ms", b->lost_ms);
	if (b->is_comparing) {
		(void)json_object_set_new(object, "comparing", json_true());
	}
	if (b->target_may_lack) {
		(void)json_object_set_new(object, "target_may_lack",
					  json_true());
	}
	add_number(object, "stray", b->client_changes);
	n = json_dumpb(object, NULL, 0, JSON_COMPACT);
	text = kv_malloc(n + 1);
	text[json_dumpb(object, text, n, JSON_COMPACT)] = '\0';
	json_decref(object);
	return text;
}

static void take_text(const json_t *object, const char *name, char *out,
		      size_t cap)
{
	(void)snprintf(out, cap, "%s", json_text_of(object, name));
}

static enum fill_verdict fill_of(const json_t *object)
{
	char word[BULLETIN_WORD];

	take_text(object, "source_filled", word, sizeof word);
	for (size_t i = 0; i < KV_COUNT(fill_words); i++) {
		if (strcmp(word, fill_words[i]) == 0) {
			return (enum fill_verdict)i;
		}
	}
	return FILL_MAYBE;
}

static void take_members(const json_t *object, struct bulletin *b)
{
	take_text(object, "command", b->command, sizeof b->command);
	b->command_since_ms = json_number_of(object, "command_since_ms");
	take_text(object, "source_primary", b->source_primary,
		  sizeof b->source_primary);
	take_text(object, "source_tree", b->source_tree, sizeof b->source_tree);
	b->source_abandoned_ms = json_number_of(object, "source_abandoned_ms");
	b->source_fill = fill_of(object);
	b->left_out = json_number_of(object, "left_out");
	take_text(object, "left_out_reason", b->left_out_text,
		  sizeof b->left_out_text);
	b->lost_ms = json_number_of(object, "lost_ms");
	b->is_comparing = json_flag_of(object, "comparing");
	b->target_may_lack = json_flag_of(object, "target_may_lack");
	b->client_changes = json_number_of(object, "stray");
	b->ttl_ms = json_number_of(object, "ttl_ms");
}

void bulletin_parse(struct slice value, uint64_t term, struct bulletin *out)
{
	json_t *object = json_loadb((const char *)value.p, value.n, 0, NULL);

	*out = (struct bulletin){0};
	if (term != 0 && json_number_of(object, "term") == term) {
		take_members(object, out);
	}
	json_decref(object);
}
