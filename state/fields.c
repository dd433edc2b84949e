/* fields.c: writes and reads the texts that describe a route. */
#include "state/fields.h"

#include "store/base/mem.h"
#include "store/base/text/decimal.h"

void fields_append(char **text, const char *name, const char *value)
{
	char *longer =
	    kv_asprintf("%s%zu:%s=%zu:%s\n", *text == NULL ? "" : *text,
			strlen(name), name, strlen(value), value);

	kv_free(*text);
	*text = longer;
}

bool fields_take_counted(struct slice *text, struct slice *out)
{
	struct slice rest = *text;
	uint64_t n;

	if (!decimal_take(&rest, &n) || !slice_take_byte(&rest, ':') ||
	    n > rest.n) {
		return false;
	}
	*out = slice_of(rest.p, n);
	*text = slice_of(rest.p + n, rest.n - n);
	return true;
}

bool fields_take(struct slice *text, struct field *f)
{
	return fields_take_counted(text, &f->name) &&
	       slice_take_byte(text, '=') &&
	       fields_take_counted(text, &f->value) &&
	       slice_take_byte(text, '\n');
}

bool fields_find(struct slice text, struct slice name, struct field *f)
{
	while (fields_take(&text, f)) {
		if (slice_eq(f->name, name)) {
			return true;
		}
	}
	return false;
}

struct slice fields_value(struct slice text, const char *name)
{
	struct field f;

	return fields_find(text, slice_str(name), &f) ? f.value : slice_str("");
}

bool fields_have(struct slice text, const char *name, struct slice value)
{
	struct field f;

	while (fields_take(&text, &f)) {
		if (field_is(&f, name) && slice_eq(f.value, value)) {
			return true;
		}
	}
	return false;
}
