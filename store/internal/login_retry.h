/* login_retry.h: a backend may repeat a server's refusal of a login for a few
 * seconds, instead of asking again. A person's command must not get that
 * response, because they may just have repaired the user. This header is not
 * installed.
 */
#ifndef KV_LOGIN_RETRY_H
#define KV_LOGIN_RETRY_H

/* Makes all stores of the process forget their refused logins. */
void login_retry_request(void);

/* For backends: a refusal is outdated when this number has changed. */
unsigned login_retry_requests(void);

#endif /* KV_LOGIN_RETRY_H */
