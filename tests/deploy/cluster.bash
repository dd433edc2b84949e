# cluster.bash: a real Kubernetes with two nodes, n1 and n2. Source it after world.bash,
# ../fixtures/lib.sh and manual.bash, and call cluster_start. kubectl and helm then work.
#
# The control plane and each node run in a box (see box.sh). A bridge in the test's own
# network namespace connects them, and nothing has a route out. The control plane is
# 10.77.0.10, node N is 10.77.0.1N, and its pods are in 10.78.N.0/24. The cluster has no
# Services and no StorageClass, and it accepts NetworkPolicies without enforcing them.
: "${KVDEPLOY_WORLD:?source world.bash first}"
need containerd ctr dnsmasq catatonit openssl etcd findmnt
KUBERNETES_BIN=$("$WORLD_DIR/get-kubernetes.sh" --path 2>&1) || skip "$KUBERNETES_BIN"
findmnt -t cgroup -O memory >/dev/null || skip "the nodes need cgroup v1"
# $CLUSTER has the same path here and in the boxes.
export KUBERNETES_BIN KVTEST_CACHE CLUSTER=/run/cluster KUBECONFIG=/run/cluster/admin.conf
export KUBECACHEDIR=$T/kube HELM_CACHE_HOME=$T/helm HELM_CONFIG_HOME=$T/helm HELM_DATA_HOME=$T/helm
PATH=$KUBERNETES_BIN:$PATH
API=10.77.0.10
BOXES=()

box() { "$WORLD_DIR/box.sh" run "$@"; }

# box_daemon BOX PROGRAM ARGUMENT...
box_daemon() { proc_start "$1-$2" "$WORLD_DIR/box.sh" run "$@"; }

# box_start BOX ADDRESS
box_start() {
	BOXES+=("$1")
	proc_start "$1" "$WORLD_DIR/box.sh" boot "$1"
	await 30 eval "[ -s $CLUSTER/$1/pid ] || proc_ended $1"
	proc_alive "$1" && ip link add "$1-link" master br0 up type veth peer name eth0 \
		netns "$(<"$CLUSTER/$1/pid")" || skip "no box can start here: $(tail -n 1 "$T/$1.log")"
	check "network of $1" box "$1" sh -ec "ip address add $2/24 dev eth0; ip link set eth0 up"
}

# cluster_lose NODE: a power cut. The link goes first, so that no connection is closed.
cluster_lose() {
	ip link set "$1-link" down
	proc_kill "$1"
}

# box_remove BOX: its control groups are busy until the last process has gone. This
# runs in the exit trap, where a failing `await` would skip the rest of the cleanup.
box_remove() {
	local end=$((SECONDS + 60))

	until "$WORLD_DIR/box.sh" remove "$1"; do
		if [ "$SECONDS" -ge "$end" ]; then
			note "the control groups of $1 are left behind"
			return
		fi
		sleep 0.25
	done
}

cluster_end() {
	local code=$? name

	[ "$BASHPID" = "$TEST_SHELL" ] || return "$code"
	[ "$code" = 0 ] || [ "$code" = 77 ] ||
		timeout 30 kubectl get pods,events -A -o wide | tail -n 60 | cut -c 1-250
	for name in "${BOXES[@]}"; do proc_kill "$name"; done
	for name in "${BOXES[@]}"; do
		[ ! -e "$CLUSTER/$name/cgroups" ] || box_remove "$name"
	done
	return "$code"
} 2>/dev/null

# cluster_certificate NAME SUBJECT ADDRESS: also writes the kubeconfig NAME.conf.
cluster_certificate() {
	local file=$CLUSTER/$1 signer=(-CA "$CLUSTER/ca.crt" -CAkey "$CLUSTER/ca.key"
		-addext basicConstraints=CA:FALSE)

	[ "$1" != ca ] || signer=()
	check "certificate $1" openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
		-subj "$2" -addext "subjectAltName=IP:$3" -keyout "$file.key" -out "$file.crt" "${signer[@]}"
	cat >"$file.conf" <<-END
		current-context: test
		clusters: [{name: test, cluster: {server: "https://$API:6443", certificate-authority: ca.crt}}]
		users: [{name: test, user: {client-certificate: $1.crt, client-key: $1.key}}]
		contexts: [{name: test, context: {cluster: test, user: test}}]
	END
}

# node_start N
node_start() {
	local node=n$1 dir=$CLUSTER/n$1

	cluster_certificate "$node" "/O=system:nodes/CN=system:node:$node" "10.77.0.1$1"
	box_start "$node" "10.77.0.1$1"
	check "route to the pods" ip route add "10.78.$1.0/24" via "10.77.0.1$1"
	check "route for their DNS" box cp ip route add "10.78.$1.0/24" via "10.77.0.1$1"
	check "forwarding" box "$node" sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
	cat >"$dir/pods.conflist" <<-END
		{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "isDefaultGateway": true,
		 "ipam": {"type": "host-local", "subnet": "10.78.$1.0/24", "dataDir": "/run/cni"}}]}
	END
	cat >"$dir/containerd.toml" <<-END
		version = 2
		disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs",
		  "io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.devmapper",
		  "io.containerd.snapshotter.v1.zfs"]
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "localhost/pause:1"
		restrict_oom_score_adj = true
		disable_apparmor = true
		disable_hugetlb_controller = true
		cni = {bin_dir = "/run/cache/containerd/usr/lib/cni", conf_dir = "$dir"}
	END
	# Eviction and image collection are off, because the disk and the memory are this
	# machine's. syncFrequency delivers a changed ConfigMap or Secret sooner.
	cat >"$dir/kubelet.yaml" <<-END
		---
		{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration,
		 containerRuntimeEndpoint: "unix:///run/containerd/containerd.sock",
		 cgroupDriver: cgroupfs, failCgroupV1: false, failSwapOn: false, syncFrequency: 3s,
		 authentication: {x509: {clientCAFile: $CLUSTER/ca.crt}},
		 tlsCertFile: $dir.crt, tlsPrivateKeyFile: $dir.key,
		 clusterDNS: [$API], resolvConf: "", volumePluginDir: /var/lib/flex,
		 protectKernelDefaults: true, oomScoreAdj: 0, maxOpenFiles: $(ulimit -Hn),
		 makeIPTablesUtilChains: false, featureGates: {KubeletInUserNamespace: true},
		 evictionHard: {memory.available: 0%, nodefs.available: 0%, nodefs.inodesFree: 0%,
		  imagefs.available: 0%},
		 imageGCHighThresholdPercent: 100, imageGCLowThresholdPercent: 99}
	END
	box_daemon "$node" containerd -c "$dir/containerd.toml"
	await 30 box "$node" ctr version
	check "images of $node" box "$node" ctr -n k8s.io images import "$CLUSTER/images.tar"
}

# Starts the cluster, with the image of deploy/Dockerfile on both nodes.
cluster_start() {
	local node admin=$CLUSTER/admin

	world_image
	exec 8<&- # the machine's network, which only the build needs
	trap 'cluster_end; cleanup' EXIT
	mkdir -p "$CLUSTER" "$T/cluster/hosts"
	check "mount" mount --bind "$T/cluster" "$CLUSTER"
	ip link add br0 up address 02:00:00:77:00:01 type bridge || skip "no bridges here"
	ip address add 10.77.0.1/24 dev br0

	cluster_certificate ca /CN=ca "$API"
	cluster_certificate admin /O=system:masters/CN=admin "$API"
	check "key for tokens" openssl genrsa -out "$CLUSTER/tokens.key" 2048
	box_start cp "$API"
	box_daemon cp etcd --data-dir /var/lib/etcd --logger zap --log-level error --unsafe-no-fsync
	box_daemon cp dnsmasq -k -C /dev/null --no-resolv --no-hosts --hostsdir="$CLUSTER/hosts" \
		--local=/#/ --listen-address="$API" --bind-interfaces --user=root --pid-file= --log-facility=-
	box_daemon cp kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address="$API" \
		--tls-cert-file="$admin.crt" --tls-private-key-file="$admin.key" \
		--client-ca-file="$CLUSTER/ca.crt" --authorization-mode=Node,RBAC \
		--service-cluster-ip-range=10.79.0.0/24 --service-account-issuer=test \
		--service-account-{key,signing-key}-file="$CLUSTER/tokens.key" \
		--kubelet-client-certificate="$admin.crt" --kubelet-client-key="$admin.key" \
		--kubelet-preferred-address-types=InternalIP

	podman image exists localhost/pause:1 || tar -cC /usr/bin catatonit |
		podman import -q -c 'ENTRYPOINT ["/catatonit", "-P"]' - localhost/pause:1 >/dev/null
	check "save the images" podman save -m -o "$CLUSTER/images.tar" \
		"localhost/kvmirror:$VERSION" localhost/pause:1
	node_start 1
	node_start 2
	await 60 kubectl get --raw /readyz
	box_daemon cp kube-controller-manager --kubeconfig="$KUBECONFIG" --leader-elect=false \
		--secure-port=0 --root-ca-file="$CLUSTER/ca.crt" --flex-volume-plugin-dir=/var/lib/flex
	box_daemon cp kube-scheduler --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0
	for node in 1 2; do
		box_daemon "n$node" kubelet --config "$CLUSTER/n$node/kubelet.yaml" \
			--kubeconfig "$CLUSTER/n$node.conf" --node-ip "10.77.0.1$node"
	done
	await 60 kubectl wait --for=condition=Ready node/n1 node/n2
	await 60 kubectl get serviceaccount default
}

# cluster_host NAME ADDRESS: pods reach the test's own servers under this name. The
# address is one of 10.77.0.20 to 10.77.0.254.
cluster_host() {
	ip address add "$2/24" dev br0
	echo "$2 $1" >"$CLUSTER/hosts/$1"
}

# cluster_volume NAME NODE: a volume on the node's disk, for the next claim.
cluster_volume() {
	mkdir "$CLUSTER/$2/lib/$1"
	check "volume $1" kubectl create -f - <<-END
		apiVersion: v1
		kind: PersistentVolume
		metadata: {name: $1}
		spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], local: {path: /var/lib/$1},
		 nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions:
		  [{key: kubernetes.io/hostname, operator: In, values: [$2]}]}]}}}
	END
}
