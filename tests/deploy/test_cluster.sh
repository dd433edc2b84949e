#!/usr/bin/env bash
# test_cluster.sh: the manual's commands for Kubernetes on a real cluster, under
# Pod Security "restricted". kustomize and Helm share one namespace and three etcds. Both
# start with one pod and a volume, change to two pods without one, and then lose a node.
. "$(dirname "$0")/world.bash"
. "$(dirname "$0")/../fixtures/lib.sh"
. "$(dirname "$0")/manual.bash"
. "$(dirname "$0")/cluster.bash"
need sqlite3 etcdctl curl jq
cluster_start
KEYS=200000
CHART=$TREE/deploy/helm/kvmirror
OVERLAYS=$TREE/deploy/kubernetes/overlays
CONF=(-c /etc/kvmirror/kvmirror.yaml)
step() { note "${SECONDS} s: $*"; }

server() { # server NAME ADDRESS
	cluster_host "$1" "$2"
	proc_start "$1" etcd --data-dir "$T/data-$1" --unsafe-no-fsync --logger zap --log-level error \
		--{listen,advertise}-client-urls="http://$2:2379" --listen-peer-urls "http://$2:2380"
	await 30 etcdctl_at "$2" get /
}
etcdctl_at() { etcdctl --endpoints "$1:2379" "${@:2}"; }
put_at_a() { check "put $1" etcdctl_at "$A" put "$1" "$2"; }
value_at_b_is() { [ "$(etcdctl_at "$B" get --print-value-only "$1")" = "$2" ]; }
expect_mirrored() { put_at_a "$1" "$2" && await 60 value_at_b_is "$1" "$2"; }
A=10.77.0.21 B=10.77.0.22 C=10.77.0.23
server etcd-a "$A"
server etcd-b "$B"
server etcd-c "$C"

# pod DEPLOYMENT PATH: a member of each pod that is not being deleted, in jq's syntax.
pod() {
	kubectl get pods -o json | jq -r --arg name "$1" '.items[] | select(.metadata |
		(.name | startswith($name + "-")) and .ownerReferences and .deletionTimestamp == null) | '"$2"
}
pod_is() { [ "$(pod "$1" "$2")" = "$3" ]; }
RUNS='"\(.metadata.name) \(.status.containerStatuses[0].restartCount)"'
rolled_out() { check "rollout of $1" kubectl rollout status "deploy/$1" --timeout=5m; }
has_no_pods() {
	kubectl get pods -o json | jq -e --arg name "$1" \
		'all(.items[].metadata; (.name | startswith($name + "-")) and .ownerReferences | not)'
}
# Helm's own --wait can give up while the Deployment is still terminating.
uninstall() {
	check "uninstall" helm uninstall mirror
	await 120 has_no_pods mirror-kvmirror
}
pod_metric() {
	curl -sS -m 20 "http://$IP:24080/metrics" |
		awk -v n="$1" 'index($0, n) == 1 { s += $2 } END { print s + 0 }'
}
metric_is() { [ "$(pod_metric "$1")" = "$2" ]; }
# The agent's process on this machine; kustomize's is the only one so far.
agent_pid() { pgrep -fx 'kvmirror run .*'; }

step "the API server accepts every document, with no warning from Pod Security"
check "the PodMonitor type" kubectl create -f "$WORLD_DIR/podmonitor-crd.yaml"
check "the PrometheusRule type" kubectl create -f "$WORLD_DIR/prometheusrule-crd.yaml"
check "the namespace" kubectl apply -f "$OVERLAYS/production/namespace.yaml"
check "warnings" kubectl label namespace kvmirror pod-security.kubernetes.io/warn=restricted
await 30 kubectl get podmonitors,prometheusrules
await 30 kubectl -n kvmirror get serviceaccount default
typed "kubectl config set-context"
accepted() { kubectl apply --server-side --dry-run=server --validate=strict --warnings-as-errors -f "$1"; }
# kustomize has the route app already.
shown mirror.yaml | sed 's/name: app$/name: settings/; s|/app$|/settings|' >"$TREE/mirror.yaml"
for overlay in "$OVERLAYS"/*; do
	kubectl kustomize "$overlay" | sed 's/^  name: kvmirror$/  name: dry-run/' >"$T/all.yaml"
	check "${overlay##*/}" accepted "$T/all.yaml"
done
# Even in a dry run, a pod needs its account.
check "an account" kubectl create serviceaccount kv-kvmirror
for n in 1 2; do
	helm template kv "$CHART" -f "$TREE/mirror.yaml" -f "$WORLD_DIR/values-optional.yaml" \
		-f "$WORLD_DIR/values-tuned.yaml" --set replicas="$n" >"$T/all.yaml"
	check "the chart with $n replicas" accepted "$T/all.yaml"
done
for fault in s/readOnlyRootFilesystem/readOnlyRootFileSystem/ 's/replicas: /&x/' \
	s/podMetricsEndpoints/endpoints/ 's/runAsNonRoot: true/runAsNonRoot: false/'; do
	refuse "the chart after '$fault'" 1 accepted <(sed "$fault" "$T/all.yaml")
done
check "delete the account" kubectl delete serviceaccount kv-kvmirror

step "kustomize: a first copy within the memory limit"
check "make a file" "$KVMIRROR_RELEASE" store put "sqlite:$T/keys.db" /first 1
sqlite3 "$T/keys.db" "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n
	WHERE i < $KEYS) INSERT INTO kv SELECT printf('/many/%06d', i),
	printf('%0100d', i) FROM n" || fail "no $KEYS keys"
check "fill the source" "$KVMIRROR_RELEASE" sync "sqlite:$T/keys.db" "etcd://$A:2379/app" \
	--state "$T/fill.db"
# Others go on writing at the source during the first copy: more than is kept in
# memory, and the root is read-only.
cat >"$T/writer.sh" <<-'END'
	printf -v long '%0600d' 0
	for ((i = 0; ; i++)); do
		{
			echo
			for ((j = 0; j < 100; j++)); do
				echo "put /app/many/$(((i * 7919 + j * 104729) % 200000 + 100000)) $i-$long"
			done
			printf '\n\n'
		} | etcdctl --endpoints "$1:2379" txn >/dev/null || exit 1
		echo "$i"
	done
END
cluster_volume one n1
echo first >"$TREE/password.txt"
typed "kubectl create secret generic kvmirror"
# The first version had another selector.
kubectl kustomize "$OVERLAYS/production" | sed '/matchExpressions:/,/- Helm/d' >"$T/all.yaml"
check "the first version" kubectl apply -f "$T/all.yaml"
await 60 agent_pid
proc_start writer bash "$T/writer.sh" "$A"
typed "kubectl rollout status"
IP=$(pod kvmirror .status.podIP)
POD=$(pod kvmirror .metadata.name)
await 90 metric_is kvmirror_route_seeded 1
proc_alive writer || fail "the writer ended"
proc_kill writer
expect_mirrored /app/last one
check "compare" "$KVMIRROR_RELEASE" diff "etcd://$A:2379/app" "etcd://$B:2379/app"
note "keys: $(pod_metric kvmirror_route_keys), writes meanwhile: $(tail -n 1 "$T/writer.log")00"
note "resident: $(awk '/VmHWM/ { print $2, $3 }' "/proc/$(agent_pid)/status") at most"
equal "comparisons of both sides" 1 "$(pod_metric kvmirror_route_reconciles_total)"
equal "the memory limit, the user and a writable root" "$((384 << 20)) 65532" "$(kubectl exec "$POD" -- \
	sh -c 'echo $(cat /sys/fs/cgroup/memory/memory.limit_in_bytes; id -u; grep " / [^ ]* rw" /proc/mounts)')"

step "the new selector, without a restart"
refuse "a changed selector" 1 kubectl apply -k "$OVERLAYS/production"
grep -q 'spec.selector.*immutable' "$T/check.out" || fail "another error: $(cat "$T/check.out")"
typed "kubectl delete deploy/kvmirror"
typed "kubectl apply -k deploy/kubernetes/overlays/production"
rolled_out kvmirror
equal "the pod and its restarts" "$POD 0" "$(pod kvmirror "$RUNS")"

step "after a kill, the agent resumes"
kill -KILL "$(agent_pid)"
expect_mirrored /app/last two
equal "comparisons of both sides after a kill" 0 "$(pod_metric kvmirror_route_reconciles_total)"

step "a changed ConfigMap and a changed Secret, without a restart"
for user in root:rootpw mirror:first; do
	check "user" etcdctl_at "$C" user add "$user"
	check "role" etcdctl_at "$C" user grant-role "${user%:*}" root
done
check "auth" etcdctl_at "$C" auth enable
user_key_is() { [ "$(etcdctl_at "$C" --user root:rootpw get --print-value-only /users/key)" = "$1" ]; }
put_at_a /users/key three
for lines in '^ ' '^admin'; do
	shown "with a Secret" | grep "$lines" >>"$OVERLAYS/production/kvmirror.yaml"
done
typed "kubectl apply -k deploy/kubernetes/overlays/production"
await 60 user_key_is three
check "a new password" kubectl patch secret kvmirror -p '{"stringData": {"etcd": "second"}}'
check "passwd" etcdctl_at "$C" --user root:rootpw user passwd mirror --interactive=false <<<second
put_at_a /users/key four
await 60 user_key_is four
equal "the pod and its restarts" "$POD 1" "$(pod kvmirror "$RUNS")"

step "a stop, a damaged state file, and its repair"
typed "kubectl exec deploy/kvmirror -- kvmirror ctl backup"
exited() { pod_is kvmirror '.status.containerStatuses[0] | (.state.terminated // .lastState.terminated).exitCode' "$1"; }
kill -TERM "$(agent_pid)"
await 30 exited 0
echo damaged >"$T/damaged"
check "damage" install -o 65532 "$T/damaged" "$CLUSTER/n1/lib/one/state.db"
rm -f "$CLUSTER/n1/lib/one/state.db-wal"
kill -KILL $(agent_pid) 2>/dev/null # in case the kubelet has already restarted it
await 60 exited 3
POD=$POD typed_block "Replace the state file"
rolled_out kvmirror
IP=$(pod kvmirror .status.podIP)
expect_mirrored /app/last three
equal "comparisons of both sides with the backup" 0 "$(pod_metric kvmirror_route_reconciles_total)"

step "the status page and its token"
typed "kubectl get secret"
proc_start forward sh -c "exec $(grep '^kubectl port-forward' "$TREE/deploy/docs/reference/deployments.md")"
await 30 curl -sSf http://localhost:24081/
post() { curl -sSf --json '{}' "$@" http://localhost:24081/api/v1/routes/app/resume; }
refuse "a command without the token" 22 post
check "a command with the token" post -H "Authorization: Bearer $(<"$T/typed.out")"
proc_kill forward

step "Helm refuses a typo, before an install and before an upgrade"
cluster_volume two n2
sed 's/^replicas: 2//; s/^      target: .*/&\n      exlude: [x]/' "$TREE/mirror.yaml" >"$T/typo.yaml"
refuses_typo() { # refuses_typo install|upgrade RELEASE
	refuse "$1 with a typo" 1 helm "$@" "$CHART" -f "$T/typo.yaml" --set serviceAccount.create=true
	kubectl logs "$2-kvmirror-check-new" | grep -q exlude || fail "the check does not name the typo"
	! kubectl get configmap "$2-kvmirror" -o yaml 2>&1 | grep -q exlude || fail "the typo was applied"
}
refuses_typo install typo
refuse "a Deployment with the typo" 1 kubectl get deploy/typo-kvmirror
ONE=(mirror "$CHART" -f "$TREE/mirror.yaml" --wait --set replicas=1)
check "one pod with a new account" helm install "${ONE[@]}" --set config.ha=null,serviceAccount.create=true
equal "the pod's account" mirror-kvmirror "$(pod mirror-kvmirror .spec.serviceAccountName)"
account_uid() { kubectl get serviceaccount mirror-kvmirror -o 'jsonpath={.metadata.uid}'; }
uid=$(account_uid)
expect_mirrored /settings/key one
refuses_typo upgrade mirror
equal "the check's account, once it exists" mirror-kvmirror \
	"$(kubectl get pod mirror-kvmirror-check-new -o 'jsonpath={.spec.serviceAccountName}')"
equal "the account after the hooks of an upgrade" "$uid" "$(account_uid)"

step "each Deployment selects only its own pods"
for name in kvmirror mirror-kvmirror; do
	selector=$(kubectl get --raw "/apis/apps/v1/namespaces/kvmirror/deployments/$name/scale" | jq -r .status.selector)
	equal "pods of $name" "$(pod "$name" '"pod/" + .metadata.name')" "$(kubectl get pods -o name -l "$selector")"
done
typed "kubectl exec deploy/kvmirror -- kvmirror status"
grep -q '^app: ' "$T/typed.out" || fail "status reached another agent: $(cat "$T/typed.out")"

step "helm test finds a mistake in the ConfigMap, and the state outlives the release"
check "a mistake" kubectl patch configmap mirror-kvmirror -p '{"data": {"kvmirror.yaml": "frob: 1"}}'
refuse "helm test" 1 helm test mirror
uninstall
equal "accounts that are left" serviceaccount/default "$(kubectl get serviceaccounts -o name)"
check "delete meanwhile" etcdctl_at "$A" del /settings/key
check "one pod again" helm install mirror "$CHART" \
	--wait -f <(sed '/^replicas:/d; /^  ha:/d' "$TREE/mirror.yaml") --set serviceAccount.create=true
await 60 value_at_b_is /settings/key ''

step "a stop and a start"
upgrade_with() { helm upgrade mirror "$CHART" --reuse-values "$@"; }
release_form() {
	kubectl get deploy/mirror-kvmirror -o json | jq -cS '.spec | .selector, .strategy, .template.spec'
	helm get manifest mirror | grep '^kind:'
}
# stop_release KEY: also deletes the key. Only a pod that has the ledger will delete its copy.
stop_release() {
	local form

	form=$(release_form)
	expect_mirrored "$1" yes
	typed "helm upgrade mirror deploy/helm/kvmirror --reuse-values --set replicas=0"
	await 120 has_no_pods mirror-kvmirror
	equal "the stopped release" "$form" "$(release_form)"
	check "delete meanwhile" etcdctl_at "$A" del "$1"
}
refuses_values() { # refuses_values VALUES MESSAGE
	refuse "$1" 1 upgrade_with --set "$1"
	grep -q "$2" "$T/check.out" || fail "another error: $(cat "$T/check.out")"
}
stop_release /settings/stopped
refuses_values config.ha=true 'add it with replicas: 1'
refuses_values config.ha=true,replicas=2 'first run one replica'
check "a ConfigMap with ha" kubectl create configmap own --from-literal='kvmirror.yaml=ha: true'
refuses_values existingConfigMap=own,replicas=2 'first run one replica'
check "start, with more values" upgrade_with --wait --set replicas=1 -f "$WORLD_DIR/values-tuned.yaml"
await 60 value_at_b_is /settings/stopped ''

step "what kubectl delete -k takes"
check "delete" kubectl delete -k "$OVERLAYS/production" --dry-run=server
equal "the namespace and the claim" 2 "$(grep -cE '^(namespace|persistentvolumeclaim) ' "$T/check.out")"

# ---- two pods ----------------------------------------------------------------

# first_route POD PATH: a member of the first route in its status, in jq's syntax.
first_route() { kubectl exec "$1" -- kvmirror status "${CONF[@]}" --json | jq -r ".routes[0] | $2"; }
route_is() { [ "$(first_route "$1" "$2")" = "$3" ]; }
pod_on() { pod "$1" "select(.spec.nodeName == \"$2\").metadata.name"; }
is_on_both_nodes() { [ "$(pod "$1" .spec.nodeName | sort | paste -sd' ')" = "n1 n2" ]; }

step "from one pod to two, in the manual's steps"
for key in /{app,settings}/owned-{1,2,3}; do expect_mirrored "$key" yes; done
refuse "both steps at once" 1 helm upgrade "${ONE[@]}" --set replicas=2
grep -q 'first add .ha: true' "$T/check.out" || fail "another error: $(cat "$T/check.out")"
check "ha on" helm upgrade "${ONE[@]}" --set serviceAccount.create=true
echo 'ha: {ttl: 15s}' >>"$OVERLAYS/production/kvmirror.yaml"
cp "$OVERLAYS/production/kvmirror.yaml" "$OVERLAYS/ha/"
typed "kubectl exec -i deploy/kvmirror"
typed "kubectl apply -k deploy/kubernetes/overlays/production"
for name in kvmirror mirror-kvmirror; do
	await 60 route_is "deploy/$name" '"\(.ha.role) \(.phase)"' "leader FOLLOWING"
done
typed "kubectl apply -k deploy/kubernetes/overlays/ha"
typed "helm upgrade"
equal "the account after an upgrade without one" '' \
	"$(kubectl get deploy/mirror-kvmirror -o 'jsonpath={.spec.template.spec.serviceAccountName}')"
refuse "both steps back at once" 1 helm upgrade "${ONE[@]}" --set config.ha=null
rolled_out kvmirror
await 30 is_on_both_nodes kvmirror

step "a new release finds the ledger in the target"
uninstall
check "delete meanwhile" etcdctl_at "$A" del /settings/owned-1
echo public | tee "$TREE/ca.pem" >"$TREE/etcd.password"
typed "kubectl create secret generic stores"
grep -om 1 'existingSecret: [a-z]*' "$TREE/deploy/docs/kubernetes.md" >>"$TREE/mirror.yaml"
typed "helm install"
typed "helm test"
for file in $(grep -o '/run/secrets/kvmirror/[a-z.]*' "$TREE/deploy/docs/kubernetes.md"); do
	equal "$file" public "$(kubectl exec deploy/mirror-kvmirror -- cat "$file")"
done
typed "kubectl exec deploy/mirror-kvmirror -- kvmirror wait"
typed "kubectl exec deploy/mirror-kvmirror -- kvmirror status"
check "status shows the route" grep "^settings: in sync" "$T/typed.out"
await 60 value_at_b_is /settings/owned-1 ''

step "two pods stop, and start again"
stop_release /settings/stopped
refuses_values config.ha=false 'first upgrade to one replica'
check "start" upgrade_with --wait --set replicas=2
await 60 value_at_b_is /settings/stopped ''
for name in kvmirror mirror-kvmirror; do
	check "the disruption budget" kubectl wait "pdb/$name" --for=jsonpath='{.status.disruptionsAllowed}=1' --timeout=2m
done

step "status and ctl at the standby, and a rolling update"
# A pod is ready before it knows the leader.
for name in $(pod mirror-kvmirror .metadata.name); do
	await 30 route_is "$name" '.ha.leader | type' string
done
leader=$(first_route deploy/mirror-kvmirror '.ha.leader | split("/")[0]')
standby=$(pod mirror-kvmirror .metadata.name | grep -vxF "$leader")
await 30 route_is "$standby" '"\(.phase) \(.ha.role)"' "STANDBY standby"
check "pause" kubectl exec "$standby" -- kvmirror ctl pause settings "${CONF[@]}"
check "delete while paused" etcdctl_at "$A" del /settings/owned-2
typed "kubectl rollout restart deploy/mirror-kvmirror"
rolled_out mirror-kvmirror
await 30 is_on_both_nodes mirror-kvmirror
leader=$(pod_on mirror-kvmirror n1)
await 30 route_is "$leader" '.ha.phase // .phase' PAUSED
value_at_b_is /settings/owned-2 yes || fail "the rolling update lost the pause"
check "resume" kubectl exec "$leader" -- kvmirror ctl resume settings "${CONF[@]}"
await 60 value_at_b_is /settings/owned-2 ''

step "the node of both leaders is lost"
check "lead at n1" kubectl exec "$(pod_on kvmirror n1)" -- kvmirror ctl resume app "${CONF[@]}"
for name in kvmirror mirror-kvmirror; do
	await 60 route_is "$(pod_on "$name" n1)" '"\(.ha.role) \(.phase)"' "leader FOLLOWING"
done
next=$(etcdctl_at "$B" get / -w json | jq '.header.revision + 1')
# Later, the replacements of the lost pods run on n2 as well.
mapfile -t survivors < <(pod_on kvmirror n2 && pod_on mirror-kvmirror n2)
equal "pods on n2" 2 "${#survivors[@]}"
start=$(clock)
cluster_lose n1
for key in /{settings,app}/owned-3; do check "delete in the gap" etcdctl_at "$A" del "$key"; done
read -r _ < <(timeout 120 etcdctl --endpoints "$B:2379" watch --rev "$next" /settings/owned-3)
took=$(($(clock) - start)) # mostly etcd's wait for the lease, so load hardly changes it
note "mirroring resumed after $took ms"
value_at_b_is /settings/owned-3 '' && ((took <= 15000 + 5000)) || fail "no take-over within ttl + 5 s"
await 60 value_at_b_is /app/owned-3 ''
note "with $KEYS keys, after $(($(clock) - start)) ms"
expect_mirrored /app/last four
for name in "${survivors[@]}"; do
	equal "conflicts and foreign keys of $name" "leader 0 0" \
		"$(first_route "$name" '"\(.ha.role) \(.conflicts) \(.foreign)"')"
done
