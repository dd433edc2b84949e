# shellcheck shell=bash
# Shell scripts pass shellcheck, and Python passes pyflakes. Outside tests/, Python
# also has type annotations that mypy accepts. Files in unlinted.txt are exempt.

# scripts_in SUFFIXES INTERPRETERS: the files to lint, by their name or first line.
scripts_in() {
	local file

	# A planted tree lacks some of these folders.
	find agent conf deploy state store tests .ci .github -type f 2>/dev/null |
		without_unlinted . | while IFS= read -r file; do
		if [[ $file =~ \.($1)$ ]]; then
			echo "$file"
		elif [[ ${file##*/} != *.* ]] && grep -qE "^#!.*[/ ]($2)( |\$)" <(head -n 1 "$file"); then
			echo "$file"
		fi
	done
}

# A leftover line would exempt the next file of that name.
check_exemptions() {
	local file bad=0

	while IFS= read -r file; do
		if [[ $file != '#'* && ! -e $file ]]; then
			echo "$UNLINTED: $file does not exist; update or remove its line"
			bad=1
		fi
	done <"$UNLINTED"
	return "$bad"
}

check() (
	local tool file bad=0

	for tool in shellcheck pyflakes3 mypy; do
		if ! command -v "$tool" >/dev/null; then
			echo "SKIP: gate scripts: no $tool"
			return 77
		fi
	done
	cd "$1" || return 1
	check_exemptions || bad=1
	while IFS= read -r file; do
		shellcheck --format=gcc "$file" || bad=1
	done < <(scripts_in 'sh|bash' 'sh|bash|dash')
	while IFS= read -r file; do
		pyflakes3 "$file" || bad=1
		if [[ $file != tests/* ]]; then
			mypy --strict --no-error-summary --cache-dir "${tmp:?}/mypy" "$file" || bad=1
		fi
	done < <(scripts_in py 'python3?')
	return "$bad"
)

unquoted_script() { printf '#!/bin/sh\nrm %s\n' "\$1"; }
untyped_function() { printf 'def twice(n):\n    return 2 * n\n'; }

good() {
	printf '%s\n' deploy/old.sh tests/old.py | put "$1/$UNLINTED"
	unquoted_script | put "$1/deploy/old.sh"
	unquoted_script | put "$1/build/generated.sh"
	echo 'import os' | put "$1/tests/old.py"
	printf '#!/bin/sh\ntrue\n' | put "$1/tests/new.sh"
	untyped_function | put "$1/tests/new.py"
	printf 'def twice(n: int) -> int:\n    return 2 * n\n' | put "$1/deploy/new.py"
}
bad_shell() { unquoted_script | put "$1/tests/new.sh"; }
bad_shell_without_suffix() { unquoted_script | put "$1/.ci/new"; }
bad_python() { echo 'import os' | put "$1/tests/new.py"; }
bad_untyped() { untyped_function | put "$1/deploy/new.py"; }
bad_type() { echo 'twice("2")' >>"$1/deploy/new.py"; }
bad_leftover_exemption() { rm "$1/deploy/old.sh"; }
