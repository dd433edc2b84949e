# Publishes a tag, with provenance for each of these:
#   ghcr.io/OWNER/REPOSITORY:VERSION                 the image, for amd64 and arm64
#   oci://ghcr.io/OWNER/REPOSITORY/charts/kvmirror   the chart, which uses that image
#   a GitHub release                                 the files of deploy/make-release.sh
# Only the last job can write, and it starts when everything is built. You can repeat a
# failed run. The GitHub release comes last, and once it exists, a run changes nothing.
# A manual run, even on a tag, skips the last job. It builds the same files and images,
# and keeps them only as the run's artifacts.
# Provenance needs a public repository, or GitHub Enterprise Cloud.
# This file passes actionlint, but it has not yet run on GitHub or any other host.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

concurrency: release-${{ github.event_name }}-${{ github.ref }}

defaults:
  run:
    shell: bash # with pipefail

env:
  REGISTRY: ghcr.io

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      version: ${{ steps.names.outputs.version }}
      image: ${{ steps.names.outputs.image }}
      contact: ${{ steps.contact.outputs.contact }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Stop without a licence
        id: licence
        if: github.event_name == 'push'
        run: |
          if [ ! -s LICENSE ]; then
            echo "::error::The file LICENSE is missing or empty. Commit it, and move the tag to that commit."
            exit 1
          fi
      - name: Warn of a private repository
        if: github.event.repository.private
        run: echo "::warning::Without GitHub Enterprise Cloud, provenance fails in a private repository. Make it public."
      - name: Check the tag, and derive the names
        id: names
        run: |
          version=$(grep -oP '^project\(kvmirror VERSION \K\S+' CMakeLists.txt)
          if [ "$GITHUB_REF_TYPE" = tag ] && [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::$GITHUB_REF_NAME is not the version in CMakeLists.txt. Delete the tag, and tag v$version."
            exit 1
          fi
          printf '%s\n' "version=$version" "image=$REGISTRY/${GITHUB_REPOSITORY,,}" >>"$GITHUB_OUTPUT"
      # The checkout drops a tag's annotation. A branch, or a tag without one, leads to the commit's author.
      - name: Make the tagger the contact of the packages
        id: contact
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          url=$(gh api "repos/$GITHUB_REPOSITORY/git/ref/${GITHUB_REF#refs/}" --jq .object.url)
          gh api "$url" --jq '(.tagger // .author) | "contact=\(.name) <\(.email)>"' >>"$GITHUB_OUTPUT"

  files:
    needs: check
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: mambaorg/micromamba:debian12
      options: --user root
    steps:
      # Without git, the checkout is not a repository.
      - name: Install git
        run: |
          apt-get update
          apt-get install -y --no-install-recommends git ca-certificates
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Build the files
        id: build
        env:
          IMAGE: ${{ needs.check.outputs.image }}
          CONTACT: ${{ needs.check.outputs.contact }}
        run: deploy/make-release.sh --image "$IMAGE" --contact "$CONTACT" --sources build-dist
      - uses: actions/upload-artifact@v7
        with:
          name: files
          path: build-dist/
          if-no-files-found: error
          compression-level: 0
          overwrite: true

  image:
    needs: check
    strategy:
      matrix:
        include:
          - {arch: amd64, runner: ubuntu-24.04}
          - {arch: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Build and try the image
        run: |
          docker build -f deploy/Dockerfile -t kvmirror --build-arg REVISION="$(git rev-parse HEAD)" \
            --label org.opencontainers.image.source="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          docker run --rm kvmirror version
          docker save -o image.tar kvmirror
      - uses: actions/upload-artifact@v7
        with:
          name: image-${{ matrix.arch }}
          path: image.tar
          if-no-files-found: error
          overwrite: true

  publish:
    if: github.event_name == 'push'
    needs: [check, files, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write # the release
      packages: write # the image and the chart
      id-token: write # to sign the provenance
      attestations: write # to store it
    env:
      VERSION: ${{ needs.check.outputs.version }}
      IMAGE: ${{ needs.check.outputs.image }}
      GH_REPO: ${{ github.repository }}
      GH_TOKEN: ${{ github.token }}
    steps:
      # A second build has other bytes, so it must not replace what users already have.
      - name: Stop if the tag has a release
        id: unpublished
        run: |
          tags=$(gh api --paginate "repos/$GH_REPO/releases" --jq '.[] | select(.draft | not) | .tag_name')
          if grep -qxF "$GITHUB_REF_NAME" <<<"$tags"; then
            echo "::error::$GITHUB_REF_NAME already has a release, so nothing was changed." \
              "If it has no files because you made it by hand, delete it and run this job again."
            exit 1
          fi
      - uses: actions/download-artifact@v8 # each into a folder of its name, as there are several
      - name: Check the files
        run: env -C files sha256sum -c SHA256SUMS
      # This comes first, so that nothing is pushed if provenance is not available.
      - uses: actions/attest@v4
        with:
          subject-path: files/*
      - name: Push the image
        id: image
        run: |
          podman login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          podman manifest create release
          for arch in amd64 arm64; do
            podman manifest add release "docker-archive:image-$arch/image.tar"
          done
          # The OCI format would drop the health check.
          podman manifest push --all --format v2s2 --digestfile digest release "docker://$IMAGE:$VERSION"
          echo "digest=$(<digest)" >>"$GITHUB_OUTPUT"
      - uses: actions/attest@v4
        with:
          subject-name: ${{ env.IMAGE }}
          subject-digest: ${{ steps.image.outputs.digest }}
      - name: Push the chart
        id: chart
        run: |
          helm registry login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm push "files/kvmirror-$VERSION-chart.tgz" "oci://$IMAGE/charts" 2>&1 | tee pushed
          grep '^Digest: ' pushed | sed 's/^Digest: /digest=/' >>"$GITHUB_OUTPUT"
      - uses: actions/attest@v4
        with:
          subject-name: ${{ env.IMAGE }}/charts/kvmirror
          subject-digest: ${{ steps.chart.outputs.digest }}
      # gh keeps the release a draft until it has uploaded every file.
      - name: Publish the files
        run: |
          docs=$GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/deploy/docs
          gh release create "$GITHUB_REF_NAME" files/* --verify-tag --title "kvmirror $VERSION" --notes-file - <<END
          See [Installing]($docs/install.md) and [Upgrading]($docs/reference/upgrading.md).

          - Image: \`$IMAGE:$VERSION\`
          - Helm chart: \`oci://$IMAGE/charts/kvmirror --version $VERSION\`
          - Provenance: \`gh attestation verify FILE --repo $GH_REPO\`, or \`oci://$IMAGE:$VERSION\` instead of a file
          - Sources of the archives' libraries: \`kvmirror-$VERSION-library-sources.tar\`
          END
