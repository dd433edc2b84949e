/* cutover_screen.h: a planned cutover as text. */
#ifndef KV_CLI_CUTOVER_SCREEN_H
#define KV_CLI_CUTOVER_SCREEN_H

#include "agent/cli/cli.h"
#include "agent/cli/out.h"

/* What has been shown. Fill it with zeros. */
struct cutover_screen {
	uint64_t look_ms; /* when the first step was first seen */
	bool has_explained_route, has_explained_look;
	uint64_t changing_ms; /* no line about writes comes before this time */
	char changing[SLICE_PRINT_MAX]; /* the key in the last such line */
};

/* In all of these, `c` is one route's cutover, as the HTTP API reports it. */

/* Says what a first step waits for, once it takes long. */
void screen_print_looking(struct cutover_screen *s, struct out *o,
			  const json_t *c, uint64_t now_ms);
void screen_print_looked(struct out *o, const struct cli_args *args,
			 const json_t *c);
/* `store` is the one whose writers have to stop. */
void screen_print_freeze(struct out *o, const struct cli_args *args,
			 const char *store);
/* Names a key that was written although the writers should have stopped. */
void screen_print_changing(struct cutover_screen *s, struct out *o,
			   const json_t *c, uint64_t now_ms);
/* The keys that differ, one on each line. */
void screen_print_different(struct out *o, const json_t *c);
void screen_print_switched(struct out *o, const struct cli_args *args,
			   const json_t *c);
/* The commands that can follow a success, for all routes together. */
void screen_print_next(struct out *o, const struct cli_args *args);

#endif /* KV_CLI_CUTOVER_SCREEN_H */
