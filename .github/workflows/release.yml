# Builds the archives, the Debian packages and the image for a tag, and keeps them as
# artifacts of the run. It publishes nothing.
# This file passes actionlint, but it has not yet run on GitHub or any other host.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  version:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Check that the tag is the version in CMakeLists.txt
        run: grep -F "project(kvmirror VERSION ${GITHUB_REF_NAME#v} " CMakeLists.txt

  archive:
    needs: version
    runs-on: ubuntu-24.04
    container: debian:12
    strategy:
      matrix:
        arch: [amd64, arm64]
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: deploy/make-archive.sh ${{ matrix.arch }} -DKVMIRROR_REVISION="$GITHUB_SHA"
      - uses: actions/upload-artifact@v4
        with:
          name: archive-${{ matrix.arch }}
          path: kvmirror-*.tar.gz*
          if-no-files-found: error

  packages:
    needs: version
    runs-on: ubuntu-24.04
    container: debian:12
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: |
          deploy/quickstart.sh
          cmake -S . -B build -DKVMIRROR_REVISION="$GITHUB_SHA"
          cmake --build build
          cpack --config build/CPackConfig.cmake -G DEB -B packages
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: packages/*.deb
          if-no-files-found: error

  image:
    needs: version
    strategy:
      matrix:
        include:
          - {arch: amd64, runner: ubuntu-24.04}
          - {arch: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: |
          version=${GITHUB_REF_NAME#v}
          docker build -f deploy/Dockerfile -t "kvmirror:$version" --build-arg REVISION="$GITHUB_SHA" .
          docker save -o "kvmirror-$version-image-${{ matrix.arch }}.tar" "kvmirror:$version"
      - uses: actions/upload-artifact@v4
        with:
          name: image-${{ matrix.arch }}
          path: kvmirror-*-image-*.tar
          if-no-files-found: error
