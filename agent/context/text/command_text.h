/* command_text.h: the arguments of a command that a person can paste. Strings
 * that are returned are new. */
#ifndef KV_COMMAND_TEXT_H
#define KV_COMMAND_TEXT_H

#include "store/uri.h"

/* The text, in quotes if a shell needs them. */
char *command_word(const char *text) KV_MUSTCHECK;
/* The URI with an absolute path, so that it works in any directory. */
char *command_uri(const char *text) KV_MUSTCHECK;
char *command_without_option(const char *uri, const char *name) KV_MUSTCHECK;

/* Does the URI spell out this value for the option? */
bool command_option_is(const struct uri *u, const char *name,
		       const char *value);
/* The option that selects the URI's tree, such as "prefix=/app"; or "". */
char *command_prefix_option(const struct uri *u) KV_MUSTCHECK;
/* The option for the names that begin with `start`, which ends in a slash
 * unless `is_raw`. */
char *command_start_option(const char *start, bool is_raw) KV_MUSTCHECK;
/* The URI with such an option in place of its own. */
char *command_with_prefix(const struct uri *u, const char *option) KV_MUSTCHECK;

/* For a command that puts data without ACLs back into a ZooKeeper with a login.
 * An empty znode would keep the value out of one that overwrites nothing, so
 * that command has a warning of its own. */
#define COMMAND_LOSES_ACLS                                                   \
	"a deleted znode comes back with its parent's ACL or the open one, " \
	"so everybody may be able to read it"
#define COMMAND_ACL_WARNING                                               \
	COMMAND_LOSES_ACLS "; list the znodes with --dry-run, and first " \
			   "create the protected ones with their ACLs"
#define COMMAND_ACL_WARNING_FOR_MISSING                                     \
	COMMAND_LOSES_ACLS "; list the znodes with --dry-run, and protect " \
			   "them afterwards with setAcl, also in any mirror"

bool command_has_zookeeper_login(const struct uri *u);
/* The same for the text of a URI. */
bool command_uri_has_login(const char *uri);
/* Does the URI log in to ZooKeeper, and leave open which ACL a new znode gets?
 * Values that are put back there must not become readable by everybody. */
bool command_needs_inherited_acls(const char *uri);
/* command_uri() for a store that gets values back. */
char *command_uri_to_write(const char *text) KV_MUSTCHECK;
/* Does a command that gives this store values back need the warning above? */
bool command_loses_acls(const char *uri);

/* Is `inherit_acls` turned on? */
bool command_inherits_acls(const struct uri *u);

#endif /* KV_COMMAND_TEXT_H */
