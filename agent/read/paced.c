/* paced.c: a scan that keeps to a budget of bytes per second. */
#include "agent/read/paced.h"

#include "agent/rules/content.h"

size_t paced_page_bytes(const struct store_page *page)
{
	size_t bytes = 0;

	for (size_t i = 0; page != NULL && i < page->n; i++) {
		bytes += page->pairs[i].key.n +
			 content_size(content_of_pair(&page->pairs[i]));
	}
	return bytes;
}

static void answer_cb(struct store_scan *req)
{
	struct paced_scan *p = kv_container_of(req, struct paced_scan, req);
	uint64_t skipped = req->page != NULL ? req->page->skipped.bytes : 0;

	budget_correct(p->budget, p->taken,
		       paced_page_bytes(req->page) + skipped);
	p->cb(req);
}

static void start_scan(struct budget_turn *turn)
{
	struct paced_scan *p = kv_container_of(turn, struct paced_scan, turn);

	if (store_scan(p->store, &p->req) != KV_OK) {
		p->req.page = NULL;
		answer_cb(&p->req);
	}
}

int paced_scan(struct paced_scan *p, struct store *store, struct budget *budget)
{
	int status;

	if (budget == NULL || budget->rate == 0) {
		return store_scan(store, &p->req);
	}
	p->store = store;
	p->budget = budget;
	p->cb = p->req.cb;
	p->req.cb = answer_cb;
	p->req.max_bytes = budget_most(budget, p->req.max_bytes);
	p->taken = p->req.max_bytes;
	p->turn.go = start_scan;
	if (!budget_take(budget, &p->turn, p->taken)) {
		return KV_OK;
	}
	status = store_scan(store, &p->req);
	if (status != KV_OK) {
		budget_correct(budget, p->taken, 0);
	}
	return status;
}

static void canceled_run(struct sched_task *task)
{
	struct paced_scan *p = kv_container_of(task, struct paced_scan, task);

	(void)kv_fail(&p->req.err, KV_CANCELED, "canceled");
	p->req.page = NULL;
	p->cb(&p->req);
}

void paced_cancel(struct paced_scan *p)
{
	if (p->turn.waiting) {
		budget_leave(p->budget, &p->turn);
		p->task.run = canceled_run;
		sched_post(p->budget->sched, &p->task);
	} else if (!sched_posted(&p->task)) {
		store_cancel(&p->req.req);
	}
}
