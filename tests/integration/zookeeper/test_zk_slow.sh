#!/usr/bin/env bash
# test_zk_slow.sh: a page of a deep tree takes many round trips. Each answer is
# progress, so no command times out, although the page takes longer than --timeout.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_zk
cd "$T" || exit 1

zk_start z
zk_do z <<<"put /app$(printf '/d%.0s' {1..40}) deep" || fail "no tree"
line_start slow "${ZK_PORT[z]}" 100
SLOW=zk://127.0.0.1:${LINE_PORT[slow]}/app

agent_start inspect inspect "$SLOW" --timeout 5s
agent_start tree store tree "$SLOW" --timeout 5s
agent_start diff diff "$SLOW" "$(zk_uri z /app)" --not-old-store --timeout 5s
agent_start sync sync "$SLOW" sqlite:copy.db --state state.db --timeout 5s
for name in inspect tree diff sync; do
	proc_wait "$name" 60 || fail "$name ended with $?"
done
check "the tree" grep deep tree.log

line_do slow stall
refuse "a silent server" 3 "$KVMIRROR" inspect "$SLOW" --timeout 1s
echo PASS
