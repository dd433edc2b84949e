#!/usr/bin/env bash
# test_zk_closed.sh: what stands below a znode that the agent may not read. Servers
# from 3.8.4 and 3.9.2 on tell nothing at all of such a znode, not even that it is
# there; it must stop neither a source, nor a target, nor a lock.
. "$(dirname "$0")/../../fixtures/lib.sh"

need_zk_next
cd "$T" || exit 1
zk_start s --next
zk_start t --next
S=$(zk_uri s /app)

tree_has_line() { "$KVMIRROR" store tree "sqlite:$T/$1.db" / | grep -qx "$2"; }
expect_copy() { equal "$1" "$3" "$(zk_do t joe:pw <<<"get $2")"; }

# ---- a source ------------------------------------------------------------------
zk_do s joe:pw <<-END
	put /app/a 1
	put /app/shut/in 1
	closeoff /app/shut
END

for reader in fast general; do
	note "a source, read the $reader way"
	agent_start "$reader" sync --follow "$S?reader=$reader" \
		"sqlite:$T/$reader.db" --state "$T/$reader.state"
	await 30 grep -q '"reconciled"' "$reader.log"
	zk_do s joe:pw <<-END
		put /app/shut/$reader 1
		put /app/shut/$reader/deep 1
		put /app/$reader 1
	END
	await 30 tree_has_line "$reader" "/$reader"$'\t1'
	stop_cleanly "$reader"
	! grep -q '"trouble"' "$reader.log" || fail "$reader: it was stopped"
done
tree_has_line fast $'/shut/fast/deep\t1' || fail "an open znode was told, and not carried"

# ---- a target, a lock ----------------------------------------------------------
zk_do t joe:pw <<-END
	put /shut/in/x 1
	closeoff /shut
END

note "a target"
zk_do s joe:pw <<<"delall /app/shut"
T_IN=$(zk_uri t /shut/in)
check "a first copy" "$KVMIRROR" sync "$S" "$T_IN/copy" --state "$T/t.state"
expect_copy "it was made" /shut/in/copy/a 1
zk_do s <<-END
	put /app/a 2
	del /app/fast
	del /app/general
END
check "changes" "$KVMIRROR" sync "$S" "$T_IN/copy" --state "$T/t.state"
expect_copy "a change" /shut/in/copy/a 2
expect_copy "a delete" /shut/in/copy/fast ""
check "the last key goes" "$KVMIRROR" store delete "$T_IN" /copy --recursive
expect_copy "... and its parents, up to the prefix" /shut/in/copy ""
expect_copy "what others have there stays" /shut/in/x 1

note "a key that may be written, and not read"
zk_do t joe:pw <<-END
	put /w/dir/x 1
	leave /w/dir wcd
END
check "put" "$KVMIRROR" store put "$(zk_uri t /w)" /dir 3
expect_copy "it was written" /w/dir 3
check "delete" "$KVMIRROR" store delete "$(zk_uri t /w)" /dir
expect_copy "a directory is left" /w/dir/x 1
expect_copy "... that holds nothing" /w/dir ""

note "a lock"
for key in /l /deep/er; do
	check "lock $key" "$KVMIRROR" store lock "$T_IN" "$key" -- true
done
expect_copy "its parents went with it" /shut/in/deep ""

# ---- a refill ------------------------------------------------------------------
note "the printed refill keeps a protected tree protected"
export LOGIN=joe:pw XDG_STATE_HOME=$T/xdg
mirror_secrets() { "$KVMIRROR" sync "$(zk_uri s /secrets)?digest=env:LOGIN" "dir:$T/secrets" --state "$T/secrets.state"; }
zk_do s joe:pw <<<"put /secrets/db/password x"
check "a first copy" mirror_secrets
zk_do s joe:pw <<<$'delall /secrets/db\ncloseoff /secrets'
refuse "the source is empty" 1 mirror_secrets
PATH=$(dirname "$KVMIRROR"):$PATH run_printed "the refill" "$(grep '^ *kvmirror sync' "$T/check.out")"
equal "protected znodes" 3 "$(zk_do s joe:pw <<<"acls /secrets" | grep -vc world)"
