#!/usr/bin/env bash
# test_completion.sh: what bash, zsh and fish offer with the scripts of
# `kvmirror completion`.
. "$(dirname "$0")/../../fixtures/lib.sh"
need zsh
need fish

cat >"$T/m.yaml" <<'C'
routes:
  - name: app
  - source: etcd://a
    name: "db two"
  - {name: third}
C
for shell in bash zsh fish; do
	"$KVMIRROR" completion "$shell" >"$T/$shell" || fail "completion $shell"
done

# offers WORD... -- WANTED...: for a line that ends with the last WORD.
offers() {
	local words=() got want

	while [ "$1" != -- ]; do
		words+=("$1")
		shift
	done
	shift
	got=" $(
		# shellcheck disable=SC1091
		. "$T/bash"
		COMP_WORDS=(kvmirror "${words[@]}")
		COMP_CWORD=${#words[@]}
		_kvmirror
		printf '%s ' "${COMPREPLY[@]}"
	)"
	for want in "$@"; do
		[[ $got = *" $want "* ]] || fail "bash, ${words[*]}: no $want in $got"
	done
}
offers s -- sync status store
offers i -- init
offers ctl '' -- pause release log-level
offers ctl pause -c "$T/m.yaml" '' -- app third
# What stands in a file is text, also for the shell.
printf 'routes:\n  - name: $(touch %s/ran)\n  - name: `touch %s/ran`\n' "$T" "$T" >"$T/odd.yaml"
offers status -c "$T/odd.yaml" '' --
[ ! -e "$T/ran" ] || fail "completion ran what stands in a file"
offers sync a b --dry -- --dry-run
offers sync a b --conflict '' -- source-wins stop
! grep -l newest "$T"/{bash,zsh,fish} || fail "a word is offered that is always refused"
offers status --list '' -- quarantine held

fish_offers() { # fish_offers LINE WANTED
	fish --no-config -c "source $T/fish; complete -C '$1'" | cut -f1 >"$T/out"
	grep -qx -- "$2" "$T/out" || fail "fish, $1: no $2 in $(tr '\n' ' ' <"$T/out")"
}
fish_offers 'kvmirror st' status
fish_offers 'kvmirror in' init
fish_offers 'kvmirror ctl re' release
fish_offers 'kvmirror sync a b --dr' --dry-run
fish_offers 'kvmirror sync a b --conflict ' target-wins

# zsh completes at a terminal only: its script is read, and its words are asked for.
zsh -f -c "autoload -U compinit; compinit -D; . $T/zsh; _kvmirror_words ctl; \
	_kvmirror_options diff; whence -w _kvmirror_zsh" >"$T/out" 2>&1
grep -q 'pause.*release' "$T/out" && grep -q -- '--owned' "$T/out" &&
	grep -q '_kvmirror_zsh: function' "$T/out" || fail "zsh: $(cat "$T/out")"

equal "another shell" 2 "$("$KVMIRROR" completion tcsh 2>/dev/null
	echo $?)"
