/* status_members.h: reads and prints the members of the objects of `status`,
 * for the files that turn them into text. */
#ifndef KV_STATUS_MEMBERS_H
#define KV_STATUS_MEMBERS_H

#include <inttypes.h>

#include "agent/cli/status/status_int.h"
#include "store/base/text/time_text.h"

static inline uint64_t number(const json_t *object, const char *name)
{
	return json_number_of(object, name);
}

/* NULL: the member is null. */
static inline const char *text(const json_t *object, const char *name)
{
	return json_string_value(json_object_get(object, name));
}

/* The text of a member that every agent has. */
static inline const char *word(const json_t *object, const char *name)
{
	return text(object, name) == NULL ? "?" : text(object, name);
}

/* The text may be a server's: control characters become blanks. */
static inline void print_blanked(struct out *o, const char *p)
{
	while (*p != '\0') {
		size_t n = 0;

		while ((unsigned char)p[n] >= 0x20 && p[n] != 0x7f) {
			n++;
		}
		out_text(o, "%.*s", (int)n, p);
		p += n;
		if (*p != '\0') {
			out_text(o, " ");
			p++;
		}
	}
}

/* Prints "LABEL: TEXT" unless the member is null. */
static inline void print_line(struct out *o, const char *indent,
			      const char *label, const json_t *object,
			      const char *name)
{
	const char *p = text(object, name);

	if (p == NULL) {
		return;
	}
	out_text(o, "%s%s: ", indent, label);
	print_blanked(o, p);
	out_text(o, "\n");
}

static inline void print_key_of(struct out *o, const json_t *object)
{
	struct arena arena;

	arena_init(&arena);
	out_key(o, json_get_key(object, "key", &arena));
	arena_free(&arena);
}

/* At a standby, that of the leader. */
static inline const char *phase_of(const json_t *r)
{
	const char *leaders = text(json_object_get(r, "ha"), "phase");

	return leaders != NULL ? leaders : word(r, "phase");
}

static inline bool is_phase(const json_t *r, const char *phase)
{
	return strcmp(phase_of(r), phase) == 0;
}

static inline bool is_standby(const json_t *r)
{
	return strcmp(word(json_object_get(r, "ha"), "role"), "standby") == 0;
}

static inline const char *leader_of(const json_t *r)
{
	const char *leader = text(json_object_get(r, "ha"), "leader");

	return leader != NULL ? leader : "not known";
}

/* Has the route failed over, so that nothing is mirrored? */
static inline bool awaits_rejoin(const json_t *r)
{
	return is_phase(r, "CUT") &&
	       strcmp(word(json_object_get(r, "primary"), "way_back"),
		      "waiting") == 0;
}

/* Does it await the rejoin although there was no failover? */
static inline bool is_stopped_by_edit(const json_t *r)
{
	return strcmp(word(json_object_get(r, "advice"), "reason"),
		      "reverse_stopped") == 0;
}

static inline bool has_changed_old_store(const json_t *r)
{
	return number(json_object_get(r, "old_store"), "changed") > 0;
}

#endif /* KV_STATUS_MEMBERS_H */
