/* interrupt.c: signals to a command that waits for a switch at an agent. */
#include "agent/cli/switch/interrupt.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/cli/errors.h"
#include "conf/suggest.h"

static volatile sig_atomic_t interrupted;
static char last_words[SUGGEST_MAX + 128]; /* for the second signal */

/* The first signal asks the agent to cancel. An agent that does not answer must
 * not hold the user: the second signal ends the command. */
static void on_signal(int signum)
{
	if (interrupted != 0) {
		(void)!write(STDERR_FILENO, last_words, strlen(last_words));
		_exit(CLI_FAILED);
	}
	interrupted = signum;
}

/* A lost terminal cancels, too. It may send its signal twice. */
static void on_hangup(int signum)
{
	interrupted = signum;
}

void interrupt_catch(const char *command)
{
	const struct sigaction action = {.sa_handler = on_signal};
	const struct sigaction hangup = {.sa_handler = on_hangup};
	struct sigaction before;

	(void)snprintf(last_words, sizeof last_words,
		       "kvmirror: the %s may still be running; "
		       "`kvmirror status%s` will show the result\n",
		       command, suggest_options());
	(void)sigaction(SIGINT, &action, NULL);
	(void)sigaction(SIGTERM, &action, NULL);
	/* Under nohup, the cutover is meant to outlast the terminal. */
	if (sigaction(SIGHUP, NULL, &before) == 0 &&
	    before.sa_handler != SIG_IGN) {
		(void)sigaction(SIGHUP, &hangup, NULL);
	}
}

bool is_interrupted(void)
{
	return interrupted != 0;
}
