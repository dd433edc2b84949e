#!/usr/bin/env bash
# test_release_folder.sh: the folder that deploy/make-release.sh makes, and the checks of
# the workflow that publishes it. The script runs in a copy of the source, and compiles
# nothing: it gets the archive of test_archive.sh, and the objects of the release build.
. "$(dirname "$0")/../fixtures/lib.sh"
need git cmake ninja jq file dpkg-deb
. "$(dirname "$0")/manual.bash"
. "$(dirname "$0")/parts.bash"
NAME=kvmirror-$VERSION ARCH=$(dpkg --print-architecture)
export PARTS NAME ARCH
[ -f "$PARTS/archive/$NAME-linux-$ARCH.tar.gz" ] || skip "deploy/test_archive has not run"
MAKE=$TREE/deploy/make-release.sh IMAGE=registry.example/owner/name
cd "$T" || exit 1

# replace_step SCRIPT <COMMANDS
replace_step() { { echo '#!/bin/sh -e' && cat; } >"$TREE/deploy/$1"; }

commit_tree() {
	check "add" git -C "$TREE" add -A
	check "commit" git -C "$TREE" -c user.name=Test -c user.email=test@example.org \
		-c commit.gpgSign=false commit -m test
}

# workflow_step JOB ID [VARIABLE=VALUE...]: its outputs go to the file outputs.
workflow_step() {
	/usr/bin/python3 - "$FIXTURES/../../.github/workflows/release.yml" "$1" "$2" >step.sh <<-'END' || fail "no step $2"
		import sys, yaml
		steps = yaml.safe_load(open(sys.argv[1]))["jobs"][sys.argv[2]]["steps"]
		print(next(step["run"] for step in steps if step.get("id") == sys.argv[3]))
	END
	env -C "$TREE" REGISTRY=registry.example GITHUB_REPOSITORY=Owner/Name GITHUB_REF_NAME="v$VERSION" \
		GITHUB_REF_TYPE=tag GITHUB_OUTPUT="$T/outputs" "${@:3}" bash -eo pipefail "$T/step.sh"
}

note "the workflow's checks"
refuse "no licence" 1 workflow_step check licence
said "LICENSE is missing"
touch "$TREE/LICENSE"
refuse "an empty licence" 1 workflow_step check licence
echo 'A dummy text' >"$TREE/LICENSE"
check "a licence" workflow_step check licence
refuse "another tag" 1 workflow_step check names GITHUB_REF_NAME="v${VERSION%.*}"
check "the names" workflow_step check names
equal "the names" "version=$VERSION image=$IMAGE" "$(paste -sd' ' outputs)"
rm outputs
check "a manual run on a branch" workflow_step check names GITHUB_REF_TYPE=branch GITHUB_REF_NAME=main
equal "its names" "version=$VERSION image=$IMAGE" "$(paste -sd' ' outputs)"
mkdir bin
cat >bin/gh <<-'END'
	#!/bin/sh
	case $2 in
	repos/Owner/Name/git/ref/tags/v1) echo '{"object": {"url": "tag"}}' ;;
	repos/Owner/Name/git/ref/heads/main) echo '{"object": {"url": "commit"}}' ;;
	tag) echo '{"tagger": {"name": "Tagger", "email": "tag@example.org"}}' ;;
	commit) echo '{"author": {"name": "Author", "email": "author@example.org"}}' ;;
	esac | jq -r "$4"
END
chmod +x bin/gh
check "a tag" workflow_step check contact PATH="$T/bin:$PATH" GITHUB_REF=refs/tags/v1
equal "its contact" 'contact=Tagger <tag@example.org>' "$(tail -n 1 outputs)"
check "a branch" workflow_step check contact PATH="$T/bin:$PATH" GITHUB_REF=refs/heads/main
equal "its contact" 'contact=Author <author@example.org>' "$(tail -n 1 outputs)"
printf '#!/bin/sh\necho v0.0.1\n' >bin/gh
check "a new tag" workflow_step publish unpublished PATH="$T/bin:$PATH"
refuse "a published tag" 1 workflow_step publish unpublished PATH="$T/bin:$PATH" GITHUB_REF_NAME=v0.0.1

note "mistakes"
refuse "no folder" 2 "$MAKE"
refuse "an image with a tag" 2 "$MAKE" --image "$IMAGE:1" out
refuse "a contact without an address" 2 "$MAKE" --contact Test out
refuse "no repository" 1 "$MAKE" out
said "not a Git checkout"
check "a repository" git init "$TREE"
replace_step make-archive.sh <<<'exit 1'
commit_tree
refuse "a failed build" 1 "$MAKE" failed
said "no release was made"
equal "what looks like a release" '' "$(find . -name failed -o -name SHA256SUMS)"

# This machine's archive stands in for both.
replace_step make-archive.sh <<-'END'
	cp "$PARTS/archive/$NAME-linux-$ARCH.tar.gz" "$NAME-linux-$1.tar.gz"
END
replace_step release/get-sources.sh <<-'END'
	mkdir "$2"
END
refuse "uncommitted changes" 1 "$MAKE" out
said "uncommitted changes"
commit_tree

note "the folder"
touch "$TREE/deploy/helm/kvmirror/stray"
check make-release.sh workflow_step files build IMAGE="$IMAGE" CONTACT='Tagger <tag@example.org>' \
	CMAKE_C_COMPILER_LAUNCHER="$FIXTURES/../deploy/reuse-objects.sh"
mv "$TREE"/build-dist* -T out || fail "the script has left more than its folder"
rm "$TREE/deploy/helm/kvmirror/stray"
refuse "an existing folder" 1 "$MAKE" out
said "already exists"
files=$(printf '%s\n' "$NAME"{-linux-{amd64,arm64}.tar.gz,.cdx.json,-library-sources.tar,-chart.tgz,.tar.gz} \
	{kvmirror,libkvstore1,libkvstore-dev}"_${VERSION}_$ARCH.deb" | sort)
equal "its files" "$files" "$(find out -mindepth 1 -not -name SHA256SUMS -printf '%P\n' | sort)"
equal "files with a checksum" "$files" "$(cut -d' ' -f3 out/SHA256SUMS | sort)"
check "the checksums" env -C out sha256sum -c SHA256SUMS
equal "the source's licence" 'A dummy text' "$(tar -xOf "out/$NAME.tar.gz" "$NAME/LICENSE")"
for deb in out/*.deb; do
	equal "the contact of $deb" 'Tagger <tag@example.org>' "$(dpkg-deb -f "$deb" Maintainer)"
	check "the licence of $deb" grep -x 'A dummy text' \
		<(dpkg-deb --fsys-tarfile "$deb" | tar -xO --wildcards '*/copyright')
done

note "the defaults"
replace_step release/get-sources.sh <<<'exit 1'
replace_step release/make-packages.sh <<-'END'
	test "$3" = 'Test <test@example.org>'
END
commit_tree
check "no sources, and the author as the contact" "$MAKE" small

note "the bill of materials"
ask_sbom() { jq -r "$1" "out/$NAME.cdx.json" | sort; }
top=$NAME-linux-$ARCH
check unpack tar -xf "out/$top.tar.gz"
equal "its archives" "$(grep -e -linux- out/SHA256SUMS | sort)" \
	"$(ask_sbom '.components[] | select(.type == "application") | "\(.hashes[0].content)  \(.name)"')"
equal "its programs and libraries" \
	"$(find "$top" -type f -exec file -N -e ascii {} + | sed -n 's/: ELF .*//p' | xargs sha256sum | sort)" \
	"$(ask_sbom '.components[].components[] | "\(.hashes[0].content)  \(.name)"' | grep -F " $top/")"
equal "its packages" "$(cut -d' ' -f1,2 "$top/licenses/VERSIONS.txt" | sort)" \
	"$(ask_sbom '.components[] | select(.purl) | "\(.name) \(.version)"' | uniq)"
equal "the package of libcrypto" libssl3 \
	"$(ask_sbom '.components[] | select(.components[].name | endswith("/libcrypto.so.3")) | .name' | uniq)"
equal "its references" "$(ask_sbom '.components[]["bom-ref"]' | uniq)" "$(ask_sbom '.dependencies[].dependsOn[]')"
cp "$top/bin/kvmirror" "$top/lib/stray.so"
check pack tar -cf "$top.tar.gz" "$top"
refuse "a library of unknown origin" 1 python3 "$TREE/deploy/release/sbom.py" "$VERSION" "$top.tar.gz"
said "lib/stray.so from an unknown package"

note "the chart"
chart=out/$NAME-chart.tgz
check unpack tar -xf "$chart"
check "its licence" cmp "$TREE/LICENSE" kvmirror/LICENSE
check "its other files" diff -r -x LICENSE -I "localhost/kvmirror\|$IMAGE" "$TREE/deploy/helm/kvmirror" kvmirror
refuse "the local image" 1 grep -r localhost/kvmirror kvmirror
check "the source is unchanged" git -C "$TREE" diff --exit-code
cat >bin/helm <<-'END'
	#!/bin/sh -e
	[ "$1" = push ] || exit 0
	test -f "$2"
	echo 'Digest: sha256:1234' >&2
END
chmod +x bin/helm
ln -s "$T/out" "$TREE/files"
check "the workflow pushes it" workflow_step publish chart PATH="$T/bin:$PATH" VERSION="$VERSION" IMAGE="$IMAGE"
equal "its digest" digest=sha256:1234 "$(tail -n 1 outputs)"
if tools=$("$FIXTURES/../deploy/get-kubernetes.sh" --path 2>&1); then
	check "Helm reads it" "$tools/helm" template "$chart" \
		--set-json 'config.routes=[{"name": "a", "source": "etcd://a/", "target": "etcd://b/"}]'
	said "image: \"$IMAGE:$VERSION\""
else
	skip_part "$tools"
fi
