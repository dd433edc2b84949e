#!/usr/bin/env bash
# test_manifests.sh: quick checks of the manifests and the chart that need no cluster:
# they follow the rules in manifests.py, and kvmirror accepts their configuration.
. "$(dirname "$0")/../fixtures/lib.sh"
. "$(dirname "$0")/manual.bash"
DEPLOY=$(cd "$(dirname "$0")/../../deploy" && pwd)
BASE=$DEPLOY/kubernetes/base
PYTHON=/usr/bin/python3
"$PYTHON" -c 'import yaml' 2>/dev/null || PYTHON=python3
"$PYTHON" -c 'import yaml' 2>/dev/null || skip "no python3 with yaml"
manifests() { "$PYTHON" -B "$(dirname "$0")/manifests.py" "$@"; }

# The manual's command gives the commit to the Dockerfile, which passes it on to the
# compiler and the label. No image is built for this.
check "make a repository" git init -q "$TREE"
check "make a commit" git -C "$TREE" -c user.name=test -c user.email=test@example.org \
	commit -q --allow-empty --no-gpg-sign -m test
commit=$(git -C "$TREE" rev-parse HEAD)
printf '#!/bin/sh\necho "$*"\n' | install -D /dev/stdin "$T/stubs/podman"
PATH=$T/stubs:$PATH typed "podman build"
check "the build argument" grep -qF -e "--build-arg REVISION=$commit " "$T/typed.out"
rm -rf "$TREE/.git" # .dockerignore leaves it out
# An argument is visible from its ARG to the end of that stage.
sed -n '/^ARG REVISION=/,/^FROM /p' "$DEPLOY/Dockerfile" |
	sed "s/\"\$REVISION\"/$commit/" >"$T/steps"
check "the image's label" grep -qF "org.opencontainers.image.revision=$commit" "$T/steps"
mapfile -t defines < <(grep -oE -e '-D\w+=\w+' "$T/steps")
check "configure as the Dockerfile does" cmake -S "$TREE" -B "$T/build" "${defines[@]}"
check "the program's revision" grep -q "KVMIRROR_REVISION=[^ ]*$commit" \
	"$T/build/compile_commands.json"

check "copy the alerts" "$TREE/deploy/helm/copy-rules.sh"
check "deploy/helm/copy-rules.sh has been run" diff -r "$DEPLOY/helm" "$TREE/deploy/helm"

# Every copy of the version is the program's.
equal "the program's version" "kvmirror $VERSION" "$("$KVMIRROR" version)"
check "copy the version" "$TREE/deploy/copy-version.sh"
check "deploy/copy-version.sh has been run" diff -r "$DEPLOY" "$TREE/deploy"
sed -i "s/VERSION $VERSION /VERSION 99.0.0 /" "$TREE/CMakeLists.txt"
check "copy another version" "$TREE/deploy/copy-version.sh"
equal "versions that the script misses" '' \
	"$(grep -rwF "$VERSION" "$TREE"/deploy/{Dockerfile,helm,kubernetes,docs/*.md,docs/reference/{packages,systemd}.md})"

# pinned FILE: every image in it is kvmirror of this version.
pinned() {
	equal "the images in ${1##*/}" "localhost/kvmirror:$VERSION" \
		"$(sed -n 's/^[ -]*image: //p' "$1" | tr -d '"' | sort -u)"
}

# looked_at FILE: the rules hold, and the program takes the configuration.
looked_at() {
	check "rules for ${1##*/}" manifests policy "$1"
	manifests config "$1" >"$T/kvmirror.yaml" || fail "${1##*/}: no configuration"
	check "the configuration in ${1##*/}" "$KVMIRROR" check -c "$T/kvmirror.yaml"
}

# The files as they stand, with the ConfigMap that kustomize makes.
{
	for file in "$BASE"/{state,deployment}.yaml \
		"$BASE"/../components/*/{podmonitor,networkpolicy}.yaml; do
		cat "$file" && echo ---
	done
	printf 'kind: ConfigMap\nmetadata: {name: kvmirror}\ndata:\n  kvmirror.yaml: |\n'
	sed 's/^/    /' "$BASE/kvmirror.yaml"
} >"$T/files.yaml"
looked_at "$T/files.yaml"

# The rules reject what they are there for.
planted_in_manifests() { # planted_in_manifests SED-SCRIPT
	sed -E "$1" "$T/files.yaml" >"$T/planted.yaml"
	! cmp -s "$T/files.yaml" "$T/planted.yaml" || fail "'$1' changes nothing"
	refuse "a manifest after '$1'" 1 manifests policy "$T/planted.yaml"
}
planted_in_manifests 's/runAsNonRoot: true/runAsNonRoot: false/'
planted_in_manifests 's/runAsUser: 65532/runAsUser: 0/'
planted_in_manifests 's/readOnlyRootFilesystem: true/readOnlyRootFilesystem: false/'
planted_in_manifests 's/drop: \[ALL\]/drop: []/'
planted_in_manifests 's/replicas: 1/replicas: 2/'
planted_in_manifests 's/type: Recreate/type: RollingUpdate/'
planted_in_manifests 's/path: .livez/path: \/metrics/'
planted_in_manifests 's/]:24080/]:24090/'
planted_in_manifests 's/\[::]:24080/0.0.0.0:24080/'
planted_in_manifests 's/^( +)limits:/\1requests:/'
planted_in_manifests '/matchLabels/,/name:/s/name: kvmirror/name: other/'
planted_in_manifests 's/claimName: kvmirror/claimName: other/'
for kind in PodMonitor NetworkPolicy; do
	planted_in_manifests "/kind: $kind/,/^---/s/(io.name): kvmirror/\1: other/"
	planted_in_manifests "/kind: $kind/,/^---/s/^( *)(name: kvmirror)$/\1\2\n\1namespace: other/"
done
planted_in_manifests 's/- port: health/- port: metrics/'
planted_in_manifests 's/- port: 24080/- port: 24081/'
planted_in_manifests 's/^  ingress:/  left_out:/'
planted_in_manifests 's/- port: 2379/- port: 2380/'

check "the chart's README, values and schema agree" manifests values "$DEPLOY/helm/kvmirror"

if ! tools=$("$(dirname "$0")/get-kubernetes.sh" --path 2>&1); then
	echo "SKIP: overlays and the chart: $tools"
	exit 0
fi
PATH=$tools:$PATH
need jq
for overlay in "$DEPLOY"/kubernetes/overlays/*/; do
	name=$(basename "$overlay")
	check "kustomize of $name" kubectl kustomize "$overlay" -o "$T/$name.yaml"
	pinned "$T/$name.yaml"
	looked_at "$T/$name.yaml"
done

# The chart: as it comes it asks for routes; then with little, and with all.
CHART=$DEPLOY/helm/kvmirror
shown mirror.yaml >"$TREE/mirror.yaml"
cp "$TREE/mirror.yaml" "$T/two.values"
sed -n '/^config:/,$ { /^  ha:/!p }' "$TREE/mirror.yaml" >"$T/small.values"
# Helm writes `no` as `false`.
{ cat "$T/small.values" && echo "      verify: {every: 24h, repair: no}" &&
	cat "$(dirname "$0")/values-optional.yaml"; } >"$T/large.values"
export HELM_CACHE_HOME=$T/helm HELM_CONFIG_HOME=$T/helm HELM_DATA_HOME=$T/helm
refuse "a chart without routes" 1 helm template kv "$CHART"
grep -q 'define at least one route' "$T/check.out" || fail "no word of routes"
refuse "an unknown value" 1 helm template kv "$CHART" -f "$T/small.values" --set frob=2
for key in name source target; do
	sed -E "s/ $key: / no_$key: /" "$T/small.values" >"$T/typo.values"
	refuse "a route without a $key" 1 helm template kv "$CHART" -f "$T/typo.values"
	grep -q "missing property '$key'" "$T/check.out" || fail "no word of the $key"
done
# with_state STATE [VALUES]
with_state() {
	echo "config: {state: $1}" >"$T/state.values"
	helm template kv "$CHART" -f "$T/small.values" -f "$T/state.values" --set "${2:-replicas=1}"
}
while read -r state values; do
	refuse "state: $state $values" 1 with_state "$state" "$values"
	said "remove config.state"
done <<-'END'
	app.db
	./app.db replicas=2,config.ha=true
	'app-${SITE}.db' checkHook=false
	database/app.db extraVolumeMounts[0].mountPath=/data
END
# Pods can run with each of these.
while read -r state values; do
	check "state: $state $values" with_state "$state" "$values"
done <<-'END'
	null
	/injected/app.db
	'${DIR}/app.db'
	'~/app.db'
	./var/lib/kvmirror/app.db
	data/app.db extraVolumeMounts[0].mountPath=/data/
	app.db securityContext.readOnlyRootFilesystem=false
	app.db securityContext.readOnlyRootFilesystem=null
	app.db extraArgs={--state,/var/lib/kvmirror/app.db}
	app.db existingConfigMap=own
	app.db replicas=0
END
refuse "two replicas without ha" 1 helm template kv "$CHART" -f "$T/small.values" --set replicas=2
for ha in '{}' '{"priority":2}'; do
	echo "{replicas: 2, config: {ha: $ha}}" >"$T/ha.values"
	helm template kv "$CHART" -f "$T/small.values" -f "$T/ha.values" >"$T/set.yaml" ||
		fail "two replicas with ha: $ha"
	equal "ha in the ConfigMap" "$ha" "$(manifests setting "$T/set.yaml" ha)"
done
# Otherwise a node with a taint counts as one that still lacks a pod.
manifests member "$T/set.yaml" topologySpreadConstraints | grep -q '"nodeTaintsPolicy": "Honor"' ||
	fail "a tainted node leaves the second pod pending"
for recipe in git configmap; do
	sed -n "/^# $recipe"'.yaml$/,/^```/ { /^```/!p }' "$DEPLOY/docs/reference/git.md" >"$T/$recipe.values"
done
for size in small large two git; do
	check "lint, $size" helm lint --strict "$CHART" -f "$T/$size.values"
	helm template kv "$CHART" -f "$T/$size.values" >"$T/$size.yaml" 2>"$T/helm.log" ||
		fail "helm template, $size"
	looked_at "$T/$size.yaml"
done
pinned "$T/small.yaml"
pinned "$T/two.yaml"
grep -q "name: git-sync" "$T/git.yaml" || fail "the pod lacks the extra container"
# The user supplies this ConfigMap, so the rules would find it missing.
check "a ConfigMap as the source" helm template kv "$CHART" -f "$T/configmap.values"
grep -q "mountPath: /settings" "$T/check.out" || fail "the pod lacks the extra mount"
# A list takes the place of the default; a map is merged with it.
equal "tolerations" '[{"key": "dedicated", "operator": "Exists"}]' \
	"$(manifests member "$T/large.yaml" tolerations)"
equal "resources" '{"limits": {"memory": "1Gi"}, "requests": {"cpu": "200m", "memory": "64Mi"}}' \
	"$(manifests member "$T/large.yaml" resources)"
# `helm template` leaves the notes out: a copy of the chart has them as a document.
cp -r "$CHART" "$T/noted"
{ echo 'notes: |' && sed 's/^/  /' "$CHART/templates/NOTES.txt"; } >"$T/noted/templates/notes.yaml"
check "the notes" helm template kv "$T/noted" -n mirrors -f "$T/small.values" -s templates/notes.yaml
grep -q ' kubectl -n mirrors port-forward deploy/kv-kvmirror 24081$' "$T/check.out" ||
	fail "the notes do not lead to the page: $(cat "$T/check.out")"
check "the notes of a stop" helm template kv "$T/noted" -f "$T/small.values" --set replicas=0 -s templates/notes.yaml
grep -q 'is stopped' "$T/check.out" || fail "the notes do not mention the stop"
check "optional values that are null" helm template kv "$CHART" -f "$T/small.values" \
	--set replicas=null,checkHook=null,networkPolicy=null,serviceAccount=null,prometheusRule=null \
	--set image.digest=null,initContainers=null,topologySpreadConstraints=null
# These are also missing after `helm upgrade --reuse-values` from a chart that lacked them.
for value in securityContext {liveness,readiness,startup}Probe livenessProbe.enabled; do
	refuse "without $value" 1 helm template kv "$CHART" -f "$T/small.values" --set "$value=null"
	said_like "the values lack $value.*instead of --reuse-values"
done
hooks() { helm template kv "$CHART" "$@" | sed -n 's/^ *helm.sh.hook: //p' | sort -u | paste -sd' '; }
equal "hooks" "pre-install,pre-upgrade test" "$(hooks -f "$T/small.values")"
equal "hooks that need a Secret which does not exist yet" "post-install,pre-upgrade test" \
	"$(hooks -f "$T/small.values" --set existingSecret=later)"
equal "hooks when turned off" test "$(hooks -f "$T/small.values" --set checkHook=false)"

# rendered FILTER OPTION...: what jq makes of the chart's documents, sorted and on one line.
rendered() {
	helm template kv "$CHART" -f "$T/small.values" "${@:2}" | manifests json /dev/stdin |
		jq -cr "$1" | LC_ALL=C sort | paste -sd' '
}
POD_SPECS='(.spec.template // .).spec | select(.containers)'
equal "the default documents" "ConfigMap ConfigMap Deployment PersistentVolumeClaim Pod Pod" "$(rendered .kind)"
# Each row has values, the accounts of the three pods, and the hooks of the check.
while IFS='|' read -r values accounts hook; do
	equal "accounts with $values" "$accounts" "$(rendered "$POD_SPECS.serviceAccountName" --set "$values")"
	equal "hooks with $values" "$hook test" "$(hooks -f "$T/small.values" --set "$values")"
done <<-'END'
	serviceAccount.name=own|own own own|post-install,pre-upgrade
	serviceAccount.create=true|kv-kvmirror kv-kvmirror kv-kvmirror-check-new|pre-install,pre-upgrade
	serviceAccount.create=true,serviceAccount.name=own,initContainers[0].name=a|own own own|post-install,post-upgrade
	serviceAccount.create=true,serviceAccount.name=own,extraVolumes[0].name=a|own own own|post-install,post-upgrade
END
ACCOUNTS='select(.kind == "ServiceAccount").metadata'
equal "new accounts" "kv-kvmirror kv-kvmirror-check-new" "$(rendered "$ACCOUNTS.name" --set serviceAccount.create=true)"
equal "new accounts with only a name" '' "$(rendered "$ACCOUNTS.name" --set serviceAccount.name=own)"
equal "the account's annotations" '{"example.org/role":"mirror"}' "$(rendered "$ACCOUNTS.annotations" -f "$T/large.values")"
equal "tokens" "true true true" "$(rendered "$POD_SPECS.automountServiceAccountToken" --set serviceAccount.automount=true)"
equal "init containers" "fetch fetch fetch" "$(rendered "$POD_SPECS.initContainers[].name" -f "$T/large.values")"
printf -v image 'localhost/kvmirror@sha256:%064d' 7
equal "images with a digest" "$image $image $image" \
	"$(rendered "$POD_SPECS.containers[].image" --set "image.tag=v7,image.digest=${image#*@}")"
for n in 1 2; do
	equal "the spread of $n replicas" '["rack","d"] ["zone","kv","kvmirror"]' \
		"$(rendered "$POD_SPECS.topologySpreadConstraints[]? | [.topologyKey, .labelSelector.matchLabels[]]" \
			-f "$T/large.values" --set "replicas=$n,config.ha=true")"
done
RULE='select(.kind == "PrometheusRule")'
equal "the alerts' label" prometheus "$(rendered "$RULE.metadata.labels.release" -f "$T/large.values")"
check "package a copy of the chart" helm package "$T/noted" -d "$T"
equal "the alerts in that package" "$(manifests json "$DEPLOY/prometheus/rules.yml" | jq -c .)" \
	"$(CHART=$T/kvmirror-$VERSION.tgz rendered "$RULE.spec" --set prometheusRule.enabled=true)"
check "the README in that package" tar -tf "$T/kvmirror-$VERSION.tgz" kvmirror/README.md
for value in replicas=-1 {commonLabels,deploymentAnnotations,check.podLabels}.a=false check.labels.a=b \
	livenessProbe.period=1 readinessProbe.periodSeconds=0 \
	image.digest=sha256:7 serviceAccount.{creat=true,name=Own,annotations.a=1} \
	prometheusRule.enable=true 'initContainers[0].image=a' 'topologySpreadConstraints[0].maxSkew=1'; do
	refuse "$value" 1 helm template kv "$CHART" -f "$T/small.values" --set "$value"
	grep -q "at '/${value%%[=.[]*}" "$T/check.out" || fail "the error does not name $value"
done

TUNED=(-f "$(dirname "$0")/values-tuned.yaml")
equal "the common labels of all objects and pods" '["007","{{ .Release.Name }}"]' "$(
	for n in 1 2; do
		rendered '.. | .metadata? // empty | .labels | [.cost, .text]' "${TUNED[@]}" \
			--set-json 'commonLabels.text="{{ .Release.Name }}"' --set "replicas=$n,config.ha=true" \
			--set={podMonitor,prometheusRule,networkPolicy}.enabled=true --set serviceAccount.create=true
	done | grep -oE '\[[^]]*]' | sort -u)"
SELECTORS='.. | .matchLabels? // empty'
CLASHES=(--set={commonLabels,podLabels,podMonitor.labels,prometheusRule.labels}.'app\.kubernetes\.io/'{name,instance}'=other')
equal "selectors with more labels" "$(rendered "$SELECTORS" -f "$T/large.values")" \
	"$(rendered "$SELECTORS" -f "$T/large.values" "${TUNED[@]}" "${CLASHES[@]}")"
helm template kv "$CHART" -f "$T/large.values" "${TUNED[@]}" "${CLASHES[@]}" \
	--set=check.podLabels.'app\.kubernetes\.io/'{name=kvmirror,instance=kv} >"$T/set.yaml"
check "labels that clash with the selector" manifests policy "$T/set.yaml"
equal "names that look like numbers" string "$(rendered '.. | objects |
	.name, .secretName, .claimName, .storageClassName, .["app.kubernetes.io/name"] | values | type' \
	--set-string={nameOverride,fullnameOverride,existingSecret,state.storageClass}=7 | tr ' ' '\n' | uniq)"
MESH='(.spec.template // .) | select(.spec.containers).metadata |
	[.labels["c", "sidecar.istio.io/inject"], .annotations["a", "linkerd.io/inject"]] | join(",")'
ISTIO=(-f "$T/large.values" --set-string 'podLabels.sidecar\.istio\.io/inject=true')
equal "what the check inherits" "d,,, d,,, d,true,b," "$(rendered "$MESH" "${ISTIO[@]}")"
equal "no sidecars for the check" "d,false,,disabled d,false,,disabled d,true,b," \
	"$(rendered "$MESH" "${ISTIO[@]}" "${TUNED[@]}")"
equal "who has Istio's revision" Deployment \
	"$(rendered 'select((.spec.template // .).metadata.labels["istio.io/rev"]).kind' --set 'podLabels.istio\.io/rev=blue')"
AGENT='select(.kind == "Deployment")'
equal "the Deployment's annotations" '{"example.org/reload":"true"}' "$(rendered "$AGENT.metadata.annotations" "${TUNED[@]}")"
equal "security contexts" "[false,false] [false,false] [false,false]" \
	"$(rendered "$POD_SPECS.containers[].securityContext | [.readOnlyRootFilesystem, .allowPrivilegeEscalation]" \
		--set securityContext.readOnlyRootFilesystem=false)"
equal "probes" '[12,10,null,null,"health"]' "$(rendered "$AGENT.spec.template.spec.containers[] |
	[(.livenessProbe | .failureThreshold, .periodSeconds), .readinessProbe, (.startupProbe | .httpGet, .tcpSocket.port)]" \
	"${TUNED[@]}" --set readinessProbe.enabled=false,startupProbe.tcpSocket.port=health)"
for ha in false true; do
	equal "a stop keeps the claim and runs no check, with ha: $ha" "0 ConfigMap Deployment PersistentVolumeClaim Pod" \
		"$(rendered '.kind, .spec.replicas // empty' --set "replicas=0,config.ha=$ha")"
done
equal "replicas without that value" 1 "$(rendered "$AGENT.spec.replicas" --set replicas=null)"

# What holds for the pod of kustomize in test_cluster.sh holds for that of the chart.
check "chart and kustomize make the same pod" manifests alike "$T/small.yaml" "$T/production.yaml"
check "also with two replicas" manifests alike "$T/two.yaml" "$T/ha.yaml"
refuse "another pod" 1 manifests alike "$T/large.yaml" "$T/production.yaml"
