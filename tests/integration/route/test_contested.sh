#!/usr/bin/env bash
# test_contested.sh: a client keeps rewriting one key at the distant store of a pair.
# The key steps aside, other keys go both ways, and the stores end up equal.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need jq
cd "$T" || exit 1
etcd_start e
zk_start z
consul_start c

cat >heartbeat.sh <<-'END'
	while [ -e beating ]; do
		"$1" store put "$2" /hot "beat $((n += 1))" || exit
		sleep 0.05
	done
END

# On a busy machine the client may lose a race, so the key changes until it wins.
change_is_contested() {
	put_key "$NEAR" /hot "change $RANDOM"
	kv_here status there --list quarantine | grep '^/hot.*another client keeps changing'
}
heartbeat_has_ended() { ! proc_alive heartbeat; }
hot_is_equal() { key_is "$NEAR" /hot "$("$KVMIRROR" store get "$DIRECT" /hot)"; }

# contest_at SCHEME PORT
contest_at() {
	local far

	note "at $1"
	line_start "$1" "$2" 100
	NEAR=sqlite:$T/$1.db DIRECT=$1://127.0.0.1:$2/app far=$1://127.0.0.1:${LINE_PORT[$1]}/app
	cat >run.yaml <<-END
		state: $T/$1.state
		routes:
		  - {name: there, source: "$NEAR", target: "$far"}
		  - {name: back, source: "$far", target: "$NEAR"}
	END
	put_key "$NEAR" /hot first
	: >agent.log
	start_here
	check "the first copy" kv_here wait there
	touch beating
	proc_start heartbeat bash heartbeat.sh "$KVMIRROR_RELEASE" "$DIRECT"
	await 60 change_is_contested
	check "the log names the key" grep 'quarantined.*/hot' agent.log

	put_key "$NEAR" /from-near 1
	put_key "$DIRECT" /from-far 1
	await 60 key_is "$DIRECT" /from-near 1
	await 60 key_is "$NEAR" /from-far 1

	rm beating
	await 60 heartbeat_has_ended
	await 60 hot_is_equal
	await 60 run_field_is health.level fine
	stop_agent
}

contest_at etcd "${ETCD_PORTS[e]%% *}"
contest_at zk "${ZK_PORT[z]}"
contest_at consul "${CONSUL_PORT[c]}"
