/* decimal.c: reads decimal numbers. */
#include "store/base/text/decimal.h"

#include <stdckdint.h>

bool decimal_take(struct slice *text, uint64_t *out)
{
	uint64_t x = 0;
	size_t n = 0;

	for (; n < text->n && IN('0', text->p[n], '9'); n++) {
		uint64_t digit = (uint64_t)text->p[n] - '0';

		if (ckd_mul(&x, x, (uint64_t)10) || ckd_add(&x, x, digit)) {
			return false;
		}
	}
	if (n == 0) {
		return false;
	}
	*text = slice_of(text->p + n, text->n - n);
	*out = x;
	return true;
}

bool decimal_parse(struct slice text, uint64_t *out)
{
	uint64_t x;

	if (!decimal_take(&text, &x) || text.n > 0) {
		return false;
	}
	*out = x;
	return true;
}
