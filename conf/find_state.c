/* find_state.c: finds the setting `state` in a file that may have mistakes
 * elsewhere. libyaml reads the file event by event, up to that setting.
 */
#include "conf/conf_raw.h"

#include <yaml.h>

/* Where the last event stands. */
struct place {
	unsigned depth; /* 1: in the mapping at the top */
	bool is_value;	/* at depth 1: the next node is a value */
	bool found;	/* ... of `state` */
};

/* Notes an event. Is it the value of `state`? */
static bool note_event(struct place *p, const yaml_event_t *e)
{
	bool at_top = p->depth == 1;

	switch (e->type) {
	case YAML_MAPPING_START_EVENT:
		p->depth++;
		break;
	case YAML_SEQUENCE_START_EVENT:
		/* A list at the top has no settings. */
		p->depth += p->depth == 0 ? 2 : 1;
		break;
	case YAML_MAPPING_END_EVENT:
	case YAML_SEQUENCE_END_EVENT:
		p->depth--;
		return false;
	case YAML_SCALAR_EVENT:
		if (at_top && p->is_value && p->found) {
			return true;
		}
		p->found =
		    at_top && !p->is_value &&
		    strcmp((const char *)e->data.scalar.value, "state") == 0;
		break;
	case YAML_ALIAS_EVENT:
		break;
	default:
		return false;
	}
	p->is_value = at_top ? !p->is_value : p->is_value;
	return false;
}

int raw_find_state(const char *path, struct slice text, char **out,
		   struct kv_err *err)
{
	struct place place = {0};
	yaml_parser_t parser;
	yaml_event_t event;
	bool end = false;
	int status = KV_OK;

	*out = NULL;
	if (!yaml_parser_initialize(&parser)) {
		return kv_fail(err, KV_NO_MEMORY, "%s: out of memory", path);
	}
	yaml_parser_set_input_string(&parser, text.p, text.n);
	while (status == KV_OK && !end) {
		if (!yaml_parser_parse(&parser, &event)) {
			status = kv_fail(err, KV_BAD_ARGUMENT,
					 "%s:%zu: not YAML, and there is no "
					 "`state` setting before that line",
					 path, parser.problem_mark.line + 1);
			break;
		}
		end = event.type == YAML_STREAM_END_EVENT;
		if (note_event(&place, &event)) {
			end = true;
			*out = kv_strdup((const char *)event.data.scalar.value);
			status = *out == NULL
				     ? kv_fail(err, KV_NO_MEMORY,
					       "%s: out of memory", path)
				     : KV_OK;
		}
		yaml_event_delete(&event);
	}
	yaml_parser_delete(&parser);
	return status;
}
