#!/usr/bin/env bash
# test_zk_large.sh: ensembles with a larger jute.maxbuffer hold larger values. A
# server says nothing of its limit, and closes the connection over a request that
# is larger: the option jute_maxbuffer names it.
. "$(dirname "$0")/../../fixtures/lib.sh"

need_zk
cd "$T" || exit 1
export XDG_STATE_HOME=$T/xdg
MAX=8388608
ZK_JAVA="-Xmx700m -XX:TieredStopAtLevel=1 -Djute.maxbuffer=$MAX"
zk_start a
zk_start b
A=$(zk_uri a /app)
B=$(zk_uri b /copy)
FILE="sqlite:$T/values.db"

# value_size URI KEY: bytes of the value there.
value_size() { "$KVMIRROR" store get "$1" "$2" | wc -c; }

head -c 3000000 /dev/zero | tr '\0' v >large
head -c 1000 /dev/zero | tr '\0' s >small
"$KVMIRROR" store put "$FILE" /small - <small || fail "small"
for i in $(seq 12); do
	"$KVMIRROR" store put "$FILE" "/large$i" - <large || fail "large$i"
done

note "without the option a large value is refused, and holds nothing up"
refuse "a first copy" 1 "$KVMIRROR" sync "$FILE" "$A" --state "$T/1.state"
equal "the others are there" 1000 "$(value_size "$A" /small)"
"$KVMIRROR_RELEASE" status --state "$T/1.state" --list quarantine >listed
equal "all of them are listed" 12 "$(grep -c '^/large' listed)"

note "with it they are carried, and read again"
A="$A?jute_maxbuffer=$MAX"
B="$B?jute_maxbuffer=$MAX"
check "a first copy" "$KVMIRROR" sync "$FILE" "$A" --state "$T/1.state"
equal "a large one" 3000000 "$(value_size "$A" /large7)"
for reader in fast general; do
	check "ZooKeeper to ZooKeeper, $reader" "$KVMIRROR" sync \
		"$A&reader=$reader" "$B" --state "$T/$reader.state"
	check "equal" "$KVMIRROR" diff "$A&reader=$reader" "$B"
done

note "what is over the servers' limit is refused before it is sent"
head -c "$MAX" /dev/zero | tr '\0' x >over
refuse "too large" 3 "$KVMIRROR" store put "$A" /over - <over
refuse "no such limit" 2 "$KVMIRROR" store get "$(zk_uri a)?jute_maxbuffer=1" /x
