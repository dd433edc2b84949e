# shellcheck shell=bash
# situations.bash: what make_situations.sh and test_released_situations.sh share. Source
# it in place of lib.sh.
#
# A situation NAME has the files NAME.yaml and NAME.db, and its keys are below /NAME.
# shellcheck source=tests/released/etcd.bash
. "$(dirname "$0")/etcd.bash"

# The first three compact or restore a server, which would disturb the others if it came later.
# shellcheck disable=SC2034
SITUATIONS=(doubted saved revived shared claimed leased contested full journaled noted widened
	repointed readdressed put_back retargeted verified left_out)

# This server has the cluster ID of `old`, so only its address tells the two apart.
etcd_cluster_plan alike alike
OLD_PEER=${ETCD_CLUSTER[old]#old=}
ETCD_CLUSTER[alike]=alike=$OLD_PEER
ETCD_TOKEN[alike]=${ETCD_TOKEN[old]}
ETCD_MORE[alike]+=" --initial-advertise-peer-urls $OLD_PEER"
# It accepts a value that is too large for the others.
ETCD_MORE[old]+=" --max-request-bytes 4000000"
# shellcheck disable=SC2034
SERVERS=(old new alike)

# start_situation NAME [ROUTE...]: runs until these routes have caught up.
start_situation() {
	local name

	: >agent.log
	agent_start agent run -c "$1.yaml"
	for name in "${@:2}"; do
		check "wait for $name" kv_with "$1" wait "$name" --timeout 2m
	done
}

# key_shows NAME ROUTE KEY FILTER: the filter is true of what `status --key` says.
key_shows() { kv_with "$1" status "$2" --key "$3" --json | jq -e "$4"; }
# key_is_explained NAME ROUTE KEY TEXT
key_is_explained() { key_shows "$1" "$2" "$3" ".explanation | contains(\"$4\")"; }

# erase_switch PREFIX: deletes its primary mark and its notice.
erase_switch() {
	local server key

	for server in old new; do
		for key in $(ectl $server get --prefix /.kvmirror/ -w json |
			jq -r --arg tree "\"$1/\"" '.kvs[] | select(.value // "" | @base64d | contains($tree)).key | @base64d'); do
			check "delete $key" ectl $server del "$key"
		done
	done
}
