/* log_rewrite.h: lets the program edit the texts of its log lines. */
#ifndef KV_LOG_REWRITE_H
#define KV_LOG_REWRITE_H

#define LOG_REWRITE_MAX 4096

/* Returns `text`, or a replacement that it has written to `buf`. */
typedef const char *(*log_rewrite)(const char *text, char buf[LOG_REWRITE_MAX]);

/* Passes each message and each string field through `fn`, on the thread that
 * logs. The field "route" is a name, and stays as it is. */
void log_set_rewrite(log_rewrite fn);

#endif /* KV_LOG_REWRITE_H */
