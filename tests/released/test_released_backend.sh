#!/usr/bin/env bash
# test_released_backend.sh: a backend that was compiled against a release's headers
# works with today's libkvstore. A release's backend.tar.gz is a `git archive` of its
# installed headers and of tests/lib/mem_store.[ch].
. "$(dirname "$0")/../fixtures/lib.sh"
HERE=$(cd "$(dirname "$0")" && pwd)
. "$HERE/releases.bash"
LIBRARY=$(dirname "$KVMIRROR")/store
need cc
cd "$T" || exit 1

# layout_program HEADERS.INC OLD_HEADERS: prints where each member is, and the size of each struct.
# Only the library allocates a struct store, so that one may grow. headers.inc lacks
# its later members, of which a backend sets some.
layout_program() {
	local member

	grep '^#include' "$1"
	echo '#include <stdio.h>'
	echo '#define SHOW(what) printf("%s = %ld\n", #what, (long)(what));'
	echo 'int main(void) {'
	sed -nE 's/^MEMBER\((\w+), (\w+),.*/SHOW(offsetof(struct \1, \2))\nSHOW(sizeof(struct \1))/p
		s/^CONSTANT\((\w+)\);/SHOW(\1)/p' "$1" | sort -u | grep -vF 'sizeof(struct store)'
	printf 'SHOW(offsetof(struct store, %s))\n' holds lease past keeps_history has_flags \
		is_stream only_source drops_extension
	for member in is_snapshot is_loading does_not_parse revalidate; do
		! grep -qE "[ *]${member}[;)]" "$2/store/store_ops.h" || echo "SHOW(offsetof(struct store, $member))"
	done
	echo '}'
}

select_releases backend.tar.gz
for release in "${RELEASES[@]}"; do
	old=$(mktemp -d -p "$T")
	check unpack tar -xf "$release/backend.tar.gz" -C "$old"

	layout_program "$release/headers.inc" "$old" >layout.c
	check "the layout then" cc -D_GNU_SOURCE -I"$old" layout.c -o before
	check "the layout now" cc -D_GNU_SOURCE -I"$HERE/../.." layout.c -o now
	check "the layout" ./before
	said 'sizeof(struct store_ops)'
	equal "changes of the layout" '' "$(diff <(./before) <(./now))"

	check compile cc -D_GNU_SOURCE -fsanitize=address,undefined -I"$old" "$HERE/old_backend.c" \
		"$old/tests/lib/mem_store.c" -L"$LIBRARY" -l:libkvstore.so.0 -luv -o program
	check "the old backend" env LD_LIBRARY_PATH="$LIBRARY" ./program
done
