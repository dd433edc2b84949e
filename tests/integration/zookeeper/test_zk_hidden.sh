#!/usr/bin/env bash
# test_zk_hidden.sh: znodes that the agent may not read: they are told, listed
# with the reason, and never taken for absent, nor is what stands below them.
#
#   zk (some of it closed off) --> kvmirror --> sqlite
. "$(dirname "$0")/../../fixtures/lib.sh"

need_zk
zk_start z

file_tree() { "$KVMIRROR" store tree "sqlite:$T/$1.db" /; }
quarantine_of() { "$KVMIRROR_RELEASE" status --state "$T/$1.state" --list quarantine; }
is_listed() { quarantine_of "$1" | grep -q "^/sec[[:space:]].*does not let it be read"; }
none_is_hidden() { [ -z "$(quarantine_of "$1")" ]; }
file_has_line() { file_tree "$1" | grep -qx "$2"; }

ALL=$'/a\tva\n/sec\ttop\n/sec-2\tq\n/sec/x\tvx\n/sec/y\tvy\n/z\tvz'

# fill_hidden PREFIX
fill_hidden() {
	zk_do z <<-END
		put $1/a va
		put $1/sec top
		put $1/sec-2 q
		put $1/sec/x vx
		put $1/sec/y vy
		put $1/z vz
	END
}

# One pass after the other; further options of the route behind.
hidden_in_passes() {
	local name=$1 reader=$2 uri

	shift 2
	uri="$(zk_uri z "/$name")?reader=$reader"
	fill_hidden "/$name"
	check "first copy" "$KVMIRROR" sync "$uri" "sqlite:$T/$name.db" \
		--state "$T/$name.state" "$@"
	equal "first copy" "$ALL" "$(file_tree "$name")"

	zk_do z joe:pw <<<"closeoff /$name/sec"
	zk_do z <<<"put /$name/z vz2"
	refuse "what it would do" 1 "$KVMIRROR" sync "$uri" \
		"sqlite:$T/$name.db" --state "$T/$name.state" --dry-run --quiet "$@"
	equal "planned: it stays, and what is below it" "quarantine /sec" \
		"$(grep -E '^(delete|quarantine) ' "$T/check.out" | cut -f1)"
	refuse "a pass with a closed znode" 1 "$KVMIRROR" sync "$uri" \
		"sqlite:$T/$name.db" --state "$T/$name.state" "$@"
	equal "nothing went" "${ALL/vz/vz2}" "$(file_tree "$name")"
	is_listed "$name" || fail "not in quarantine: $(quarantine_of "$name")"
	refuse "tree" 1 "$KVMIRROR" store tree "$uri" /
	grep -qx "/sec" "$T/check.out" || fail "not told: $(cat "$T/check.out")"
	grep -q "1 key is not readable" "$T/check.out" || fail "nothing said"
	refuse "get" 3 "$KVMIRROR" store get "$uri" /sec
	equal "below it a readable one is read" vx \
		"$("$KVMIRROR" store get "$uri" /sec/x)"
	refuse "diff" 1 "$KVMIRROR" diff "$uri" "sqlite:$T/$name.db" "$@"
	equal "diff tells it alone" "unreadable /sec" \
		"$(grep -E '^(missing|extra|changed|unreadable) ' "$T/check.out")"

	# With what opens it everything is there.
	DIGEST=joe:pw equal "with credentials" \
		"$(printf '%s\n' "${ALL/vz/vz2}")" \
		"$(DIGEST=joe:pw "$KVMIRROR" store tree "$uri&digest=env:DIGEST" /)"

	zk_do z joe:pw <<<"openup /$name/sec"
	zk_do z <<<"del /$name/sec/y"
	check "opened again" "$KVMIRROR" sync "$uri" "sqlite:$T/$name.db" \
		--state "$T/$name.state" "$@"
	none_is_hidden "$name" || fail "still listed: $(quarantine_of "$name")"
	check "equal at last" "$KVMIRROR" diff "$uri" "sqlite:$T/$name.db" "$@"
}

# While it is followed: what changed just before it was closed off is known to
# be there, and not what it is.
hidden_while_following() {
	local name=$1 uri

	uri="$(zk_uri z "/$1")?reader=$2"
	fill_hidden "/$name"
	agent_start "$name" sync --follow "$uri" "sqlite:$T/$name.db" \
		--state "$T/$name.state"
	await 30 file_has_line "$name" $'/z\tvz'
	proc_freeze "$name"
	zk_do z <<<"put /$name/sec top2"
	zk_do z joe:pw <<<"closeoff /$name/sec"
	proc_thaw "$name"
	await 30 is_listed "$name"
	file_has_line "$name" $'/sec\ttop' || fail "the old value went: $(file_tree "$name")"
	zk_do z joe:pw <<<"openup /$name/sec"
	# It is looked at again now and then; the next pass settles it.
	stop_cleanly "$name"
	check "opened again" "$KVMIRROR" sync "$uri" "sqlite:$T/$name.db" \
		--state "$T/$name.state"
	file_has_line "$name" $'/sec\ttop2' || fail "not carried: $(file_tree "$name")"
	none_is_hidden "$name" || fail "still listed: $(quarantine_of "$name")"
}

health_is() {
	"$KVMIRROR_RELEASE" status --state "$T/$1.state" --json | grep -q "\"level\": *\"$2\""
}

# restart_following NAME ARGUMENT...: returns once the route has caught up.
restart_following() {
	local name=$1

	shift
	! proc_alive "$name" || stop_cleanly "$name"
	agent_start "$name" sync --follow "$@" "sqlite:$T/$name.db" --state "$T/$name.state"
	check "it catches up" "$KVMIRROR_RELEASE" wait --state "$T/$name.state" --timeout 60
}

# A closed znode that the filter leaves out is not in quarantine, but it is
# found at each start, and asked for again.
hidden_above_included() {
	local route=(i1 "$(zk_uri z /i1)" --include '/sec/*')

	fill_hidden /i1
	fill_large i1
	zk_do z joe:pw <<<"closeoff /i1/sec"
	restart_following "${route[@]}"
	await 30 health_is i1 degraded
	restart_following "${route[@]}"
	health_is i1 degraded || fail "a restart has forgotten the hidden keys"
	zk_do z joe:pw <<<"openup /i1/sec"
	await 40 health_is i1 fine
	equal "after the grant" $'/sec/x\tvx\n/sec/y\tvy' "$(file_tree i1)"
	stop_cleanly i1
}

file_lacks() { ! file_tree "$1" | grep -q "^$2[[:space:]]"; }

# With so many znodes, the next regular audit is minutes away.
fill_large() { zk_do z <<<"null /$1/large"$'\n'"fill /$1/large 2000 1"; }

# A parent without data is no key, but it hides keys.
parent_granted_late() {
	local name=$1

	fill_large "$name"
	zk_do z <<<"put /$name/sec/x vx"$'\n'"put /$name/sec/y vy"
	zk_do z joe:pw <<<"closeoff /$name/sec"
	restart_following "$name" "$(zk_uri z "/$name")?reader=$2"
	await 30 is_listed "$name"
	zk_do z joe:pw <<<"openup /$name/sec"
	await 60 health_is "$name" fine
	file_has_line "$name" $'/sec/x\tvx' || fail "the route is fine without /sec/x"
	zk_do z <<<"del /$name/sec/y"
	await 30 file_lacks "$name" /sec/y
	stop_cleanly "$name"
}

# Nothing is written after the grant, so the watch has nothing to report.
granted_on_a_quiet_tree() {
	local name=$1 uri

	uri=$(zk_uri z "/$name")
	fill_hidden "/$name"
	restart_following "$name" "$uri"
	printf 'closeoff %s\n' "/$name"/{a,sec/x,sec} | zk_do z joe:pw
	restart_following "$name" "$uri"
	await 30 is_listed "$name"
	zk_do z joe:pw <<-END
		put /$name/a va2
		put /$name/sec/x vx2
		openup /$name/sec/x
		openup /$name/a
		openup /$name/sec
	END
	await 40 health_is "$name" fine
	file_has_line "$name" $'/sec/x\tvx2' || fail "the route is fine with an old /sec/x"
	stop_cleanly "$name"
}

hidden_in_passes p1 fast
hidden_in_passes p2 general
# Where names are mapped, the order is made anew.
hidden_in_passes p3 fast --escape percent
hidden_while_following f1 fast
hidden_while_following f2 general
hidden_above_included
parent_granted_late g1 fast
parent_granted_late g2 general
granted_on_a_quiet_tree q1
