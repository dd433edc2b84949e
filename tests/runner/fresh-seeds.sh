#!/bin/bash
# fresh-seeds.sh sim|ha|duo|gather|walk COUNT: builds a simulation without sanitizers,
# and runs COUNT seeds from a random start. Exits with 1 if one of them fails.
set -eu
set -o pipefail

ROOT=$(cd "$(dirname "$0")/../.." && pwd)
BUILD_ROOT=$(realpath -m "${BUILD_ROOT:-$ROOT}")
JOBS=$(nproc)
# shellcheck source=tests/runner/needs.bash
. "$ROOT/tests/runner/needs.bash"
# shellcheck source=tests/runner/packages.bash
. "$ROOT/tests/runner/packages.bash"
# shellcheck source=tests/runner/builds.bash
. "$ROOT/tests/runner/builds.bash"

if [[ $# != 2 || ! $1 =~ ^(sim|ha|duo|gather|walk)$ || ! $2 =~ ^[1-9][0-9]{0,8}$ ]]; then
	echo "usage: tests/runner/fresh-seeds.sh sim|ha|duo|gather|walk COUNT" >&2
	exit 2
fi
case $1 in
ha) program=sim options=(--ha) ;;
walk) program=walk/walk options=() ;;
*) program=$1 options=() ;;
esac

install_build_packages
build_variant release "${program##*/}" -DCMAKE_BUILD_TYPE=Release
first=$((SRANDOM + 1))
seeds=$first..$((first + $2 - 1))
say "running the seeds $seeds"
"$BUILD_ROOT/build-release/tests/simulation/$program" "${options[@]}" --seeds "$seeds" --keep-going || {
	echo 'Replay each failed seed, and see "When a fresh seed fails" in tests/README.md.'
	exit 1
}
