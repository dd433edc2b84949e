#!/bin/bash
# make-release.sh: builds all files of a release into one folder. Everything is built
# from the source tarball in a new work folder, so no stray or old file can get in.
set -eu
set -o pipefail
umask 022

ROOT=$(cd "$(dirname "$0")/.." && pwd)
# shellcheck source=deploy/packages.bash
. "$ROOT/deploy/packages.bash"

CHART_IMAGE=localhost/kvmirror # the default of the chart in the source

usage() {
	cat <<-END
		usage: deploy/make-release.sh [--image NAME] [--contact 'NAME <MAIL>'] [--sources] FOLDER

		Builds the checked-out commit. FOLDER must not exist, and appears only when it
		is complete. The script needs Debian 12, and either GCC 16 and CMake 4.4 or
		micromamba. It installs the other build tools.

		  --image    the chart's default image, without a tag (default: $CHART_IMAGE)
		  --contact  the maintainer of the Debian packages (default: the commit's author)
		  --sources  also download the sources of the bundled libraries (about 200 MB),
		             which their licences require you to offer with the archives

		FOLDER gets:
		  kvmirror-VERSION-linux-ARCH.tar.gz    the archives for amd64 and arm64
		  kvmirror-VERSION.cdx.json             their bill of materials, in CycloneDX
		  kvmirror-VERSION-library-sources.tar  with --sources, their libraries' sources
		  *.deb                                 packages for this machine's architecture
		  kvmirror-VERSION-chart.tgz            the Helm chart
		  kvmirror-VERSION.tar.gz               the source
		  SHA256SUMS
	END
}

usage_error() {
	echo "make-release: $*; see deploy/make-release.sh --help" >&2
	exit 2
}

read_arguments() {
	local word='[a-z0-9]+(([._]|__|-+)[a-z0-9]+)*' address='^[^<>[:cntrl:]]+ <[^<> ]+@[^<> ]+>$'

	IMAGE=$CHART_IMAGE CONTACT='' FOLDER='' WITH_SOURCES=no
	while [ $# -gt 0 ]; do
		case $1 in
		--image | --contact)
			[ -n "${2:-}" ] || usage_error "$1 needs a value"
			if [ "$1" = --image ]; then IMAGE=$2; else CONTACT=$2; fi
			shift
			;;
		--sources) WITH_SOURCES=yes ;;
		-h | --help) usage && exit ;;
		-*) usage_error "unknown option '$1'" ;;
		*)
			[ -z "$FOLDER" ] || usage_error "unexpected '$1': name only one folder"
			FOLDER=$1
			;;
		esac
		shift
	done
	[ -n "$FOLDER" ] || usage_error "name the folder for the release"
	[[ $IMAGE =~ ^$word(:[0-9]+)?(/$word)+$ ]] ||
		usage_error "--image '$IMAGE' must be REGISTRY/NAME, in lower case and without a tag"
	[[ -z $CONTACT || $CONTACT =~ $address ]] ||
		usage_error "--contact '$CONTACT' must have the form 'NAME <MAIL>'"
	FOLDER=$(realpath -m "$FOLDER")
}

read_commit() {
	local changes

	changes=$(git -C "$ROOT" status --porcelain --untracked-files=no)
	[ -z "$changes" ] || die "$ROOT has uncommitted changes; commit or stash them first"
	VERSION=$(source_version)
	NAME=kvmirror-$VERSION
	[ -n "$CONTACT" ] || CONTACT=$(git -C "$ROOT" log -1 --format='%an <%ae>')
	SOURCE_DATE_EPOCH=$(git -C "$ROOT" log -1 --format=%ct)
	export SOURCE_DATE_EPOCH
}

# It is beside FOLDER, so that the result can be renamed in one step.
make_work_folder() {
	WORK=$(mktemp -d "$FOLDER.unfinished-XXXXXX" 2>/dev/null) ||
		die "cannot create a folder in $(dirname "$FOLDER"); choose another place"
	trap 'echo "make-release: no release was made; you can delete $WORK" >&2' EXIT
	SOURCE=$WORK/$NAME OUT=$WORK/out
	mkdir "$OUT"
}

# tar_of PARENT NAME
tar_of() {
	tar -C "$1" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -c "$2"
}

add_source() {
	logged "cmake" cmake -S "$ROOT" -B "$WORK/dist" -G Ninja
	logged "the source tarball" cmake --build "$WORK/dist" --target dist
	mv "$WORK/dist/$NAME.tar.gz" "$OUT"
	tar -C "$WORK" -xzf "$OUT/$NAME.tar.gz"
	[ -s "$SOURCE/LICENSE" ] || say "the commit has no LICENSE file, so do not publish this release"
}

# Debian has no Helm, and a packaged chart is only a tar file of its folder.
add_chart() {
	local chart=$WORK/chart/kvmirror

	mkdir "$WORK/chart"
	cp -r "$SOURCE/deploy/helm/kvmirror" "$chart"
	grep -qxF "appVersion: $VERSION" "$chart/Chart.yaml" ||
		die "the chart's version is not $VERSION; run deploy/copy-version.sh, and commit the result"
	grep -qF "repository: $CHART_IMAGE" "$chart/values.yaml" ||
		die "the chart's default image is not $CHART_IMAGE; update CHART_IMAGE in this script"
	find "$chart" \( -name values.yaml -o -name README.md \) -exec sed -i "s|$CHART_IMAGE|$IMAGE|g" {} +
	[ ! -s "$SOURCE/LICENSE" ] || cp "$SOURCE/LICENSE" "$chart"
	tar_of "$WORK/chart" kvmirror | gzip -9n >"$OUT/$NAME-chart.tgz"
}

add_archives() {
	local arch

	ARCHIVES=()
	for arch in amd64 arm64; do
		env -C "$WORK" BUILD="$WORK/archive" \
			"$SOURCE/deploy/make-archive.sh" "$arch" -DKVMIRROR_CONTACT="$CONTACT"
		mv "$WORK/$NAME-linux-$arch.tar.gz" "$OUT"
		ARCHIVES+=("$OUT/$NAME-linux-$arch.tar.gz")
	done
	python3 "$SOURCE/deploy/release/sbom.py" "$VERSION" "${ARCHIVES[@]}" >"$OUT/$NAME.cdx.json"
}

add_library_sources() {
	"$SOURCE/deploy/release/get-sources.sh" "$WORK/sources" "$WORK/$NAME-library-sources" "${ARCHIVES[@]}"
	tar_of "$WORK" "$NAME-library-sources" >"$OUT/$NAME-library-sources.tar"
}

add_packages() { "$SOURCE/deploy/release/make-packages.sh" "$WORK/packages" "$OUT" "$CONTACT"; }

finish() {
	(cd "$OUT" && sha256sum -- *) >"$WORK/SHA256SUMS"
	mv "$WORK/SHA256SUMS" "$OUT"
	mv -T "$OUT" "$FOLDER"
	trap - EXIT
	rm -rf "$WORK"
	say "wrote the release $VERSION into $FOLDER"
}

read_arguments "$@"
[ ! -e "$FOLDER" ] || die "$FOLDER already exists; remove it, or name another folder"
[ -e "$ROOT/.git" ] || die "$ROOT is not a Git checkout; run this script in a clone"
require_debian
# shellcheck disable=SC2086
install_build_tools $LIBRARY_PACKAGES dpkg-dev file python3
read_commit
make_work_folder
add_source
add_chart
add_archives
[ "$WITH_SOURCES" = no ] || add_library_sources
add_packages
finish
