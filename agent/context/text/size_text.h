/* size_text.h: a number of bytes, for people. */
#ifndef KV_SIZE_TEXT_H
#define KV_SIZE_TEXT_H

#include "store/base/base.h"

#define SIZE_TEXT_MAX 24

/* "512 B", "3.1 MB". Returns `buf`. */
char *size_text(char *buf, size_t cap, uint64_t bytes);

#endif /* KV_SIZE_TEXT_H */
