/* login_retry.c: counts the requests to try refused logins again. */
#include "store/internal/login_retry.h"

#include <stdatomic.h>

static atomic_uint requests;

void login_retry_request(void)
{
	(void)atomic_fetch_add(&requests, 1);
}

unsigned login_retry_requests(void)
{
	return atomic_load(&requests);
}
