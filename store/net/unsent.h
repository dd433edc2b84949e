/* unsent.h: keeps a request that was given up from arriving later. */
#ifndef KV_UNSENT_H
#define KV_UNSENT_H

/* Call this before a TCP socket is closed. Otherwise the kernel keeps sending
 * its queued bytes for minutes, and the server can perform a write long after
 * store_caps.write_timeout_ms. */
void unsent_discard(int fd);

#endif /* KV_UNSENT_H */
