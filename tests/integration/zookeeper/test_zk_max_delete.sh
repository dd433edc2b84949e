#!/usr/bin/env bash
# test_zk_max_delete.sh: a numeric --max-delete between two ZooKeepers does not count
# the directories that go with their children.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
need_zk
cd "$T" || exit 1
zk_start a

edit_znodes() { printf '%s\n' "$@" | zk_do a || fail "$1"; }
# limited_pass TREE LIMIT [OPTION...]
limited_pass() { "$KVMIRROR" sync "$(zk_uri a "/$1")" "$(zk_uri a "/$1-copy")" --state "$1.db" --max-delete "${@:2}"; }
# has_copied_values TREE N
has_copied_values() { [ "$(zk_do a <<<"dump /$1-copy" | wc -l)" = "$2" ]; }

note "8 keys in their directories count as 8, also for the hour"
edit_znodes "put /jobs/"{a..h}{,-old}"/deep/data x"
check "first copy" limited_pass jobs 10
edit_znodes "delall /jobs/"{a..d}{,-old}
refuse "a dry run below the number" 1 limited_pass jobs 7 --dry-run
said_like "including 16 directories that do not count.*max-delete 8"
check "a dry run" limited_pass jobs 8 --dry-run
check "8 deletes" limited_pass jobs 10
edit_znodes "delall /jobs/"{e,f}
check "2 more" limited_pass jobs 10
edit_znodes "delall /jobs/g"
refuse "the eleventh" 1 limited_pass jobs 10
said_like "max-delete 11"
check "its copy stays" has_copied_values jobs 6
check "the advice" limited_pass jobs 11

note "leaves with null data count"
edit_znodes "null /members/m"{1,10,11,2,3}
check "first copy" limited_pass members 3
edit_znodes "del /members/m"{1,10,11}
refuse "too many" 1 limited_pass members 2 --dry-run
check "3 deletes" limited_pass members 3
edit_znodes "del /members/m2"
refuse "the fourth" 1 limited_pass members 3

note "a wiped source is held, although a new key has brought a parent back"
edit_znodes "put /wiped/jobs/"{1..8}"/data x"
check "first copy" limited_pass wiped 10
edit_znodes "delall /wiped/jobs" "put /wiped/jobs/new x"
refuse "the deletes wait" 1 limited_pass wiped 10
check "the copies stay" has_copied_values wiped 9

note "a resumed watch, with several batches and exactly the limit"
edit_znodes "put /many/"{1..520}"/deep/data x"
follow=(sync "$(zk_uri a /many)" "$(zk_uri a /many-copy)" --state many.db --max-delete 400 --follow)
agent_start agent "${follow[@]}"
check "first copy" "$KVMIRROR" wait --state many.db
stop_agent
edit_znodes "delall /many/"{1..400}
zk_stop a # so that the deletes are inferred
zk_restart a
agent_start agent "${follow[@]}"
await 15 has_copied_values many 120
stop_agent
edit_znodes "delall /many/401"
refuse "the hour is used up" 1 limited_pass many 400
said_like "max-delete 401"
echo PASS
