/* err_text.h: formats a message so that it fits into the text of an error. */
#ifndef KV_ERR_TEXT_H
#define KV_ERR_TEXT_H

#include <stdarg.h>

#include "store/base/status.h"

/* If the message is too long, its very long words, such as names and paths,
 * lose their middle first, so that the reason after them remains. What still
 * does not fit is cut off between two characters. `out` may be an argument. */
void err_text_format(char out[KV_ERR_TEXT_MAX], const char *fmt, va_list args)
    KV_PRINTF(2, 0);

#endif /* KV_ERR_TEXT_H */
