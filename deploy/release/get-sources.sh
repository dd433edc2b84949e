#!/bin/bash
# get-sources.sh WORK FOLDER ARCHIVE...: a step of ../make-release.sh. It downloads the
# Debian sources of the archives' libraries into FOLDER. Some are under the (L)GPL, so
# their source must be offered with them, and Debian's mirrors drop old versions.
set -eu
set -o pipefail

WORK=$1 FOLDER=$2
ROOT=$(cd "$(dirname "$0")/../.." && pwd)
ARCH=$(dpkg --print-architecture)
# shellcheck source=deploy/archive/sysroot.bash
. "$ROOT/deploy/archive/sysroot.bash"

# download_sources NAME=VERSION...: few machines have deb-src lines, so this derives
# them from the Debian mirrors that apt uses.
download_sources() {
	local only_sources=(-o Dir::Etc::SourceList="$WORK/sources.list" -o Dir::Etc::SourceParts=-)

	update_package_lists
	# shellcheck disable=SC2016
	sysroot_apt indextargets --format 'deb-src $(REPO_URI) $(RELEASE) $(COMPONENT)' 'Origin: Debian' |
		sort -u >"$WORK/sources.list"
	sysroot_apt "${only_sources[@]}" update &&
		sysroot_apt "${only_sources[@]}" source --download-only --only-source "$@"
}

say "downloading the sources of the libraries"
mkdir "$WORK" "$FOLDER"
for archive in "${@:3}"; do
	tar -xOf "$archive" --wildcards '*/licenses/VERSIONS.txt'
done | sed -E 's/.*\(Debian source: (.*) (.*)\)$/\1=\2/' | sort -u >"$WORK/wanted"
mapfile -t wanted <"$WORK/wanted"
cd "$FOLDER"
logged "the download" download_sources "${wanted[@]}"
