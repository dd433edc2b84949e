/* progress.c: draws the progress line. While it is shown, the log writes
 * through log_cb, which clears the line first; the timer draws it again below.
 */
#include "agent/cli/progress.h"

#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "agent/cli/out.h"
#include "store/base/log.h"

#define EVERY_MS 500
#define CLEAR "\r\033[K"

static void show(const char *text, size_t n)
{
	/* An error does no harm: the line is drawn again soon. */
	ssize_t done = write(STDERR_FILENO, text, n);

	(void)done;
}

/* Writes a line of the log in place of the progress line. */
static void log_cb(void *ctx, const char *line, size_t n)
{
	(void)ctx;
	show(CLEAR, strlen(CLEAR));
	show(line, n);
}

bool progress_has_terminal(void)
{
	return isatty(STDERR_FILENO) == 1;
}

static size_t columns(void)
{
	struct winsize size;

	return ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0
		   ? size.ws_col
		   : 80;
}

void progress_fit(char *text, size_t columns)
{
	size_t n = 0;
	char *p;

	for (p = text; *p != '\0'; p++) {
		/* Bytes 10xxxxxx continue a character. */
		n += ((unsigned char)*p & 0xc0) != 0x80;
		if (n > columns) {
			*p = '\0';
			break;
		}
	}
	if (n > columns && columns > 0) {
		do {
			p--;
		} while (p > text && ((unsigned char)*p & 0xc0) == 0x80);
		p[0] = '.';
		p[1] = '\0';
	}
}

/* An error ends with its cause, so a line that is too long first loses the
 * parts in its middle: "Waiting: source: connection refused". */
static void drop_middle(char *text, size_t columns)
{
	char *first = strstr(text, ": ");
	char *second = first == NULL ? NULL : strstr(first + 1, ": ");
	char *third;

	while (second != NULL && strlen(text) > columns &&
	       (third = strstr(second + 1, ": ")) != NULL) {
		memmove(second, third, strlen(third) + 1);
	}
}

void progress_hide(struct progress *p)
{
	if (p->shown) {
		show(CLEAR, strlen(CLEAR));
		p->shown = false;
	}
}

/* Makes the text fit. A longer one would go on in a second line, which CLEAR
 * leaves. */
static void shorten(struct progress *p, char *text)
{
	bool is_error =
	    strncmp(text, PROGRESS_WAITING, strlen(PROGRESS_WAITING)) == 0;
	size_t width = columns() - 1;
	char whole[PROGRESS_TEXT_MAX];

	(void)snprintf(whole, sizeof whole, "%s", text);
	drop_middle(text, width);
	if (!is_error) {
		p->explained[0] = '\0';
	} else if (strlen(text) > width && p->explained[0] == '\0') {
		(void)snprintf(p->explained, sizeof p->explained, "%s", whole);
		progress_say(p, whole);
	}
	if (is_error && strcmp(p->explained, whole) == 0) {
		(void)snprintf(text, PROGRESS_TEXT_MAX,
			       "Waiting, and still trying.");
	}
	progress_fit(text, width);
}

void progress_draw(struct progress *p)
{
	char text[PROGRESS_TEXT_MAX], line[sizeof(text) + sizeof(CLEAR)];

	text[0] = '\0';
	if (!p->text(p->ctx, text, sizeof(text))) {
		progress_hide(p);
		return;
	}
	out_blank_controls(text);
	shorten(p, text);
	(void)snprintf(line, sizeof(line), CLEAR "%s", text);
	show(line, strlen(line));
	p->shown = true;
}

static void fire_cb(struct sched_timer *timer)
{
	struct progress *p = kv_container_of(timer, struct progress, timer);

	progress_draw(p);
	sched_timer_start(p->sched, &p->timer, EVERY_MS);
}

void progress_start(struct progress *p, struct sched *sched,
		    bool (*text)(void *ctx, char *buf, size_t cap), void *ctx)
{
	*p = (struct progress){.sched = sched, .text = text, .ctx = ctx};
	if (!progress_has_terminal()) {
		return;
	}
	p->running = true;
	p->began_ms = sched_now(sched);
	p->timer.fire = fire_cb;
	log_set_sink(log_cb, p);
	sched_timer_start(sched, &p->timer, EVERY_MS);
}

uint64_t progress_age_ms(const struct progress *p)
{
	return sched_now(p->sched) - p->began_ms;
}

void progress_say(struct progress *p, const char *text)
{
	char line[OUT_TEXT_MAX];

	(void)snprintf(line, sizeof(line), "%s", text);
	out_blank_controls(line);
	progress_hide(p);
	(void)fprintf(stderr, "%s\n", line);
}

void progress_say_above(const char *text)
{
	struct progress any = {.shown = true};

	progress_say(&any, text);
}

void progress_stop(struct progress *p)
{
	if (!p->running) {
		return;
	}
	p->running = false;
	sched_timer_stop(&p->timer);
	progress_hide(p);
	log_set_sink(NULL, NULL);
}
