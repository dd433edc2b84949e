/* topic.c: remembers which topics of the log are muted. */
#include "agent/context/topic.h"

#include <stdatomic.h>

static atomic_uint muted;

void topic_set_muted(unsigned topics)
{
	atomic_store(&muted, topics);
}

unsigned topic_muted(void)
{
	return atomic_load(&muted);
}
