#!/bin/bash
# quickstart.sh: installs the build tools on Debian 12 or 13, builds kvmirror, and runs a
# demo. The demo mirrors a few hundred settings from this machine's /etc between two
# SQLite files, changes some of them, and compares both files.
# Afterwards, `cmake --install build` and cpack work without another build.
#
#   deploy/quickstart.sh             builds in ./build; a second run is quick
#   KEEP=1 deploy/quickstart.sh      keeps the SQLite files of the demo
set -eu
set -o pipefail

ROOT=$(cd "$(dirname "$0")/.." && pwd)
. "$ROOT/deploy/packages.bash"
FOLLOWER=
# On a terminal, sync prints a summary. Otherwise it would print its log.
QUIET=()
[ -t 2 ] || QUIET=(--quiet)

# Prints a command as one would type it.
print_command() {
	local word

	printf '$'
	for word; do
		case $word in
		*[\ \'\(\)\&]*) printf ' "%s"' "$word" ;;
		*) printf ' %s' "$word" ;;
		esac
	done
	echo
}
show() {
	print_command "$@"
	"$@"
}

# Ignores ~/.sqliterc, which may change the output, and waits while kvmirror writes.
sqlite3() {
	command sqlite3 -batch -init /dev/null -cmd '.timeout 10000' "$@"
}

advise_without_apt() {
	cat >&2 <<-END
		quickstart: this system has no apt, so this script cannot install the build tools.
		Instead, do one of these (see deploy/docs/reference/packages.md):
		- Use the archive, which runs on any Linux without root. Make it with
		  deploy/make-archive.sh on Debian 12, or here in a container:
		    podman run --rm -v "$ROOT:/src:z" -w /src --user root \\
		      docker.io/mambaorg/micromamba:debian12 deploy/make-archive.sh
		- Install GCC 16, CMake 4.4, pkg-config, protoc-c, and your system's packages for
		  ${LIBRARY_PACKAGES//$'\n'/$'\n'  }
		  Then run: cmake -S . -B build && cmake --build build
	END
	exit 1
}

build() {
	local log

	say "building in $BUILD (the first build takes a few minutes)"
	mkdir -p "$BUILD"
	log=$BUILD/quickstart.log
	{
		cmake -S "$ROOT" -B "$BUILD" -G Ninja \
			-DCMAKE_BUILD_TYPE=Release &&
			cmake --build "$BUILD" --target kvmirror kvstore deploy_files
	} >"$log" 2>&1 || {
		tail -n 30 "$log" >&2
		die "the build failed, see $log"
	}
	PATH=$BUILD:$PATH
	kvmirror version
}

cleanup() {
	[ -z "$FOLLOWER" ] || kill "$FOLLOWER" 2>/dev/null || true
	if [ -n "${KEEP:-}" ]; then
		printf 'The files of the demo are in %s\n' "$D"
	else
		rm -rf "$D"
	fi
}

# Prints "KEY<tab>VALUE" lines. In the world-readable files of /etc, each line of the
# form NAME=VALUE, NAME: VALUE or NAME VALUE becomes the key /etc/FILE/NAME.
settings() {
	# find fails at folders that only root may read, such as /etc/ssl/private.
	{ find /etc -type f -perm -o=r -size -64k -print 2>/dev/null || true; } | sort |
		grep -Ev '/(ssl|alternatives|ld\.so|ca-certificates)' |
		while read -r file; do
			grep -Iq . "$file" 2>/dev/null || continue
			awk -v file="$file" '
				/^[ \t]*(#|;|\/\/|$)/ { next }
				n == 40 { exit }
				match($0, /^[ \t]*[A-Za-z_][A-Za-z0-9_.-]*[ \t]*[=: \t]/) {
					name = substr($0, RSTART, RLENGTH)
					value = substr($0, RSTART + RLENGTH)
					gsub(/[=: \t]/, "", name)
					gsub(/^[ \t]+|[ \t\r]+$/, "", value)
					gsub(/\t/, " ", value)
					if (value != "") {
						n++
						print file "/" name "\t" value
					}
				}' "$file"
		done | awk 'NR <= 800'
}

# A SQLite store is a file with a table `kv`, which other programs may write to.
fill() {
	kvmirror store put "$SOURCE" /quickstart/greeting "hello"
	settings | sed "s/'/''/g" | awk -F '\t' '
		BEGIN { print "BEGIN;" }
		{ printf "INSERT OR REPLACE INTO kv(key, value) " \
			"VALUES(\x27%s\x27, \x27%s\x27);\n", $1, $2 }
		END { print "COMMIT;" }' | sqlite3 source.db
	printf 'source.db has %s keys, taken from the settings in /etc\n' \
		"$(sqlite3 source.db 'SELECT count(*) FROM kv')"
}

# arrives KEY VALUE: waits until the target has this value, or lacks the key if VALUE is "".
arrives() {
	local tries=200 got start

	start=$(date +%s%N)
	while [ "$tries" -gt 0 ]; do
		got=$(sqlite3 target.db \
			"SELECT value FROM kv WHERE key = '$1'")
		if [ "$got" = "$2" ]; then
			printf '  %s at the target after %d ms\n' \
				"$([ -n "$2" ] && echo arrived || echo deleted)" \
				$((($(date +%s%N) - start) / 1000000))
			return
		fi
		sleep 0.05
		tries=$((tries - 1))
	done
	cat follow.log >&2
	die "$1 did not arrive within 10 s"
}

is_following() {
	kvmirror status "$SOURCE" "$TARGET" | grep -q 'in sync'
}

follow() {
	local tries=100

	kvmirror sync "$SOURCE" "$TARGET" --follow >follow.log 2>&1 &
	FOLLOWER=$!
	printf '$ kvmirror sync %s %s --follow &\n' "$SOURCE" "$TARGET"
	until is_following; do
		[ "$tries" -gt 0 ] || die "sync did not start following: $(cat follow.log)"
		tries=$((tries - 1))
		sleep 0.1
	done
	show kvmirror store put "$SOURCE" /quickstart/greeting "hello, world"
	arrives /quickstart/greeting "hello, world"
	show sqlite3 source.db "UPDATE kv SET value = 'by hand' \
WHERE key = '/quickstart/greeting'"
	arrives /quickstart/greeting "by hand"
	show sqlite3 source.db "INSERT INTO kv(key, value) \
VALUES('/quickstart/new', 'one more')"
	arrives /quickstart/new "one more"
	show kvmirror store delete "$SOURCE" /quickstart/new
	arrives /quickstart/new ""
	show kvmirror status "$SOURCE" "$TARGET"
	kill -TERM "$FOLLOWER"
	wait "$FOLLOWER" || die "sync --follow failed: $(cat follow.log)"
	FOLLOWER=
}

has_apt || advise_without_apt
BUILD=$(realpath -m "${BUILD:-$ROOT/build}")
# shellcheck disable=SC2086
install_build_tools $LIBRARY_PACKAGES sqlite3 dpkg-dev file
build

D=$(mktemp -d "${TMPDIR:-/tmp}/kvmirror-quickstart-XXXXXX")
trap cleanup EXIT
cd "$D"
export XDG_STATE_HOME=$D/state
SOURCE=sqlite:source.db
TARGET=sqlite:target.db

say "filling the source"
fill
say "copying it to the target"
show kvmirror sync "$SOURCE" "$TARGET" "${QUIET[@]}"
say "following changes"
follow
say "comparing both sides"
show kvmirror diff "$SOURCE" "$TARGET" || die "the stores differ"
printf '  no differences: %s keys at the source, %s at the target\n' \
	"$(sqlite3 source.db 'SELECT count(*) FROM kv')" \
	"$(sqlite3 target.db 'SELECT count(*) FROM kv')"
printf '\nThe program is %s\n' "$BUILD/kvmirror"
printf 'To install it: sudo %q --install %q\n' "$(command -v cmake)" "$BUILD"
printf 'To try it with real servers, read deploy/docs/first-mirror.md\n'
