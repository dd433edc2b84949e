# archive.bash: roots in which the archive is tried. Source it after ../fixtures/lib.sh.

# make_busybox_root FOLDER: it has no C library, no /proc and no users.
make_busybox_root() {
	local busybox=$KVTEST_CACHE/busybox name

	check "get BusyBox" "$FIXTURES/get-deb.sh" "$busybox" bookworm busybox-static
	mkdir -p "$1"/{bin,dev,etc,usr/bin}
	mkdir -m 1777 "$1/tmp"
	cp "$busybox/bin/busybox" "$1/bin"
	for name in $("$1/bin/busybox" --list | grep -vx busybox); do
		ln -s busybox "$1/bin/$name"
	done
	cp -a /dev/{null,urandom} "$1/dev"
	echo '127.0.0.1 localhost' >"$1/etc/hosts"
}

# unpack_into_root ARCHIVE FOLDER: into an awkward place, with a link in /usr/bin.
unpack_into_root() {
	local place='/opt/my tools/ツール'

	mkdir -p "$2$place"
	check unpack tar -xf "$1" -C "$2$place" --strip-components=1
	ln -s "../..$place/bin/kvmirror" "$2/usr/bin/kvmirror"
}
