#!/usr/bin/env bash
# test_json_values.sh: `store get --json` and `tree --json` print a value of any
# length as Base64, whatever its key is called.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
URI=sqlite:$T/values.db
KEY='/a","value":"b'

for size in 0 1 2 3 49151 49152 49153 200000; do
	seq 100000 | tr '0\n' '\377\0' | head -c "$size" >"$T/value"
	check "put" "$KVMIRROR_RELEASE" store put "$URI" "$KEY" - <"$T/value"
	expected=$(base64 -w 0 "$T/value" | cksum)
	equal "get, $size bytes" "$expected" "$("$KVMIRROR" store get "$URI" "$KEY" --json | jq -j .value | cksum)"
	"$KVMIRROR" store tree "$URI" / --json >"$T/tree" || fail "tree"
	equal "tree, $size bytes" "$expected" "$(jq -j .value "$T/tree" | cksum)"
	equal "the key" "$KEY" "$(jq -r .key "$T/tree")"
done
echo PASS
