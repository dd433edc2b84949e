/* unsent.c: resets a connection that is closed with bytes still queued. */
#include "store/net/unsent.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

void unsent_discard(int fd)
{
	struct linger reset = {.l_onoff = 1, .l_linger = 0};
	int unsent = 0;

	if (ioctl(fd, SIOCOUTQ, &unsent) == 0 && unsent > 0) {
		(void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset,
				 sizeof reset);
	}
}
