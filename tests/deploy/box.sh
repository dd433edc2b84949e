#!/bin/bash
# box.sh: one machine of the test cluster (see cluster.bash).
#
#   box.sh boot BOX            runs the box until this process is killed
#   box.sh run BOX COMMAND...  runs a command in the box
#   box.sh remove BOX          removes the cgroups of a box that has ended
#
# A box has its own process, mount, network, UTS, IPC and cgroup namespaces. It sees
# this machine's files read-only (except for $CLUSTER), a /dev of its own, only its own
# cgroups, and a read-only /proc/sys (except for net/). A kubelet in it therefore
# cannot change this machine. Keep it that way.
set -euo pipefail
BOX=$2 DIR=${CLUSTER:?}/$2

hierarchies() { findmnt -rn -t cgroup,cgroup2 -o TARGET,FSTYPE,FS-OPTIONS; }

# The box's cgroups are below the caller's, so that the caller's limits still apply.
make_cgroups() {
	local mount type options controllers path dir

	while read -r mount type options; do
		[ "$type" = cgroup ] || options=
		while IFS=: read -r _ controllers path; do
			[ "$controllers" = "${options#rw,}" ] || continue
			path=$mount${path%/}/kvtest-box-$BOX
			echo "$path"
			for dir in "$path" "$path/init"; do
				mkdir -p "$dir"
				[ "$type" = cgroup ] && [ -e "$dir/cpuset.mems" ] || continue
				cat "$dir/../cpuset.cpus" >"$dir/cpuset.cpus"
				cat "$dir/../cpuset.mems" >"$dir/cpuset.mems"
			done
			# By default a whole box would get the CPU time of one process.
			[ ! -e "$path/cpu.shares" ] || echo 4096 >"$path/cpu.shares"
		done </proc/self/cgroup
	done < <(hierarchies) >"$DIR/cgroups"
}

join_cgroups() {
	local dir

	while read -r dir; do echo $$ >"$dir/$1/cgroup.procs"; done <"$DIR/cgroups"
}

# Process 1 of the new namespaces.
init() {
	local root=$DIR/root pid mount type options name

	read -r pid _ </proc/self/stat # still the caller's /proc
	hierarchies >"$DIR/hierarchies"
	mount --bind / "$root" # not recursive, so that it keeps no other mounts busy
	mount -o remount,bind,ro "$root"
	mount -t tmpfs -o mode=755 tmpfs "$root/run"
	mkdir "$root$CLUSTER" "$root/run/kubernetes" "$root/run/cache"
	mount --bind "$CLUSTER" "$root$CLUSTER"
	mount --bind -o ro "$KUBERNETES_BIN/.." "$root/run/kubernetes"
	mount --bind -o ro "$KVTEST_CACHE" "$root/run/cache"
	for name in lib log tmp; do
		mkdir -p "$DIR/$name"
		mount --bind "$DIR/$name" "$root/var/$name"
	done
	mount -t tmpfs -o mode=755 tmpfs "$root/dev"
	cp -a /dev/{null,zero,full,random,urandom,tty} "$root/dev/"
	mkdir "$root/dev/pts" "$root/dev/shm"
	mount -t devpts -o newinstance,ptmxmode=666 devpts "$root/dev/pts"
	for name in ptmx=pts/ptmx fd=/proc/self/fd kmsg=null stdin=fd/0 stdout=fd/1 stderr=fd/2; do
		ln -s "${name#*=}" "$root/dev/${name%=*}"
	done
	mount -t sysfs -o ro sysfs "$root/sys"
	mount -t tmpfs -o mode=755 tmpfs "$root/sys/fs/cgroup"
	while read -r mount type options; do
		mkdir -p "$root$mount"
		mount -t "$type" -o "$options" "$type" "$root$mount"
	done <"$DIR/hierarchies"
	mount -t proc proc "$root/proc"
	mount --bind "$root/proc/sys" "$root/proc/sys"
	mount --bind "$root/proc/sys/net" "$root/proc/sys/net"
	mount -o remount,bind,ro "$root/proc/sys"
	# Plain files cover the settings that a kubelet changes for the whole machine.
	for name in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
		kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
		echo "${name#*=}" >"$root/run/${name##*/}"
		mount --bind "$root/run/${name##*/}" "$root/proc/sys/${name%=*}"
	done
	cd "$root"
	pivot_root . .
	umount -l .
	cd /
	mount --make-rshared / # only among its own mounts, which unshare made private
	hostname "$BOX"
	ip link set lo up
	echo "$pid" >"$DIR/pid"
	exec catatonit -P
}

case $1 in
boot)
	mkdir -p "$DIR/root"
	make_cgroups
	join_cgroups .
	exec unshare -m -u -i -n -p -C --kill-child --propagation private "$0" init "$BOX"
	;;
init) init ;;
run)
	join_cgroups init
	exec nsenter -t "$(<"$DIR/pid")" -m -u -i -n -p -C env -i TMPDIR=/var/tmp \
		PATH=/run/kubernetes/bin:/run/cache/bin:/usr/sbin:/usr/bin:/sbin:/bin "${@:3}"
	;;
remove)
	while read -r dir; do
		[ ! -d "$dir" ] || find "$dir" -depth -type d -exec rmdir {} +
	done <"$DIR/cgroups"
	;;
esac
