# shellcheck shell=bash
# plain.bash: runs the manual's `kvmirror` commands as a script would, without the
# terminal that typed.bash provides.
kvmirror() { "$KVMIRROR" "$@"; }
