/* left_out.h: finds keys that a reader may expect of a source's URI, but that
 * the URI leaves out: names that do not begin with '/'. The route, `diff` and
 * `store` report them. It also reads what a scan does not show of the prefix.
 *
 *   a scan of the source begins --> left_out_begin: reads the prefix
 *   the scan has ended          --> left_out_find: reads the names --> done
 */
#ifndef KV_LEFT_OUT_H
#define KV_LEFT_OUT_H

#include "agent/read/forecast.h"
#include "state/state.h"
#include "store/store.h"

struct left_out {
	bool has_no_target; /* [in] the advice is for a single URI */
	bool wants_value;   /* [in] read `value` */
	/* Results. */
	uint64_t names;		    /* how many names are left out */
	char text[KV_ERR_TEXT_MAX]; /* an example, and how to include them */
	size_t value; /* bytes of the prefix's value; 0: there is none */
	bool is_value_denied;
	/* Of the prefix's znode: see store_node. */
	uint64_t counter;
	uint64_t children;
	/* Private. */
	struct store *source;
	bool begun;
	bool finding; /* left_out_find was called */
	bool empty;
	bool busy; /* a scan is under way */
	bool canceled;
	size_t found; /* bytes of the value that left_out_begin has read */
	struct store_scan scan;
	struct slice prefix_key;
	void (*done)(struct left_out *b);
};

/* Starts to read the value at the prefix. It is optional: it saves time, as the
 * scan of the source goes on beside it. `done` is not called before
 * left_out_find, except after left_out_cancel. Must not be busy. */
void left_out_begin(struct left_out *b, struct store *source,
		    void (*done)(struct left_out *b));
/* Finds everything, and calls `done` once, possibly before it returns, also
 * after left_out_cancel. `empty`: the scan has found no key. What the source
 * does not let be read counts as not there. After left_out_begin, source and
 * done must be the same. */
void left_out_find(struct left_out *b, struct store *source, bool empty,
		   void (*done)(struct left_out *b));
/* Counts only the names, and calls `done` like left_out_find. If the source
 * does not answer, the last count stays. Must not be busy. */
void left_out_count(struct left_out *b, struct store *source, bool empty,
		    void (*done)(struct left_out *b));
/* Calls forecast_finish() with the results. */
void left_out_finish_forecast(const struct left_out *b, struct forecast *f);
/* Does the URI stand for the whole store, without confirming ?prefix=/? */
bool left_out_is_whole(const struct store *source);
/* Asks for an early end; `done` is still called if a scan is under way. */
void left_out_cancel(struct left_out *b);

#endif /* KV_LEFT_OUT_H */
