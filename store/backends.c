/* backends.c: the one file that names all backends. */
#include "store/backends.h"

#include "store/consul/consul.h"
#include "store/dir/dir.h"
#include "store/etcd/etcd.h"
#include "store/file/file.h"
#include "store/sqlite/sqlite.h"
#include "store/zookeeper/zookeeper.h"

int store_register_all(struct store_registry *r, struct kv_err *err)
{
	static const struct store_ops *const all[] = {
	    &store_sqlite_ops, &store_etcd_ops, &store_zookeeper_ops,
	    &store_consul_ops, &store_dir_ops,	&store_file_ops};
	int rv = KV_OK;

	for (size_t i = 0; i < KV_COUNT(all) && rv == KV_OK; i++) {
		rv = store_register(r, all[i], err);
	}
	return rv;
}
