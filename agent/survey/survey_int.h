/* survey_int.h: the inside of a survey, shared by survey.c (its routes, and the
 * life of a survey), round.c (asks the servers), memory.c (saves the strays)
 * and verdict.c (tells the roster). */
#ifndef KV_SURVEY_INT_H
#define KV_SURVEY_INT_H

#include "agent/survey/probe.h"

enum round_phase {
	ROUND_IDLE,
	ROUND_RECALL,
	ROUND_FIRST,
	ROUND_SECOND,
	ROUND_SAVE
};

enum memory_stage { MEMORY_UNREAD, MEMORY_READ, MEMORY_IN_USE };

struct survey_member {
	struct survey *survey;
	struct store *store; /* or NULL */
	struct probe *probe; /* or NULL */
	struct kv_err err;   /* why it has not answered */
	char *name;	     /* in the state file */
	bool is_saved;	     /* there, as a stray */
	bool is_named;	     /* by the last verdict, as a stray */
};

struct survey_round {
	enum round_phase phase;
	bool is_wanted;	   /* another round should begin */
	bool is_urgent;	   /* a connection waits for it */
	bool is_working;   /* `job` is at the worker */
	size_t references; /* that it has tried */
	/* The last reference has found that the servers differ, but not which
	 * are right. */
	bool is_undecided;
	bool is_confirming;	  /* the servers are asked a third time */
	enum agreement agreement; /* its result, in ROUND_SAVE */
	struct reference reference;
	uint64_t recalled_ms; /* when the reference last read the state */
	struct worker_job job;
	uint64_t asked_ms;    /* when the present question was sent */
	uint64_t answered_ms; /* when its first answer came; 0: none has */
	struct sched_task step;
	struct sched_timer timer;
};

struct survey {
	struct roster_judge judge;
	struct survey_home home;
	struct roster *roster; /* NULL: the survey has ended */
	struct uri *uri;       /* has the names of the servers */
	struct list ends;      /* the first one is the next reference */
	size_t n_ends;
	struct survey_round round;
	enum memory_stage memory;
	char *members_uri; /* with which their stores were opened; or NULL */
	/* These have an entry for each server. */
	size_t n;
	struct survey_member *members;
	struct agreement_server *servers;
	const char **strays; /* of roster_verdict */
};

/* ---- round.c ---- */

void round_init(struct survey *s);
void round_ask(struct survey *s, bool is_urgent);
/* Ends the survey, and frees it now or when its job is back. */
void round_end_survey(struct survey *s);

/* ---- memory.c. The functions with a state, which may be NULL, run on its
 * thread. ---- */

/* The name of a server in the state file, for kv_free(). */
char *memory_name(const struct uri *uri, size_t server) KV_MUSTCHECK;
/* Reads the saved strays, unless that was done before. */
void memory_load(struct survey *s, struct state *state);
/* Adds what memory_load() has read to the known strays. */
void memory_take(struct survey *s);
/* Do the known strays differ from the saved ones? */
bool memory_has_news(const struct survey *s);
void memory_save(struct survey *s, struct state *state);

/* ---- verdict.c ---- */

/* s->servers have been judged. */
void verdict_publish(struct survey *s, enum agreement agreement);

#endif /* KV_SURVEY_INT_H */
