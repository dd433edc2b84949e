/* inspect_show.h: the result of `inspect` as text. */
#ifndef KV_INSPECT_SHOW_H
#define KV_INSPECT_SHOW_H

#include "agent/cli/out.h"
#include "agent/read/forecast.h"

/* Shows at most `subtrees` subtrees. PRE: the forecast has an inventory. */
void inspect_show(struct out *o, const struct forecast *f, size_t subtrees);

#endif /* KV_INSPECT_SHOW_H */
