/* checkpoint_json.c: a checkpoint as a JSON object, for the state file and the
 * journal. Members that are 0 are left out, and a reader ignores names that it
 * does not know. A number of 64 bits is written as the signed one with the same
 * bits, because JSON libraries have no other. The identities are not in it, as
 * they need not be UTF-8. */
#include <jansson.h>
#include <stdio.h>

#include "state/state_int.h"

#define EXAMPLE "dropped_example"

struct member {
	const char *name;
	size_t offset, size; /* a bool, or a number of 32 or 64 bits */
};

#define MEMBER(name, path)                              \
	{name, offsetof(struct state_checkpoint, path), \
	 sizeof((struct state_checkpoint){0}).path}

/* The names are stored: never change one, or give it another meaning. */
static const struct member members[] = {
    MEMBER("index", index),
    MEMBER("complete", complete),
    MEMBER("exact", exact),
    MEMBER("settings_pass", is_settings_pass),
    MEMBER("replaces_replay", replaces_replay),
    MEMBER("lacks_leased", lacks_leased),
    MEMBER("has_former_filters", has_former_filters),
    MEMBER("widened_at", widened_at),
    MEMBER("met_before", counters.met_before),
    MEMBER("source_history", source.history),
    MEMBER("source_address", source.address),
    MEMBER("source_index", source_index),
    MEMBER("source_run", source_run),
    MEMBER("former_source", former[0][0]),
    MEMBER("earlier_source", former[0][1]),
    MEMBER("target_history", target.history),
    MEMBER("target_only_lacks", target_only_lacks),
    MEMBER("target_address", target.address),
    MEMBER("target_index", target_index),
    MEMBER("former_target", former[1][0]),
    MEMBER("earlier_target", former[1][1]),
#define X(name, help) MEMBER(#name, counters.name),
    STATE_COUNTER_MAP(X)
#undef X
	MEMBER("fuse_since_ms", fuse.since_ms),
    MEMBER("fuse_0", fuse.deletes),
    MEMBER("fuse_1", fuse.older[0]),
    MEMBER("fuse_2", fuse.older[1]),
    MEMBER("fuse_3", fuse.older[2]),
    MEMBER("fuse_4", fuse.older[3]),
    MEMBER("fuse_5", fuse.older[4]),
    MEMBER("fuse_6", fuse.older[5]),
    MEMBER("peak_0", fuse.peaks[0]),
    MEMBER("peak_1", fuse.peaks[1]),
    MEMBER("peak_2", fuse.peaks[2]),
    MEMBER("peak_3", fuse.peaks[3]),
    MEMBER("peak_4", fuse.peaks[4]),
    MEMBER("peak_5", fuse.peaks[5]),
    MEMBER("peak_6", fuse.peaks[6]),
    MEMBER("hold_reconciling", hold.reconciling),
    MEMBER("hold_keys", hold.keys),
    MEMBER("hold_replaced", hold.replaced),
    MEMBER("hold_cause", hold.cause),
    MEMBER("hold_needs_count", hold.needs_count),
    MEMBER("hold_needs_percent", hold.needs_percent),
    MEMBER("hold_began_ms", hold.began_ms),
    MEMBER("hold_saved", hold.saved),
    MEMBER("hold_lost_ledger", hold.lost_ledger),
    MEMBER("replaced_values", replaced.values),
    MEMBER("replaced_file_ms", replaced.file_ms),
    MEMBER("replaced_file_is_routine", replaced.file_is_routine),
    MEMBER("replaced_file_values", replaced.file_values),
    MEMBER("replaced_rollback_ms", replaced.rollback_ms),
    MEMBER("replaced_rollback_from_ms", replaced.rollback_from_ms),
    MEMBER("logged_serial", replaced.logged.serial),
    MEMBER("logged_ms", replaced.logged.time_ms),
    MEMBER("doubt_known", doubt.known),
    MEMBER("doubt_cause", doubt.cause),
    MEMBER("doubt_hold", doubt.hold),
    MEMBER("doubt_overwrites", doubt.overwrites),
    MEMBER("doubt_deletes", doubt.deletes),
    MEMBER("doubt_target_lacks", doubt.target_lacks),
    MEMBER("doubt_released", doubt.released),
    MEMBER("doubt_mark", doubt.mark),
    MEMBER("doubt_mark_ms", doubt.mark_ms),
    MEMBER("doubt_mark_is_record", doubt.mark_is_record),
    MEMBER("doubt_accepted_mark", doubt.accepted_mark),
    MEMBER("doubt_accepted_mark_ms", doubt.accepted_mark_ms),
    MEMBER("doubt_forgotten", doubt.forgotten),
    MEMBER("doubt_source", doubt.source),
    MEMBER("doubt_source_index", doubt.source_index),
    MEMBER("doubt_accepted_source", doubt.accepted_source),
    MEMBER("dropped_counted", dropped.counted),
    MEMBER("dropped", dropped.n),
    MEMBER("dropped_more", dropped.at_least),
    MEMBER("dropped_attr", dropped.attr),
    MEMBER("prefix_acl", acls.prefix.hash),
    MEMBER("prefix_acl_source", acls.prefix.source),
    MEMBER("prefix_acl_target", acls.prefix.target),
    MEMBER("parent_acls", acls.parents),
    MEMBER("lacks_acls", acls.are_lacking),
    MEMBER("was_wiped", acls.was_wiped),
    MEMBER("copied_until", acls.copied_until),
    MEMBER("witness_0", witnesses[0].key),
    MEMBER("witness_0_index", witnesses[0].index),
    MEMBER("witness_0_counter", witnesses[0].counter),
    MEMBER("witness_1", witnesses[1].key),
    MEMBER("witness_1_index", witnesses[1].index),
    MEMBER("witness_1_counter", witnesses[1].counter),
    MEMBER("witness_2", witnesses[2].key),
    MEMBER("witness_2_index", witnesses[2].index),
    MEMBER("witness_2_counter", witnesses[2].counter),
    MEMBER("witness_3", witnesses[3].key),
    MEMBER("witness_3_index", witnesses[3].index),
    MEMBER("witness_3_counter", witnesses[3].counter),
};

/* A name has up to 26 bytes, a number 20, and an escape doubles a byte. */
static_assert(CHECKPOINT_JSON_MAX > (KV_COUNT(members) + 1) * (26 + 20 + 4) +
					(size_t)2 * SLICE_PRINT_MAX,
	      "a checkpoint fits");

static uint64_t get(const struct state_checkpoint *cp, const struct member *m)
{
	const void *p = (const char *)cp + m->offset;

	if (m->size == sizeof(bool)) {
		return *(const bool *)p;
	}
	return m->size == sizeof(uint32_t) ? *(const uint32_t *)p
					   : *(const uint64_t *)p;
}

static void set(struct state_checkpoint *cp, const struct member *m,
		uint64_t value)
{
	void *p = (char *)cp + m->offset;

	if (m->size == sizeof(bool)) {
		*(bool *)p = value != 0;
	} else if (m->size == sizeof(uint32_t)) {
		*(uint32_t *)p = (uint32_t)value;
	} else {
		*(uint64_t *)p = value;
	}
}

/* Clears the members that mean nothing without another one. */
static struct state_checkpoint tidied(struct state_checkpoint cp)
{
	cp.exact = cp.exact && cp.complete;
	cp.is_settings_pass = cp.is_settings_pass && !cp.complete;
	cp.replaces_replay = cp.replaces_replay && cp.is_settings_pass;
	if (cp.dropped.n == 0) {
		cp.dropped =
		    (struct state_dropped){.counted = cp.dropped.counted};
	}
	return cp;
}

struct slice checkpoint_print(const struct state_checkpoint *cp,
			      char text[CHECKPOINT_JSON_MAX])
{
	struct state_checkpoint tidy = tidied(*cp);
	json_t *object = json_object();
	size_t n;

	for (size_t i = 0; i < KV_COUNT(members); i++) {
		const struct member *m = &members[i];
		uint64_t value = get(&tidy, m);

		if (value != 0) {
			(void)json_object_set_new_nocheck(
			    object, m->name,
			    m->size == sizeof(bool)
				? json_true()
				: json_integer((json_int_t)value));
		}
	}
	if (tidy.dropped.key[0] != '\0') {
		(void)json_object_set_new(object, EXAMPLE,
					  json_string(tidy.dropped.key));
	}
	n = json_dumpb(object, text, CHECKPOINT_JSON_MAX, JSON_COMPACT);
	json_decref(object);
	POST(IN(1, n, CHECKPOINT_JSON_MAX - 1));
	text[n] = '\0';
	return slice_of(text, n);
}

void checkpoint_set(struct state_checkpoint *cp, struct slice name,
		    uint64_t value)
{
	for (size_t i = 0; i < KV_COUNT(members); i++) {
		if (slice_eq(name, slice_str(members[i].name))) {
			set(cp, &members[i], value);
			return;
		}
	}
}

bool checkpoint_parse(struct slice text, struct state_checkpoint *cp)
{
	json_t *object = json_loadb((const char *)text.p, text.n, 0, NULL);
	const char *example =
	    json_string_value(json_object_get(object, EXAMPLE));
	bool is_object = json_is_object(object);

	for (size_t i = 0; i < KV_COUNT(members); i++) {
		const json_t *value = json_object_get(object, members[i].name);

		set(cp, &members[i],
		    json_is_true(value) ? 1
					: (uint64_t)json_integer_value(value));
	}
	(void)snprintf(cp->dropped.key, sizeof cp->dropped.key, "%s",
		       example == NULL ? "" : example);
	json_decref(object);
	return is_object;
}
