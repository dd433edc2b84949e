/* cmd_init.c: `kvmirror init`: prints a commented configuration file with one
 * route. It opens no store and connects to no server. */
#include "agent/cli/cli.h"
#include "agent/cli/out.h"
#include "agent/route/route.h"
#include "store/base/text/utf8.h"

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
    "  # The name identifies the route in commands, logs and the state file.\n"
    "  - name: main\n";

static const char tail[] =
    "\n"
    "    # The route waits for you if the source is wiped or restored. For a\n"
    "    # standby, use strict: it also holds a first copy if the target has\n"
    "    # other data, so it protects the target even if the state file is "
    "lost.\n"
    "    # rollback: strict\n"
    "\n"
    "    # What to do if another client wrote a different value at the "
    "target:\n"
    "    # source-wins, target-wins or stop.\n"
    "    # conflict: source-wins\n"
    "\n"
    "    # Which target keys to delete if they are not in the source:\n"
    "    # owned (those that kvmirror wrote), never or all.\n"
    "    # delete: owned\n"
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

	store_forget(source);
	store_forget(target);
	if (!ok) {
		(void)kv_wrap(&err, "init");
		return cli_error(&err);
	}
	out_init(&o);
	out_text(&o, "%s", head);
	print_uri(&o, "source", r->source);
	print_uri(&o, "target", r->target);
	out_text(&o, "%s", tail);
	return out_finish(&o, CLI_OK);
}
