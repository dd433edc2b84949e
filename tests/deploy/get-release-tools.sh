#!/bin/bash
# get-release-tools.sh [--path]: the oldest supported CMake, and actionlint. See get-conda.sh.
exec "$(dirname "$0")/../fixtures/get-conda.sh" "CMake 4.4 and actionlint" cmake-4.4-actionlint \
	"cmake=4.4 actionlint" "$@"
