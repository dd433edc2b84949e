# world.bash: runs a test in namespaces of its own, so that podman changes nothing
# on this machine. Source it first, then ../fixtures/lib.sh and manual.bash.
#
# The file starts the test again in new mount, process and network namespaces. There
# podman reads its settings from a private /etc/containers and keeps its state in a
# private /run. Its images stay in $KVDEPLOY_CACHE for the next run. The kernel ends
# every container when the test ends, also when the test is killed.
WORLD_DIR=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
KVDEPLOY_CACHE=${KVDEPLOY_CACHE:-${TMPDIR:-/tmp}/kvmirror-deploy}

PATH=${XDG_CACHE_HOME:-$HOME/.cache}/kvmirror-tests/bin:$PATH # has podman

world_skip() {
	printf 'SKIP: %s: %s\n' "$(basename "$0" .sh)" "$*"
	exit 77
}

if [ -z "${KVDEPLOY_WORLD:-}" ]; then
	[ "$(id -u)" = 0 ] || world_skip "podman is tried by root only"
	for tool in podman runc unshare nsenter flock ip mmdebstrap; do
		command -v "$tool" >/dev/null || world_skip "no $tool"
	done
	unshare --mount --pid --net --fork true 2>/dev/null ||
		world_skip "no namespaces here"
	mkdir -p "$KVDEPLOY_CACHE"
	# One test at a time uses the images. The lock lives as long as unshare.
	exec 9>"$KVDEPLOY_CACHE/lock"
	flock 9
	# The machine's network: builds fetch packages through it.
	exec 8</proc/self/ns/net
	export KVDEPLOY_WORLD=1
	exec unshare --mount --pid --net --fork --kill-child --mount-proc \
		bash "$0" "$@"
fi
exec 9>&-

world_settings() {
	local policy

	ip link set lo up
	policy=$(cat /etc/containers/policy.json)
	mount -t tmpfs tmpfs /etc/containers || return
	mount -t tmpfs tmpfs /run
	mount -t tmpfs tmpfs /dev/shm
	# Each change of the sources leaves an image behind.
	[ "$(du -sm "$KVDEPLOY_CACHE/storage" 2>/dev/null | cut -f1)0" -lt 40000 ] ||
		rm -rf "$KVDEPLOY_CACHE/storage"
	# podman keeps notes in /var/lib, too.
	mkdir -p /run/lock /run/lib/upper /run/lib/work
	mount -t overlay overlay -o "lowerdir=/var/lib,upperdir=/run/lib/upper,workdir=/run/lib/work" \
		/var/lib
	printf '%s\n' "$policy" >/etc/containers/policy.json
	cat >/etc/containers/containers.conf <<-END
		[containers]
		default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=4096:4096"]
		[engine]
		runtime = "runc"
		cgroup_manager = "cgroupfs"
		events_logger = "file"
		[engine.runtimes]
		runc = ["$(command -v runc)"]
		[network]
		network_backend = "netavark"
	END
	cat >/etc/containers/storage.conf <<-END
		[storage]
		driver = "overlay"
		graphroot = "$KVDEPLOY_CACHE/storage"
		runroot = "/run/containers/storage"
	END
}
world_settings || world_skip "no mounts here"

# world_outside COMMAND...: runs it in the machine's network, to fetch packages.
# mmdebstrap needs free descriptors below 10, because it passes one to dash.
world_outside() { nsenter --net=/proc/self/fd/8 sh -c 'exec "$@" 7>&- 8>&-' sh "$@"; }

# podman as a user types it. A build gets the machine's network, and no image is
# pulled. Its compiler does not optimize: see quick-cc.sh.
podman() {
	if [ "$1" = build ]; then
		world_outside podman build \
			--volume "$WORLD_DIR/quick-cc.sh:/usr/local/bin/cc:ro" \
			--network host --pull=never "${@:2}"
	else
		command podman "$@"
	fi
}

# The image that `FROM debian:bookworm-slim` means, made from Debian's packages.
world_base() {
	local tar=$KVDEPLOY_CACHE/base.tar sources=/etc/apt/sources.list

	! podman image exists localhost/debian:bookworm-slim || return 0
	[ ! -e "$sources.d/debian.sources" ] || sources+=.d/debian.sources
	[ -e "$tar" ] || {
		world_outside mmdebstrap --format=tar --variant=minbase \
			--include=usr-is-merged \
			--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr \
			--dpkgopt=force-unsafe-io \
			--dpkgopt='path-exclude=/usr/share/man/*' \
			--dpkgopt='path-exclude=/usr/share/doc/*' \
			--dpkgopt='path-exclude=/usr/share/locale/*' \
			bookworm "$tar.new" "$sources" >"$T/base.log" 2>&1 ||
			skip "no base image: $(grep '^E' "$T/base.log" | paste -sd' ')"
		mv "$tar.new" "$tar"
	}
	check "import the base" podman import -c 'CMD ["bash"]' "$tar" \
		localhost/debian:bookworm-slim
	rm "$tar"
}

# The image that the Dockerfile builds in: the base with this machine's micromamba, and
# with the certificates that it trusts.
world_build_base() {
	local name=docker.io/mambaorg/micromamba:debian12-slim container

	! podman image exists $name || return 0
	command -v micromamba >/dev/null || skip "no micromamba to install GCC and CMake"
	mkdir -p "$T"/build-base/{usr/bin,etc/ssl/certs}
	cp "$(command -v micromamba)" "$T/build-base/usr/bin"
	cp /etc/ssl/certs/ca-certificates.crt "$T/build-base/etc/ssl/certs"
	container=$(podman create localhost/debian:bookworm-slim)
	check "add micromamba" podman cp "$T/build-base/." "$container:/"
	check "name the image" podman commit --change 'USER nobody' "$container" $name
	check "remove its container" podman rm "$container"
}

# Removes all containers. Their control groups, which the namespaces do not cover,
# go with them.
world_clear() {
	podman pod rm -af && podman rm -af && podman volume rm -af
} >/dev/null 2>&1
world_end() {
	local code=$?

	[ "$BASHPID" != "$TEST_SHELL" ] || world_clear
	return "$code"
}

# world_image: localhost/kvmirror:VERSION, built as the manual says; layers that did not
# change stand in the cache.
world_image() {
	trap 'world_end; cleanup' EXIT
	world_clear # what a test left that was killed
	world_base
	world_build_base
	typed "podman build"
}
