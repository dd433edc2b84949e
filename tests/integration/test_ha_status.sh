#!/usr/bin/env bash
# test_ha_status.sh: which configurations `ha` refuses, and what a leader and a
# standby report.
. "$(dirname "$0")/../fixtures/lib.sh"
need_etcd
need jq curl

cd "$T" || exit 1
said() { grep -qF -- "$1" check.out || fail "no '$1' in: $(cat check.out)"; }

note "refused configurations"
# refused TEXT SOURCE TARGET: a second route beside etcd://a/x -> etcd://b/x.
refused() {
	cat >bad.yaml <<-YAML
		state: bad.db
		routes:
		  - {name: one, source: 'etcd://127.0.0.1:1/x', target: 'etcd://127.0.0.1:2/x'}
		  - {name: two, source: '$2', target: '$3'}
	YAML
	check "without ha" "$KVMIRROR" check bad.yaml
	echo 'ha: {}' >>bad.yaml
	refuse "check" 2 "$KVMIRROR" check bad.yaml
	said "bad.yaml:4: route 'two': $1"
	refuse "run" 2 timeout 60 "$KVMIRROR" run -c bad.yaml
	said "without \`ha\`"
}
refused "\`ha\` keeps its lock" etcd://127.0.0.1:1/y sqlite:copy.db
refused "it is a pair with route 'one'" etcd://127.0.0.1:2/x etcd://127.0.0.1:1/x
refused "it shares its target with route 'one'" etcd://127.0.0.1:1/y etcd://127.0.0.1:2/x/y
sed -i 's|:2/x/y|:2/xy|; s|etcd://127.0.0.1:1/y|sqlite:source.db|' bad.yaml
check "a SQLite source, and a neighboring prefix" "$KVMIRROR" check bad.yaml
