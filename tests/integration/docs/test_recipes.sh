#!/usr/bin/env bash
# test_recipes.sh: `kvmirror check` accepts every configuration in
# deploy/docs/reference/recipes.md.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
PAGE=$FIXTURES/../../deploy/docs/reference/recipes.md
cd "$T" || exit 1

awk '/^```/ { file = $0 == "```yaml" ? "line" NR ".yaml" : ""; next }
	file { print >file }' "$PAGE"
# The values for the chart are checked by deploy/test_manifests.sh.
mapfile -t files < <(grep -L '^config:' line*.yaml)
equal "configurations found" "$(grep -c '^routes:' "$PAGE")" "${#files[@]}"
for file in "${files[@]}"; do
	check "recipes.md, ${file%.yaml}" "$KVMIRROR" check -c "$file"
done
