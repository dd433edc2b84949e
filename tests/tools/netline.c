/* netline.c: tcp_proxy for shell tests: a line to a port of 127.0.0.1.
 *
 *   netline PORT [DELAY_MS [RATE]]
 *
 * Prints the port where the line begins, then obeys standard input and answers
 * each command with a line when it is done; ends with the input.
 *
 *   shape DELAY_MS RATE   each way; RATE: bytes a second, 0: without limit
 *   stall, resume         nothing moves until then
 *   cut                   ends every connection
 *   point PORT            the same, and new ones lead to that port
 *   freeze SILENCE_MS     freezes those that have been silent for so long, and
 *                         prints their number
 *   count                 prints the bytes delivered to the server, and back
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/fixtures/tcp_proxy.h"

static bool command(struct tcp_proxy *p, const char *line)
{
	unsigned delay;
	uint64_t rate;
	int port;

	if (sscanf(line, "shape %u %" SCNu64, &delay, &rate) == 2) {
		tcp_proxy_shape(p, delay, rate);
	} else if (strcmp(line, "stall") == 0) {
		tcp_proxy_stall(p);
	} else if (strcmp(line, "resume") == 0) {
		tcp_proxy_resume(p);
	} else if (strcmp(line, "cut") == 0) {
		tcp_proxy_cut(p);
	} else if (sscanf(line, "point %d", &port) == 1) {
		tcp_proxy_point(p, port);
	} else if (sscanf(line, "freeze %u", &delay) == 1) {
		printf("%u\n", tcp_proxy_freeze(p, delay));
		return true;
	} else if (strcmp(line, "count") == 0) {
		printf("%" PRIu64 " %" PRIu64 "\n", p->count->up,
		       p->count->down);
		return true;
	} else {
		return false;
	}
	printf("done\n");
	return true;
}

int main(int argc, char **argv)
{
	struct tcp_proxy p;
	char line[128];

	if (argc < 2 || argc > 4) {
		fprintf(stderr, "usage: netline PORT [DELAY_MS [RATE]]\n");
		return 2;
	}
	tcp_proxy_start(&p, (int)strtol(argv[1], NULL, 10));
	tcp_proxy_shape(&p, argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 0,
			argc > 3 ? strtoull(argv[3], NULL, 10) : 0);
	printf("%d\n", p.port);
	(void)fflush(stdout);
	while (fgets(line, sizeof line, stdin) != NULL) {
		line[strcspn(line, "\n")] = '\0';
		if (!command(&p, line)) {
			fprintf(stderr, "netline: what is '%s'?\n", line);
			return 2;
		}
		(void)fflush(stdout);
	}
	tcp_proxy_end(&p);
	return 0;
}
