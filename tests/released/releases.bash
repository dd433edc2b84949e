# shellcheck shell=bash
# releases.bash: chooses the released versions that a test tries.

# select_releases [FILE]: sets RELEASES to the folders of the releases that have FILE,
# in the order of README.md. KVTEST_RELEASES narrows that to the `ends`, which are the
# oldest and the newest, or to those in the `middle`.
select_releases() {
	local here listed folder

	here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
	listed=$(awk -F '`' '/^\| `/ { print $2 }' "$here/README.md")
	equal "the folders that README.md lists" "$(cd "$here" && basename -a -- */ | sort)" "$(sort <<<"$listed")"

	RELEASES=()
	for folder in $listed; do
		[ ! -e "$here/$folder/${1:-}" ] || RELEASES+=("$here/$folder")
	done
	case ${KVTEST_RELEASES:-all} in
	all) ;;
	ends) RELEASES=("${RELEASES[0]}" "${RELEASES[-1]}") ;;
	middle) RELEASES=("${RELEASES[@]:1:${#RELEASES[@]}-2}") ;;
	*) fail "KVTEST_RELEASES must be all, ends or middle" ;;
	esac
	[ "${#RELEASES[@]}" -gt 0 ] || fail "no release is selected"
}
