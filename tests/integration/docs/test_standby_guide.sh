#!/usr/bin/env bash
# test_standby_guide.sh: types deploy/docs/between-datacenters.md
# on two etcd servers with TLS and passwords. The rehearsal must leave production's
# keys alone, and the page's rights must be enough to fail over, rejoin and fail back.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
# shellcheck source=tests/lib/shell/typed.bash
. "$(dirname "$0")/../../lib/shell/typed.bash"
# shellcheck source=tests/lib/shell/freeze.bash
. "$(dirname "$0")/../../lib/shell/freeze.bash"
# shellcheck source=tests/lib/shell/monitoring.bash
. "$(dirname "$0")/../../lib/shell/monitoring.bash"
need curl jq openssl script
need_etcd
need_promtool
KVMIRROR=$KVMIRROR_RELEASE
PAGE=deploy/docs/between-datacenters.md
cd "$T" || exit 1

app_values() { ectl "$1" get --prefix /app/ --print-value-only | paste -sd ' '; }
app_values_are() { [ "$(app_values "$1")" = "$2" ]; }
production_with_revisions() { ectl production get --prefix /app/ -w json | jq -c .kvs; }

# Asks the address that Prometheus would scrape.
scrape_shows() {
	curl -sf "http://$(grep -o '127[0-9.:]*' prometheus.yml)/metrics" | grep -xF "$1"
}

note "setting up"
compaction=$(compaction_option "$PAGE") || fail "$PAGE: no auto-compaction"
etcd_start production --tls "$compaction"
etcd_start standby --tls "$compaction"
HERE=$(client_port production)
THERE=$(client_port standby)
PLAIN="s/127.0.0.1:($HERE|2379)\b/SOURCE/g; s/127.0.0.1:($THERE|22379)\b/TARGET/g; s/ in \/.*\.sqlite/ in FILE/"
equal "the commands for kvmirror's user" "$(block deploy/docs/reference/etcd.md Permissions 1 sh)" \
	"$(block "$PAGE" "1. Prepare both clusters" 1 sh)"
check "a key" ectl production put /app/a a1
check "a key" ectl production put /app/c c1
check "a key" ectl production put /app/db host=db1
etcd_auth production
etcd_auth standby
cp certs/ca.pem "$ROOT/deploy/prometheus/rules.yml" .
echo rootpw >root.password

play_script "$PAGE" "1. Prepare both clusters" 1
HERE=$THERE play_script "$PAGE" "1. Prepare both clusters" 1
save_block kvmirror.yaml "$PAGE" "2. Start the mirror" 1 yaml
save_block prometheus.yml "$PAGE" "3. Add the alerts" 1 yaml
free_ports 1
sed -i "/etcds:/!s/:24080/:${PORTS[0]}/" kvmirror.yaml prometheus.yml
type_quoted "$PAGE" 'run .*'
play "$PAGE" "2. Start the mirror" 1 console
check "Prometheus's configuration" "$PROMTOOL" check config prometheus.yml
said "rules found"
await 10 scrape_shows 'kvmirror_route_phase{route="app",phase="following"} 1'
check "the backup" "$KVMIRROR" wait backup -c kvmirror.yaml
equal "its value" a1 "$("$KVMIRROR" store get sqlite:backup.db /a)"

note "a rehearsal, while production changes"
before=$(production_with_revisions)
play "$PAGE" "4. Rehearse" 1 console
check "a test changes a key" ectl standby put /app/a test
check "a test deletes a key" ectl standby del /app/db
check "a test creates a key" ectl standby put /app/new test
await 10 scrape_shows 'kvmirror_route_awaiting_rejoin{route="app"} 1'
await 10 scrape_shows 'kvmirror_route_old_store_back{route="app"} 1'
equal "production during the rehearsal" "$before" "$(production_with_revisions)"
check "production changes" ectl production put /app/c c2
before=$(production_with_revisions)
play "$PAGE" "4. Rehearse" 2 console
equal "production after the rehearsal" "$before" "$(production_with_revisions)"
equal "the standby" "a1 c2 host=db1 test" "$(app_values standby)"
type_quoted "$PAGE" 'status .* foreign'
check "the test's key is listed" grep -x /new said
check "cleaning up" ectl standby del /app/new

note "production is lost before its last write is copied, and returns"
check "pause" "$KVMIRROR" ctl pause app -c kvmirror.yaml
check "the last write" ectl production put /app/order/17 paid
etcd_stop production
check "resume" "$KVMIRROR" ctl resume app -c kvmirror.yaml
play "$PAGE" "5. Fail over" 1 console
check "a change" ectl standby put /app/db host=db2
etcd_restart production
play "$PAGE" "Rejoin the old store" 1 console
SAVED=$(sed -n 's/.*Look at the values first: kvmirror store tree //p' said)
export SAVED
play "$PAGE" "Recover the last writes" 1 console
write_until_freeze a1 ectl standby put /app/a
play "$PAGE" "Move the applications back" 1 console
equal "production after the failback" "a1 c2 host=db2 paid" "$(app_values production)"
check "the backup" "$KVMIRROR" wait backup -c kvmirror.yaml
equal "its value" host=db2 "$("$KVMIRROR" store get sqlite:backup.db /db)"

note "production is lost again, and is rebuilt"
check "wait" "$KVMIRROR" wait app -c kvmirror.yaml
etcd_stop production
FREE=. play "$PAGE" "5. Fail over" 1 console
check "a change" ectl standby put /app/a a2
check "a delete" ectl standby del /app/order/17
rm -r data-production
etcd_restart production
ETCD_CTL[production]=${ETCD_CTL[production]% --user *}
etcd_auth production
# The agent must not answer the later rejoin with this refusal.
refuse "a rejoin without kvmirror's user" 3 "$KVMIRROR" failover app -c kvmirror.yaml --rejoin
said "authentication failed"
repeat_script "$PAGE" "1. Prepare both clusters" 1
HERE=$THERE repeat_script "$PAGE" "1. Prepare both clusters" 1
# The running agent has logged in already, and would not show a changed password.
check "a new login at the primary" "$KVMIRROR" store get "$(sed -n '/etcds:/s/^ *target: //p' kvmirror.yaml)" /a
FREE=. play "$PAGE" "Rejoin the old store" 1 console
equal "the rejoined cluster" "a2 c2 host=db2" "$(app_values production)"
write_until_freeze last ectl standby put /app/a
FREE=. play "$PAGE" "Move the applications back" 1 console
equal "production after the failback" "last c2 host=db2" "$(app_values production)"
check "a change" ectl production put /app/a a3
await 10 app_values_are standby "a3 c2 host=db2"
for cluster in production standby; do
	check "kvmirror's own keys" ectl "$cluster" get --prefix /.kvmirror/ --keys-only
	said /.kvmirror/
done

echo PASS
