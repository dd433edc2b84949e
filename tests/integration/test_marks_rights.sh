#!/usr/bin/env bash
# test_marks_rights.sh: a user of etcd who may use only one prefix, and so no
# primary mark in its usual place.
. "$(dirname "$0")/../fixtures/lib.sh"
need jq
need_etcd
etcd_start e
for key in a b c; do
	ectl e put "/read/$key" 1 >/dev/null || fail "put"
	"$KVMIRROR_RELEASE" store put "sqlite:$T/a.db" "/$key" 1 >/dev/null || fail "put"
done
etcd_auth e
ectl e role grant-permission m read /read/ --prefix=true >/dev/null || fail "grant"

cd "$T" || exit 1
echo mpw >pw
LOGIN="user=m&password=file:$T/pw"
cat >run.yaml <<-END
	state: run.state
	routes:
	  - {name: denied, source: "sqlite:a.db", target: "$(etcd_uri e /m/denied)?$LOGIN"}
	  - {name: moved, source: "sqlite:a.db", target: "$(etcd_uri e /m/moved)?$LOGIN",
	     meta_prefix: /m/.kvmirror}
	  - {name: read, source: "$(etcd_uri e /read)?$LOGIN", target: "sqlite:read.db"}
END
ctl() { "$KVMIRROR" "$@" -c run.yaml; }
is_phase() {
	[ "$("$KVMIRROR_RELEASE" status -c run.yaml "$1" --json | jq -r '.routes[0].phase')" = "$2" ]
}
says() { grep -q -- "$1" check.out || fail "it does not say '$1': $(cat check.out)"; }
marks() { ectl e get --prefix --keys-only / | grep kvmirror | sed 's|/primary/.*||'; }

note "without an agent, nothing would record the switch"
refuse "failover" 1 ctl failover denied --force
says "cut: yes"

note "a route needs no right to the marks"
agent_start agent run -c run.yaml
for name in denied moved read; do
	await 20 is_phase "$name" FOLLOWING
done
check "a dry run" ctl cutover denied --dry-run
says "mark below /.kvmirror cannot be read.*only the state file"

note "an agent switches anyway, and says that only its state file knows"
check "failover" ctl failover denied --force
says 'add `cut: yes` to route denied'
is_phase denied CUT || fail "the route is not cut"
check "status" ctl status denied
says "only the state file records the switch: .*mark below /.kvmirror"
says 'keep `cut: yes`'

note "meta_prefix moves the mark to where the user may write"
check "failover" ctl failover moved --force
! grep 'cut: yes' check.out || fail "the mark was not used"
equal "the marks" /m/.kvmirror "$(marks)"

note "a source that can only be read refuses the rejoin, not the failover"
check "failover" ctl failover read --force
refuse "rejoin" 1 ctl failover read --rejoin
says "may not write to"
proc_stop agent || fail "run ended with $?"

echo PASS
