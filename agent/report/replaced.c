/* replaced.c: what a status and the result of a command say about values that
 * were saved before they were replaced. */
#include "agent/write/replaced/replaced.h"

#include <unistd.h>

#include "agent/report/report.h"
#include "state/saved_files.h"

json_t *report_replaced(const struct report_replaced *r)
{
	const struct state_replaced *known = r->known;
	char *file = NULL, *command = NULL;
	json_t *object;

	if (r->values == 0) {
		return json_null();
	}
	/* It may have expired, or be on another agent's machine. */
	if (r->state != NULL) {
		file = saved_file_path(r->state, r->route, known->file_ms);
	}
	if (file != NULL && access(file, F_OK) != 0) {
		kv_free(file);
		file = NULL;
	}
	if (file != NULL && r->target != NULL) {
		command = replaced_command(file, r->target);
	}
	object = json_object();
	json_add_uint(object, "values", r->values);
	json_add_uint(object, "file_ms", known->file_ms);
	json_add_uint(object, "file_values", known->file_values);
	json_add_text(object, "file", file);
	json_add_text(object, "restore", command);
	kv_free(file);
	kv_free(command);
	return object;
}
