# servers.bash: for what a released version has left in servers. It sources lib.sh.
#
# Marks, journals and state files name their servers' addresses, so the servers
# always get the same ports, in a network namespace of their own.
if [ -z "${IN_NAMESPACE:-}" ] && unshare --map-root-user --net true 2>/dev/null; then
	IN_NAMESPACE=1 exec unshare --map-root-user --net --uts bash "$0" "$@"
fi
. "$(dirname "$0")/../fixtures/lib.sh"
[ -n "${IN_NAMESPACE:-}" ] || skip "no network namespace"
need ip jq gzip
ip link set lo up || fail "no loopback interface"
hostname released || fail "no host name" # it is in marks and journals

PORT_NEXT=20000 PORT_LEFT=50

# kv_with CONF ARGUMENT...: a command for the agent of CONF.yaml.
kv_with() { "$KVMIRROR" "${@:2}" -c "$1.yaml"; }
# released_shows CONF ROUTE FILTER: the filter is true of the route's status.
released_shows() { kv_with "$1" status "$2" --json | jq -e ".routes[0] | $3"; }
released_in_phase() { released_shows "$1" "$2" ".phase == \"$3\""; }
