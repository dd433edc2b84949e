/* conf.c: functions on a loaded configuration. load.c reads the file. */
#include "conf/conf.h"

#include "store/base/mem.h"

void conf_drop_mistaken(struct conf *c)
{
	size_t n = 0;

	for (size_t i = 0; i < c->n_routes; i++) {
		if (c->routes[i].has_mistake) {
			conf_route_clear(&c->routes[i]);
		} else {
			c->routes[n++] = c->routes[i];
		}
	}
	c->n_routes = n;
}

void conf_free(struct conf *c)
{
	size_t i;

	if (c == NULL) {
		return;
	}
	for (i = 0; i < c->n_routes; i++) {
		conf_route_clear(&c->routes[i]);
	}
	kv_free(c->routes);
	conf_listen_clear(&c->admin);
	conf_listen_clear(&c->health);
	kv_free(c->state);
	kv_free(c->expanded);
	kv_free(c);
}

const struct conf_route *conf_find_route(const struct conf *c, const char *name)
{
	for (size_t i = 0; i < c->n_routes; i++) {
		if (strcmp(c->routes[i].name, name) == 0) {
			return &c->routes[i];
		}
	}
	return NULL;
}

const struct conf_route *conf_find_reversed(const struct conf *c,
					    const char *name)
{
	for (size_t i = 0; i < c->n_routes; i++) {
		size_t n = strlen(c->routes[i].name);

		if (strncmp(name, c->routes[i].name, n) == 0 &&
		    strcmp(name + n, "-back") == 0) {
			return &c->routes[i];
		}
	}
	return NULL;
}

int conf_add_way_back(struct conf *c, const char *name, struct kv_err *err)
{
	const struct conf_route *r = conf_find_route(c, name), *taken;
	struct conf_route back;

	PRE(r != NULL);
	conf_route_reverse(r, &back);
	taken = conf_find_route(c, back.name);
	if (taken != NULL) {
		conf_route_clear(&back);
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "line %u: the name %s is taken", taken->line,
			       taken->name);
	}
	c->routes = kv_realloc(c->routes, (c->n_routes + 1) * sizeof back);
	c->routes[c->n_routes++] = back;
	return KV_OK;
}
