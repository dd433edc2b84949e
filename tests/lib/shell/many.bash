# many.bash: many routes of one `run` between one pair of servers: they all
# converge over few connections; SIGHUP adds, removes and changes routes, and
# the others do not notice. Source it with KIND (of the source) and N set; the
# target is an etcd.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
case $KIND in
zk) need_zk ;;
consul) need_consul ;;
esac

CONF=$T/many.yaml

source_start() {
	case $KIND in
	etcd) etcd_start src ;;
	zk) zk_start src ;;
	consul) consul_start src ;;
	esac
}
source_uri() { "${KIND}_uri" src "$1"; }
source_port() {
	local endpoints

	case $KIND in
	etcd) endpoints=$(etcd_endpoints src) ;;
	zk) endpoints=$(zk_endpoints src) ;;
	consul) endpoints=$(consul_host src) ;;
	esac
	printf '%s\n' "${endpoints##*:}"
}
target_port() {
	local endpoints

	endpoints=$(etcd_endpoints dst)
	printf '%s\n' "${endpoints##*:}"
}

# put_all KEY VALUE FROM TO: one key below each source prefix, by other means.
put_all() {
	local i j

	for ((i = $3; i <= $4; i += 60)); do
		for ((j = i; j < i + 60 && j <= $4; j++)); do
			printf '%s %s\n' "/s/$j/$1" "$2-$j"
		done | put_lines || fail "put $*"
	done
}
put_lines() {
	local key value sep='' body=''

	case $KIND in
	etcd) { echo && sed 's/^/put /' && printf '\n\n'; } |
		ectl src txn >/dev/null ;;
	zk) { echo begin && sed 's/^/put /' && echo commit; } | zk_do src ;;
	consul)
		while read -r key value; do
			value=$(printf '%s' "$value" | base64 -w 0)
			body+="$sep{\"KV\":{\"Verb\":\"set\",\"Key\":\"${key#/}\",\"Value\":\"$value\"}}"
			sep=,
		done
		consul_call src PUT /v1/txn "[$body]" | grep -q '"Errors":null'
		;;
	esac
}

# The target's keys of that name, as "KEY VALUE", sorted.
dump_of_key() {
	ectl dst get /t/ --prefix | paste -d' ' - - | grep "/$1 " |
		LC_ALL=C sort
}
# have KEY VALUE FROM TO: exactly these.
have() {
	local j

	dump_of_key "$1" >"$T/have.out"
	for ((j = $3; j <= $4; j++)); do
		printf '/t/%d/%s %s-%d\n' "$j" "$1" "$2" "$j"
	done | LC_ALL=C sort | diff - "$T/have.out" >"$T/have.diff"
}

# route_yaml N [LINE...]
route_yaml() {
	printf '  - name: r%d\n    source: "%s"\n    target: "%s"\n' "$1" \
		"$(source_uri "/s/$1")" "$(etcd_uri dst "/t/$1")"
	[ $# = 1 ] || printf '    %s\n' "${@:2}"
}
conf_write() {
	local i

	{
		printf 'state: %s\nroutes:\n' "$T/state.db"
		for i in "$@"; do
			if [ "$i" = changed ]; then
				route_yaml 7 'exclude: ["/no*"]'
			else
				route_yaml "$i"
			fi
		done
	} >"$CONF.new" && mv "$CONF.new" "$CONF" || fail "write $CONF"
}

count_in_phase() {
	"$KVMIRROR_RELEASE" status -c "$CONF" --json >"$T/status.json" &&
		[ "$(grep -c "\"phase\": *\"$1\"" "$T/status.json")" = "$2" ]
}
all_follow() {
	"$KVMIRROR_RELEASE" status -c "$CONF" --json >"$T/status.json" || return 1
	[ "$(grep -o '"phase": *"FOLLOWING"' "$T/status.json" | wc -l)" = "$1" ]
}

# connections PORT: established ones of the agent to it.
connections() {
	local hex inodes

	hex=$(printf '%04X' "$1")
	inodes=$(awk -v p=":$hex" '$4 == "01" && substr($3, 9) == p \
		{ print "socket:[" $10 "]" }' /proc/net/tcp)
	[ -n "$inodes" ] || { echo 0 && return; }
	find "/proc/$(proc_pid agent)/fd" -printf '%l\n' 2>/dev/null |
		grep -cxFf <(printf '%s\n' "$inodes")
}
# few PORT MOST
few() {
	local n

	n=$(connections "$1")
	note "connections to port $1: $n"
	[ "$n" -ge 1 ] && [ "$n" -le "$2" ] ||
		fail "$n connections to port $1, at most $2 are needed"
}

# Lines of the log since the mark that speak of routes other than those named.
others_logged() {
	tail -n "+$((MARK + 1))" "$T/agent.log" | grep -E 'route[="]' |
		grep -Ev "\"?route\"?[:=]\"?($1)\"?[ ,}]"
}

many_converge() {
	etcd_start dst
	source_start
	put_all first a 1 "$N"
	# shellcheck disable=SC2046
	conf_write $(seq 1 "$N")
	agent_start agent run -c "$CONF" --log-level info --log-format json
	await 120 all_follow "$N"
	await 60 have first a 1 "$N"
	put_all live b 1 "$N"
	await 60 have live b 1 "$N"
	few "$(source_port)" "$MOST_SOURCE"
	few "$(target_port)" "$MOST_TARGET"
}

# Without route 5, with another one, and with a filter for number 7.
many_reload() {
	local want others

	put_all none x 7 7
	await 30 have none x 7 7
	MARK=$(wc -l <"$T/agent.log")
	# shellcheck disable=SC2046
	conf_write 1 2 3 4 6 changed $(seq 8 $((N + 1)))
	proc_signal agent HUP
	await 60 all_follow "$N"
	put_all second c 1 $((N + 1))
	await 60 have_all_but_5 second c
	put_all none y 7 7
	put_all third d 1 $((N + 1))
	await 60 have_all_but_5 third d
	# What is outside now was let go, and is not written any more.
	equal "an excluded key" "/t/7/none x-7" "$(dump_of_key none)"
	for want in '"route removed","route":"r5"' \
		'"route added","route":"r'$((N + 1))'"' \
		'"route changed","route":"r7"' \
		'"route":"r7","why":"the filters or the policies changed"'; do
		tail -n "+$((MARK + 1))" "$T/agent.log" | grep -qF "$want" ||
			fail "the log lacks $want"
	done
	others=$(others_logged "r5|r7|r$((N + 1))")
	[ -z "$others" ] || fail "others noticed the reload: $others"
	few "$(source_port)" "$MOST_SOURCE"
	few "$(target_port)" "$MOST_TARGET"
}
have_all_but_5() {
	local j

	dump_of_key "$1" >"$T/have.out"
	for ((j = 1; j <= N + 1; j++)); do
		[ "$j" = 5 ] || printf '/t/%d/%s %s-%d\n' "$j" "$1" "$2" "$j"
	done | LC_ALL=C sort | diff - "$T/have.out" >"$T/have.diff"
}

many_end() {
	proc_stop agent 60 || fail "agent: exit code $? after SIGTERM"
}
