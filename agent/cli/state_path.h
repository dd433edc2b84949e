/* state_path.h: the default path of a state file: below the user's XDG state
 * folder, with one file for each pair of source and target, and one for each
 * configuration file. */
#ifndef KV_STATE_PATH_H
#define KV_STATE_PATH_H

#include "store/store.h"

/* The configuration of the packaged service and of the container image. */
#define SERVICE_CONF "/etc/kvmirror/kvmirror.yaml"

/* The state files in the default folder, sorted by name. */
struct state_files {
	char *folder;
	char **paths;
	size_t n;
	int errnum; /* why the folder cannot be read; 0: it can */
};

/* KV_BAD_ARGUMENT: there is no default folder. Always free *f afterwards. */
int state_files_list(struct state_files *f, struct kv_err *err) KV_MUSTCHECK;
void state_files_free(struct state_files *f);

/* The path for one pair of source and target, which are URIs. Two URIs of the
 * same store give the same path: a relative SQLite path counts from the current
 * folder. The caller frees *out. */
int state_path_of_pair(const struct store_registry *registry,
		       const char *source, const char *target, char **out,
		       struct kv_err *err) KV_MUSTCHECK;
/* Is this one of struct state_files such a path? */
bool state_path_is_of_pair(const char *path);

/* The path that `state:` of a configuration file names. A relative one counts
 * from the current folder. If there is no such file, but one beside the
 * configuration file, it is that one: another folder must not make a route
 * begin anew. The caller frees the result. */
char *state_path_named(const char *conf_path, const char *state) KV_MUSTCHECK;

/* The path for a configuration file without `state:`. `seeks`: the caller looks
 * for an agent, so for SERVICE_CONF, the service's folder counts, too. The
 * caller frees *out. */
int state_path_of_conf(const char *conf_path, bool seeks, char **out,
		       struct kv_err *err) KV_MUSTCHECK;

/* A restore from a view has no state file. It names its saved files after this
 * path in the default folder. For kv_free; NULL: there is no such folder. */
char *state_path_of_restores(void) KV_MUSTCHECK;
/* Could files be created beside that path? Creates nothing. */
bool state_path_of_restores_is_writable(void);

#endif /* KV_STATE_PATH_H */
