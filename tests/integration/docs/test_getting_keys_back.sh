#!/usr/bin/env bash
# test_getting_keys_back.sh: types deploy/docs/getting-keys-back.md. Before each method,
# the test deletes the same tree. Afterwards, both stores must have it again, and a
# value that was written after the mistake must still be there.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
# shellcheck source=tests/lib/shell/typed.bash
. "$(dirname "$0")/../../lib/shell/typed.bash"
need_etcd
need_zk
need script jq
PAGE=deploy/docs/getting-keys-back.md
cd "$T" || exit 1

etcd_start src
etcd_start dst
HERE=$(client_port src)
THERE=$(client_port dst)
PLAIN="s/127.0.0.1:($HERE|2379)\b/SOURCE/g; s/127.0.0.1:($THERE|22379)\b/TARGET/g
	s/\.[0-9]{3}Z/Z/; s/deleted on [0-9-]{10} at/deleted at/"

put_item_tree() { check "$1 items" ectl src txn < <(echo && seq "$1" | sed 's|.*|put /app/item/& &|' && printf '\n\n'); }
wait_for_route() { check "wait for $1" "$KVMIRROR" wait "$1" -c kvmirror.yaml; }

# make_mistake VALUE: an application writes this value afterwards.
make_mistake() {
	check "the mistake" ectl src del --prefix /app/item/
	check "a later write" ectl src put /app/db "$1"
}

# After a compaction, etcd cannot report the deletes that the agent has missed.
make_mistake_during_outage() {
	interrupt_follower
	make_mistake "$1"
	check "compaction" ectl src compact "$(ectl src get / -w json | jq .header.revision)"
	serve run -c kvmirror.yaml
}

# expect_restored ITEMS VALUE
expect_restored() {
	local store

	wait_for_route app
	for store in src dst; do
		equal "the keys at $store" "$({ seq "$1" | sed 's|.*|/app/item/&=&|' && echo "/app/db=$2"; } | sort)" \
			"$(ectl "$store" get --prefix /app/ | paste -d = - - | sort)"
	done
}

note "from etcd's past"
put_item_tree 20
check "a setting" ectl src put /app/db first
make_mistake second
play "$PAGE" "From etcd's past" 1 console
play "$PAGE" "From etcd's past" 2 console
# The agent starts only now, because it would not keep keys that it saw being created.
save_block kvmirror.yaml deploy/docs/first-mirror.md "Describe the route" 1 yaml
serve run -c kvmirror.yaml
expect_restored 20 second

note "with undelete"
make_mistake undeleted
# shellcheck disable=SC2016 # the backquotes are the heading's
steps=$(block "$PAGE" 'With `undelete`' 1 console)
type_in "$(sed -n '1s/^\$ //p' <<<"$steps")" "$(sed -n 2,3p <<<"$steps")"
equal "the page types the command that it shows" \
	"$(sed -n '3s/^ *//p' <<<"$steps")" "$(sed -n '4s/^\$ //p' <<<"$steps")"
type_in "$(grep -o 'kvmirror undelete .*yaml' said)" "$(sed 1,4d <<<"$steps")"
expect_restored 20 undeleted

note "from a history"
save_block backup.yaml "$PAGE" "Keep a history" 1 yaml
cat backup.yaml >>kvmirror.yaml
type_quoted "$PAGE" 'ctl reload .*'
wait_for_route backup
make_mistake third
wait_for_route backup
play "$PAGE" "From a history" 1 console
play "$PAGE" "From a history" 2 console
expect_restored 20 third
type_quoted "$PAGE" 'status .* held'

note "a bad change is rolled back"
wait_for_route backup
check "a wrong value" ectl src put /app/item/1 wrong
check "a wrong key" ectl src put /app/item/new wrong
check "a later write" ectl src put /app/db later
wait_for_route backup
play "$PAGE" "Roll back a bad change" 1 console
expect_restored 20 later

note "from held deletes"
put_item_tree 60
wait_for_route app
make_mistake_during_outage fifth
refuse "wait with held deletes" 1 "$KVMIRROR" wait app -c kvmirror.yaml
play "$PAGE" "From held deletes" 1 console
expect_restored 60 fifth
interrupt_follower

note "protected znodes, from a history"
zk_start z
ZK_LOGIN[z]=app:secret
echo "${ZK_LOGIN[z]}" | install -m 600 /dev/stdin zk.digest
check "the znodes" zk_do z < <(echo "put /app/db host" && seq 20 | sed 's|.*|put /app/item/& &|' && echo "allow /app/item")
protected=$(zk_do z <<<"acls /app" | sort)
uri=$(grep -o 'zk://[^`]*zk.digest' "$ROOT/$PAGE" | sed "s/:2181/:${ZK_PORT[z]}/")
rm "$XDG_STATE_HOME"/kvmirror/run-* backup.db*
{ echo routes: && sed "s|etcd://.*|${uri//&/\\&}|" backup.yaml; } >kvmirror.yaml
serve run -c kvmirror.yaml
wait_for_route backup
check "the mistake" zk_do z <<<"delall /app/item"
wait_for_route backup
moment=$("$KVMIRROR" store history 'sqlite:backup.db?prefix=/item' | sed -n 's/.*delete.*before: at=//p')
undo=$(block "$PAGE" "From a history" 2 console | sed -n "s/r22/$moment/; s/^\$ //p")
FREE=. type_in "${undo/etcd:\/\/127.0.0.1:2379\/app/\"\$uri\"}" ''
equal "the ACLs" "$protected" "$(zk_do z <<<"acls /app" | sort)"
equal "a value" 7 "$(zk_do z <<<"get /app/item/7")"

note "protected znodes, from saved values"
interrupt_follower
check "a source that lacks the tree" "$KVMIRROR" store put sqlite:other.db /db host
check "the mistake" "$KVMIRROR" sync sqlite:other.db "$uri" --delete all --max-delete 100% --state other.state
equal "a deleted value" "" "$(zk_do z <<<"get /app/item/7")"
saved=$(echo other.state-saved-*.sqlite)
check "the restore" "$KVMIRROR" sync "sqlite:$saved" "$uri" --include '/item/**' --include /item \
	--stateless --conflict target-wins
equal "the ACLs" "$protected" "$(zk_do z <<<"acls /app" | sort)"
equal "a value" 7 "$(zk_do z <<<"get /app/item/7")"

note "protected znodes, from a backup without ACLs"
check "a copy without ACLs" "$KVMIRROR" sync "$uri&acls=open" 'sqlite:plain.db?history=30d' --stateless
check "the mistake" zk_do z <<<"delall /app/item"
check "the parent" zk_do z <<<$'null /app/item\nallow /app/item'
restore=(--include '/item/**' --conflict target-wins)
refuse "a restore that chooses no ACL" 1 "$KVMIRROR" sync 'sqlite:plain.db?at=0s' "$uri" "${restore[@]}"
said "inherit_acls=yes"
equal "a refused value" "" "$(zk_do z <<<"get /app/item/7")"
check "the restore" "$KVMIRROR" sync 'sqlite:plain.db?at=0s' "$uri&inherit_acls=yes" "${restore[@]}"
equal "the ACLs" "$protected" "$(zk_do z <<<"acls /app" | sort)"

echo PASS
