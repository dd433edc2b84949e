/* decimal.h: reads decimal numbers. strtoull() needs a NUL at the end, and
 * accepts blanks and a sign. */
#ifndef KV_DECIMAL_H
#define KV_DECIMAL_H

#include "store/base/slice.h"

/* Moves the digits at the start of the text into *out. False: there are none,
 * or they exceed 64 bits; then nothing is changed. */
bool decimal_take(struct slice *text, uint64_t *out);
/* Likewise for a text that must have only digits. */
bool decimal_parse(struct slice text, uint64_t *out);

#endif /* KV_DECIMAL_H */
