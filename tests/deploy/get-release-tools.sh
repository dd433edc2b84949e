#!/bin/bash
# get-release-tools.sh [--path]: the oldest supported CMake, and actionlint. See get-conda.sh.
exec "$(dirname "$0")/../fixtures/get-conda.sh" "CMake 3.22 and actionlint" cmake-3.22-actionlint \
	"cmake=3.22 actionlint" "$@"
