/* cmd_backends.c: `kvmirror backends` and `kvmirror version`. */
#include <strings.h>

#include "agent/cli/cli.h"
#include "agent/cli/out.h"
#include "agent/report/build_info.h"
#include "store/base/text/shown.h"
#include "store/store_ops.h"

/* Returns what an option takes: "number", "yes|no", its choices, or "string".
 */
static const char *type_text(const struct option_row *row)
{
	switch (row->type) {
	case OPTION_UINT:
	case OPTION_MS:
		return "number";
	case OPTION_BOOL:
		return "yes|no";
	case OPTION_ENUM:
		return row->choices;
	default:
		return row->secret ? "env:NAME|file:PATH" : "string";
	}
}

static void print_text(struct out *o, const struct store_ops *ops)
{
	const struct option_row *row = ops->options;
	const char *const *s;

	out_text(o, "%s: %s\n  schemes:", ops->name, ops->help);
	for (s = ops->schemes; *s != NULL; s++) {
		out_text(o, " %s", *s);
	}
	out_text(o, "\n  options (?name=value):\n");
	out_text(o, "    %-18s %-20s %s\n", "prefix", "string",
		 "copy only the keys below it; the same as a path in the URI");
	for (; row != NULL && row->name != NULL; row++) {
		out_text(o, "    %-18s %-20s %s%s%s%s\n", row->name,
			 type_text(row), row->help,
			 row->initial == NULL ? "" : " (default ",
			 row->initial == NULL ? "" : row->initial,
			 row->initial == NULL ? "" : ")");
	}
}

static void add_option(json_t *array, const struct option_row *row)
{
	json_t *object = json_object();

	json_add_text(object, "name", row->name);
	json_add_text(object, "type", type_text(row));
	json_add_text(object, "default", row->initial);
	json_add_bool(object, "secret", row->secret);
	json_add_text(object, "help", row->help);
	json_array_append_new(array, object);
}

static void print_json(struct out *o, const struct store_ops *ops)
{
	const struct option_row *row = ops->options;
	json_t *object = json_object();
	json_t *schemes, *rows;
	const char *const *s;

	json_add_text(object, "name", ops->name);
	json_add_text(object, "help", ops->help);
	schemes = json_add_array(object, "schemes");
	for (s = ops->schemes; *s != NULL; s++) {
		json_array_append_new(schemes, json_string(*s));
	}
	rows = json_add_array(object, "options");
	for (; row != NULL && row->name != NULL; row++) {
		add_option(rows, row);
	}
	out_json(o, object);
}

/* `name` is the backend's, or one of its schemes. */
static bool is_called(const struct store_ops *ops, const char *name)
{
	bool is_scheme = false;

	for (const char *const *s = ops->schemes; *s != NULL; s++) {
		is_scheme = is_scheme || strcasecmp(*s, name) == 0;
	}
	return is_scheme || strcasecmp(ops->name, name) == 0;
}

int cmd_backends(const struct cli *cli, struct cli_args *args)
{
	char shown[SHOWN_MAX];
	bool is_found = false;
	struct out o;

	out_init(&o);
	for (size_t i = 0; i < cli->registry->n; i++) {
		const struct store_ops *ops = cli->registry->ops[i];

		if (args->n_args > 0 && !is_called(ops, args->args[0])) {
			continue;
		}
		is_found = true;
		if (args->json) {
			print_json(&o, ops);
		} else {
			print_text(&o, ops);
		}
	}
	if (args->n_args > 0 && !is_found) {
		return cli_complain(CLI_USAGE,
				    "backends: no store is called %s; to list "
				    "all, leave out the name",
				    shown_word(args->args[0], shown));
	}
	return out_finish(&o, CLI_OK);
}

/* The revision is null where the build does not know it. */
static void print_version_json(struct out *o,
			       const struct store_registry *registry)
{
	const char *revision = build_revision();
	json_t *object = json_object();
	json_t *names;
	size_t i;

	json_add_text(object, "version", build_version());
	json_add_text(object, "revision",
		      revision[0] == '\0' ? NULL : revision);
	json_add_text(object, "build_type", build_type());
	names = json_add_array(object, "backends");
	for (i = 0; i < registry->n; i++) {
		json_array_append_new(names,
				      json_string(registry->ops[i]->name));
	}
	out_json(o, object);
}

int cmd_version(const struct cli *cli, struct cli_args *args)
{
	struct out o;

	out_init(&o);
	if (args != NULL && args->json) {
		print_version_json(&o, cli->registry);
	} else {
		out_text(&o, "kvmirror %s\n", build_version());
	}
	return out_finish(&o, CLI_OK);
}
