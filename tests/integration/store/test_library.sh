#!/usr/bin/env bash
# test_library.sh: libkvstore as its users have it: installed, the program of
# store/README.md compiled outside of the tree and run on each kind of store; as a
# subproject from a git repository; and nothing shown but what its headers have.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need cmake
need pkg-config
need git
. "$(dirname "$0")/../../lib/shell/stores.bash"

ROOT=$(cd "$(dirname "$0")/../../.." && pwd)
BUILD=$(dirname "$KVMIRROR_RELEASE")
P=$T/prefix

# The first block of C in the page.
awk '/^```c$/ { on = 1; next } /^```$/ { if (on) exit } on' "$ROOT/store/README.md" \
	>"$T/hello.c"
lines=$(wc -l <"$T/hello.c")
[ "$lines" -gt 20 ] && [ "$lines" -lt 60 ] || fail "the program has $lines lines"

# ---- installed ---------------------------------------------------------------
check "build the library" cmake --build "$BUILD" --target kvstore
for part in lib dev; do
	check "install $part" cmake --install "$BUILD" --prefix "$P" --component "$part"
done
PKG_CONFIG_PATH=$(dirname "$(find "$P" -name kvstore.pc)")
LD_LIBRARY_PATH=$(dirname "$(find "$P" -name libkvstore.so)")
export PKG_CONFIG_PATH LD_LIBRARY_PATH
# shellcheck disable=SC2046
check "compile the page's program" cc -std=c99 -Wall -Wextra -Werror "$T/hello.c" \
	$(pkg-config --cflags --libs kvstore) -o "$T/hello"

if command -v c++ >/dev/null; then
	printf 'extern "C" {\n#include <store/client.h>\n}\n' >"$T/client.cc"
	# shellcheck disable=SC2046
	check "C++" c++ -Wall -Werror -fsyntax-only $(pkg-config --cflags kvstore) "$T/client.cc"
else
	skip_part "no c++"
fi

etcd_start e
zk_start z
consul_start c
want='/greeting = hello
/greeting was deleted'
for uri in "sqlite:$T/new.db" "$(etcd_uri e /app)" "$(zk_uri z /app)" \
	"$(consul_uri c /app)"; do
	equal "hello ${uri%%:*}" "$want" "$("$T/hello" "$uri" 2>&1)"
done
code=0
"$T/hello" "etcd://127.0.0.1:1/app?timeout_ms=200" >"$T/out" 2>&1 || code=$?
equal "no server: exit code" 1 "$code"
grep -q '127.0.0.1:1' "$T/out" || fail "no server: $(cat "$T/out")"

# ---- programs ------------------------------------------------------------------
# compile_example NAME: a program of library/, as its users would.
compile_example() {
	# shellcheck disable=SC2046
	check "compile $1" cc -std=c99 -Wall -Wextra -Werror \
		"$ROOT/tests/integration/store/library/$1.c" \
		$(pkg-config --cflags --libs kvstore) -lpthread -o "$T/$1"
}

# Keys with a time of their own. The servers wait side by side.
compile_example leases
for uri in "$(etcd_uri e /leases)" "$(zk_uri z /leases)" "$(consul_uri c /leases)"; do
	check "leave a lease" "$T/leases" "$uri" leave
	proc_start "leases-${uri%%:*}" "$T/leases" "$uri"
done
for kind in etcd zk consul; do
	proc_wait "leases-$kind" 60 || fail "leases in $kind: exit code $?"
	equal "leases in $kind" '/short is there
/short went
/left went
/taken is there
/service is there
the lease holds
/taken is gone
/service is gone
/short went
/again is there
/long is gone' "$(cat "$T/leases-$kind.log")"
done

# Settings that are followed, also while the server is away.
compile_example config
proc_start config "$T/config" "$(etcd_uri e /app)"
ectl e put /app/config/a 1 >/dev/null
await 20 grep -qx '/config/a = 1' "$T/config.log"
etcd_stop e
await 20 grep -q '^etcd: ' "$T/config.log"
etcd_restart e
ectl e put /app/config/a 2 >/dev/null
await 60 grep -qx '/config/a = 2' "$T/config.log"
ectl e del /app/config/a >/dev/null
await 20 grep -qx '/config/a = (default)' "$T/config.log"
ectl e put /app/config/stop now >/dev/null
proc_wait config || fail "config"

# One leader at a time: when it is killed, the other one follows.
compile_example leader
for uri in "$(etcd_uri e /app)" "$(zk_uri z /app)" "$(consul_uri c /app)" "sqlite:$T/l.db"; do
	kind=${uri%%:*}
	proc_start "first-$kind" "$T/leader" "$uri" first
	await 20 grep -q 'first leads' "$T/first-$kind.log"
	proc_start "second-$kind" "$T/leader" "$uri" second
	check "work" "$KVMIRROR_RELEASE" store put "$uri" /jobs/1 x
	await 20 grep -q 'first does /jobs/1' "$T/first-$kind.log"
	proc_kill "first-$kind"
done
for uri in "$(etcd_uri e /app)" "$(zk_uri z /app)" "$(consul_uri c /app)" "sqlite:$T/l.db"; do
	kind=${uri%%:*}
	await 60 grep -q 'second leads' "$T/second-$kind.log"
	equal "the leader of $kind" second "$("$KVMIRROR_RELEASE" store get "$uri" /leader)"
	proc_kill "second-$kind"
done

# Many threads, one client.
compile_example fill
for uri in "$(etcd_uri e /app)" "$(zk_uri z /app)" "$(consul_uri c /app)" "sqlite:$T/f.db"; do
	equal "fill ${uri%%:*}" '200 made, 200 there
the watcher saw them' "$("$T/fill" "$uri" 2>&1)"
done

# Each installed header compiles on its own.
for header in "$P"/include/kvstore/store/{,base/}*.h; do
	cc -std=c99 -Werror -fsyntax-only $(pkg-config --cflags kvstore) "$header" ||
		fail "$header does not compile on its own"
done

# Every function of the headers is there, and nothing else.
nm -D --defined-only "$P"/lib*/libkvstore.so "$P"/lib/*/libkvstore.so 2>/dev/null |
	awk '{ print $3 }' | sort -u >"$T/shown"
while read -r name; do
	grep -rqw "$name" "$P/include/kvstore" || fail "$name is shown, and in no header"
done <"$T/shown"
printf '#include <store/client.h>\n#include <store/backends.h>\n' |
	cc -E -P $(pkg-config --cflags kvstore) - | tr -d '\n' | tr ';}' '\n\n' |
	grep -v '{' | grep -oE '\b(store|kv|sched|slice|arena|uri)_[a-z0-9_]+ ?\(' |
	tr -d ' (' | sort -u >"$T/declared"
grep -q '^kv_open$' "$T/declared" || fail "no declarations found"
while read -r name; do
	grep -qx "$name" "$T/shown" || fail "$name is in a header, and not shown"
done <"$T/declared"

# ---- by CMake, installed and as a subproject ------------------------------------
mkdir "$T/app"
cp "$T/hello.c" "$T/app"
# cmake_block N: the page's Nth block of CMake, as the project's CMakeLists.txt.
cmake_block() {
	awk -v n="$1" '/^```$/ { on = 0 } on; /^```cmake$/ { on = ++i == n }' \
		"$ROOT/store/README.md" | sed "s|https://example.com/kvmirror.git|file://$T/repo|" \
		>"$T/app/CMakeLists.txt"
}
cmake_block 1
check "the page asks for the oldest release" grep -qF 'kvstore 0.1 ' "$T/app/CMakeLists.txt"
check "the soname" test -e "$LD_LIBRARY_PATH/libkvstore.so.1"
check "find_package" cmake -S "$T/app" -B "$T/b1" -DCMAKE_PREFIX_PATH="$P"
check "build with the package" cmake --build "$T/b1"
equal "built with the package" "$want" "$("$T/b1/hello" "sqlite:$T/b1.db")"

# The working tree as a repository, whatever is committed.
mkdir "$T/repo"
(cd "$ROOT" && git ls-files -z --cached --others --exclude-standard |
	xargs -0 cp --parents -t "$T/repo" 2>/dev/null) || true
git -C "$T/repo" init -q -b main
git -C "$T/repo" add -A
git -C "$T/repo" -c user.name=t -c user.email=t@localhost commit -qm t
unset LD_LIBRARY_PATH
cmake_block 2
check "FetchContent" cmake -G Ninja -S "$T/app" -B "$T/b2" \
	-DCMAKE_C_COMPILER_LAUNCHER="$(command -v ccache)"
# With paths relative to $T, ccache finds the objects of earlier runs.
CCACHE_BASEDIR=$T check "build the subproject" cmake --build "$T/b2"
equal "built as a subproject" "$want" "$("$T/b2/hello" "sqlite:$T/b2.db")"
[ -z "$(find "$T/b2" -name 'libkv_agent*' -o -name kvmirror -type f)" ] ||
	fail "the subproject builds more than the library"
