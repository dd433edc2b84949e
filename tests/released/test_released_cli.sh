#!/usr/bin/env bash
# test_released_cli.sh: no exit code or output changes by accident. Each command ends as
# it did in the last release, and still says all that it said.
. "$(dirname "$0")/../fixtures/lib.sh"
HERE=$(cd "$(dirname "$0")" && pwd)
. "$HERE/cases.bash"
need sqlite3 jq gzip

# index_moves DIR: the index that `sync` prints is a number, and a later one after
# a change.
index_moves() {
	local was is

	cd "$1" || fail "cd $1"
	set -- 'sqlite:source.db?prefix=/sync' 'sqlite:target.db?prefix=/sync'
	was=$("$KVMIRROR" sync "$@" --state sync.db --quiet) || fail "sync: $was"
	check "put" "$KVMIRROR" store put "$1" /moves 1
	is=$("$KVMIRROR" sync "$@" --state sync.db --quiet) || fail "sync: $is"
	[[ $was =~ ^index\ [0-9]+$ && $is =~ ^index\ [0-9]+$ ]] ||
		fail "not an index: '$was', '$is'"
	[ "${is#index }" -gt "${was#index }" ] || fail "after a change: $was, $is"
}

folder=$(dirname "$HERE"/*/answers.json)
released_unpack "$folder" "$T/files"
cases_run "$T/codes" "$T/answers.json"
diff "$folder/codes" "$T/codes" >"$T/codes.diff" ||
	fail "exit codes, then and now: $(cat "$T/codes.diff")"
lost=$(jq -nr --slurpfile old "$folder/answers.json" \
	--slurpfile new "$T/answers.json" -f "$HERE/kept.jq") ||
	fail "the answers cannot be compared"
equal "what answers no longer say" '' "$lost"
index_moves "$T/files"

echo PASS
