/* limits.h: limits that only the server knows. It is not installed. */
#ifndef KV_STORE_LIMITS_H
#define KV_STORE_LIMITS_H

/* Another flag of store_open(); backup.h has the bits next to it. */
enum {
	/* For a caller that predicts writes without sending them. Once a scan
	   has succeeded, store_check_attrs() refuses values that are too large
	   for the server. Nothing is written to find the limit. If the server
	   does not name it, its default is assumed. */
	STORE_ASKS_LIMITS = 1 << 19
};

#endif /* KV_STORE_LIMITS_H */
