# Runs the basic and the extended tests on Debian 12. The container has micromamba, which
# installs GCC, CMake and some of the tests' tools. A hosted runner skips
# deploy/test_cluster, which needs cgroup v1. Any other skip fails the run.
# This file passes actionlint, but it has not yet run on GitHub or any other host.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      long:
        description: Run with KVTEST_LONG=1
        type: boolean

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.long && 320 || 200 }}
    container:
      image: mambaorg/micromamba:debian12
      # Some tests create network namespaces or run podman. --init reaps the
      # processes that tests kill. podman needs the host's cgroup namespace: the root
      # of a private one contains processes, so cgroup v2 cannot pass its controllers
      # on (https://github.com/containers/podman/issues/24737).
      options: --user root --privileged --init --cgroupns=host
    env:
      KVTEST_LONG: ${{ inputs.long && '1' || '' }}
      # Without optimization, the sanitizers also check code whose result is unused.
      DEBUG_FLAGS: ${{ inputs.long && '-g1' || '' }}
      CCACHE_MAXSIZE: 500M
      CACHES: |
        ~/.cache/ccache
        ~/.cache/kvmirror-tests/format
        ~/.cache/kvmirror-tests/tidy
    steps:
      # Without git, the checkout is not a repository, and some tests need one.
      - name: Install git
        run: |
          apt-get update
          apt-get install -y --no-install-recommends git ca-certificates
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      # All three caches are keyed by content, so those of any commit are safe to use.
      - uses: actions/cache/restore@v6
        id: caches
        with:
          path: ${{ env.CACHES }}
          key: caches-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: caches-
      # Without the caches, this takes about 80 minutes on 2 CPUs. Its limit is below
      # the job's, so that a run that is too slow still saves them for the next one.
      - name: Build and test
        timeout-minutes: ${{ inputs.long && 300 || 180 }}
        run: .ci/run
      - uses: actions/cache/save@v6
        if: ${{ !cancelled() }}
        with:
          path: ${{ env.CACHES }}
          key: ${{ steps.caches.outputs.cache-primary-key }}
