#!/usr/bin/env bash
# make_interfaces.sh PROGRAM DEPLOY FOLDER: records FOLDER/interfaces.txt from a
# release's program and its deploy folder.
. "$(dirname "$0")/../fixtures/lib.sh"
. "$(dirname "$0")/interfaces.bash"

KVMIRROR=$(realpath "$1")
KVMIRROR_RELEASE=$KVMIRROR
[ ! -e "$3/interfaces.txt" ] || fail "$3/interfaces.txt exists already"
list_interfaces "$2" "$3/interfaces.txt"
echo PASS
