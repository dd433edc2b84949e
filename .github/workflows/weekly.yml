# Looks for faults that the fixed samples of every CI run do not reach. tests/README.md
# says what to do when a fresh seed fails.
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

  fresh-seeds:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: debian:12
    strategy:
      fail-fast: false
      matrix:
        simulation: [sim, ha, duo, gather, walk]
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: tests/runner/fresh-seeds.sh ${{ matrix.simulation }} 2000
