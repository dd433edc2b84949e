/* size_text.c: a number of bytes, for people. */
#include "agent/context/text/size_text.h"

#include <stdio.h>

char *size_text(char *buf, size_t cap, uint64_t bytes)
{
	static const char *const units[] = {"B", "kB", "MB", "GB", "TB"};
	double n = (double)bytes;
	size_t i = 0;

	/* 999.95 and more would be shown as 1000.0. */
	while (n >= (i == 0 ? 1000 : 999.95) && i + 1 < KV_COUNT(units)) {
		n /= 1000;
		i++;
	}
	(void)snprintf(buf, cap, i == 0 ? "%.0f %s" : "%.1f %s", n, units[i]);
	return buf;
}
