/* run.h: the state of `kvmirror run`. cmd_run.c starts and stops the agent,
 * and run_conf.c applies the configuration file to it. */
#ifndef KV_CLI_RUN_H
#define KV_CLI_RUN_H

#include "agent/admin/endpoint.h"
#include "agent/cli/announce.h"
#include "agent/cli/cli.h"
#include "agent/cli/edits/ledgers.h"
#include "agent/cli/service.h"
#include "agent/process/host.h"
#include "store/base/hash.h"

struct run {
	const struct cli *cli;
	struct cli_args *args;
	char *state_path;
	struct ledgers ledgers;
	struct host host;
	struct endpoint *endpoint;
	struct conf_listen admin, health; /* at the start */
	struct conf *conf; /* loaded at the start; the agent has its routes */
	bool stopping;
	struct announce announce;
	struct service service;
	size_t leaving;	    /* routes that a reload is closing */
	struct step *steps; /* of that reload, which then starts the others */
	size_t n_steps;
	bool reload_again;   /* SIGHUP came during a reload */
	struct kv_hash file; /* of the text that was accepted last */
	json_t *answer;	     /* during `ctl reload`; else NULL */
};

/* ---- steps of both the start and a reload */

/* All zeros if the file cannot be read. A pipe is left to the parser. */
struct kv_hash run_hash_file(const char *path);
/* Call this before the agent takes the routes of `conf`. */
int run_check_earlier_sync(const struct run *run, const struct conf *conf,
			   struct kv_err *err);
int run_add_route(struct run *run, struct conf_route *conf,
		  struct agent_route **out, struct kv_err *err);

/* ---- what starts a reload; `ctx` is the struct run */

/* SIGHUP */
void run_reload_asked_cb(struct agent *a, void *ctx);
/* --watch */
void run_file_changed_cb(void *ctx);
/* `ctl reload` */
int run_reload_cb(void *ctx, json_t *answer, struct kv_err *err);

#endif /* KV_CLI_RUN_H */
