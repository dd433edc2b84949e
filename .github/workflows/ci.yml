# Runs the basic and the extended tests on Debian 12. The container has no micromamba,
# so a hosted runner skips these, as tests/runner/allowed-skips permits:
#   deploy/test_cluster, which also needs cgroup v1
#   deploy/test_manifests, but only its checks of the overlays and the Helm chart
#   deploy/test_release
#   integration/test_etcd_snapshot_kubernetes
#   integration/test_traefik
# Any other skip fails the run.
# This file passes actionlint, but it has not yet run on GitHub or any other host.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      # Some tests create network namespaces or run podman. --init reaps the
      # processes that tests kill.
      options: --privileged --init
    steps:
      # Without git, the checkout is not a repository, and some tests need one.
      - name: Install git
        run: |
          apt-get update
          apt-get install -y --no-install-recommends git ca-certificates
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Build and test
        run: .ci/run
