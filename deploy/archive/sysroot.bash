# sysroot.bash: builds kvmirror against Debian packages that are unpacked into a
# folder. That works alike for both architectures, and adds no foreign architecture
# to this machine. Set ROOT, ARCH and WORK first.
. "$ROOT/deploy/packages.bash"

case $ARCH in
amd64) CPU=x86_64 LOADER_NAME=ld-linux-x86-64.so.2 ;;
arm64) CPU=aarch64 LOADER_NAME=ld-linux-aarch64.so.1 ;;
esac
TRIPLET=$CPU-linux-gnu
SYSROOT=$WORK/sysroot
LIBDIR=$SYSROOT/usr/lib/$TRIPLET

is_cross_build() { [ "$(dpkg --print-architecture)" != "$ARCH" ]; }

install_tools() {
	local cross=()

	require_debian
	# Debian's GCC for other architectures is too old. qemu runs the program, which
	# writes the shell completions.
	! is_cross_build || cross=(clang-22 "binutils-${TRIPLET/_/-}" qemu-user)
	install_build_tools "${cross[@]}"
}

# apt with this machine's sources, on a system where nothing is installed. It
# must not run the machine's hooks, which may clean the machine's cache.
sysroot_apt() {
	cat >"$WORK/apt/conf" <<-END
		APT::Architecture "$ARCH";
		#clear APT::Architectures;
		APT::Architectures { "$ARCH"; };
		#clear APT::Update;
		APT::Sandbox::User "$(id -un)";
		Acquire::Languages "none";
		Acquire::Retries "3";
		Dir::State "$WORK/apt";
		Dir::State::status "$WORK/apt/status";
		Dir::Cache "$WORK/apt";
	END
	apt-get -c "$WORK/apt/conf" -q "$@"
}

update_package_lists() {
	mkdir -p "$WORK"/apt/{lists,archives}/partial
	: >"$WORK/apt/status"
	# A source of other software may fail. Without Debian's, the next step does.
	sysroot_apt update || :
}

# download_packages PACKAGE...: with their dependencies, in their newest versions.
download_packages() {
	rm -rf "$WORK/apt/archives"
	update_package_lists
	sysroot_apt install -y --download-only --no-install-recommends "$@"
}

# make_sysroot [PACKAGE...]: the libraries and these packages. The files of each
# NAME.deb are listed in NAME.deb.list.
make_sysroot() {
	local deb link

	say "downloading the libraries for $ARCH"
	mkdir -p "$WORK"
	# shellcheck disable=SC2086
	logged "the download" download_packages libc6-dev libgcc-12-dev $LIBRARY_PACKAGES \
		libsasl2-modules libsasl2-modules-gssapi-mit "$@"
	rm -rf "$SYSROOT"
	mkdir -p "$SYSROOT"/usr/{lib,lib64}
	ln -s usr/lib usr/lib64 "$SYSROOT"
	for deb in "$WORK"/apt/archives/*.deb; do
		dpkg-deb --fsys-tarfile "$deb" |
			tar -xv --keep-directory-symlink --no-same-owner -C "$SYSROOT" >"$deb.list"
	done
	# An absolute link would lead to this machine's file.
	find "$SYSROOT" -type l -lname '/*' | while read -r link; do
		ln -sfnr "$SYSROOT$(readlink "$link")" "$link"
	done
}

# configure_for_sysroot FOLDER [CMAKE OPTION...]
configure_for_sysroot() {
	local runner="$LIBDIR/$LOADER_NAME;--library-path;$LIBDIR" compiler=()

	if is_cross_build; then
		runner="qemu-$CPU;$runner"
		compiler=(-DCMAKE_C_COMPILER=clang-22 -DCMAKE_C_COMPILER_TARGET="$TRIPLET")
	fi
	export PKG_CONFIG_SYSROOT_DIR=$SYSROOT PKG_CONFIG_PATH=
	export PKG_CONFIG_FDO_SYSROOT_RULES=1 # or a path with a space gets the prefix twice
	export PKG_CONFIG_LIBDIR=$LIBDIR/pkgconfig:$SYSROOT/usr/share/pkgconfig
	logged "cmake" cmake -S "$ROOT" -B "$1" -G Ninja -DCMAKE_BUILD_TYPE=Release \
		-DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR="$CPU" \
		"${compiler[@]}" -DCMAKE_SYSROOT="$SYSROOT" \
		-DCMAKE_EXE_LINKER_FLAGS="\"-B$LIBDIR\" \"-Wl,-rpath-link,$LIBDIR\"" \
		-DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER -DCMAKE_FIND_ROOT_PATH_MODE_LIBRARY=ONLY \
		-DCMAKE_FIND_ROOT_PATH_MODE_INCLUDE=ONLY -DCMAKE_SKIP_RPATH=ON -DCMAKE_LIBRARY_PATH="$LIBDIR" \
		-DCMAKE_CROSSCOMPILING_EMULATOR="$runner" "${@:2}"
}
