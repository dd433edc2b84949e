/* status_details.c: the lines that `status --verbose` adds to a route. */
#include "agent/cli/status/status_members.h"
#include "agent/cli/summary.h"
#include "store/base/text/duration.h"

static void print_own_lead(struct out *o, const json_t *r)
{
	const json_t *ha = json_object_get(r, "ha");

	if (strcmp(word(ha, "role"), "leader") == 0) {
		print_line(o, "  ", "This agent is the leader", ha, "leader");
	}
}

static void print_stray_servers(struct out *o, const json_t *r)
{
	const json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(r, "stray_servers"), i, entry)
	{
		if (text(entry, "server") != NULL) {
			out_text(o, "  Stray server at the %s: %s\n",
				 word(entry, "side"), word(entry, "server"));
		}
	}
}

/* The first line says it only while the target is primary. */
static void print_switch_back(struct out *o, const json_t *r)
{
	const json_t *primary = json_object_get(r, "primary");
	char when[TIME_TEXT_MAX];

	if (strcmp(word(primary, "side"), "source") == 0) {
		out_text(o, "  The source is primary since %s\n",
			 time_text(number(primary, "since_ms"), when));
	}
}

static void print_counts(struct out *o, const json_t *r)
{
	const json_t *counters = json_object_get(r, "counters");
	char leased[SUMMARY_MAX], puts[SUMMARY_MAX], conflicts[SUMMARY_MAX];

	if (number(r, "leased") > 0) {
		out_text(o, "  %s a lease or session\n",
			 summary_count(leased, sizeof leased,
				       number(r, "leased"), "key has",
				       "keys have"));
	}
	out_text(o,
		 "  So far: %s written, %" PRIu64 " deleted, %" PRIu64
		 " repaired; %s\n",
		 summary_count(puts, sizeof puts, number(counters, "puts"),
			       "key", "keys"),
		 number(counters, "deletes"), number(counters, "repaired"),
		 summary_count(conflicts, sizeof conflicts,
			       number(r, "conflicts"), "conflict",
			       "conflicts"));
}

/* An outage that goes on shows in the first line. */
static void print_outage(struct out *o, const json_t *outage)
{
	uint64_t since = number(outage, "since_ms");
	uint64_t ended = number(outage, "ended_ms");
	char when[TIME_TEXT_MAX], lasted[DURATION_TEXT_MAX], label[96];

	if (ended != 0) {
		(void)snprintf(label, sizeof label, "Last outage at %s, for %s",
			       time_text(since, when),
			       duration_about(lasted, sizeof lasted,
					      ended - KV_MIN(since, ended)));
		print_line(o, "  ", label, outage, "error");
	}
}

void status_print_details(struct out *o, const json_t *r)
{
	print_own_lead(o, r);
	print_stray_servers(o, r);
	print_switch_back(o, r);
	if (!is_phase(r, "CUT")) {
		print_counts(o, r);
		print_outage(o, json_object_get(r, "outage"));
	}
}
