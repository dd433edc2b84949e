# Looks for faults that the fixed samples and the servers of every CI run do not reach.
# tests/README.md says what to do when a fresh seed fails.
# This file passes actionlint, but it has not yet run on GitHub or any other host.
name: Weekly

on:
  schedule:
    - cron: "23 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    uses: ./.github/workflows/ci.yml
    with:
      long: true

  # This job has not run anywhere, and the basic tests have not run with these servers.
  # Its first failure may therefore be in the tests, and not in kvmirror.
  newest-servers:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: mambaorg/micromamba:debian12
      # Some tests create network namespaces. --init reaps the processes that tests kill.
      options: --user root --privileged --init
    steps:
      # Without git, the checkout is not a repository.
      - name: Install tools
        run: |
          apt-get update
          apt-get install -y --no-install-recommends git ca-certificates curl unzip
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Download etcd and Consul
        run: tests/fixtures/get-newest-servers.sh /opt/servers >>"$GITHUB_ENV"
      - run: tests/run.sh

  fresh-seeds:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: mambaorg/micromamba:debian12
      options: --user root
    strategy:
      fail-fast: false
      matrix:
        simulation: [sim, ha, duo, gather, walk]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: tests/runner/fresh-seeds.sh ${{ matrix.simulation }} 2000
