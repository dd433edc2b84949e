#!/bin/bash
# run.sh [--quick] [CTEST OPTION...]: installs what is missing on Debian 12,
# builds, runs ctest, and lists what was skipped. The exit code is ctest's.
#
#   run.sh           every test
#   run.sh --quick   the short tests that need no server; a few minutes
#   run.sh -R NAME   these tests, with only the packages and targets they need
#
#   build-asan     Debug, AddressSanitizer and UndefinedBehaviorSanitizer: all
#                  tests run from here
#   build-release  for crash loops, long simulations and benchmarks
#   build-tsan     ThreadSanitizer, for the tests of code that has threads
#   build-clang    clang's warnings; only in a run of every test
#
# BUILD_ROOT=DIR puts these four folders outside the tree. DEBUG_FLAGS=-g lets a
# debugger show variables. KVTEST_LONG=1 tries more random seeds and inputs.
set -eu
set -o pipefail

ROOT=$(cd "$(dirname "$0")/.." && pwd)
BUILD_ROOT=${BUILD_ROOT:-$ROOT}
JOBS=$(nproc)
CONSUL_ERRORS=$BUILD_ROOT/build-asan/get-consul.log
# shellcheck source=tests/needs.bash
. "$ROOT/tests/needs.bash"
# Another checkout of the same sources finds its objects in the cache, too.
export CCACHE_BASEDIR=$ROOT CCACHE_NOHASHDIR=1
# Without this, ccache preprocesses each new file before the compiler does.
export CCACHE_DEPEND=1
# Line numbers are enough for the sanitizers' reports, and quicker to compile and link.
DEBUG_FLAGS=${DEBUG_FLAGS:--g1}

say() { printf '\n=== %s\n' "$*"; }

as_root() {
	if [ "$(id -u)" = 0 ]; then
		"$@"
	else
		sudo -n "$@"
	fi
}

can_be_root() { [ "$(id -u)" = 0 ] || sudo -n true 2>/dev/null; }

# missing_packages PACKAGE...
missing_packages() {
	local p

	for p; do
		dpkg-query -W -f '${db:Status-Abbrev}' "$p" 2>/dev/null |
			grep -q '^ii' || printf '%s ' "$p"
	done
}

# install_packages required|optional PACKAGE...: without root, a test that lacks
# an optional package is skipped, and the end of the run says so.
install_packages() {
	local missing

	missing=$(missing_packages "${@:2}")
	[ -n "$missing" ] || return 0
	if ! can_be_root; then
		say "not installed, and only root can install them: $missing"
		[ "$1" = optional ]
		return
	fi
	say "installing $missing"
	# Without its lists apt knows no package: they are fetched when needed.
	# shellcheck disable=SC2086
	as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq \
		--no-install-recommends $missing >/dev/null 2>&1 || {
		as_root apt-get update -qq
		as_root env DEBIAN_FRONTEND=noninteractive apt-get install \
			-y -qq --no-install-recommends $missing >/dev/null
	}
}

# A consul to test against. Without one its tests are skipped, and the end of
# the run says so.
fetch_consul() {
	local dir=$BUILD_ROOT/build-asan/consul-bin

	[ -x "$dir/consul" ] || say "fetching consul"
	"$ROOT/tests/fixtures/get-consul.sh" "$dir" >"$CONSUL_ERRORS" 2>&1 ||
		cat "$CONSUL_ERRORS"
}

# Without Kubernetes and Helm, their tests are skipped, and the end of the run says so.
fetch_kubernetes() {
	local get=$ROOT/tests/deploy/get-kubernetes.sh

	"$get" --path >/dev/null 2>&1 || say "fetching Kubernetes and Helm"
	"$get" || :
}

# configure DIR OPTION...
configure() {
	local dir=$1 launcher=

	shift
	command -v ccache >/dev/null && launcher=ccache
	cmake -S "$ROOT" -B "$dir" -G Ninja -DCMAKE_C_FLAGS_DEBUG="$DEBUG_FLAGS" \
		-DCMAKE_C_COMPILER_LAUNCHER="$launcher" -DKVMIRROR_WERROR=ON "$@" >"$dir.log" 2>&1 || {
		cat "$dir.log"
		exit 1
	}
}

# build DIR [TARGET...]: silent unless it fails.
build() {
	local dir=$1

	shift
	ninja -C "$dir" -j "$JOBS" "$@" >"$dir.log" 2>&1 || {
		tail -n 60 "$dir.log"
		printf 'build of %s failed\n' "$dir"
		exit 1
	}
}

# The other compiler reads every file, for its warnings: it makes no code. Starting
# clang takes as long as reading a file, so each clang-check reads many.
read_with_clang() {
	local dir=$BUILD_ROOT/build-clang

	configure "$dir" -DCMAKE_BUILD_TYPE=RelWithDebInfo \
		-DCMAKE_C_COMPILER=clang -DKVMIRROR_TESTS=ON
	build "$dir" generated/agent/admin/page.c generated/store/etcd/etcd.pb-c.h
	jq -r '.[].file' "$dir/compile_commands.json" |
		xargs -d '\n' -n 50 -P "$JOBS" clang-check -p "$dir" >"$dir.log" 2>&1 || {
		head -n 60 "$dir.log"
		echo 'clang refuses a file'
		exit 1
	}
}

# There are over 200 programs to link, and thousands of starts of them: gold
# links faster, and a program starts faster with the sanitizers in it and at a
# fixed address, where their large tables need no relocation. With sanitizers,
# gcc does not drop unused libraries by itself.
configure_asan() {
	local link='-fuse-ld=gold -no-pie -static-libasan -static-libubsan -Wl,--as-needed'

	configure "$BUILD_ROOT/build-asan" -DCMAKE_BUILD_TYPE=Debug \
		-DCMAKE_EXE_LINKER_FLAGS="$link" \
		-DKVMIRROR_TESTS=ON -DKVMIRROR_SANITIZE=address,undefined \
		-DKVMIRROR_RELEASE_BINARY="$BUILD_ROOT/build-release/kvmirror" \
		-DKVMIRROR_RELEASE_SIM="$BUILD_ROOT/build-release/tests/simulation/sim" \
		-DKVMIRROR_TSAN_DIR="$BUILD_ROOT/build-tsan"
}

# find_needs CTEST OPTION...: sets NEEDS to the needs of the tests that these
# options select, one a line.
find_needs() {
	local tests name

	tests=$(ctest --test-dir "$BUILD_ROOT/build-asan" -N "$@" 2>/dev/null |
		sed -n 's/^ *Test *#[0-9]*: //p')
	[ -n "$tests" ] || {
		echo "no test matches '$*': 'ctest --test-dir build-asan -N' lists them"
		exit 8
	}
	NEEDS=$(for name in $tests; do needs_of "$name" || exit; done | tr ' ' '\n' | sort -u)
}

# needed KIND: the names behind "KIND:" in NEEDS.
needed() { sed -n "s/^$1://p" <<<"$NEEDS"; }

# build_needed NAME CMAKE OPTION...: the targets that are needed of build-NAME.
build_needed() {
	local dir=$BUILD_ROOT/build-$1 targets

	targets=$(needed "$1")
	[ -n "$targets" ] || return 0
	say "building: $1"
	[ $# = 1 ] || configure "$dir" -DKVMIRROR_TESTS=ON "${@:2}"
	# shellcheck disable=SC2086
	build "$dir" $targets
}

# The packages and servers in NEEDS.
fetch_needed() {
	# shellcheck disable=SC2046
	install_packages optional $(needed apt)
	rm -f "$CONSUL_ERRORS"
	! grep -qx consul <<<"$NEEDS" || fetch_consul
	! grep -qx kubernetes <<<"$NEEDS" || ! can_be_root || fetch_kubernetes
}

# prepare CTEST OPTION...: installs and builds what the selected tests need.
# shellcheck disable=SC2046,SC2086
prepare() {
	local missing fetching

	mkdir -p "$BUILD_ROOT"
	install_packages required $BUILD_PACKAGES
	install_packages optional ccache
	configure_asan
	find_needs "$@"
	[ $# != 0 ] || NEEDS+=$'\napt:clang-tools'
	missing=$(missing_packages $(needed apt))
	# The builds ask git for the revision.
	! grep -qx apt:git <<<"$NEEDS" || install_packages optional git
	# apt and the downloads leave the CPUs half idle, so two builds run meanwhile.
	fetch_needed &
	fetching=$!
	trap wait EXIT # a failed build must not leave apt running
	build_needed release -DCMAKE_BUILD_TYPE=Release
	build_needed tsan -DCMAKE_BUILD_TYPE=Debug -DKVMIRROR_SANITIZE=thread
	wait "$fetching"
	[ -z "$missing" ] || configure_asan # it looks for clang and Python
	if [ $# = 0 ]; then
		say "reading: clang"
		read_with_clang
		NEEDS+=$'\nasan:all' # the benchmarks must compile, too
	fi
	build_needed asan
}

# What was skipped, by whom and why: whole tests (exit code 77), and single ones
# of a suite that a backend has no use for.
skipped() {
	awk '/^[0-9]+\/[0-9]+ Testing: / { test = $3; next }
		/^(# )?SKIP/ { why = $0; sub(/^(# )?SKIP:? */, "", why)
			print test ": " why; n++ }
		END { if (n == 0) print "nothing" }' "$1"
}

run_tests() {
	local dir=$BUILD_ROOT/build-asan code=0

	# Tests start thousands of processes: what is freed and kept, to notice its
	# use, costs each fork.
	export ASAN_OPTIONS=detect_leaks=1:detect_stack_use_after_return=1
	ASAN_OPTIONS+=:quarantine_size_mb=16
	export UBSAN_OPTIONS=print_stacktrace=1
	export TSAN_OPTIONS=second_deadlock_stack=1:halt_on_error=1
	rm -rf "$dir/test-tmp"
	mkdir -p "$dir/test-tmp"
	say "testing"
	# Most tests wait most of the time: for servers, and for leases to end.
	# Each CPU gets three, and one of WAITING_TESTS in CMakeLists.txt. More
	# only prolong each test, and with it its polling and its idle servers.
	(cd "$dir" && ctest -j $((4 * JOBS)) --output-on-failure --no-tests=error \
		"$@") 2>&1 | tee "$dir/ctest.log" | grep -v '^      *Start ' ||
		code=$?
	say "skipped"
	skipped "$dir/Testing/Temporary/LastTest.log"
	[ ! -s "$CONSUL_ERRORS" ] ||
		printf 'EVERY CONSUL TEST: %s\n' "$(cat "$CONSUL_ERRORS")"
	say "summary"
	sed -n '/tests passed,/,$p' "$dir/ctest.log"
	return "$code"
}

if [ "${1:-}" = --quick ]; then
	set -- -R "$QUICK_TESTS" -E "$QUICK_EXCEPT" "${@:2}"
fi
prepare "$@"
run_tests "$@"
