/* settings.c: the table of settings, and functions that read one setting of a
 * route by its row. */
#include "conf/settings.h"

/* The words of the enums in conf.h, in the same order. */
static const char *const conflicts[] = {"source-wins", "target-wins", "stop",
					NULL};
static const char *const deletes[] = {"owned", "never", "all", NULL};
static const char *const escapes[] = {"none", "percent", NULL};
static const char *const drifts[] = {"repair", "keep", NULL};
static const char *const rollbacks[] = {"hold", "follow", "strict", NULL};
static const char *const leases[] = {"keep", "drop", "skip", NULL};
static const char *const prefix_values[] = {"auto", "skip", "copy", NULL};
static const char *const counters[] = {"auto", "keep",	"all",
				       "drop", "names", NULL};
static const char *const limits[] = {"reconcile", "all", NULL};
static const char *const no_yes[] = {"no", "yes", NULL};
static const char *const prefers[] = {"first", "source", "target", NULL};

#define AT(member) .offset = offsetof(struct conf_route, member)

/* The order is that of the help and of the text in the state file: a change of
 * it makes routes compare both sides again. */
/* clang-format off */
const struct conf_setting conf_settings[] = {
	{"name", NULL, CONF_TEXT, AT(name), .flags = CONF_REQUIRED},
	{"source", NULL, CONF_URI, AT(source), .flags = CONF_REQUIRED},
	{"target", NULL, CONF_URI, AT(target), .flags = CONF_REQUIRED},
	{"conflict", "conflict", CONF_CHOICE, AT(conflict), .words = conflicts,
	 .flags = CONF_RECONCILES, .arg = "POLICY",
	 .help = "what to do if another client wrote a different value at "
		 "the target: source-wins (default), target-wins or stop"},
	{"delete", "delete", CONF_CHOICE, AT(delete_policy), .words = deletes,
	 .flags = CONF_RECONCILES, .arg = "WHICH",
	 .help = "which target keys to delete if they are not in the source:"
		 " owned (those that kvmirror wrote; default), never or all"},
	{"max_delete", "max-delete", CONF_MAX_DELETE, AT(max_delete),
	 .arg = "N|P%",
	 .help = "hold deletes for your approval if more than N keys, or P% "
		 "of the keys, are missing from the source (default: more "
		 "than 50 keys and more than 20%; 100% never holds)"},
	{"allow_empty", "allow-empty", CONF_CHOICE, AT(allow_empty),
	 .words = no_yes, .flags = CONF_LIVE,
	 .help = "accept a source that has no keys and has never had any; the "
		 "limits on deletes still apply"},
	{"max_writes", "max-writes", CONF_KEY_RATE, AT(max_writes),
	 .flags = CONF_LIVE | CONF_SYNC_ONLY, .arg = "N",
	 .help = "write at most N keys per second to the target; see --limit"
		 " (default: no limit)"},
	{"max_bytes", "max-bytes", CONF_BYTE_RATE, AT(max_bytes),
	 .flags = CONF_LIVE | CONF_SYNC_ONLY, .arg = "N",
	 .help = "read and write at most N bytes per second, such as 500k, "
		 "2M or 1G; see --limit (default: no limit)"},
	{"limit", "limit", CONF_CHOICE, AT(limit), .words = limits,
	 .flags = CONF_LIVE | CONF_SYNC_ONLY, .arg = "WHAT",
	 .help = "what --max-writes and --max-bytes apply to: reconcile "
		 "(first copies and full comparisons; default) or all (live "
		 "changes too)"},
	{"every", NULL, CONF_TIME, AT(verify_every_ms), .flags = CONF_LIVE,
	 .in_verify = true},
	{"rate", NULL, CONF_KEY_RATE, AT(verify_rate), .flags = CONF_LIVE,
	 .in_verify = true},
	{"repair", NULL, CONF_CHOICE, AT(verify_repair), .words = no_yes,
	 .flags = CONF_LIVE, .in_verify = true},
	{"escape", "escape", CONF_CHOICE, AT(escape), .words = escapes,
	 .arg = "HOW",
	 .help = "how to write names that ZooKeeper does not allow: none (do"
		 " not copy them; default) or percent (encode them as %XX)"},
	{"drift", "drift", CONF_CHOICE, AT(drift), .words = drifts,
	 .flags = CONF_RECONCILES, .arg = "HOW",
	 .help = "what to do if a copied key was changed only at the target:"
		 " repair (treat it as a conflict; default) or keep"},
	{"rollback", "rollback", CONF_CHOICE, AT(rollback), .words = rollbacks,
	 .arg = "HOW",
	 .help = "what to do if the source went back or was replaced: hold "
		 "(write nothing until you decide; default), follow (copy it) or "
		 "strict (also hold a first copy over other data)"},
	{"keep_replaced", "keep-replaced", CONF_KEEP_TIME, AT(keep_replaced),
	 .flags = CONF_LIVE, .arg = "TIME",
	 .help = "how long to keep deleted values, and those saved before they "
		 "were overwritten (default 30d); off keeps none"},
	{"leases", "leases", CONF_CHOICE, AT(leases), .words = leases,
	 .flags = CONF_RECONCILES, .arg = "HOW",
	 .help = "how to copy keys that have a lease or session: keep (the "
		 "copies expire too; default), drop (as plain keys) or skip "
		 "(not at all)"},
	{"lease_ttl", "lease-ttl", CONF_LEASE_TIME, AT(lease_ttl),
	 .arg = "TIME",
	 .help = "how long the copies of locks and registrations remain while "
		 "kvmirror is down (default 60s)"},
	{"prefix_value", "prefix-value", CONF_CHOICE, AT(prefix_value),
	 .words = prefix_values, .flags = CONF_RECONCILES, .arg = "HOW",
	 .help = "what to do with the value of the prefix itself: auto "
		 "(copy it unless it is empty or there is an --include; "
		 "default), skip or copy (always)"},
	{"counters", "counters", CONF_CHOICE, AT(counters), .words = counters,
	 .flags = CONF_SYNC_ONLY, .arg = "HOW",
	 .help = "the counters of sequential znodes at the target: auto (keep, if "
		 "the source is a ZooKeeper or its backup; default), keep (continue "
		 "them, with up to 10,000,000 steps), all (whatever it costs), drop "
		 "(numbers may repeat) or names (continue above the copied names; "
		 "not with --follow)"},
	{"prefer", NULL, CONF_CHOICE, AT(prefer), .words = prefers},
	{"cut", NULL, CONF_CHOICE, AT(cut), .words = no_yes},
	{"meta_prefix", "meta-prefix", CONF_PREFIX, AT(meta_prefix),
	 .arg = "PREFIX",
	 .help = "where kvmirror keeps its own records in both stores, such as "
		 "which one is primary (default /.kvmirror)"},
	{"include", "include", CONF_GLOBS, AT(include),
	 .count = offsetof(struct conf_route, n_include),
	 .flags = CONF_RECONCILES, .arg = "GLOB",
	 .help = "include only matching keys; can be repeated; * does not "
		 "match '/', but ** does"},
	{"exclude", "exclude", CONF_GLOBS, AT(exclude),
	 .count = offsetof(struct conf_route, n_exclude),
	 .flags = CONF_RECONCILES, .arg = "GLOB",
	 .help = "exclude matching keys and the keys below them, even if they "
		 "match --include; can be repeated"},
	{0}
};
/* clang-format on */
static_assert(KV_COUNT(conf_settings) - 1 <= CONF_SETTINGS_MAX,
	      "CONF_SETTINGS_MAX is too small");

/* Is it the same name? "max-delete" equals "max_delete". */
static bool is_name(const char *name, const char *key)
{
	for (; *name != '\0' && *key != '\0'; name++, key++) {
		if (*name != *key && !(*name == '-' && *key == '_')) {
			return false;
		}
	}
	return *name == *key;
}

const struct conf_setting *conf_setting_find(const char *name)
{
	const struct conf_setting *s = conf_settings;

	while (s->key != NULL && !is_name(name, s->key)) {
		s++;
	}
	return s->key == NULL ? NULL : s;
}

/* Reads the enum of a CONF_CHOICE. Enums have the size of an unsigned. */
static unsigned choice(const struct conf_route *r, const struct conf_setting *s)
{
	unsigned i;

	PRE(s->kind == CONF_CHOICE);
	memcpy(&i, (const char *)r + s->offset, sizeof i);
	return i;
}

const char *conf_word(const struct conf_route *r, const struct conf_setting *s)
{
	return s->words[choice(r, s)];
}

char *const *conf_globs(const struct conf_route *r,
			const struct conf_setting *s, size_t *n)
{
	char **globs;

	PRE(s->kind == CONF_GLOBS);
	memcpy(&globs, (const char *)r + s->offset, sizeof(globs));
	memcpy(n, (const char *)r + s->count, sizeof *n);
	return globs;
}

const char *conf_conflict_name(enum conf_conflict c)
{
	return conflicts[c];
}

const char *conf_delete_name(enum conf_delete d)
{
	return deletes[d];
}

const char *conf_escape_name(enum conf_escape e)
{
	return escapes[e];
}

const char *conf_drift_name(enum conf_drift d)
{
	return drifts[d];
}

const char *conf_limit_name(enum conf_limit l)
{
	return limits[l];
}

const char *conf_prefer_name(enum conf_prefer p)
{
	return prefers[p];
}
