# manual.bash: the commands of deploy/docs/install.md, typed as its reader does. Source it
# after ../fixtures/lib.sh.
#
# $TREE is a copy of what a fresh clone holds.
TREE=$T/tree
mkdir "$TREE"
for part in CMakeLists.txt .dockerignore agent conf deploy state store; do
	cp -a "$FIXTURES/../../$part" "$TREE/"
done

# typed "podman run": runs the command of deploy/docs/install.md that begins so, with the
# lines that continue it. Its output goes to $T/typed.out.
typed() {
	local line

	line=$(awk -v begin="$1 " 'index($0, begin) == 1 || more {
			print
			more = /\\$/
			found = 1
			if (!more) exit
		}
		END { exit !found }' "$TREE/deploy/docs/install.md") ||
		fail "deploy/docs/install.md has no '$1'"
	note "$line"
	(cd "$TREE" && eval "$line") >"$T/typed.out" 2>&1 && return
	tail -n 30 "$T/typed.out"
	fail "'$line' failed"
}

# shown TITLE: the example in deploy/docs/install.md that begins with the comment TITLE.
shown() {
	awk -v title="# $1" '$0 == title { on = 1 } /^```/ { on = 0 } on { print; found = 1 }
		END { exit !found }' "$TREE/deploy/docs/install.md" ||
		fail "deploy/docs/install.md does not show $1"
}
