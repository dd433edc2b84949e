/* verify_result.c: prints the keys that differ as `diff` does, then the totals.
 */
#include "agent/cli/ctl/verify_result.h"

#include "agent/cli/status/status_members.h"
#include "agent/cli/summary.h"

/* A target may have millions of foreign keys. So many are named. */
#define FOREIGN_NAMED "100"

/* Keys that a comparison does not list, because the route knows why they
 * differ. Those that the settings or a person have accepted do not fail the
 * command. */
static const struct {
	const char *member, *text;
	bool fails;
} unlisted[] = {
    {"held_keys",
     "missing at the source, with the delete held (status --list held)", true},
    {"quarantine", "not copied (status --list quarantine)", true},
    {"left_out", "left out by the source's URI", true},
    {"yielded", "where the target wins", false},
    {"left_alone", "left unequal at the cutover", false},
    /* This comes last, because the names follow it. */
    {"foreign", "only at the target (status --list foreign)", false},
};

static uint64_t count_differences(const json_t *route)
{
	const json_t *v = json_object_get(route, "verify");
	uint64_t n =
	    number(v, "missing") + number(v, "extra") + number(v, "changed");

	for (size_t i = 0; i < KV_COUNT(unlisted); i++) {
		if (unlisted[i].fails) {
			n += number(route, unlisted[i].member);
		}
	}
	return n;
}

static const char *why_incomplete(const json_t *route)
{
	return text(route, "unlisted_reason");
}

static void print_page(struct out *o, const json_t *page)
{
	const json_t *entries = json_object_get(page, "entries");

	for (size_t i = 0; i < json_array_size(entries); i++) {
		const json_t *entry = json_array_get(entries, i);

		out_text(o, "%s ", word(entry, "kind"));
		print_key_of(o, entry);
		out_text(o, "\n");
	}
}

static int print_keys(struct admin_client *c, const char *name, struct out *o,
		      struct kv_err *err)
{
	json_t *page = NULL;
	int status;

	do {
		char *path = admin_with(admin_route_path(name, "differences"),
					"limit", slice_str("1000"));

		if (page != NULL) {
			path = admin_with(path, "after",
					  slice_str(word(page, "next")));
		}
		json_decref(page);
		page = NULL;
		status = admin_client_get(c, path, &page, err);
		kv_free(path);
		print_page(o, page);
	} while (text(page, "next") != NULL && out_ok(o));
	json_decref(page);
	return status;
}

static void print_totals(struct out *o, const json_t *route)
{
	uint64_t compared = number(json_object_get(route, "verify"), "keys");
	uint64_t differ = count_differences(route);
	char keys[SUMMARY_MAX];

	out_text(o, "%s: compared %s; ", word(route, "name"),
		 summary_count(keys, sizeof keys, compared, "key", "keys"));
	if (differ > 0) {
		out_text(o, "%s.\n",
			 summary_count(keys, sizeof keys, differ, "differs",
				       "differ"));
	} else if (why_incomplete(route) != NULL) {
		out_text(o, "%s.\n", why_incomplete(route));
	} else if (compared == 0) {
		out_text(o, "check the prefixes and filters.\n");
	} else {
		out_text(o, "no differences.\n");
	}
	for (size_t i = 0; i < KV_COUNT(unlisted); i++) {
		uint64_t n = number(route, unlisted[i].member);

		if (n > 0) {
			out_text(
			    o, "  %s %s %s\n",
			    unlisted[i].fails ? "including" : "not counting",
			    summary_count(keys, sizeof keys, n, "key", "keys"),
			    unlisted[i].text);
		}
	}
}

/* Adds the first foreign keys to the route's status. */
static void add_first_foreign(struct admin_client *c, json_t *route)
{
	json_t *first = json_add_array(route, "first_foreign");
	json_t *page = NULL;
	struct kv_err err = {0};
	char *path;

	if (number(route, "foreign") == 0) {
		return;
	}
	path = admin_with(admin_route_path(word(route, "name"), "foreign"),
			  "limit", slice_str(FOREIGN_NAMED));
	if (admin_client_get(c, path, &page, &err) == KV_OK) {
		json_array_extend(first, json_object_get(page, "entries"));
	} else {
		(void)cli_complain(CLI_OK, "cannot list the foreign keys: %s",
				   err.text);
	}
	json_decref(page);
	kv_free(path);
}

static void print_first_foreign(struct out *o, const json_t *route)
{
	const json_t *first = json_object_get(route, "first_foreign");
	size_t n = json_array_size(first);
	char more[SUMMARY_MAX];

	for (size_t i = 0; i < n; i++) {
		out_text(o, "    foreign ");
		print_key_of(o, json_array_get(first, i));
		out_text(o, "\n");
	}
	if (n > 0 && number(route, "foreign") > n) {
		out_text(o, "    and %s\n",
			 summary_count(more, sizeof more,
				       number(route, "foreign") - n, "more",
				       "more"));
	}
}

int verify_result_show(struct admin_client *c, json_t *route, bool json,
		       struct out *o)
{
	bool is_equal =
	    count_differences(route) == 0 && why_incomplete(route) == NULL;
	int code = is_equal ? CLI_OK : CLI_DIFFERENT;
	struct kv_err err = {0};

	add_first_foreign(c, route);
	if (json) {
		out_json(o, json_incref(route));
		return code;
	}
	if (code == CLI_DIFFERENT &&
	    print_keys(c, word(route, "name"), o, &err) != KV_OK) {
		(void)cli_complain(code, "cannot list the keys: %s", err.text);
	}
	print_totals(o, route);
	print_first_foreign(o, route);
	return code;
}
