/* cmd_init.c: `kvmirror init`: prints a commented configuration file with one
 * route. It opens no store and connects to no server. */
#include <strings.h>

#include "agent/cli/cli.h"
#include "agent/cli/out.h"
#include "agent/route/route.h"
#include "store/base/text/utf8.h"
#include "store/uri.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
/* People type the name. */
#define NAME_BYTES 40

static const char head[] =
    "# kvmirror configuration. kvmirror.yaml(5) describes all settings.\n"
    "#   kvmirror check FILE     # look for mistakes\n"
    "#   kvmirror run -c FILE    # start mirroring\n"
    "\n"
    "# Where kvmirror saves its progress (default: in "
    "~/.local/state/kvmirror).\n"
    "# state: /var/lib/kvmirror/state.db\n"
    "\n"
    "# Serve the status page and the HTTP API.\n"
    "# admin:\n"
    "#   listen: 127.0.0.1:24081\n"
    "\n"
    "# Serve /livez, /readyz and /metrics.\n"
    "# health:\n"
    "#   listen: 127.0.0.1:24080\n"
    "\n"
    "routes:\n"
    "  # The name identifies the route in commands, logs and the state "
    "file.\n";

static const char tail[] =
    "\n"
    "    # What to do if another client wrote a different value at the "
    "target:\n"
    "    # source-wins, target-wins or stop.\n"
    "    # conflict: source-wins\n"
    "\n"
    "    # Which keys to copy (default: all). * does not match '/'; ** does.\n"
    "    # include: [\"/config/**\"]\n"
    "    # exclude: [\"**/*.tmp\"]\n";

/* Prints `key: "uri"`. Characters that YAML forbids, or reads as a line break,
 * are escaped. The URI must have passed check_end. */
static void print_uri(struct out *o, const char *key, const char *uri)
{
	uint32_t c;

	out_text(o, "    %s: \"", key);
	for (size_t n; (n = utf8_decode(slice_str(uri), &c)) > 0; uri += n) {
		if (c < 0x20 || IN(0x7f, c, 0x9f) || IN(0x2028, c, 0x2029) ||
		    c == 0xfeff || IN(0xfffe, c, 0xffff)) {
			out_text(o, "\\u%04X", (unsigned)c);
		} else if (strncmp(uri, "${", 2) == 0) {
			out_text(o, "$$"); /* not a variable */
		} else {
			out_text(o, "%s%.*s", c == '"' || c == '\\' ? "\\" : "",
				 (int)n, uri);
		}
	}
	out_text(o, "\"\n");
}

/* The last segment of the store's prefix, if it is a plain word; or NULL. */
static const char *name_of_tree(const struct store *st)
{
	const char *slash = strrchr(store_uri(st)->prefix, '/');
	const char *name = slash == NULL ? "" : slash + 1;
	size_t n = strspn(name, LETTERS "0123456789._-");
	bool is_word = strspn(name, LETTERS) > 0 && name[n] == '\0';

	/* YAML reads null as no value. */
	if (!is_word || n > NAME_BYTES || strcasecmp(name, "null") == 0) {
		return NULL;
	}
	return name;
}

/* Names the route after its tree, or else like "zk-to-etcd". */
static void print_name(struct out *o, const struct store *source,
		       const struct store *target)
{
	const char *name = name_of_tree(source);

	if (name == NULL) {
		name = name_of_tree(target);
	}
	if (name != NULL) {
		out_text(o, "  - name: %s\n", name);
	} else {
		out_text(o, "  - name: %s-to-%s\n", store_uri(source)->scheme,
			 store_uri(target)->scheme);
	}
}

/* Checks that a configuration file can hold the URI, and names its store. */
static int check_end(const struct cli *cli, const char *side, const char *uri,
		     struct store **out, struct kv_err *err)
{
	if (!slice_is_utf8(slice_str(uri))) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: the URI is not valid UTF-8; write other "
			       "bytes as %%XX",
			       side);
	}
	if (strlen(uri) > CONF_TEXT_MAX) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: the URI is longer than %d bytes", side,
			       CONF_TEXT_MAX);
	}
	return store_name(cli->registry, uri, out, err);
}

int cmd_init(const struct cli *cli, struct cli_args *args)
{
	const struct conf_route *r = &args->route;
	struct store *source = NULL, *target = NULL;
	struct kv_err err = {0};
	struct out o;
	bool ok = cli_route_of_args(cli, args, &err) == KV_OK &&
		  check_end(cli, "source", r->source, &source, &err) == KV_OK &&
		  check_end(cli, "target", r->target, &target, &err) == KV_OK &&
		  route_check(r, source, target, &err) == KV_OK;

	if (ok) {
		out_init(&o);
		out_text(&o, "%s", head);
		print_name(&o, source, target);
		print_uri(&o, "source", r->source);
		print_uri(&o, "target", r->target);
		out_text(&o, "%s", tail);
	}
	store_forget(source);
	store_forget(target);
	if (!ok) {
		(void)kv_wrap(&err, "init");
		return cli_error(&err);
	}
	return out_finish(&o, CLI_OK);
}
