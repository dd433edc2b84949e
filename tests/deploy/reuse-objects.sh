#!/bin/bash
# reuse-objects.sh COMPILER ARGUMENT...: a compiler launcher for tests of build scripts.
# Compiling takes minutes, so it copies the object of the release build if there is one.
# Everything else (linking, man pages, completion) is left to the script.
args=("$@")
for i in "${!args[@]}"; do
	case ${args[i]} in
	-o) object=${args[i + 1]} ;;
	-MF) depfile=${args[i + 1]} ;;
	esac
done
made=${KVMIRROR_RELEASE%/*}/$object
[[ -f $made && $object != deploy/* ]] || exec "$@"
cp "$made" "$object" && echo "$object:" >"$depfile"
