# manual.bash: runs the commands of the pages in PAGES as a reader would type
# them. Source it after ../fixtures/lib.sh.
#
# $TREE is a copy of what a fresh clone holds.
TREE=$T/tree
mkdir "$TREE"
for part in CMakeLists.txt .dockerignore agent conf deploy state store; do
	cp -a "$FIXTURES/../../$part" "$TREE/"
done
VERSION=$(sed -nE 's/^project\(kvmirror VERSION ([0-9.]+) .*/\1/p' "$TREE/CMakeLists.txt")
PAGES=("$TREE"/deploy/docs/{install,kubernetes,reference/{deployments,packages,upgrading,upgrading-older}}.md)

# typed "podman run": runs the first command in the pages that begins with these words,
# with its continuation lines. Its output goes to $T/typed.out.
typed() {
	local line

	line=$(awk -v begin="$1 " 'index($0 " ", begin) == 1 || more {
			print
			more = /\\$/
			found = 1
			if (!more) exit
		}
		END { exit !found }' "${PAGES[@]}") ||
		fail "the manual has no '$1'"
	note "$line"
	(cd "$TREE" && eval "$line") >"$T/typed.out" 2>&1 && return
	tail -n 30 "$T/typed.out"
	fail "'$line' failed"
}

# typed_block TITLE: runs the commands of the example that begins with the comment TITLE.
typed_block() {
	note "$1"
	shown "$1" >"$T/block.sh"
	check "$1" env -C "$TREE" bash -ex "$T/block.sh"
}

# shown TITLE: the example in the pages that begins with the comment TITLE.
shown() {
	awk -v title="# $1" '$0 == title { on = 1 } /^```/ { on = 0 } on { print; found = 1 }
		END { exit !found }' "${PAGES[@]}" ||
		fail "the manual does not show $1"
}
