#!/usr/bin/env bash
# test_one_by_one.sh: types deploy/docs/reference/one-by-one.md, after the first
# steps of the migration guide. Billing is split from the running route, and moves
# to etcd while the shop keeps writing to ZooKeeper. Search follows. Nothing that
# happens to billing's old znodes, or to the shop's route, may cost it a key.
# Reports stay on ZooKeeper when the shop moves, and their exclude is then removed.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
# shellcheck source=tests/lib/shell/typed.bash
. "$(dirname "$0")/../../lib/shell/typed.bash"
# shellcheck source=tests/lib/shell/freeze.bash
. "$(dirname "$0")/../../lib/shell/freeze.bash"
need jq script
need_etcd
need_zk
KVMIRROR=$KVMIRROR_RELEASE
PAGE=deploy/docs/migrate-zookeeper.md
SPLIT=(deploy/docs/reference/one-by-one.md "Split a route")
cd "$T" || exit 1

append_settings() {
	save_block block.yaml "$@" 1 yaml
	sed "s/:2181\b/:${ZK_PORT[z]}/" block.yaml >>kvmirror.yaml
}

# These print "/NAME VALUE" for each key below /app/APPLICATION.
application_in_zk() { zk_do z <<<"dump /app/$1" | sort; }
application_in_etcd() { etcdctl get --prefix "/app/$1/" | paste -d ' ' - - | sed "s|^/app/$1||" | sort; }
application_is_mirrored() { [ "$(application_in_zk "$1")" = "$(application_in_etcd "$1")" ]; }

take_orders() {
	local n=0

	until [ -e closed ]; do
		n=$((n + 1))
		printf '%s\n' "put /app/shop/order$n paid" "del /app/shop/order$((n - 3))"
		sleep 0.1 # the pace of the orders
	done | zk_do z
}

no_route_is_troubled() {
	"$KVMIRROR" status -c kvmirror.yaml --json | jq -e 'all(.routes[]; .health.level == "fine")'
}
lists_conflict() { [[ $("$KVMIRROR" status app-back --list conflicts -c kvmirror.yaml) == *"$1"* ]]; }
restart_with_file() {
	check "the file" "$KVMIRROR" check kvmirror.yaml
	interrupt_follower
	play "$PAGE" "3. Copy and follow" 1 console
	await 30 no_route_is_troubled
}
switch_quickly() { check "cutover $*" "$KVMIRROR" cutover "$@" -c kvmirror.yaml --quiet 200ms; }

zk_start z
etcd_start e
HERE=$(client_port e)
check "the znodes" zk_do z <<END
put /app/shop/db host=db1
put /app/search/index old
put /app/reports/month May
put /app/billing v1
$(printf 'put /app/billing/k%s old\n' {1..25})
END
take_orders &
PROC_PID[shop]=$!
append_settings "$PAGE" "2. Describe the route"
play "$PAGE" "3. Copy and follow" 1 console
await 30 application_is_mirrored billing

note "billing moves, and its changes are copied back"
append_settings "${SPLIT[@]}"
check "a delete" zk_do z <<<'del /app/billing/k25'
set_billing_znode() { zk_do z <<<"put /app/billing/k1 $1"; }
write_until_freeze last set_billing_znode
check "a copy whose delete neither route sees" etcdctl put /app/billing/job finished
play "${SPLIT[@]}" 1 console
check "billing has all its keys" application_is_mirrored billing
check "a change of its own znode" etcdctl put /app/billing v2
check "a change" etcdctl put /app/billing/k2 new
check "a delete" etcdctl del /app/billing/k3
billing=$(application_in_etcd billing)
restart_with_file
check "a full comparison" "$KVMIRROR" ctl reconcile app -c kvmirror.yaml
check "the reverse route" "$KVMIRROR" wait billing-back -c kvmirror.yaml --timeout 30s
equal "billing in ZooKeeper" "$billing" "$(application_in_zk billing)"
equal "its own znode" v2 "$(zk_do z <<<"get /app/billing")"

note "search moves too, once app excludes it"
sed "/exclude:/d; s/billing/search/; s/:2181\b/:${ZK_PORT[z]}/" block.yaml >>kvmirror.yaml
check "a reload without the exclude" "$KVMIRROR" ctl reload -c kvmirror.yaml
refuse "the cutover" 2 "$KVMIRROR" cutover search -c kvmirror.yaml
said_like "shares its target with route app.*outer route's .exclude"
save_block exclude.yaml "${SPLIT[@]}" 2 yaml
sed -i -e '/exclude:/{r exclude.yaml' -e 'd}' kvmirror.yaml
check "wait" "$KVMIRROR" wait app -c kvmirror.yaml
check "reload" "$KVMIRROR" ctl reload -c kvmirror.yaml
switch_quickly search
check "a change" etcdctl put /app/search/index new
await 30 application_is_mirrored search
check "finishing" "$KVMIRROR" cutover search -c kvmirror.yaml --finish

note "billing returns alone, and moves again"
switch_quickly billing --back
check "a change" zk_do z <<<"put /app/billing/k4 back"
billing=$(application_in_zk billing)
switch_quickly billing

note "it finishes, its route is removed, and somebody deletes its old znodes"
check "finishing" "$KVMIRROR" cutover billing -c kvmirror.yaml --finish
check "some deletes" zk_do z < <(printf 'del /app/billing/k%s\n' {10..24})
sed -i '/- name: billing/,$d' kvmirror.yaml
restart_with_file
check "the other deletes" zk_do z <<<"delall /app/billing"

note "the shop moves"
touch closed
proc_wait shop || fail "the shop ended with $?"
sed -i 's|exclude: \[|&"/reports/**", |' kvmirror.yaml
check "reload" "$KVMIRROR" ctl reload -c kvmirror.yaml
switch_quickly app
check "the shop has all its keys" application_is_mirrored shop
check "a change" etcdctl put /app/shop/db host=db2
restart_with_file
await 30 application_is_mirrored shop

note "the reports have stayed, and keep their value when the exclude is removed"
check "a change" zk_do z <<<"put /app/reports/month June"
sed -i 's|"/reports/\*\*", ||' kvmirror.yaml
check "reload" "$KVMIRROR" ctl reload -c kvmirror.yaml
await 30 lists_conflict $'/reports/month\ttarget wins'
equal "the reports in ZooKeeper" "/month June" "$(application_in_zk reports)"
play deploy/docs/reference/cutover.md "Wider filters after a switch" 1 console
equal "the reports after the sync" "/month May" "$(application_in_zk reports)"
await 30 no_route_is_troubled

note "the migration ends"
play "$PAGE" "5. Switch back or finish" 2 console
equal "billing in etcd" "$billing" "$(application_in_etcd billing)"
equal "search in etcd" "/index new" "$(application_in_etcd search)"
equal "its own key" v2 "$(etcdctl get /app/billing --print-value-only)"
interrupt_follower

echo PASS
