#!/bin/sh
# copy-version.sh: copies the version in CMakeLists.txt to the files that are used
# without CMake: the Dockerfile, the chart, the manifests and the manual's commands.
set -eu
cd "$(dirname "$0")"
number='[0-9]+\.[0-9]+\.[0-9]+'
version=$(sed -nE "s/^project\(kvmirror VERSION ($number) .*/\1/p" ../CMakeLists.txt)
: "${version:?not found in CMakeLists.txt}"

sed -i -E "s/(^version: |^appVersion: |newTag: |image\.version=\"|kvmirror[:-]|^kvmirror )$number/\1$version/g" \
	Dockerfile helm/kvmirror/Chart.yaml docs/*.md docs/reference/packages.md docs/reference/systemd.md \
	kubernetes/base/*.yaml kubernetes/overlays/*/kustomization.yaml
