# lease_table.bash: runs a table of this folder on two servers of each kind. The judges are
# other clients: the servers' HTTP interfaces, and kazoo.
need_etcd
need_consul
need_zk
PYTHON=/usr/bin/python3 # another one in PATH may not see Debian's modules
"$PYTHON" -c 'import kazoo' 2>/dev/null || skip "no python3-kazoo"
HERE=$(cd "$(dirname "$0")" && pwd)
cd "$T" || exit 1

# start_http_servers SUFFIX: an etcd and a Consul.
start_http_servers() {
	etcd_start "etcd_$1"
	consul_start "consul_$1"
	export "ADDRESS_etcd_$1=$(etcd_endpoints "etcd_$1")" "ADDRESS_consul_$1=$(consul_host "consul_$1")"
}

# play_lease_table MODULE PATTERN: see znodes/play.py. KVTEST_ROWS stands in for an empty pattern.
play_lease_table() {
	local side

	for side in old new; do
		start_http_servers $side
		zk_start zk_$side
		export "ADDRESS_zk_$side=$(zk_endpoints zk_$side)"
	done
	export KVMIRROR KVMIRROR_RELEASE PYTHONPATH=$HERE
	setpriv --pdeathsig KILL "$PYTHON" -B -u "$HERE/../znodes/play.py" "$1" "${2:-${KVTEST_ROWS:-}}" ||
		fail "some rows went wrong"
	echo PASS
}
