/* zk_hosts.h: the addresses of all servers, for libzookeeper.
 *
 * The library looks up every name of its list, one after another, on the thread
 * that also sends the requests. So it gets only IP addresses.
 *
 *   zk_hosts_look_up --> resolve_start for each server --> found
 */
#ifndef KV_ZK_HOSTS_H
#define KV_ZK_HOSTS_H

#include "store/net/resolve.h"
#include "store/net/servers.h"

struct zk_hosts;

/* `servers` must last until zk_hosts_free(). `found` is called when all lookups
 * have ended. If some are slow, it is also called for those that have ended.
 * NULL: no memory. */
struct zk_hosts *zk_hosts_new(struct sched *s, const struct servers *servers,
			      void (*found)(void *ctx), void *ctx) KV_MUSTCHECK;
/* Also cancels the lookups. Does nothing for NULL. */
void zk_hosts_free(struct zk_hosts *h);

/* Looks up each server whose lookup is not under way. */
void zk_hosts_look_up(struct zk_hosts *h);

/* Has a server gained or lost an address since the last zk_hosts_take()? */
bool zk_hosts_have_news(const struct zk_hosts *h);

/* Sets *list to a new string "address:port,address:port". KV_NOT_REACHABLE: no
 * server has an address. KV_NO_MEMORY. */
int zk_hosts_take(struct zk_hosts *h, char **list,
		  struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_ZK_HOSTS_H */
