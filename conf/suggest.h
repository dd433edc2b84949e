/* suggest.h: the options that make a suggested command work as printed.
 *
 * A message asks for them where it is written:
 *
 *   "run kvmirror ctl resume %s%s", ROUTE_WORD(name), suggest_options()
 */
#ifndef KV_SUGGEST_H
#define KV_SUGGEST_H

#define SUGGEST_MAX 4096

/* The values of --admin, --token-file, -c and --state. Each may be NULL. */
struct suggest_agent {
	const char *admin, *token_file, *conf, *state;
};

/* Sets the agent for the whole process. Call it before threads start. */
void suggest_set(const struct suggest_agent *agent);
/* The same with absolute paths, for an agent's own messages, which are read in
 * other folders. `conf` may be NULL. */
void suggest_set_files(const char *conf, const char *state);

/* The options that select the agent, each after a blank: " -c app.yaml". */
const char *suggest_options(void);
/* The same for cutover and failover, which need -c to work without an agent. */
const char *suggest_switch_options(void);
/* The same for diff, which reads the configuration instead of asking an agent.
 * A client that has named none gets the agent's own path. */
const char *suggest_config_options(void);
/* Are the options for a switch -c, and at most --state? diff accepts those. */
bool suggest_names_only_files(void);

/* How many bytes of another error a message can quote, if it has `room` for
 * that and for `options`. For "%.*s". */
int suggest_room(int room, const char *options);

/* A command sends its own options in this HTTP header, with %XX, because the
 * agent's paths mean nothing on another machine. */
#define SUGGEST_HEADER "Kvmirror-Options"
/* It adds this header if suggest_names_only_files(). */
#define SUGGEST_FILES_HEADER "Kvmirror-Only-Files"

struct suggest_client {
	const char *options; /* NULL: there is no client, or it has sent none */
	bool names_only_files;
};

/* Makes this thread suggest a client's options while it answers that client.
 * The text is not copied. */
void suggest_for_client(struct suggest_client client);

#endif /* KV_SUGGEST_H */
