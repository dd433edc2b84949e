# proxies.bash: Debian's nginx and HAProxy, with their default limits. Each listens
# at 127.0.0.1:${PROXY_PORT[NAME]}, and keeps that port when it is started again.
declare -A PROXY_PORT=()

need_proxies() { need nginx haproxy setpriv; }

proxy_plan() {
	[ -z "${PROXY_PORT[$1]:-}" ] || return 0
	free_ports 1
	PROXY_PORT[$1]=${PORTS[0]}
}

proxy_host() { printf '127.0.0.1:%s\n' "${PROXY_PORT[$1]}"; }

# nginx_start NAME "OPTIONS OF listen" LINE...: the lines of its server block. It
# logs requests in $T/NAME.access.
nginx_start() {
	local kind

	proxy_plan "$1"
	{
		echo "daemon off; master_process off; pid \"$T/$1.pid\"; events {} http {"
		for kind in client_body proxy fastcgi uwsgi scgi; do
			echo "${kind}_temp_path \"$T/$1-$kind\";"
		done
		echo "access_log \"$T/$1.access\"; server { listen $(proxy_host "$1") $2;"
		printf '%s\n' "${@:3}" '}}'
	} >"$T/$1.conf"
	proc_start "$1" nginx -e stderr -g 'error_log stderr;' -c "$T/$1.conf"
	await 10 port_taken "${PROXY_PORT[$1]}"
}

# haproxy_start NAME "OPTIONS OF bind" LINE...: the lines of its listen section.
# The time-outs are those of Debian's haproxy.cfg.
haproxy_start() {
	proxy_plan "$1"
	printf '%s\n' global 'maxconn 400' defaults 'timeout connect 5s' 'timeout client 50s' \
		'timeout server 50s' "listen $1" "bind $(proxy_host "$1") $2" "${@:3}" >"$T/$1.conf"
	proc_start "$1" haproxy -db -f "$T/$1.conf"
	await 10 port_taken "${PROXY_PORT[$1]}"
}

# grpc_proxy_start NAME SERVER: `etcd grpc-proxy` before that server.
grpc_proxy_start() {
	proxy_plan "$1"
	proc_start "$1" etcd grpc-proxy start --endpoints "$(etcd_endpoints "$2")" \
		--listen-addr "$(proxy_host "$1")" --advertise-client-url "$(proxy_host "$1")" \
		--data-dir "$T/data-$1"
	await 20 port_taken "${PROXY_PORT[$1]}"
}

# failover_finds_source_alive true|false: for the route app of app.yaml.
failover_finds_source_alive() {
	equal "the source is alive" "$1" \
		"$("$KVMIRROR_RELEASE" failover app --dry-run --json -c app.yaml 2>/dev/null | jq .source_answers)"
}
