/* listen.h: who may ask a running agent over HTTP, and where: the sections
 * `admin` and `health` of a configuration file, and the options of `run` that
 * override them.
 *
 *   admin: {listen: "127.0.0.1:24081", token_file: /etc/kvmirror/token}
 *   health: {listen: "[::]:24080"}
 */
#ifndef KV_CONF_LISTEN_H
#define KV_CONF_LISTEN_H

#include <sys/socket.h>

#include "store/base/status.h"

/* One section. A member that was not given is NULL. `health` has only listen,
 * cert_file and key_file. */
struct conf_listen {
	char *socket; /* a path, or "none" */
	char *listen; /* ADDRESS:PORT */
	char *token_file;
	char *cert_file;
	char *key_file;
	char *client_ca_file;
	char **hosts;
	size_t n_hosts;
	unsigned line; /* where it begins in the file; 0: not there */
};

/* A setting of a section. */
struct conf_listen_row {
	const char *key; /* NULL: end of the table */
	size_t offset;	 /* of the char * in struct conf_listen */
	bool health;	 /* `health` has it, too */
};
extern const struct conf_listen_row conf_listen_rows[];
#define CONF_LISTEN_MAX 8

/* Sets one setting; "hosts" appends a name. The text of KV_BAD_ARGUMENT begins
 * with the name of the setting and says what it takes. */
int conf_listen_set(struct conf_listen *l, const char *name, const char *text,
		    struct kv_err *err) KV_MUSTCHECK;

/* Checks the settings together, when those of the file and of the command line
 * are known. KV_BAD_ARGUMENT; *line is then that of the wrong section. */
int conf_listen_check(const struct conf_listen *admin,
		      const struct conf_listen *health, unsigned *line,
		      struct kv_err *err) KV_MUSTCHECK;

void conf_listen_copy(const struct conf_listen *from, struct conf_listen *to);
/* Are the settings equal? The line does not count. */
bool conf_listen_eq(const struct conf_listen *a, const struct conf_listen *b);
void conf_listen_clear(struct conf_listen *l);

/* Parses ADDRESS:PORT, [ADDRESS]:PORT or localhost:PORT. False: it is none. */
bool conf_address(const char *text, struct sockaddr_storage *out, socklen_t *n);
/* Is it [::], which covers every address of both families? */
bool conf_is_dual_stack(const struct sockaddr_storage *address);

#endif /* KV_CONF_LISTEN_H */
