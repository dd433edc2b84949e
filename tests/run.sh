#!/bin/bash
# run.sh: installs what is missing on Debian 12 or 13, builds, and runs tests.
set -eu
set -o pipefail

ROOT=$(cd "$(dirname "$0")/.." && pwd)
BUILD_ROOT=$(realpath -m "${BUILD_ROOT:-$ROOT}")
ASAN=$BUILD_ROOT/build-asan
JOBS=$(nproc)
# shellcheck source=tests/runner/needs.bash
. "$ROOT/tests/runner/needs.bash"
# shellcheck source=tests/runner/packages.bash
. "$ROOT/tests/runner/packages.bash"
# shellcheck source=tests/runner/builds.bash
. "$ROOT/tests/runner/builds.bash"
# shellcheck source=tests/fixtures/chosen_etcd.bash
. "$ROOT/tests/fixtures/chosen_etcd.bash"

usage() {
	cat <<-END
		usage: tests/run.sh [--quick | --extended] [CTEST OPTION...]

		  (no option)   the basic tests, also on real etcd, ZooKeeper and Consul
		  --extended    the other tests; with KVTEST_LONG=1 also their variants
		  --quick       short tests that need no server
		  -R PATTERN    any tests whose name matches
		  -L LABEL      any tests with that label
		  -N            only list the selected tests

		KVTEST_ETCD and KVTEST_CONSUL name programs to use instead of Debian's.
		See tests/README.md.
	END
}

refuse_usage() {
	echo "tests/run.sh: $*; see tests/run.sh --help" >&2
	exit 2
}

# read_options ARGUMENT...: sets OPTIONS for ctest, ONLY_LIST, and SET to a label
# of sets.cmake. SET is empty if the options select from all tests.
read_options() {
	local selects=no

	SET=basic ONLY_LIST=no OPTIONS=()
	while [ $# != 0 ]; do
		case $1 in
		-h | --help) usage && exit ;;
		-N | --show-only) ONLY_LIST=yes ;;
		--quick | --extended)
			[ "$SET" = basic ] || refuse_usage "give only one of --quick and --extended"
			SET=${1#--}
			;;
		-R | --tests-regex | -L | --label-regex | -I | --tests-information)
			[ $# -gt 1 ] || refuse_usage "$1 needs a value"
			[[ $1 != -R || " ${OPTIONS[*]} " != *" -R "* ]] ||
				refuse_usage "give -R only once, as in -R 'one|other'"
			selects=yes
			OPTIONS+=("$1" "$2")
			shift
			;;
		--rerun-failed)
			selects=yes
			OPTIONS+=("$1")
			;;
		-*) OPTIONS+=("$1") ;;
		*)
			[[ ${OPTIONS[*]: -1} = -* ]] ||
				refuse_usage "unexpected '$1': select tests by name with -R"
			OPTIONS+=("$1")
			;;
		esac
		shift
	done
	if [ "$selects" = yes ] && [ "$SET" != quick ]; then
		SET=
	else
		OPTIONS+=(-L "^$SET\$")
	fi
}

# ctest ignores an option that it does not know, and would run other tests.
check_options() {
	local option help

	help=$(ctest --help)
	for option in "${OPTIONS[@]}"; do
		[[ $option != -* || $option = -j* ]] ||
			[[ $help = *[\ ,]"${option%%=*}"[[:space:],=\[]* ]] ||
			refuse_usage "unknown option $option"
	done
}

# list_tests CTEST OPTION...: the names of the tests that these options select.
list_tests() {
	ctest --test-dir "$ASAN" -N "$@" 2>/dev/null | sed -n 's/^ *Test *#[0-9]*: //p'
}

# Sets NEEDS to the needs of TESTS, one a line. A basic test takes all its programs
# from build-asan: see kv_program_test in CMakeLists.txt.
find_needs() {
	local basic name needs

	basic=$'\n'$(list_tests -L '^basic$')$'\n'
	NEEDS=$(for name in $TESTS; do
		needs=$(needs_of "$name") || exit
		[[ $basic != *$'\n'"$name"$'\n'* ]] || needs=${needs//release:/asan:}
		echo "$needs"
	done | tr ' ' '\n' | sort -u)
	# Everything must compile, also with clang, and also the benchmarks.
	[ "$SET" != extended ] || NEEDS+=$'\napt:clang-22\napt:clang-tools-22\napt:jq\nasan:all'
}

# needed KIND: the names after "KIND:" in NEEDS.
needed() { sed -n "s/^$1://p" <<<"$NEEDS" | sort -u; }

# If a download fails, the tests that need it are skipped, but see require_servers.
fetch_needed() {
	local name

	trap '' INT
	trap exit TERM # takes effect when the current command has ended
	# shellcheck disable=SC2046
	install_packages optional $(needed apt)
	for name in $(needed get); do
		case $name in
		consul) "$ROOT/tests/fixtures/get-consul.sh" "$ASAN/consul-bin" ;;
		kubernetes) "$ROOT/tests/deploy/get-kubernetes.sh" ;;
		release-tools) "$ROOT/tests/deploy/get-release-tools.sh" ;;
		traefik) "$ROOT/tests/fixtures/get-traefik.sh" ;;
		vault) "$ROOT/tests/fixtures/get-vault.sh" ;;
		*) "$ROOT/tests/fixtures/get-program.sh" "$name" ;;
		esac 2>&1 | tee "$ASAN/get-$name.log" || say "could not fetch $name"
	done
}

# stop_fetching PID: after Ctrl-C or a failed build. Interrupting dpkg would leave
# packages half installed.
stop_fetching() {
	if kill "$1" 2>/dev/null; then
		say "stopping as soon as the current installation or download has ended"
		wait "$1" || :
	fi
}

# Installs and builds what NEEDS lists.
# shellcheck disable=SC2046
prepare() {
	local early fetching

	# CMake looks for these: for the revision, and for the fuzzers.
	early=$(missing_packages $(needed apt | grep -E '^(git|clang-22|libclang-rt.*)$'))
	if [ -n "$early" ]; then
		# shellcheck disable=SC2086
		install_packages optional $early
		configure_asan
	fi
	# sudo must ask for its password before the builds fill the screen.
	[ -z "$(missing_packages $(needed apt))" ] || can_be_root || :
	# apt and the downloads leave the CPUs half idle, so the builds run meanwhile.
	fetch_needed &
	fetching=$!
	# shellcheck disable=SC2064
	trap "stop_fetching $fetching" EXIT
	build_targets asan $(needed asan)
	build_variant release "$(needed release)" -DCMAKE_BUILD_TYPE=Release
	build_variant tsan "$(needed tsan)" -DCMAKE_BUILD_TYPE=Debug -DKVMIRROR_SANITIZE=thread \
		-DCMAKE_EXE_LINKER_FLAGS=-static-libtsan
	! kill -0 "$fetching" 2>/dev/null || say "waiting for downloads"
	wait "$fetching"
	trap - EXIT
	[ "$SET" != basic ] || require_servers
	[ "$SET" != extended ] || read_with_clang
}

# Names the etcd of all tests that do not ask for a particular version.
name_etcd() (
	[ -n "${KVTEST_ETCD:-}" ] || PATH=${XDG_CACHE_HOME:-$HOME/.cache}/kvmirror-tests/bin:$PATH
	if [[ $NEEDS = *get:etcd* ]] && type -P etcd >/dev/null; then
		say "using etcd $(etcd_version), $(type -P etcd)"
	fi
)

run_tests() {
	local log=$ASAN/ctest.log code=0

	# Tests start thousands of processes. Each pays for the memory that the
	# sanitizer sets aside to notice a use after a free or a return.
	export ASAN_OPTIONS=detect_leaks=1:detect_stack_use_after_return=1
	ASAN_OPTIONS+=:quarantine_size_mb=16:max_uar_stack_size_log=16
	export UBSAN_OPTIONS=print_stacktrace=1
	export TSAN_OPTIONS=second_deadlock_stack=1:halt_on_error=1
	rm -rf "$ASAN/test-tmp"
	mkdir -p "$ASAN/test-tmp"
	say "testing"
	# Most tests wait most of the time: for servers, and for leases to end.
	# Each CPU gets three, and one of WAITING_TESTS in schedule.cmake. More
	# only prolong each test, and with it its polling and its idle servers.
	(cd "$ASAN" && ctest -j $((4 * JOBS)) --output-on-failure --no-tests=error \
		"${OPTIONS[@]}") 2>&1 | tee "$log" |
		sed -u -e '/^  *Start  *[0-9]*: /d' -e '/^[0-9]*% tests passed/,$d' || code=$?
	say "summary, after $((SECONDS / 60)) min $((SECONDS % 60)) s"
	"$ROOT/tests/runner/summary.sh" "$log" "$ASAN/Testing/Temporary/LastTest.log" ||
		code=8 # as ctest's for a failed test
	[ "$SET" != basic ] || echo "tests/run.sh --extended runs the other tests."
	return "$code"
}

trap 'exit 130' INT
read_options "$@"
use_chosen_etcd || exit 2
install_build_packages
check_options
configure_asan
TESTS=$(list_tests "${OPTIONS[@]}")
if [ -z "$TESTS" ]; then
	echo "tests/run.sh: no test matches '$*'; 'tests/run.sh -N -R .' lists them all" >&2
	exit 8
elif [ "$ONLY_LIST" = yes ]; then
	echo "$TESTS"
else
	find_needs
	prepare
	name_etcd
	run_tests
fi
