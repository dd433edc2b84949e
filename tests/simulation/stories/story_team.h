/* story_team.h: for stories about which of several agents leads a route. */
#ifndef STORY_TEAM_H
#define STORY_TEAM_H

#include "story.h"

#define TTL (10 * SECONDS)
#define HA_WITH(more) "ha: {ttl: 10s, " more "}\n"
#define LEADS "This agent is the leader"

struct machine *host_c(void);

void start_with(struct machine *m, const char *conf);
void stop_agent(struct machine *m);
/* host_a leads, and host_b stands by. */
void begin_with_standby(const char *conf, const char *standby_conf);

/* These run `status`. */
const char *status_at(struct machine *m);
bool says(struct machine *m, const char *text);
void await_text(struct machine *m, const char *text, uint64_t limit_ms);
/* Waits until a route has that phase, at this agent or at its leader. */
void await_in_phase(struct machine *m, const char *phase, uint64_t limit_ms);
unsigned led_by(struct machine *m);

/* How often an agent has begun to lead a route. */
extern unsigned terms;
void count_terms_from_now(void);

#endif /* STORY_TEAM_H */
