#!/usr/bin/env bash
# test_image.sh: the image is built and run by the commands of the manual:
# small, as nobody, with a read-only root; its health check, its restart, its end.
. "$(dirname "$0")/world.bash"
. "$(dirname "$0")/../fixtures/lib.sh"
. "$(dirname "$0")/manual.bash"
world_image
IMAGE=kvmirror:$VERSION

size() { podman image inspect -f '{{.Size}}' "$1"; }
inside() { podman exec kvmirror "$@"; }
container_pid() { podman inspect -f '{{.State.Pid}}' kvmirror; }

base=$(size debian:bookworm-slim)
more=$((($(size "$IMAGE") - base) / 1000000))
note "the image: $more MB above its base of $((base / 1000000)) MB"
[ "$more" -le 50 ] || fail "$more MB above its base"

# The source is a file in the volume, which `store put` makes there.
mkdir "$TREE/etc"
cat >"$TREE/etc/kvmirror.yaml" <<-'END'
	routes:
	  - name: app
	    source: sqlite:/var/lib/kvmirror/a.db
	    target: sqlite:/var/lib/kvmirror/b.db
END
check "write to the volume" podman run --rm -v kvmirror:/var/lib/kvmirror "$IMAGE" \
	store put sqlite:/var/lib/kvmirror/a.db /k one
typed "podman run"
container_value_is() { [ "$(inside kvmirror store get sqlite:/var/lib/kvmirror/b.db /k)" = "$1" ]; }
await 30 container_value_is one
typed "podman exec"
grep -q app "$T/typed.out" || fail "status does not name the route"
equal "the program's version" "kvmirror $VERSION" "$(inside kvmirror version)"
equal "the image's version" "$VERSION" \
	"$(podman image inspect -f '{{index .Labels "org.opencontainers.image.version"}}' "$IMAGE")"
refuse "a library path of the build" 1 inside grep -aF /opt/toolchain /usr/bin/kvmirror
check "the copyright file" inside grep . /usr/share/doc/kvmirror/copyright
await 10 podman healthcheck run kvmirror
check "a probe over IPv6" inside kvmirror health --url 'http://[::1]:24080'

# What the kernel says of the process.
process_has() { grep -qE "^$1:[[:space:]]+$2\$" "/proc/$(container_pid)/status" || fail "no $1 $2"; }
process_has Uid '65532[[:space:]]+65532[[:space:]]+65532[[:space:]]+65532'
process_has CapEff 0+
process_has CapBnd 0+
process_has NoNewPrivs 1
process_has Seccomp 2
refuse "a file in the root" 1 podman exec kvmirror touch /file

# After a kill it goes on from its state.
first=$(container_pid)
check "kill" kill -KILL "$first"
container_has_stopped() { [ "$(podman inspect -f '{{.State.Running}}' kvmirror)" = false ]; }
container_restarted() { [ "$(container_pid)" != 0 ] && [ "$(container_pid)" != "$first" ]; }
await 20 container_restarted
check "write again" podman exec kvmirror kvmirror store put sqlite:/var/lib/kvmirror/a.db /k two
await 30 container_value_is two

check "stop" podman stop -t 30 kvmirror
await 10 container_has_stopped
equal "exit code" 0 "$(podman inspect -f '{{.State.ExitCode}}' kvmirror)"
