#!/usr/bin/env bash
# test_archive.sh: makes the archive, and runs it on this machine and in a root that
# has only BusyBox.
. "$(dirname "$0")/../fixtures/lib.sh"
need cmake ninja apt-get unshare ip dnsmasq
need_etcd
need_zk
need_consul
[ "$(id -u)" = 0 ] || skip "only root can change the root"
HERE=$FIXTURES/../deploy
. "$HERE/archive.bash"
. "$HERE/parts.bash"
cd "$T" || exit 1

note "its contents"
arch=$(dpkg --print-architecture)
make_archive=$FIXTURES/../../deploy/make-archive.sh
refuse "an unknown architecture" 2 "$make_archive" x86
check make-archive.sh env BUILD="$T/my build" CMAKE_C_COMPILER_LAUNCHER="$HERE/reuse-objects.sh" \
	"$make_archive" "$arch"
name=kvmirror-$("$KVMIRROR_RELEASE" version | cut -d' ' -f2)-linux-$arch
keep_part archive "$name.tar.gz"
check "the checksum" sha256sum -c "$name.tar.gz.sha256"
check "its size" test "$(stat -c %s "$name.tar.gz")" -le 20000000
equal "its folders" "$name" "$(tar -tf "$name.tar.gz" | cut -d/ -f1 | sort -u)"
check unpack tar -xf "$name.tar.gz"
for file in $(grep -o '^share/[^ ]*' "$name/README.txt") share/man/man1/kvmirror.1.gz \
	share/bash-completion/completions/kvmirror licenses/{libssl3.txt,libgit2-1.5.txt} \
	licenses/common-licenses/{LGPL-2.1,GPL-2}; do
	check "a part of the archive" test -s "$name/$file"
done
equal "what ldconfig would find in /usr/local/lib" '' "$(find "$name/lib" -maxdepth 1 -type f)"
check "a library's version" grep '^libzookeeper-mt2 3\.' "$name/licenses/VERSIONS.txt"
check "the unit" grep '^ExecStart=/opt/kvmirror/bin/kvmirror ' "$name/lib/systemd/system/kvmirror.service"

note "a copy of bin/kvmirror says what to do"
mkdir bin
cp "$name/bin/kvmirror" bin
refuse "a copy" 3 bin/kvmirror version
said "link to bin/kvmirror"

note "it loads no library of the host, but its commands get the host's settings"
program=$T/$name/bin/kvmirror
host_lib=$(realpath "$(cc -print-file-name=libm.so.6)")
settings=(LD_PRELOAD="$host_lib" LD_LIBRARY_PATH="${host_lib%/*}" PATH="$PATH")
check "a store" "$program" store put sqlite:a.db /k v
equal "the environment of a command" "$(env -i "${settings[@]}" env | sort)" \
	"$(env -i "${settings[@]}" "$program" store lock sqlite:a.db /l -- env |
		grep -v ^KVMIRROR_LOCK_ | sort)"
# shellcheck disable=SC2016
check "a command" env "${settings[@]}" "$program" store lock sqlite:a.db /l -- \
	sh -c 'cat /proc/$PPID/maps >maps; tr -d "\0" </proc/$PPID/cmdline >supervisor'
check "its own C library" grep "$name/lib/kvmirror/libc\.so" maps
equal "libraries of the host" '' "$(grep '\.so' maps | grep -v "$name/lib/")"
equal "what pkill -f sees of a lock's supervisor" lock-supervisor "$(<supervisor)"

note "Kerberos in a root with BusyBox"
make_busybox_root "$T/root"
unpack_into_root "$T/$name.tar.gz" "$T/root"
# The test gives kvmirror paths below TMPDIR, which must be the same inside.
mkdir -p "root$T"
ln -s / "root$T/root"
printf '#!/bin/sh\nexec chroot %q /usr/bin/kvmirror "$@"\n' "$T/root" >bin/in-root
chmod +x bin/in-root
check Kerberos env TMPDIR="$T/root/tmp" KVMIRROR="$T/bin/in-root" KVMIRROR_RELEASE="$T/bin/in-root" \
	bash "$FIXTURES/../integration/zookeeper/test_zk_kerberos.sh"

note "a migration in that root"
"$HERE/migrate-in-root.sh" "$T/root" || fail "the migration"
