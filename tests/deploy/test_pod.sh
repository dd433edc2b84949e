#!/usr/bin/env bash
# test_pod.sh: the pod that deploy/docs/kubernetes.md applies to a cluster, run by podman
# beside three etcds: a first copy under its limit of memory while others write, a
# kill, a changed ConfigMap, a changed password, what `helm test` runs, its end.
. "$(dirname "$0")/world.bash"
. "$(dirname "$0")/../fixtures/lib.sh"
. "$(dirname "$0")/manual.bash"
KEYS=200000

need sqlite3 etcd etcdctl curl
/usr/bin/python3 -c 'import yaml' 2>/dev/null || skip "no python3-yaml"
TOOLS=$KVDEPLOY_CACHE/k8s
missing=$(world_outside "$WORLD_DIR/get-tools.sh" "$TOOLS" 2>&1) || skip "$missing"
PATH=$PATH:$TOOLS/bin
manifests() { /usr/bin/python3 -B "$WORLD_DIR/manifests.py" "$@"; }
world_image

# The names that configurations use, each with an address of this network.
server() { # server NAME ADDRESS
	ip address add "$2/32" dev lo
	proc_start "$1" etcd --name "$1" --data-dir "$T/data-$1" --unsafe-no-fsync \
		--listen-client-urls "http://$2:2379" --advertise-client-urls "http://$2:2379" \
		--listen-peer-urls "http://$2:2380" --log-level error \
		--initial-advertise-peer-urls "http://$2:2380" \
		--initial-cluster "$1=http://$2:2380"
}
A=10.99.0.1 B=10.99.0.2 C=10.99.0.3
server etcd-a "$A"
server etcd-b "$B"
server etcd-c "$C"
ctl() { ETCDCTL_API=3 etcdctl --endpoints "$1:2379" "${@:2}"; }
get() { ctl "$1" get --print-value-only "$2"; }
put() { ctl "$A" put "$1" "$2"; }
value_is() { [ "$(get "$B" "$1")" = "$2" ]; }
await 30 put /app/ready yes
await 30 get "$B" /
await 30 get "$C" /

check "make a file" "$KVMIRROR_RELEASE" store put "sqlite:$T/keys.db" /first 1
sqlite3 "$T/keys.db" "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n
	WHERE i < $KEYS) INSERT INTO kv SELECT printf('/many/%06d', i),
	printf('%0100d', i) FROM n" || fail "no $KEYS keys"
check "fill the source" "$KVMIRROR_RELEASE" sync "sqlite:$T/keys.db" "etcd://$A:2379/app" \
	--state "$T/fill.db"

# What the manual types, up to the cluster.
kubectl() { cat >"$T/applied.yaml"; }
typed "kustomize build"
[ -s "$T/applied.yaml" ] || fail "nothing was applied"

# deliver VOLUME NAME <TEXT: a file of a ConfigMap or a Secret, as the kubelet does it:
# a folder for each version, and a link that moves from one to the next.
mkdir -p "$T"/{config,secrets,bad/config,bad/secrets}
chmod 755 "$T" "$T"/{config,secrets,bad,bad/config,bad/secrets}
deliver() {
	local dir

	dir=$(mktemp -d "$T/$1/..XXXXXX")
	chmod 755 "$dir"
	cat >"$dir/$2"
	ln -s "${dir##*/}" "$T/$1/..data_tmp"
	mv -T "$T/$1/..data_tmp" "$T/$1/..data"
	ln -sfn "..data/$2" "$T/$1/$2"
}
manifests config "$T/applied.yaml" >"$T/one.yaml" || fail "no configuration"
deliver config kvmirror.yaml <"$T/one.yaml"
manifests play "$T/applied.yaml" "$T" "etcd-a=$A" "etcd-b=$B" "etcd-c=$C" >"$T/play.yaml" ||
	fail "nothing to play"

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
ETCDCTL_API=3 proc_start writer bash "$T/writer.sh" "$A"
check "play" podman kube play "$T/play.yaml"
POD=kvmirror-pod-0
NAME=$POD-kvmirror
pid() { podman inspect -f '{{.State.Pid}}' "$NAME"; }
first=$(pid)
metric() { curl -sS -m 5 http://127.0.0.1:24080/metrics | awk -v n="$1" 'index($0, n) == 1 { s += $2 } END { print s + 0 }'; }
metric_is() { [ "$(metric "$1")" = "$2" ]; }
await 90 metric_is kvmirror_route_seeded 1
proc_alive writer || fail "the writer ended"
proc_kill writer
put /app/last one >/dev/null
await 60 value_is /app/last one
check "compare" "$KVMIRROR_RELEASE" diff "etcd://$A:2379/app" "etcd://$B:2379/app"
equal "the process after the first copy" "$first" "$(pid)"
note "keys: $(metric kvmirror_route_keys), writes meanwhile: $(tail -n 1 "$T/writer.log")00"
note "limit of memory: $(podman inspect -f '{{.HostConfig.Memory}}' "$NAME")"
note "resident: $(awk '/VmHWM/ { print $2, $3 }' "/proc/$first/status") at most"
equal "limit of memory" $((384 << 20)) "$(podman inspect -f '{{.HostConfig.Memory}}' "$NAME")"
grep -qE '^Uid:\s+65532\s' "/proc/$first/status" || fail "it does not run as nobody"
equal "read-only root" true "$(podman inspect -f '{{.HostConfig.ReadonlyRootfs}}' "$NAME")"

equal "comparisons of both sides" 1 "$(metric kvmirror_route_reconciles_total)"

# A kill: the pod starts it again, and it copies only what is missing.
kill -KILL "$first"
restarted() { [ "$(pid)" != 0 ] && [ "$(pid)" != "$first" ]; }
await 20 restarted
put /app/last two >/dev/null
await 30 value_is /app/last two
equal "comparisons of both sides after a kill" 0 "$(metric kvmirror_route_reconciles_total)"

# A changed ConfigMap, without a restart. (Unit tests have the times at which the
# program looks at the file.) The new route needs a password from the Secret.
second=$(pid)
for user in root:rootpw mirror:first; do
	check "user" ctl "$C" user add "$user"
	check "role" ctl "$C" user grant-role "${user%:*}" root
done
check "auth" ctl "$C" auth enable
AS=(--user root:rootpw)
copied() { [ "$(ctl "$C" "${AS[@]}" get --print-value-only /more/key)" = "$1" ]; }
echo first | deliver secrets etcd
put /more/key three >/dev/null
cat "$T/one.yaml" - >"$T/two.yaml" <<-'END'
	  - name: more
	    source: etcd://etcd-a:2379/more
	    target: etcd://etcd-c:2379/more?user=mirror&password=file:/run/secrets/kvmirror/etcd
END
deliver config kvmirror.yaml <"$T/two.yaml"
await 90 copied three
equal "the process after a change" "$second" "$(pid)"

# A changed password: the file is read again when the server refuses the old one.
echo second | deliver secrets etcd
check "passwd" ctl "$C" "${AS[@]}" user passwd mirror --interactive=false <<<second
put /more/key four >/dev/null
await 90 copied four
equal "the process after a new password" "$second" "$(pid)"

# What `helm test` runs, with the configuration of this pod, and with a bad one.
shown mirror.yaml >"$T/mirror.yaml"
HELM_CACHE_HOME=$T/helm HELM_CONFIG_HOME=$T/helm HELM_DATA_HOME=$T/helm \
	helm template mirror "$TREE/deploy/helm/kvmirror" -f "$T/mirror.yaml" \
	--set existingSecret=kvmirror >"$T/chart.yaml" ||
	fail "helm template"
helm_test() { # helm_test FOLDER: its exit code
	manifests hook "$T/chart.yaml" "$1" >"$T/hook.yaml" || fail "no test in the chart"
	check "helm test" podman kube play --replace "$T/hook.yaml"
	podman wait mirror-kvmirror-check-check
}
equal "helm test" 0 "$(helm_test "$T")"
echo 'frob: 1' | deliver bad/config kvmirror.yaml
equal "helm test of a bad configuration" 2 "$(helm_test "$T/bad")"

check "stop" podman pod stop -t 30 "$POD"
equal "exit code" 0 "$(podman inspect -f '{{.State.ExitCode}}' "$NAME")"
