/* call_left_out.c: finds and reports the keys that a call about a tree has not
 * reached: those that are unreadable or hidden, and names without a slash. */
#include <inttypes.h>

#include "agent/cli/store/store_call.h"
#include "agent/cli/store/store_print.h"
#include "store/base/text/shown.h"

static bool is_about_whole_tree(const struct cli_call *c)
{
	return c->key.n <= 1;
}

void call_count_left_out(struct cli_call *c, bool is_empty,
			 void (*done)(struct left_out *b))
{
	/* The user who misses /traefik may have meant traefik/. */
	bool is_missing = c->scan.err.status == KV_KEY_NOT_FOUND;

	if (!is_about_whole_tree(c) && !is_missing) {
		done(&c->left_out);
		return;
	}
	c->outstanding = &c->left_out.scan.req;
	c->left_out.has_no_target = true;
	left_out_count(&c->left_out, c->store, is_empty, done);
}

/* Has the store said that its listing is incomplete? */
static bool explain_hidden(const struct cli_call *c)
{
	struct slice dir = c->key;

	if (slice_ends(dir, "/")) {
		dir.n--;
	}
	return explain_unreadable("store", c->store, dir);
}

int call_report_left_out(struct cli_call *c)
{
	int code = CLI_OK;

	out_flush(&c->out);
	if (c->has_explained || explain_hidden(c)) {
		code = CLI_DIFFERENT;
	}
	if (c->unreadable > 0) {
		code =
		    cli_complain(CLI_DIFFERENT,
				 "store %s: %" PRIu64
				 " %s not readable, nor is anything below; use "
				 "credentials with read access",
				 c->row->name, c->unreadable,
				 plural(c->unreadable, "key is", "keys are"));
	}
	if (c->left_out.names > 0) {
		code = cli_complain(CLI_DIFFERENT, "store %s: %s", c->row->name,
				    c->left_out.text);
	}
	return code;
}
