/* status_table.c: the status of several routes at a terminal.
 *
 *   ROUTE  HEALTH          PHASE        LAG   KEYS  QUARANTINE
 *   db     needs a person  FAILED    17 min    300           0
 *     target: permission denied
 *   app    fine            FOLLOWING  0.4 s  48210           0
 */
#include <ctype.h>
#include <inttypes.h>

#include "agent/cli/status/status_int.h"
#include "store/base/text/duration.h"

/* A longer name shifts the rest of its own line only. */
#define NAME_WIDTH_MAX 40
#define COLUMNS "%*s  %-14s  %-12s  %11s  %9s  %10s\n"

/* The worst first. An older agent reports no health. */
static const struct {
	const char *name;
	const char *word;
} levels[] = {{"needs_person", "needs a person"},
	      {"degraded", "degraded"},
	      {"", "-"},
	      {"fine", "fine"}};

/* The number of characters in UTF-8 text. */
static int width_of(const char *text)
{
	int n = 0;

	for (; *text != '\0'; text++) {
		n += ((unsigned char)*text & 0xc0) != 0x80;
	}
	return n;
}

/* "-" if the member is null. */
static const char *count_text(const json_t *r, const char *name, char buf[24])
{
	(void)snprintf(buf, 24, "%" PRIu64, json_number_of(r, name));
	return json_is_integer(json_object_get(r, name)) ? buf : "-";
}

/* The text may be a server's: control characters become blanks. */
static void print_below(struct out *o, const char *label, const char *text)
{
	if (text[0] == '\0') {
		return;
	}
	out_text(o, "  %s", label);
	while (*text != '\0') {
		int n = 0;

		while (!iscntrl((unsigned char)text[n])) {
			n++;
		}
		out_text(o, "%.*s%s", n, text, text[n] == '\0' ? "" : " ");
		text += n + (text[n] != '\0');
	}
	out_text(o, "\n");
}

static void print_row(struct out *o, const json_t *r, const char *level,
		      int width)
{
	const char *name = json_text_of(r, "name");
	char lag[32] = "-", keys[24], quarantine[24];

	if (json_is_integer(json_object_get(r, "lag_ms"))) {
		(void)duration_about(lag, sizeof lag,
				     json_number_of(r, "lag_ms"));
	}
	out_text(o, "%s" COLUMNS, name, KV_MAX(width - width_of(name), 0), "",
		 level, status_shown_phase(r), lag, count_text(r, "keys", keys),
		 count_text(r, "quarantine", quarantine));
	if (strcmp(json_text_of(r, "phase"), "STANDBY") == 0) {
		status_print_leader(o, r);
	}
	print_below(o, "",
		    json_text_of(json_object_get(r, "health"), "reason"));
	print_below(o, "warning: ", json_text_of(r, "no_keys_reason"));
}

void status_print_table(struct out *o, const json_t *routes)
{
	const char *state = json_text_of(json_array_get(routes, 0), "state");
	int width = width_of("ROUTE");
	bool one_file = true;
	const json_t *r;
	size_t i;

	json_array_foreach(routes, i, r)
	{
		int n = width_of(json_text_of(r, "name"));

		width = KV_MAX(width, KV_MIN(n, NAME_WIDTH_MAX));
		one_file &= strcmp(json_text_of(r, "state"), state) == 0;
	}
	out_text(o, "ROUTE" COLUMNS, width - width_of("ROUTE"), "", "HEALTH",
		 "PHASE", "LAG", "KEYS", "QUARANTINE");
	for (size_t k = 0; k < KV_COUNT(levels); k++) {
		json_array_foreach(routes, i, r)
		{
			const json_t *health = json_object_get(r, "health");

			if (strcmp(json_text_of(health, "level"),
				   levels[k].name) != 0) {
				continue;
			}
			print_row(o, r, levels[k].word, width);
			if (!one_file) { /* names repeat: `sync` */
				print_below(
				    o, "source: ", json_text_of(r, "source"));
				print_below(
				    o, "target: ", json_text_of(r, "target"));
				print_below(
				    o, "state: ", json_text_of(r, "state"));
			}
		}
	}
	out_text(o, "Add a route's name%s to the command for its details.\n",
		 one_file ? "" : " and --state");
}
