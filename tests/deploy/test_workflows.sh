#!/usr/bin/env bash
# test_workflows.sh: reads the GitHub workflows. A manual run of the release builds
# everything and cannot publish, and CI has the container and the time that it needs.
# The weekly download of servers runs on local files.
. "$(dirname "$0")/../fixtures/lib.sh"
need jq unzip /usr/bin/python3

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

note "the weekly download"
cd "$T" || exit
script=$FIXTURES/get-newest-servers.sh
etcd=etcd-v$(sed -n 's/^ETCD_VERSION=//p' "$script")-linux-amd64
consul=consul_$(sed -n 's/^CONSUL_VERSION=//p' "$script")_linux_amd64.zip
mkdir bin hosted "$etcd"
install -m 755 /dev/null consul
for tool in etcd etcdctl etcdutl; do cp consul "$etcd/$tool"; done
check "etcd's archive" tar -czf "hosted/$etcd.tar.gz" "$etcd"
check "Consul's archive" /usr/bin/python3 -m zipfile -c "hosted/$consul" consul
(cd hosted && sha256sum -- "$consul" "$etcd.tar.gz") >sums
mv sums hosted/SHA256SUMS
cat >bin/curl <<END
#!/bin/bash
cp "$T/hosted/\$(basename "\${@: -1}")" .
END
chmod +x bin/curl
# download_with SCRIPT DIR
download_with() { PATH=$T/bin:$PATH bash "$@"; }

refuse "another Consul than the pinned one" 1 download_with "$script" other
said "the SHA-256 of $consul is not"
check "it is not unpacked" test ! -e other/consul
sed "s/^CONSUL_SHA256=.*/CONSUL_SHA256=$(head -c 64 hosted/SHA256SUMS)/" "$script" >repinned.sh
check "the download" download_with repinned.sh good
equal "the variables" "KVTEST_ETCD=$PWD/good/etcd/etcd KVTEST_CONSUL=$PWD/good/consul/consul" "$(xargs <check.out)"
for program in good/etcd/etcd{,ctl,utl} good/consul/consul; do check "$program" test -x "$program"; done
echo damage >>"hosted/$etcd.tar.gz"
refuse "a damaged etcd" 1 download_with repinned.sh damaged
said "the SHA-256 of $etcd.tar.gz is not"
