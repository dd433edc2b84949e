# builds.bash: the builds of run.sh, in these folders below BUILD_ROOT:
#
#   build-asan     Debug, AddressSanitizer and UndefinedBehaviorSanitizer: all
#                  tests run from here, and the basic ones need no other build
#   build-release  for crash loops, long simulations and packages
#   build-tsan     ThreadSanitizer, for the tests of code that has threads
#   build-clang    clang's warnings

# Another checkout of the same sources finds its objects in the cache, too.
export CCACHE_BASEDIR=$ROOT CCACHE_NOHASHDIR=1
# Without this, ccache preprocesses each new file before the compiler does.
export CCACHE_DEPEND=1
# Line numbers are enough for the sanitizers' reports, and quicker to compile and link.
# Light optimization saves more time in the tests than it costs once in the compiler.
DEBUG_FLAGS=${DEBUG_FLAGS:--g1 -O1}

say() { printf '=== %s\n' "$*"; }

install_build_packages() {
	mkdir -p "$BUILD_ROOT"
	# shellcheck disable=SC2086
	install_packages required $BUILD_PACKAGES
	install_packages optional ccache
	PATH=$("$ROOT/deploy/get-toolchain.sh")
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

# show_progress NAME: shows every few seconds how far ninja's output has got.
show_progress() {
	local steps next=$((SECONDS + 5))

	while read -r steps _; do
		[[ $SECONDS -ge $next && $steps =~ ^\[([0-9]+)/([0-9]+)\]$ ]] || continue
		echo "build-$1: ${BASH_REMATCH[1]} of ${BASH_REMATCH[2]} steps"
		next=$((SECONDS + 10))
	done
}

# build_targets NAME [TARGET...]: in build-NAME.
build_targets() {
	local dir=$BUILD_ROOT/build-$1

	[ $# -gt 1 ] || return 0
	say "building in $dir"
	NINJA_STATUS='[%f/%t] ' ninja -C "$dir" -j "$JOBS" "${@:2}" 2>&1 |
		tee "$dir.log" | show_progress "$1" || {
		grep -v '^\[' "$dir.log" | tail -n 60
		echo "the build failed, see $dir.log"
		exit 1
	}
}

# build_variant NAME "TARGETS" CMAKE OPTION...: without targets, it does nothing.
build_variant() {
	[ -n "$2" ] || return 0
	configure "$BUILD_ROOT/build-$1" -DKVMIRROR_TESTS=ON "${@:3}"
	# shellcheck disable=SC2086
	build_targets "$1" $2
}

# The other compiler reads every file, for its warnings: it makes no code. Starting
# clang takes as long as reading a file, so each clang-check reads many.
read_with_clang() {
	local dir=$BUILD_ROOT/build-clang

	# Only without root, and so not in .ci/run: a failed installation ends the run.
	if ! hash clang-22 clang-check-22 jq 2>/dev/null && ! can_be_root; then
		say "skipped: clang's warnings: no clang-22, clang-check-22 or jq"
		return
	fi

	configure "$dir" -DCMAKE_BUILD_TYPE=RelWithDebInfo \
		-DCMAKE_C_COMPILER=clang-22 -DKVMIRROR_TESTS=ON
	build_targets clang generated/agent/admin/page.c generated/store/etcd/etcd.pb-c.h
	jq -r '.[].file' "$dir/compile_commands.json" |
		xargs -d '\n' -n 50 -P "$JOBS" clang-check-22 -p "$dir" >"$dir.log" 2>&1 || {
		grep -m 60 -v '^\[.* Processing file ' "$dir.log"
		echo 'clang refuses a file'
		exit 1
	}
}

# There are over 200 programs to link, and thousands of starts of them: gold
# links faster, and a program starts faster with the sanitizers in it and at a
# fixed address, where their large tables need no relocation.
configure_asan() {
	local link='-no-pie -static-libasan -static-libubsan'

	# Debian 13's binutils lack gold.
	! command -v ld.gold >/dev/null || link="-fuse-ld=gold $link"
	configure "$ASAN" -DCMAKE_BUILD_TYPE=Debug \
		-DCMAKE_EXE_LINKER_FLAGS="$link" \
		-DKVMIRROR_TESTS=ON -DKVMIRROR_SANITIZE=address,undefined \
		-DKVMIRROR_RELEASE_BINARY="$BUILD_ROOT/build-release/kvmirror" \
		-DKVMIRROR_RELEASE_SIM="$BUILD_ROOT/build-release/tests/simulation/sim" \
		-DKVMIRROR_TSAN_DIR="$BUILD_ROOT/build-tsan"
}
