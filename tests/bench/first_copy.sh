# shellcheck shell=bash
# first_copy.sh: the parts of run.sh that compare the rate of a first copy with
# another client's. Each sets SOURCE, and KEYS and SIZE to the number and size of
# its values.

# ---- the clients, see contest.sh ---------------------------------------------

# first_copy_by PROGRAM SERIES: the time includes the program's start and exit.
first_copy_by() {
	measure "$2" rate time --keys "$KEYS" -- "$1" sync --quiet "$SOURCE" "$TARGET" \
		--state "$T/data-fresh.state"
	field rss_kib "$LINE" >>"$T/$2-memory.n"
	field cpu "$LINE" >>"$T/$2-cpu.n"
}

turn_kvmirror() { first_copy_by "$KVMIRROR" "$1"; }
turn_open_acls() { TARGET="$TARGET?acls=open" turn_kvmirror "$1"; }
turn_baseline() { first_copy_by "$BASELINE" "$1"; }

# The argument of a bare client is the number of its writes in flight.
turn_bare_etcd() {
	measure "$1" rate bare "$TARGET" --keys "$KEYS" --size "$SIZE" --window "$2"
}
turn_bare_sqlite() {
	measure "$1" rate bare "$TARGET" --keys "$KEYS" --size "$SIZE" --window "$2" --ops 1000
}
turn_bare_zk() {
	measure "$1" rate zkbare "$(zk_endpoints fresh)" /k --keys "$KEYS" --size "$SIZE" \
		--window "$2" --fan 1000
}
turn_bare_consul() {
	measure "$1" rate consulbare "$(consul_host fresh)" k --keys "$KEYS" --size "$SIZE" \
		--window "$2" --ops 64
}

turn_limit() {
	measure "$1" rate time --keys "$KEYS" -- "$KVBENCH" limit "$SOURCE" "$TARGET" --window 48
	field cpu "$LINE" >>"$T/$1-cpu.n"
}

turn_make_mirror() {
	measure "$1" rate arrive "$TARGET" --keys "$KEYS" -- \
		etcdctl --endpoints "$(etcd_endpoints origin)" make-mirror --prefix=/k/ \
		"$(etcd_endpoints fresh)"
}

turn_naive_consul() {
	measure "$1" rate time --keys "$KEYS" -- \
		"$KVBENCH" naive "$(consul_host c1)" k "$(consul_host fresh)" k --passes 1
}

# first_copy NAME KIND WHAT GOAL PEER...: compares kvmirror with the fastest PEER,
# and with BASELINE if there is one. VARIANT is a further client that takes turns.
first_copy() {
	local name=$1 kind=$2 what=$3 goal=$4 peers=("${@:5}") peer

	need_disk
	contest "$name" "$kind" kvmirror ${BASELINE:+baseline} ${VARIANT:+"$VARIANT"} "${peers[@]}"
	peer=$(contest_fastest "${peers[@]}")
	contest_row "$what, keys/s (peer: $peer)" kvmirror "$peer" "$goal"
	[ -z "$BASELINE" ] || contest_row "  (peer: BASELINE)" kvmirror baseline
}

# ---- the sources -------------------------------------------------------------

# origin_etcd KEYS SIZE: starts the server `origin` with such a tree.
origin_etcd() {
	KEYS=$1 SIZE=$2
	etcd_start origin --fsync
	SOURCE=$(etcd_uri origin /k)
	measure fill rate fill "$SOURCE" --keys "$KEYS" --size "$SIZE" --window 16
}

# origin_file KEYS SIZE [OPTION...]
origin_file() {
	KEYS=$1 SIZE=$2
	SOURCE=sqlite:$T/data-origin.db
	measure fill rate fill "$SOURCE" --keys "$KEYS" --size "$SIZE" --ops 1000 "${@:3}"
}

origin_zk() {
	local pass

	zk_tree
	SOURCE=$(zk_uri zk /k) KEYS=$ZK_KEYS SIZE=256
	# Java compiles the server's code during the first reads.
	for ((pass = 0; pass < 10; pass++)); do
		check "the warm-up" "$KVMIRROR" diff "$SOURCE" "$SOURCE"
	done
}

origin_consul() {
	two_consuls
	SOURCE=$(consul_uri c1 /k) KEYS=$CONSUL_KEYS SIZE=256
}

# Other parts share the sources in ZooKeeper and Consul, so these stay.
origin_remove() {
	proc_kill origin
	rm -rf "$T"/data-origin*
}

# ---- the parts ---------------------------------------------------------------

part_seed() {
	origin_etcd "$SEED_KEYS" 256
	first_copy seed etcd "etcd to etcd" '>= 0.95' bare_etcd:{4,16,64}
	origin_remove
}

part_mirror() {
	origin_etcd "$MIRROR_KEYS" 256
	first_copy mirror etcd "etcd to etcd" '>= 15' make_mirror
	origin_remove
}

part_zkseed() {
	origin_zk
	first_copy zkseed etcd "ZooKeeper to etcd" '>= 0.95' bare_etcd:{4,16,64}
}

part_sqlite() {
	local few=$((SQLITE_KEYS / 10)) small large

	origin_file "$few" 100
	contest sqlite-few sqlite kvmirror
	origin_remove
	origin_file "$SQLITE_KEYS" 100
	first_copy sqlite sqlite "file to file" '>= 0.95' bare_sqlite:4
	origin_remove

	small=$(median "$T/sqlite-few-kvmirror-memory.n")
	large=$(median "$T/sqlite-kvmirror-memory.n")
	row "  peak memory, KiB, $SQLITE_KEYS keys" "$large" '' '' '< 65536' "$large < 65536"
	row "  beside that of $few keys" "$large" "$small" "$(calc "$large / $small")" \
		'0.9..1.1' "$large / $small <= 1.1 && $large / $small >= 0.9"
}

part_zktarget() {
	need_zk
	origin_file "$ZK_KEYS" 256 --fan 1000
	VARIANT=open_acls first_copy zktarget zk "file to ZooKeeper" '>= 0.60' bare_zk:{4,16}
	contest_row "  with acls=open (peer: without)" open_acls kvmirror
	origin_remove
}

part_consultarget() {
	get_consul
	need_consul
	origin_file "$CONSUL_KEYS" 256 --fan 1000
	first_copy consultarget consul "file to Consul" '>= 0.60' bare_consul:{4,16}
	origin_remove
}

part_consulseed() {
	origin_consul
	first_copy consulseed consul "Consul to Consul" '>= 5' naive_consul
}

part_limit() {
	local pair

	for pair in $LIMIT_PAIRS; do
		case $pair in
		etcd)
			origin_etcd "$SEED_KEYS" 256
			first_copy limit-etcd etcd "etcd to etcd" '' limit
			;;
		zk)
			origin_zk
			first_copy limit-zk etcd "ZooKeeper to etcd" '' limit
			;;
		consul)
			origin_consul
			first_copy limit-consul consul "Consul to Consul" '>= 0.65' limit
			;;
		sqlite)
			origin_file "$LIMIT_FILE_KEYS" 100
			first_copy limit-sqlite sqlite "file to file" '>= 0.70' limit
			;;
		*) fail "LIMIT_PAIRS: '$pair' is not etcd, zk, consul or sqlite" ;;
		esac
		contest_row "  processor time of the client, s" kvmirror-cpu limit-cpu
		origin_remove
	done
}
