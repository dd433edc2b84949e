/* conf.h: reads a configuration file (YAML) into plain structs. URIs are only
 * text here: nothing in conf/ knows a kind of store.
 *
 *   state: /var/lib/kvmirror/state.db
 *   log: {level: info, format: json}
 *   routes:
 *     - name: app
 *       source: etcd://a1:2379,a2:2379/app
 *       target: etcd://b1:2379/app
 *       conflict: source-wins
 *       exclude: ["/scratch-?"]
 */
#ifndef KV_CONF_H
#define KV_CONF_H

#include "conf/listen.h"
#include "store/base/log.h"
#include "store/base/status.h"

/* The longest value that a configuration file may contain, in bytes. */
#define CONF_TEXT_MAX 65536

/* Where kvmirror keeps its own records in a store. */
#define CONF_META_DEFAULT "/.kvmirror"
#define CONF_META_MAX 200

enum conf_conflict { CONF_SOURCE_WINS, CONF_TARGET_WINS, CONF_STOP };
enum conf_delete { CONF_DELETE_OWNED, CONF_DELETE_NEVER, CONF_DELETE_ALL };
enum conf_escape { CONF_ESCAPE_NONE, CONF_ESCAPE_PERCENT };
enum conf_drift { CONF_DRIFT_REPAIR, CONF_DRIFT_KEEP };
/* A source that went back or was replaced: left to a person, or copied. */
enum conf_rollback {
	CONF_ROLLBACK_HOLD,
	CONF_ROLLBACK_FOLLOW,
	CONF_ROLLBACK_STRICT /* holds, and also doubts a first copy */
};
/* A key with a lease or session at the source: its copy expires too, is a plain
 * key, or is not made. */
enum conf_leases { CONF_LEASES_KEEP, CONF_LEASES_DROP, CONF_LEASES_SKIP };
/* Counters of sequential names: see agent/context/env_counters.h. */
enum conf_counters {
	CONF_COUNTERS_AUTO, /* KEEP, if the source has counters */
	CONF_COUNTERS_KEEP, /* those of the source, within a budget */
	CONF_COUNTERS_ALL,  /* the same without a budget */
	CONF_COUNTERS_DROP,
	CONF_COUNTERS_NAMES /* above the names at the target */
};
/* The value at the prefix itself: see agent/rules/prefix_value.h. */
enum conf_prefix_value {
	CONF_PREFIX_VALUE_AUTO,
	CONF_PREFIX_VALUE_SKIP,
	CONF_PREFIX_VALUE_COPY
};
#define CONF_LEASE_TTL 60 /* seconds */
#define CONF_LEASE_TTL_MIN 5
#define CONF_LEASE_TTL_MAX 86400
#define CONF_MAX_BYTES_MAX ((uint64_t)1 << 50)
#define CONF_MAX_WRITES_MAX UINT64_C(1000000000)
/* Which writes max_writes and max_bytes bound: those of first copies and other
 * reconciles, or those of the changes that follow, too. */
enum conf_limit { CONF_LIMIT_RECONCILE, CONF_LIMIT_ALL };
/* Does a single pass accept a source that has never had a key? */
enum conf_allow_empty { CONF_ALLOW_EMPTY_NO, CONF_ALLOW_EMPTY_YES };
/* verify: repair */
enum conf_repair { CONF_REPAIR_NO, CONF_REPAIR_YES };
#define CONF_VERIFY_RATE 2000
#define CONF_VERIFY_EVERY_MIN_MS 1000
#define CONF_VERIFY_EVERY_MAX_MS (UINT64_C(366) * 24 * 3600 * 1000)
#define CONF_KEEP_MS (UINT64_C(30) * 24 * 3600 * 1000)
#define CONF_KEEP_MIN_MS 1000
#define CONF_KEEP_MAX_MS (UINT64_C(3650) * 24 * 3600 * 1000)
#define CONF_KEEP_OFF UINT64_MAX
#define CONF_HA_TTL_MS 15000
#define CONF_HA_TTL_MIN_MS 2000
#define CONF_HA_TTL_MAX_MS 600000
#define CONF_HA_PRIORITY_MAX 1000000
/* The applications have moved to the target, says the file: see
 * agent_check_cut(). */
enum conf_cut { CONF_CUT_NO, CONF_CUT_YES };
/* For two routes in opposite directions: which side wins when both changed a
 * key. FIRST is the source of the route that is first in the file. */
enum conf_prefer { CONF_PREFER_FIRST, CONF_PREFER_SOURCE, CONF_PREFER_TARGET };

/* max_delete: how many keys may be missing at the source before their deletes
 * are held: the default rule (more than 50 and more than 20 %), N keys, or P %.
 * 100 % never holds. */
struct conf_max_delete {
	enum { CONF_FUSE_DEFAULT, CONF_FUSE_COUNT, CONF_FUSE_PERCENT } kind;
	uint64_t n;
};

/* The most bytes in a route's name: requests to the agent must hold it. */
#define CONF_NAME_MAX 1000
/* The size of a buffer for any name, also that of a reverse route. */
#define CONF_NAME_SIZE (CONF_NAME_MAX + sizeof "-back")

/* The variables that choose the tree at one end of a route. Those in a password
 * or a similar option do not count. */
struct conf_variables {
	bool is_used;
	char not_in_state[64]; /* those that `state` lacks: "${A} and ${B}" */
};

/* One route, from the file or from the command line of `sync`. The table in
 * settings.c describes each setting. */
struct conf_route {
	char *name;
	char *source; /* URIs */
	char *target;
	enum conf_conflict conflict;
	enum conf_delete delete_policy;
	bool has_delete; /* that was chosen, and is not merely the default */
	struct conf_max_delete max_delete;
	enum conf_allow_empty allow_empty;
	char **include; /* globs; without any, all keys are copied */
	size_t n_include;
	char **exclude;
	size_t n_exclude;
	/* No setting: `exclude` is the list of a mark, whose patterns cover
	 * only the keys that they match. */
	bool has_exact_excludes;
	uint64_t max_writes; /* keys a second; 0: no limit */
	uint64_t max_bytes;  /* a second; 0: no limit */
	enum conf_limit limit;
	/* Comparisons of both stores while the route follows. */
	uint64_t verify_every_ms; /* 0: only when a person asks for one */
	uint64_t verify_rate;	  /* keys a second; 0: the default */
	enum conf_repair verify_repair;
	enum conf_escape escape;
	enum conf_drift drift;
	enum conf_rollback rollback;
	uint64_t keep_replaced; /* see conf_keep_ms; 0: the default */
	enum conf_leases leases;
	unsigned lease_ttl; /* seconds; 0: the default */
	enum conf_prefix_value prefix_value;
	enum conf_counters counters;
	enum conf_prefer prefer;
	enum conf_cut cut;
	char *meta_prefix;   /* NULL: CONF_META_DEFAULT */
	uint32_t ha_ttl_ms;  /* from the file's top-level `ha`; 0: off */
	int32_t ha_priority; /* likewise; a running route takes a change over */
	/* Not a setting; see marks_hide(). For the source and the target: 0 if
	 * its tree does not contain that meta prefix, else 1 + the length of
	 * the tree's prefix. */
	struct {
		uint8_t own, usual;
	} meta_at[2];
	unsigned line;	  /* where it begins in the file; 0: command line */
	bool has_mistake; /* see conf_check */
	bool way_back;	  /* not a setting: made by conf_route_reverse */
	struct conf_variables variables[2]; /* of the source and the target */
	/* Not a setting: `sync` or `diff` of two URIs, without --follow. */
	bool is_once;
	/* Not a setting: `sync -c` makes one pass over the route, by the rules
	 * of `run`. */
	bool is_file_pass;
	/* Not a setting: a route of the file has the opposite kinds of store.
	 */
	bool may_be_paired;
};

/* Are its settings keys in a file, and not options? Advice has to spell them
 * accordingly. */
static inline bool conf_is_from_file(const struct conf_route *r)
{
	return r->line != 0;
}

/* Does the route wait for a person if its source goes back? */
static inline bool conf_holds_rollback(const struct conf_route *r)
{
	return r->rollback != CONF_ROLLBACK_FOLLOW;
}

/* How long the route keeps the values that it has replaced; 0: it saves none.
 */
static inline uint64_t conf_keep_ms(const struct conf_route *r)
{
	if (r->keep_replaced == CONF_KEEP_OFF) {
		return 0;
	}
	return r->keep_replaced == 0 ? CONF_KEEP_MS : r->keep_replaced;
}

struct conf {
	char *state; /* path of the state file; NULL: not given */
	unsigned state_line;
	struct conf_route *routes;
	size_t n_routes;
	enum log_level log_level;
	enum log_format log_format; /* valid when log_format_given */
	bool log_level_given;
	bool log_format_given;
	struct conf_listen admin;
	struct conf_listen health;
	bool listen_has_mistake; /* in `admin` or `health`: see conf_check */
	const char **expanded;	 /* values in the environment: see conf_hide */
	size_t n_expanded, cap_expanded;
};

/* The first 1,000 different mistakes in a file, in the order of their lines. */
struct conf_mistakes {
	const char *path; /* of the file */
	struct kv_err *errs;
	size_t n;
	size_t cap;
	/* Collects what is valid, but probably not meant. May be NULL. */
	struct conf_mistakes *warnings;
};

/* Reads and checks a configuration file. The caller frees *out with conf_free.
 * Errors: KV_BAD_ARGUMENT for wrong contents, with the text "FILE:LINE: what
 * was found, what was expected"; KV_KEY_NOT_FOUND, KV_DENIED or KV_BROKEN when
 * the file cannot be read; KV_NO_MEMORY from libyaml.
 *
 * Unless `all` is NULL, it goes on after a mistake and adds each one to `all`.
 * *out then has no value where the mistake is, and the route has `has_mistake`.
 * An error is returned where nothing behind it can be checked: the file is not
 * YAML, or exceeds a limit. */
int conf_check(const char *path, struct conf_mistakes *all, struct conf **out,
	       struct kv_err *err) KV_MUSTCHECK;
void conf_free(struct conf *c);
/* The same for a command that opens no store. A setting other than `state` may
 * use a variable that is not set. It is left out, and a URI becomes "unset:".
 */
int conf_load_lenient(const char *path, struct conf **out,
		      struct kv_err *err) KV_MUSTCHECK;
/* Masks the values of the file's variables in an error: one may be a secret. */
void conf_hide(const struct conf *c, struct kv_err *err);

/* For checks that go on after a mistake: adds the error, if `status` is one, to
 * `all` and returns KV_OK. Returns `status` if `all` is NULL, and KV_NO_MEMORY.
 */
int conf_mistake(struct conf_mistakes *all, int status,
		 struct kv_err *err) KV_MUSTCHECK;
void conf_mistakes_clear(struct conf_mistakes *all);
/* Takes the routes out that have a mistake. */
void conf_drop_mistaken(struct conf *c);

/* The route of that name; NULL: there is none. */
const struct conf_route *conf_find_route(const struct conf *c,
					 const char *name);
/* The route whose reverse route has this name, or NULL. */
const struct conf_route *conf_find_reversed(const struct conf *c,
					    const char *name);
/* Adds the route NAME-back, see conf_route_reverse. There must be a route NAME.
 * KV_BAD_ARGUMENT: another route has the name. */
int conf_add_way_back(struct conf *c, const char *name,
		      struct kv_err *err) KV_MUSTCHECK;

/* Reads only the setting `state` of a file that may have mistakes elsewhere: an
 * agent goes on when its file was spoiled, and must be found then, too. *out is
 * NULL if the file has no such setting. The caller frees it. */
int conf_find_state(const char *path, char **out,
		    struct kv_err *err) KV_MUSTCHECK;

/* conf_route_init sets all defaults; the strings are NULL. conf_route_clear
 * frees the members and sets the defaults again. */
void conf_route_init(struct conf_route *r);
void conf_route_clear(struct conf_route *r);

/* Sets *out, which must be empty, to a copy of a route. */
void conf_route_copy(const struct conf_route *r, struct conf_route *out);
/* The same with source and target exchanged. Its name is NAME-back. Its source
 * wins conflicts unless they stop the route, and it never deletes what others
 * wrote at its target. */
void conf_route_reverse(const struct conf_route *r, struct conf_route *out);

/* Are all settings of two routes equal? Leaves out the line in the file, and
 * settings that a running route takes over (CONF_LIVE). */
bool conf_route_eq(const struct conf_route *a, const struct conf_route *b);
/* The settings that differ from their defaults, for comparing the agents of
 * `ha`: without the name, the URIs and the priority. Free it with kv_free(). */
char *conf_route_describe(const struct conf_route *r) KV_MUSTCHECK;

/* Takes those settings over from `fresh` into `r`, if they are not as in
 * `file`, which has what the file said before. What a person has changed by
 * command therefore stays until the file says something else. Returns whether
 * anything changed. */
bool conf_route_take_live(struct conf_route *r, struct conf_route *file,
			  const struct conf_route *fresh);

/* Sets one setting of a route from its text, for the file and for the command
 * line. `name` may be written "max-delete" or "max_delete". include and exclude
 * append a glob. The text of KV_BAD_ARGUMENT begins with the name and says what
 * the setting takes. */
int conf_route_set(struct conf_route *r, const char *name, const char *text,
		   struct kv_err *err) KV_MUSTCHECK;

/* Parse the words of the file's `log`: "debug", "info" ...; "text", "json". */
int conf_log_level(const char *text, enum log_level *out,
		   struct kv_err *err) KV_MUSTCHECK;
int conf_log_format(const char *text, enum log_format *out,
		    struct kv_err *err) KV_MUSTCHECK;

/* The words that stand for the values in a file. */
const char *conf_conflict_name(enum conf_conflict c);
const char *conf_delete_name(enum conf_delete d);
const char *conf_escape_name(enum conf_escape e);
const char *conf_drift_name(enum conf_drift d);
const char *conf_limit_name(enum conf_limit l);
const char *conf_prefer_name(enum conf_prefer p);

#endif /* KV_CONF_H */
