#!/usr/bin/env bash
# test_store_pages.sh: the page of each store lists the options that the program
# takes: deploy/docs/NAME.md has a row for each one, in this order and no other.
# The options that all network stores share are listed once, in uris.md.
#
#   kvmirror backends --json --> rows of a table <--- must be equal ---> the page
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq

DOCS=$FIXTURES/../../deploy/docs/reference
"$KVMIRROR" backends --json >"$T/backends" || fail "no backends"

# rows NAME: as the page should have them.
rows() {
	jq -r --arg name "$1" 'select(.name == $name) | .options[] |
		"| `\(.name)` | \(.type | gsub("\\|"; ", ")) | \(.default // "") | \(.help) |"' \
		"$T/backends"
}

# listed PAGE HEADING: the rows below that heading.
listed() {
	awk -v heading="## $2" '/^## / { inside = $0 == heading } inside && /^\| `/' "$1"
}

listed "$DOCS/uris.md" "TLS and timeouts" >"$T/shared"
for name in $(jq -r .name "$T/backends"); do
	page=$DOCS/$name.md
	[ -r "$page" ] || fail "$name has no page $page"
	rows "$name" >"$T/rows"
	[ -s "$T/rows" ] || fail "$name: no options"
	if [[ $name =~ ^(etcd|zookeeper|consul)$ ]]; then
		grep -Fxf "$T/shared" "$T/rows" | diff - "$T/shared" ||
			fail "uris.md: its options are not those of $name (<)"
		rows "$name" | grep -vFxf "$T/shared" >"$T/rows"
	fi
	listed "$page" Options | diff "$T/rows" - ||
		fail "$page: its options are not those of the program (<)"
done

# The SQLite page says how to get an empty file that SQL can fill.
need sqlite3
awk '/^## / { inside = $0 == "## Creating an empty file" }
	inside && /^```/ { on = !on; next } on' "$DOCS/sqlite.md" >"$T/empty.sh"
. "$FIXTURES/../lib/shell/plain.bash"
export -f kvmirror
export KVMIRROR
equal "a file filled with SQL" $'/db/host\tdb1' "$(cd "$T" && bash -e empty.sh)"
