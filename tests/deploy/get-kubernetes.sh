#!/bin/bash
# get-kubernetes.sh [--path]: installs Kubernetes and Helm from conda-forge into the
# tests' cache. Exit code 1: they are not available, and standard error says why.
# With --path, it installs nothing and prints the directory of the programs.
set -eu

KUBERNETES=1.34.3 HELM=4.2.0
DIR=${XDG_CACHE_HOME:-$HOME/.cache}/kvmirror-tests/kubernetes-$KUBERNETES-helm-$HELM

if [ ! -e "$DIR/complete" ] && ! command -v micromamba >/dev/null; then
	echo "no micromamba to install Kubernetes and Helm" >&2
	exit 1
fi
if [ "${1:-}" = --path ]; then
	[ -e "$DIR/complete" ] && echo "$DIR/bin" && exit
	echo "Kubernetes and Helm were not downloaded" >&2
	exit 1
fi
mkdir -p "${DIR%/*}"
exec 9>"$DIR.lock"
flock 9
[ ! -e "$DIR/complete" ] || exit 0
# micromamba writes into $HOME, so it gets one of its own.
rm -rf "$DIR" "$DIR.root"
mkdir "$DIR.root"
trap 'rm -rf "$DIR.root"' EXIT
cp ~/.condarc ~/.mambarc "$DIR.root" 2>/dev/null || :
HOME=$DIR.root MAMBA_ROOT_PREFIX=$DIR.root timeout -k 5 240 micromamba create -y -q -p "$DIR" \
	--override-channels -c conda-forge kubernetes-{server,node,client}=$KUBERNETES \
	kubernetes-helm=$HELM >"$DIR.log" 2>&1 </dev/null || {
	echo "micromamba cannot install Kubernetes and Helm: $(tail -n 1 "$DIR.log")" >&2
	exit 1
}
touch "$DIR/complete"
