# shellcheck shell=bash
# others.sh: the part `others` of run.sh: what a first copy costs the target etcd
# and its other clients. One of them puts 200 keys a second outside the tree.

OTHERS_SIZES=${OTHERS_SIZES:-1 256}

# turn_others SERIES CLIENT: the series is the other client's mean latency.
turn_others() {
	servers_probe_start other "$(etcd_uri fresh /other)" 200
	servers_probe_ready other
	"turn_$2" "$1-rate" 16
	proc_signal other TERM
	servers_probe_result other
	field mean_us "$LINE" >>"$T/$1.n"
	field max_us "$LINE" >>"$T/$1-worst.n"
	servers_peak_mib fresh >>"$T/$1-server.n"
}

part_others() {
	local size peer peers=(bare_etcd ${BASELINE:+baseline})

	need_disk
	for size in $OTHERS_SIZES; do
		origin_etcd "$SEED_KEYS" "$size"
		contest "others-$size" etcd others:kvmirror "${peers[@]/#/others:}"
		origin_remove
		for peer in "${peers[@]/#/others:}"; do
			contest_row "values of $size B, keys/s (peer: ${peer#*:})" others:kvmirror-rate "$peer-rate"
			contest_row "  another client's put, mean, us" others:kvmirror "$peer"
			contest_row "  its slowest put, us" others:kvmirror-worst "$peer-worst"
			contest_row "  the server's peak memory, MiB" others:kvmirror-server "$peer-server"
		done
	done
}
