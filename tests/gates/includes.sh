# shellcheck shell=bash
# Includes point downhill: store/base <- store <- backends, which may also see
# store/net (sockets and TLS) and store/document (parsers). Those, state and conf see
# store/base at most; agent sees all of these, but no backend's header. Only
# store/backends.c names the backends' tables. tests/ may see anything.
#
# Within agent, and in the backends of servers, each folder sees only itself and
# those before it.
ORDER_agent='rules journal context write read upkeep route survey team process cutover report admin cli'
ORDER_zookeeper='client tree watch write lock'
ORDER_etcd='client leases read watch write lock'
ORDER_consul='client read watch write lock'

# in_order FILE INCLUDE BASE ORDER: both below BASE, the one not above the other.
in_order() {
	local file=${1#"$3"/} inc=${2#"$3"/} folder

	# What stands at the top of BASE sees all, and is seen by its like alone.
	[[ $file = */* ]] || return 0
	[[ $inc = */* ]] || return 1
	for folder in $4; do
		[ "$folder" != "${inc%%/*}" ] || return 0
		[ "$folder" != "${file%%/*}" ] || return 1
	done
	return 1
}

# is_core FILE: it is part of what all backends share.
is_core() { [[ $1 =~ ^store/((calls|client|internal|lock|watch)/)?[^/]+$ ]]; }

# allowed FILE INCLUDE
allowed() {
	local file=$1 inc=$2 dir

	dir=${file%/*}
	case $inc in
	store/base/*) return 0 ;;
	esac
	case $file in
	store/base/*) return 1 ;;
	store/net/*) [[ $inc = store/net/* ]] ;;
	store/document/*) [[ $inc = store/document/* ]] ;;
	store/calls/* | store/client/* | store/internal/* | store/lock/* | store/watch/*)
		is_core "$inc"
		;;
	store/*/*)
		case $inc in
		store/net/* | store/document/document.h) return 0 ;;
		store/relist/extras.h | store/internal/*) return 0 ;;
		"$dir"/*) return 0 ;;
		store/zookeeper/*)
			[[ $file = store/zookeeper/* ]] &&
				in_order "$file" "$inc" store/zookeeper "$ORDER_zookeeper"
			;;
		store/consul/*)
			[[ $file = store/consul/* ]] &&
				in_order "$file" "$inc" store/consul "$ORDER_consul"
			;;
		store/etcd/*)
			[[ $file = store/etcd/* ]] &&
				in_order "$file" "$inc" store/etcd "$ORDER_etcd"
			;;
		*.pb-c.h) [[ $inc != */* ]] ;;
		store/*/*) return 1 ;;
		store/*) return 0 ;;
		*) return 1 ;;
		esac
		;;
	store/backends.c) [[ $inc = store/* ]] ;;
	store/*) is_core "$inc" ;;
	state/*) [[ $inc = state/* ]] ;;
	conf/*) [[ $inc = conf/* ]] ;;
	deploy/*) [[ $inc = deploy/* ]] ;;
	agent/*)
		if [[ $inc = agent/* ]]; then
			in_order "$file" "$inc" agent "$ORDER_agent"
			return
		fi
		[[ $inc = state/* || $inc = conf/* || $inc = store/internal/* ||
			($inc = store/* && $inc != store/*/*) ]]
		;;
	esac
}

check() {
	local root=$1 file inc table backend bad=0

	has_product "$root" || return 1
	while IFS=':"' read -r file _ inc _; do
		allowed "$file" "$inc" && continue
		printf '%s must not include "%s"\n' "$file" "$inc"
		bad=1
	done < <(grep_product "$root" -HE '^\s*#\s*include\s*"')
	while IFS=: read -r file table; do
		backend=${table#store_}
		backend=${backend%_ops}
		case $backend in base | net | document) continue ;; esac
		case $file in store/"$backend"/* | store/backends.c) continue ;; esac
		[ -d "$root/store/$backend" ] || continue
		printf '%s names %s\n' "$file" "$table"
		bad=1
	done < <(grep_product "$root" -HowE 'store_\w+_ops' | sort -u)
	return "$bad"
}

good() {
	echo '#include "store/base/b.h"' | put "$1/store/base/a.c"
	echo '#include "store/base/b.h"' | put "$1/store/store.h"
	echo '#include "store/base/b.h"' | put "$1/store/net/wire.h"
	printf '#include "store/store.h"\n#include "store/net/wire.h"\n#include "store/db/x.h"\n' |
		put "$1/store/db/db.c"
	echo '#include "store/base/b.h"' | put "$1/state/state.c"
	echo '#include "conf/conf.h"' | put "$1/conf/conf.c"
	printf '#include "state/state.h"\n#include "store/store.h"\n' |
		put "$1/agent/route.c"
	echo '#include "agent/rules/fuse.h"' | put "$1/agent/read/seed.c"
	echo '#include "store/zookeeper/client/jute.h"' |
		put "$1/store/zookeeper/tree/zk_walk.c"
	echo '#include "store/consul/read/consul_fetch.h"' |
		put "$1/store/consul/write/consul_write.c"
	printf '#include "store/db/db.h"\nint x = store_db_ops;\n' |
		put "$1/store/backends.c"
}
bad_net_sees_store() { echo '#include "store/store.h"' | put "$1/store/net/n.h"; }
bad_document_sees_store() {
	echo '#include "store/store.h"' | put "$1/store/document/d.h"
}
bad_base_sees_store() { echo '#include "store/store.h"' >>"$1/store/base/a.c"; }
bad_store_sees_backend() { echo '#include "store/db/db.h"' >>"$1/store/store.h"; }
bad_backend_sees_agent() { echo '#include "agent/route/route.h"' >>"$1/store/db/db.c"; }
bad_backend_sees_backend() {
	echo '#include "store/other/x.h"' >>"$1/store/db/db.c"
}
bad_store_sees_state() { echo '#include "state/state.h"' >>"$1/store/store.h"; }
bad_state_sees_store() { echo '#include "store/store.h"' >>"$1/state/state.c"; }
bad_conf_sees_state() { echo ' # include "state/state.h"' >>"$1/conf/conf.c"; }
bad_agent_sees_backend() { echo '#include "store/db/db.h"' >>"$1/agent/route.c"; }
bad_agent_names_backend() { echo 'int y = store_db_ops;' >>"$1/agent/route.c"; }
bad_rules_see_read() {
	echo '#include "agent/read/seed.h"' | put "$1/agent/rules/fuse.c"
}
bad_read_sees_top() { echo '#include "agent/main.h"' >>"$1/agent/read/seed.c"; }
bad_client_sees_tree() {
	echo '#include "store/zookeeper/tree/zk_walk.h"' |
		put "$1/store/zookeeper/client/jute.c"
}
bad_consul_read_sees_write() {
	echo '#include "store/consul/write/consul_write.h"' |
		put "$1/store/consul/read/consul_fetch.c"
}
bad_way_round() { echo '#include "../store/store.h"' >>"$1/state/state.c"; }
