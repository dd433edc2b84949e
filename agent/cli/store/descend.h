/* descend.h: signals all descendants of this process: its children, their
 * children, and so on. A descendant may have moved to another session or
 * process group, or have lost its parent. Needs Linux. */
#ifndef KV_DESCEND_H
#define KV_DESCEND_H

#include "store/base/base.h"

/* Makes this process the new parent of each descendant whose parent ends. Call
 * it before the descendants start, so that descend_signal finds them all. */
void descend_adopt(void);

/* Sends a signal to every descendant. Other process groups get it as a whole;
 * in this process's own group each descendant gets it alone. A process that
 * starts during the call may be missed. Returns false when a descendant may not
 * be signaled, as it runs as another user. */
bool descend_signal(int signum);

#endif /* KV_DESCEND_H */
