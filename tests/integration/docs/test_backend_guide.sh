#!/usr/bin/env bash
# test_backend_guide.sh: follows store/writing-a-backend.md. The guide's commands
# create the backend `ram`, its code adds it to the conformance suite, and its
# mirror runs.
#
# Building a copy of the tree would take minutes. So only the three files that
# the guide creates or changes are compiled, and linked with this build's objects.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need ninja

ROOT=$(cd "$(dirname "$0")/../../.." && pwd)
BUILD=$(dirname "$KVMIRROR")
[ -e "$BUILD/build.ninja" ] || skip "$BUILD is not a Ninja build"

# block_with TEXT: the guide's code block that contains the text.
block_with() {
	awk -v text="$1" '/^```/ { if (on && index(b, text)) { printf "%s", b; exit }
		on = !on; b = ""; next } { b = b $0 "\n" }' "$ROOT/store/writing-a-backend.md" |
		grep '' || fail "the guide has no block with: $1"
}

# compile FILE LIKE: compiles $T/FILE with the flags of the tree's file LIKE.
compile() {
	local command
	command=$(jq -r --arg file "/$2" 'first(.[] | select(.file | endswith($file))) |
		.command | sub(" -o .*"; "")' "$BUILD/compile_commands.json")
	check "compile $1" sh -c "$command -I$T -c $T/$1 -o $T/$1.o"
}

# relink TARGET OUTPUT FILE: links TARGET again, with the backend and $T/FILE.
relink() {
	local command
	command=$(ninja -C "$BUILD" -t commands -s "$1" |
		sed -E "s| [^ ]*/backends\.c\.o | |; s| -Wl,--dependency-file=[^ ]*||
			s| -o [^ ]+| $T/$3.o $T/store/ram/ram.c.o -o $T/$2|")
	check "link $1" env -C "$BUILD" sh -c "$command"
}

cd "$T" || fail "no $T"
mkdir -p build build-asan/tests/conformance store tests/lib tests/conformance
cp "$ROOT"/tests/lib/mem_store.[ch] tests/lib

# 1. Copy the template.
block_with 'mkdir store/ram' >copy.sh
check "copy the template" bash -e copy.sh
compile store/ram/ram.c store/backends.c

# 2. Register it.
sed '/^#include "store\/backends.h"/a #include "store/ram/ram.h"
	s/&store_sqlite_ops,/\&store_ram_ops, &/' "$ROOT/store/backends.c" >store/backends.c
compile store/backends.c store/backends.c
relink kvmirror build/kvmirror store/backends.c
build/kvmirror backends --json | jq -r .name | grep -qx ram || fail "ram is not listed"

# 4. Test it.
block_with 'static const struct backend ram_backend' >row.c
sed '/^#include "tests\/conformance\/suite.h"/a #include "store/ram/ram.h"
	/^const struct backend \*const suite_backends/ s|.*|#include "row.c"\n& \&ram_backend,|' \
	"$ROOT/tests/conformance/backends.c" >tests/conformance/backends.c
compile tests/conformance/backends.c tests/conformance/backends.c
relink tests/conformance/conformance build-asan/tests/conformance/conformance \
	tests/conformance/backends.c
block_with 'conformance ram open' | grep 'conformance ram' >suite.sh
bash -e suite.sh >out 2>&1 && grep -q 'PASSED.* [1-9]' out || fail "the suite: $(cat out)"

block_with 'ram:x' >mirror.sh
XDG_STATE_HOME=$T bash -e mirror.sh >out 2>&1 || fail "the guide's mirror: $(cat out)"
grep -q '"written":1,' out || fail "the guide's mirror: $(cat out)"
