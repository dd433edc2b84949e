#!/usr/bin/env bash
# test_strays_zk.sh: ZooKeeper servers that each run standalone, in one URI.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_zk
need sqlite3 jq curl
. "$(dirname "$0")/../../lib/shell/stores.bash"
. "$(dirname "$0")/../../lib/shell/strays.bash"

store_start a zk
store_start b zk
store_start f sqlite
A=$(zk_endpoints a) B=$(zk_endpoints b)

is_empty() { equal "keys at $1" '' "$(store_dump "$1" "$2")"; }

note "a new route writes nothing"
store_fill f /app 1 20 old
configure_route new "$(store_uri f /app)" "zk://$A,$B/new"
run_agent
await 30 json_has health.reason "not one store"
refuse "cutover" 1 km cutover new
stop_agent
is_empty a /new
is_empty b /new

note "two addresses of one server agree"
: >"$T/agent.log"
line_start other "${ZK_PORT[a]}" 0 0
configure_route twice "$(store_uri f /app)" "zk://$A,127.0.0.1:${LINE_PORT[other]}/twice"
run_agent
check "wait" km wait twice --timeout 60
check "a cutover could switch" km cutover twice --dry-run
stop_agent
no_alarm "one server"

note "the second server appears while the route runs"
zk_kill b
configure_route app "$(store_uri f /app)" "zk://$A,$B/app" 'ha: {ttl: 10s}'
run_agent
await 30 store_has a /app/k20 old-20
await_fine
zk_restart b
await_stray target "$B"

note "no session moves there when the first one is down"
zk_kill a
store_put f /app/k1 new
await 30 json_has error "cannot be asked"
zk_restart a
await 60 store_has a /app/k1 new
stop_agent
store_put f /app/k2 new
run_agent
await 60 store_has a /app/k2 new
is_empty b /app
is_empty b /.kvmirror

note "the alarm ends when the server is stopped"
zk_kill b
await_fine
stop_agent
