#!/bin/bash
# make-archive.sh: packs kvmirror with its libraries and their loader, so that it runs
# on any Linux. A static program is not possible, because Debian has no static Kerberos.
set -eu
set -o pipefail
umask 022

usage() {
	cat <<-END
		usage: deploy/make-archive.sh [amd64 | arm64] [-DCMAKE_OPTION=VALUE...]

		Writes kvmirror-VERSION-linux-ARCH.tar.gz and its checksum into the current
		folder. The default is amd64. It needs Debian 12, and either GCC 16 and CMake 4.4
		or micromamba. It installs the other build tools.
		It builds in \$BUILD, by default in build-archive.
	END
}

ARCH=amd64
if [[ ${1:-} = amd64 || ${1:-} = arm64 ]]; then
	ARCH=$1
	shift
fi
CMAKE_OPTIONS=("$@")
for word; do
	case $word in
	-D*) ;;
	-h | --help) usage && exit ;;
	*)
		echo "make-archive: unexpected '$word': the architecture is amd64 or arm64" >&2
		exit 2
		;;
	esac
done

ROOT=$(cd "$(dirname "$0")/.." && pwd)
WORK=$(realpath -m "${BUILD:-$ROOT/build-archive}/$ARCH")
. "$ROOT/deploy/archive/sysroot.bash"
VERSION=$(source_version)
NAME=kvmirror-$VERSION-linux-$ARCH
TOP=$WORK/stage/$NAME
# Not lib itself: unpacked into /usr/local, that would replace the host's libraries.
LIBS=$TOP/lib/kvmirror
PREFIX=/opt/kvmirror # where the systemd units expect the folder

declare -A DEBS=() # the packages from which a file was taken
ORIGINS=()         # "PATH PACKAGE" for each of these files

# record_origin FILE PATH: the archive's PATH is a copy of this file below LIBDIR.
record_origin() {
	local list

	list=$(grep -lxF -e "./usr/lib/$TRIPLET/$1" -e "./lib/$TRIPLET/$1" "$WORK"/apt/archives/*.list) ||
		die "no package has the library $1"
	DEBS[${list%.list}]=1
	ORIGINS+=("$2 $(dpkg-deb -f "${list%.list}" Package)")
}

build() {
	say "building in $WORK (the first build takes a few minutes)"
	configure_for_sysroot "$WORK/build" -DKVMIRROR_ARCHIVE=ON \
		-DCMAKE_INSTALL_PREFIX="$PREFIX" "${CMAKE_OPTIONS[@]}"
	logged "the build" cmake --build "$WORK/build" --target kvmirror launcher deploy_files
}

# archive/launcher.c explains the three files that are called kvmirror.
add_program() {
	rm -rf "$WORK/stage"
	logged "the installation" env DESTDIR="$WORK/stage" \
		cmake --install "$WORK/build" --component kvmirror --strip
	mv "$WORK/stage$PREFIX" "$TOP"
	install -D -m 444 "$TOP/bin/kvmirror" "$LIBS/kvmirror" # the host's loader must not run it
	"$TRIPLET-strip" -o "$TOP/bin/kvmirror" "$WORK/build/deploy/archive/launcher"
	install -D "$LIBDIR/$LOADER_NAME" "$TOP/libexec/kvmirror"
	record_origin "$LOADER_NAME" libexec/kvmirror
	install -m 644 "$ROOT/deploy/archive/README.txt" "$TOP"
}

# add_library FILE: a file below LIBDIR, and the libraries that it needs.
add_library() {
	[[ $1 != "$LOADER_NAME" && ! -e $LIBS/$1 ]] || return 0
	record_origin "$1" "lib/kvmirror/$1"
	# Read-only, because a `cp` over a library crashes the agent that has loaded it.
	install -D -m 444 "$LIBDIR/$1" "$LIBS/$1"
	add_libraries_of "$LIBS/$1"
}

add_libraries_of() {
	local name names

	names=$("$TRIPLET-objdump" -p "$1" | awk '$1 == "NEEDED" { print $2 }')
	for name in $names; do
		add_library "$name"
	done
}

add_libraries() {
	add_libraries_of "$LIBS/kvmirror"
	# These are loaded when they are first used.
	add_library sasl2/libdigestmd5.so
	add_library sasl2/libgssapiv2.so
	add_library libgcc_s.so.1
}

add_licences() {
	local deb package

	mkdir "$TOP/licenses"
	# Debian's copyright files refer to these texts.
	cp -rL /usr/share/common-licenses "$TOP/licenses"
	for deb in "${!DEBS[@]}"; do
		package=$(dpkg-deb -f "$deb" Package)
		install -m 644 "$SYSROOT/usr/share/doc/$package/copyright" "$TOP/licenses/$package.txt"
		# shellcheck disable=SC2016
		dpkg-deb -W --showformat \
			'${Package} ${Version} (Debian source: ${source:Package} ${source:Version})\n' "$deb"
	done | LC_ALL=C sort >"$TOP/licenses/VERSIONS.txt"
	printf '%s\n' "${ORIGINS[@]}" | LC_ALL=C sort >"$TOP/licenses/FILES.txt"
}

pack() {
	tar -C "$WORK/stage" --sort=name --owner=0 --group=0 --numeric-owner -c "$NAME" |
		gzip -9n >"$WORK/stage/$NAME.tar.gz"
	mv "$WORK/stage/$NAME.tar.gz" .
	sha256sum "$NAME.tar.gz" >"$NAME.tar.gz.sha256"
	say "wrote $PWD/$NAME.tar.gz and $NAME.tar.gz.sha256"
}

[ -w . ] || die "cannot write the archive into $PWD; run this in another folder"
install_tools
make_sysroot
build
add_program
add_libraries
add_licences
pack
