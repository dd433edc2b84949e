#!/bin/sh
# quick-cc.sh: the `cc` of an image's build in the tests. The image's own compiler and
# headers still build every file, but without optimization, which would take minutes.
# The other tests run the optimized program.
exec /opt/toolchain/bin/cc "$@" -O0
