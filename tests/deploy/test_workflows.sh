#!/usr/bin/env bash
# test_workflows.sh: reads the GitHub workflows. A manual run of the release builds
# everything and cannot publish, and CI has the container and the time that it needs.
. "$(dirname "$0")/../fixtures/lib.sh"
need jq /usr/bin/python3

# ask_workflow WORKFLOW FILTER: every scalar is read as a string, because YAML takes `on` for true.
ask_workflow() {
	/usr/bin/python3 -c 'import json, sys, yaml; json.dump(yaml.load(sys.stdin, yaml.BaseLoader), sys.stdout)' \
		<"$FIXTURES/../../.github/workflows/$1.yml" | jq -cr "$2"
}

# jobs_with KEY
jobs_with() { ask_workflow release ".jobs | map_values(select(has(\"$1\"))) | keys[]"; }

note "a manual release cannot publish"
equal "the triggers" '{"push":{"tags":["v*"]},"workflow_dispatch":""}' "$(ask_workflow release .on)"
equal "the default permissions" '{"contents":"read"}' "$(ask_workflow release .permissions)"
equal "jobs with other permissions" publish "$(jobs_with permissions)"
equal "other credentials" '[]' "$(ask_workflow release '[.. | strings | select(contains("secrets"))]')"
# A condition on the ref would also be true for a manual run on a tag.
equal "when it publishes" "github.event_name == 'push'" "$(ask_workflow release '.jobs.publish["if"]')"

note "it builds everything"
equal "jobs that can be skipped" publish "$(jobs_with if)"
equal "build steps that can be skipped" '[]' "$(ask_workflow release '[.jobs["files", "image"].steps[] | select(has("if"))]')"
equal "when it needs a licence" "github.event_name == 'push'" \
	"$(ask_workflow release '.jobs.check.steps[] | select(.id == "licence")["if"]')"

note "CI"
equal "cgroups for podman" true "$(ask_workflow ci '.jobs.test.container.options | contains("--cgroupns=host")')"
minutes='.["timeout-minutes"] | capture("[|] (?<usual>[0-9]+)").usual'
step=$(ask_workflow ci ".jobs.test.steps[] | select(.run == \".ci/run\") | $minutes")
check "twice the time of a run without caches" test "$step" -ge 160
check "time to save the caches" test "$(ask_workflow ci ".jobs.test | $minutes")" -gt "$step"
