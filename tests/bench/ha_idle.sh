# shellcheck shell=bash
# ha_idle.sh: the part `haidle` of run.sh. Two agents share HA_IDLE_ROUTES routes
# in which nothing changes, and the servers count the requests. Idling needs
# little processor time, so all kinds in HA_KINDS run side by side.

HA_IDLE_ROUTES=${HA_IDLE_ROUTES:-100}
# Leaders check their stores once a minute, so this is a multiple of 60.
HA_IDLE_SECONDS=${HA_IDLE_SECONDS:-120}

# idle_server KIND NAME
idle_server() {
	case $1 in
	etcd) etcd_start "$2" ;;
	zk) need_zk && zk_start "$2" tickTime=2000 maxClientCnxns=0 ;;
	consul)
		get_consul && need_consul && consul_plan "$2"
		sed -i '/^log_level/s/warn/debug/' "$T/$2.hcl"
		consul_launch "$2" && consul_ready "$2"
		;;
	esac
}

# idle_requests KIND NAME: how many the server has received, with ZooKeeper's pings.
idle_requests() {
	case $1 in
	etcd)
		curl -sf "http://127.0.0.1:${ETCD_PORTS[$2]%% *}/metrics" |
			awk '/^grpc_server_msg_received_total/ { n += $2 } END { print n }'
		;;
	zk) zk_srvr "$2" | sed -n 's/^Received: //p' ;;
	consul) grep -c 'Request finished' "$T/$2.log" ;;
	esac
}

idle_team() {
	idle_server "$1" "$1-source"
	idle_server "$1" "$1-target"
	SOURCE=$("$1_uri" "$1-source" /from)
	TARGET=$("$1_uri" "$1-target" /to)
	team_change 0
	team_agent "$1-a"
	KVMIRROR=${HA_IDLE_PARTNER:-$KVMIRROR} team_agent "$1-b"
}

idle_leads_all() { (($(team_metric "$1" following) == TEAM_ROUTES)) || { sleep 0.1 && false; }; }

# idle_gap SURVIVOR COMMAND...: sets IDLE_MS to the time until that agent runs all routes.
idle_gap() {
	local begin

	begin=$(now_ms)
	"${@:2}"
	await 120 idle_leads_all "$1"
	IDLE_MS=$(($(now_ms) - begin))
}

idle_hand_over() {
	idle_gap "$1-b" ha_stop "$1-a"
	row "$1: hand-over of half the routes, ms" "$IDLE_MS" '' '' '' ''
	agent_start "$1-a" run -c "$T/$1-a.yaml" --log-level info
}

part_haidle() {
	local TEAM_ROUTES=$HA_IDLE_ROUTES kind side n
	local -A before

	need curl
	for kind in $HA_KINDS; do
		idle_team "$kind"
	done
	for kind in $HA_KINDS; do
		await 600 team_is_even "$kind-a" "$kind-b"
	done
	sleep $((2 * HA_TTL)) # leaves out the checks that follow a start
	note "counting for $HA_IDLE_SECONDS s"
	for kind in $HA_KINDS; do
		for side in source target; do
			before[$kind-$side]=$(idle_requests "$kind" "$kind-$side")
		done
	done
	sleep "$HA_IDLE_SECONDS"
	for kind in $HA_KINDS; do
		for side in source target; do
			n=$(($(idle_requests "$kind" "$kind-$side") - ${before[$kind-$side]}))
			row "$kind: idle requests a second, $side" \
				"$(calc "$n / $HA_IDLE_SECONDS")" '' '' '' ''
		done
	done
	for kind in $HA_KINDS; do
		idle_hand_over "$kind"
	done
	for kind in $HA_KINDS; do
		await 600 team_is_even "$kind-a" "$kind-b"
		idle_gap "$kind-a" proc_kill "$kind-b"
		row "$kind: take-over after kill -9, ms" "$IDLE_MS" '' '' '' ''
		ha_stop "$kind-a"
		proc_kill "$kind-source"
		proc_kill "$kind-target"
		rm -rf "$T/data-$kind-source" "$T/data-$kind-target"
	done
}
