/* findings.c: the table of the kinds of findings. */
#include "agent/rules/findings.h"

static const struct {
	const char *name;
	bool blocks;
} kinds[] = {
#define X(name, text, blocks) {text, blocks},
    FINDING_MAP(X)
#undef X
};

const char *finding_name(enum finding_kind kind)
{
	return kinds[kind].name;
}

bool finding_blocks(enum finding_kind kind)
{
	return kinds[kind].blocks;
}

void finding_add_key(struct finding *f, struct slice key)
{
	if (f->n++ == 0) {
		(void)slice_print(key, f->example, sizeof f->example);
	}
}
