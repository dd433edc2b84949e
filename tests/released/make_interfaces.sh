#!/usr/bin/env bash
# make_interfaces.sh PROGRAM DEPLOY FOLDER: records FOLDER/interfaces.txt and
# options.txt from a release's program and its deploy folder.
. "$(dirname "$0")/../fixtures/lib.sh"
. "$(dirname "$0")/interfaces.bash"

KVMIRROR=$(realpath "$1")
KVMIRROR_RELEASE=$KVMIRROR
[ ! -e "$3/interfaces.txt" ] || fail "$3/interfaces.txt exists already"
list_interfaces "$2" "$3/interfaces.txt"
for command in $("$KVMIRROR" --help | sed -nE 's/^  kvmirror ([a-z]+)  .*/\1/p; s/^Also: //p' | tr -d ,); do
	"$KVMIRROR" "$command" --help | sed -nE 's/^  (-., |    )--([a-z-]+).*/\2/p' | LC_ALL=C sort | xargs echo "$command"
done | LC_ALL=C sort >"$3/options.txt"
echo PASS
