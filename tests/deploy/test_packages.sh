#!/usr/bin/env bash
# test_packages.sh: the Debian packages, `cmake --install`, the man pages, the unit
# files and the source's tarball, each as its users have them. test_systemd.sh
# starts the units.
. "$(dirname "$0")/../fixtures/lib.sh"
need cmake cpack dpkg-deb lintian groff systemd-analyze
. "$(dirname "$0")/debian.bash"

# ---- one version -------------------------------------------------------------
chart=$ROOT/deploy/helm/kvmirror/Chart.yaml
equal "the chart's versions" "$VERSION $VERSION" \
	"$(sed -nE 's/^(version|appVersion): "?([^"]*)"?$/\2/p' "$chart" | paste -sd' ')"

# ---- installed into a folder -------------------------------------------------
debs_make
P=$T/prefix
check "install" alone cmake --install "$BUILD" --prefix "$P"
equal "the installed program" "kvmirror $VERSION" "$("$P/bin/kvmirror" version)"
for page in "$ROOT"/README.md "$ROOT"/deploy/docs/{,reference/}*.md "$ROOT"/deploy/prometheus/rules.yml; do
	check "the installed manual" cmp "$page" "$P/share/doc/kvmirror/${page#"$ROOT"/}"
done
equal "the package's version" "$VERSION" "$(dpkg-deb -f "$(deb kvmirror)" Version)"
# test_release.sh builds with a licence.
if [ ! -e "$ROOT/LICENSE" ] && grep -qx 'KVMIRROR_LICENSE:STRING=' "$BUILD/CMakeCache.txt"; then
	check "the copyright file" grep -q '^No licence has been granted' \
		"$P/share/doc/kvmirror/copyright"
fi
for page in "$P"/share/man/man*/*.gz; do
	gzip -dc "$page" >"$T/page"
	equal "warnings about ${page##*/}" '' \
		"$(groff -man -Tutf8 -ww -z "$T/page" 2>&1 | head -n 5)"
done
grep -q '^\.TH KVMIRROR.YAML 5' "$T/page" || fail "no page of the configuration"

# What systemd says about a unit; it ends with 0 whatever it finds.
complaints() { systemd-analyze verify --man=no "$1" 2>&1 | grep -F kvmirror; }
for unit in "$P"/lib/systemd/system/*.service; do
	equal "complaints about ${unit##*/}" '' "$(complaints "$unit")"
	check "hardening of ${unit##*/}" systemd-analyze security --offline=true \
		--threshold=20 "$unit"
done
mkdir "$T/bad"
sed 's/^WatchdogSec=.*/WatchdogSec=soon/' "$P/lib/systemd/system/kvmirror.service" \
	>"$T/bad/kvmirror.service"
[ -n "$(complaints "$T/bad/kvmirror.service")" ] || fail "a bad unit is not found"

# ---- the source --------------------------------------------------------------
if git -C "$ROOT" rev-parse HEAD >/dev/null 2>&1; then
	tarball=$BUILD/kvmirror-$VERSION.tar.gz
	check "make the tarball" alone cmake --build "$BUILD" --target dist
	mv "$tarball" "$T/first"
	check "clone" git clone -q "$ROOT" "$T/clone"
	check "configure a clone" cmake -S "$T/clone" -B "$T/clone/build"
	(umask 077 && cmake --build "$T/clone/build" --target dist) >"$T/dist.log" 2>&1 ||
		fail "the clone makes no tarball"
	check "the same bytes again" cmp "$T/first" "$T/clone/build/${tarball##*/}"
	check "unpack" tar -xzf "$T/first" -C "$T"
	check "configure what was unpacked" cmake -S "$T/kvmirror-$VERSION" -B "$T/build"
	commit=$(git -C "$T/clone" rev-parse HEAD)
	for build in "$T/clone/build" "$T/build"; do
		equal "files that are compiled with the commit in $build" 1 \
			"$(grep -c "KVMIRROR_REVISION=[^ ]*$commit" "$build/compile_commands.json")"
	done
	if grep -qx 'KVMIRROR_REVISION:STRING=' "$BUILD/CMakeCache.txt"; then
		equal "the program's revision" "$commit" \
			"$("$P/bin/kvmirror" version --json | jq -r .revision)"
	fi
else
	echo "SKIP: the tarball: no git repository"
fi

# ---- packages ----------------------------------------------------------------
# Who answers for packages is to be set by those who publish them. LICENSE is copied
# whole, while Debian's own packages only refer to the text of a common licence.
printf '%s\n' bogus-mail-host{,-in-debian-changelog} \
	copyright-file-contains-full-{apache-2,gfdl,gpl}-license \
	copyright-not-using-common-license-for-{apache2,gfdl,gpl,lgpl} >"$T/allowed-tags"
lintian --allow-root --suppress-tags-from-file "$T/allowed-tags" \
	"$DEBS"/*.deb >"$T/lintian.log" 2>&1 || fail "lintian ended with $?"
equal "lintian's errors" '' "$(grep -E '^E:|cannot|error' "$T/lintian.log")"

if ! have_debian; then
	echo "SKIP: packages in a clean Debian: $NO_DEBIAN"
	echo PASS
	exit 0
fi
R=$T/root
mkdir "$R"
check "unpack a Debian" tar -xf "$DEBIAN" -C "$R"
# What a package's scripts might mount ends with them.
in_root() { unshare --mount chroot "$R" "$@"; }
installed_files() { (cd "$R" && find . -path ./var/lib/dpkg -prune -o -path ./var/log -prune \
	-o -path ./var/cache -prune -o -print | sort); }
installed_files >"$T/before"

mkdir "$R/debs"
deb_next kvmirror 99
cp "$DEBS"/*.deb "$R/debs"
check "install" in_root sh -c "dpkg -i /debs/*.deb"
cp "$T"/later/*.deb "$R/debs"
equal "the packaged program" "kvmirror $VERSION" "$(in_root kvmirror version)"
in_root ldconfig -p | grep 'libkvstore\.so\.1 ' >/dev/null ||
	fail "programs do not find the library"
check "a sample" in_root kvmirror check -c /usr/share/doc/kvmirror/examples/minimal.yaml
unit=$R/usr/lib/systemd/system/kvmirror.service
in_root test -x "$(sed -n 's/^ExecStart=\([^ ]*\) .*/\1/p' "$unit")" ||
	fail "the unit starts what is not there: $(grep ExecStart "$unit")"

mkdir "$R/etc/kvmirror" "$R/var/lib/kvmirror" "$R/var/lib/kvmirror-backup"
# As systemd makes the folder of a second service.
mkdir -p "$R/var/lib/private/kvmirror-east"
ln -s private/kvmirror-east "$R/var/lib/kvmirror-east"
echo "routes: []" >"$R/etc/kvmirror/kvmirror.yaml"
copy() {
	in_root kvmirror sync sqlite:/var/lib/a.db sqlite:/var/lib/b.db \
		--state /var/lib/kvmirror/state.db --json 2>>"$T/copy.log"
}
in_root kvmirror store put sqlite:/var/lib/a.db /k v >/dev/null || fail "put"
equal "keys of the first copy" 1 "$(copy | jq .written)"
touch "$R/var/lib/kvmirror-east/state.db"
data_stays() {
	[ -s "$R/var/lib/kvmirror/state.db" ] && [ -e "$R/var/lib/kvmirror-east/state.db" ] &&
		[ -e "$R/etc/kvmirror/kvmirror.yaml" ] || fail "lost by $1"
}
check "upgrade" in_root sh -c 'dpkg -i /debs/kvmirror_99_*.deb'
data_stays "an upgrade"
equal "keys that are copied again" 0 "$(copy | jq .written)"
check "remove" in_root dpkg -r kvmirror
[ ! -e "$R/usr/bin/kvmirror" ] || fail "the program is there after its removal"
data_stays "a removal"
check "purge" in_root dpkg -P kvmirror libkvstore-dev libkvstore1
[ -e "$R/etc/kvmirror/kvmirror.yaml" ] || fail "a purge took what the package did not bring"
rmdir "$R/var/lib/kvmirror-backup" || fail "a purge took a folder of the user"
rm -r "$R/etc/kvmirror" "$R"/var/lib/[ab].db* "$R/debs"
installed_files >"$T/after"
equal "left behind after a purge" '' "$(diff "$T/before" "$T/after")"

echo PASS
