/* packed.h: seeds whose target is distant, and limits what is packed into one
 * write (store/internal/packing.h). Simulated values are short, so the limit is
 * lowered to fit them. Each write of a route is checked against it. */
#ifndef PACKED_H
#define PACKED_H

#include "fake_world.h"

/* For simulation.option: --packed chooses every seed. */
int packed_take_option(const char *option, const char *next);
bool packed_has_option(void);

/* Without that option, the seeds that end in 8 or 9 are chosen. */
bool packed_is_chosen(uint64_t seed);

/* Makes `w` such a target, with a limit of `least` to `most` bytes. */
void packed_draw(struct fake_world *w, size_t least, size_t most);

#endif /* PACKED_H */
