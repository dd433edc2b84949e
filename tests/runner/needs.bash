# needs.bash: what a test needs before it can run, so that run.sh installs and
# builds no more than that. A need is one of these words:
#
#   apt:PACKAGE      a Debian package
#   asan:TARGET      a target of build-asan; likewise release: and tsan:
#   get:NAME         a program that is unpacked into the cache, and not installed

# Without these, no test can be built.
BUILD_PACKAGES='binutils libc6-dev ninja-build pkg-config libuv1-dev libsqlite3-dev
libxxhash-dev libnghttp2-dev libssl-dev libzookeeper-mt-dev libprotobuf-c-dev
protobuf-c-compiler protobuf-compiler libjansson-dev libcurl4-openssl-dev
libmicrohttpd-dev libgnutls28-dev libsasl2-dev libyaml-dev libgit2-dev
libcmocka-dev python3'

apt() { printf 'apt:%s\n' "$@"; }

# The servers whose names occur in the standard input.
servers_named() {
	local text

	text=$(cat)
	[[ $text != *etcd* ]] || echo get:etcd
	[[ $text != *zk* ]] || apt libzookeeper-java libslf4j-java \
		default-jre-headless libsasl2-modules
	[[ $text != *consul* ]] || echo get:consul
	apt openssl ca-certificates
}

# integration_path FILE: where an integration test or one of their helpers is.
integration_path() {
	local path

	for path in "$ROOT"/tests/{integration/*,lib/integration,lib/shell}/"$1"; do
		[ -f "$path" ] && echo "$path" && return
	done
	return 1
}

# integration_text FILE: an integration test, and the helpers that it
# includes. Their lower-case words tell which servers and tools it uses.
integration_text() {
	local file part

	file=$(integration_path "$1") || return 0
	cat "$file"
	for part in $(sed -nE 's#^(\. |\#include ).*/([a-z_]+\.(bash|h))"$#\2#p' "$file"); do
		integration_text "$part"
	done
}

# Patroni and PostgreSQL are only unpacked, so this lists what they depend on.
patroni_needs() {
	echo get:patroni
	apt python3-{cdiff,click,dateutil,etcd,pkg-resources,prettytable,psutil,psycopg2,yaml} \
		libpq5 libxml2 tzdata
}

# The proxies are only unpacked, too. HAProxy's libraries differ between releases.
proxy_needs() {
	echo get:nginx get:haproxy
	apt libopentracing-c-wrapper0 liblua5.{3,4}-0 libjemalloc2
}

integration_needs() {
	local name=${1%_tls} text

	text=$(integration_text "$name.c" && integration_text "$name.sh")
	! integration_path "$name.c" >/dev/null || echo "asan:$name"
	echo asan:kvmirror release:zkhand release:netline release:kvmirror get:jq
	apt sqlite3 jq curl procps iproute2 util-linux
	# place.h reaches every kind of store.
	[[ $text != *place.h* ]] || text+=' etcd zk consul'
	servers_named <<<"${text,,}"
	[[ $text != *python3* ]] || apt python3-yaml
	[[ $text != *kazoo* ]] || apt python3-kazoo
	[[ $text != *'git init'* ]] || apt git
	[[ $text != *get-kubernetes* ]] || echo get:kubernetes
	[[ $text != *get-traefik* ]] || echo get:traefik
	[[ $text != *get-vault* ]] || echo get:vault
	[[ $text != *need_patroni* ]] || patroni_needs
	[[ $text != *need_proxies* ]] || proxy_needs
	[[ $text != *age-keygen* ]] || apt age
	[[ $text != *iptables* ]] || apt iptables
	[[ $text != *zsh* ]] || apt zsh fish
	[[ $text != *krb5* ]] || apt libsasl2-modules-gssapi-mit
	[[ $text != *cmake* ]] || { echo release:kvstore && apt build-essential git; }
}

# needs_of TEST
needs_of() {
	local name=${1#*/}

	case $1 in
	unit/*)
		echo "asan:$name"
		apt libsasl2-modules libsasl2-modules-gssapi-mit openssl sqlite3
		;;
	fuzz/*)
		echo "asan:$name"
		apt clang-22 libclang-rt-22-dev
		;;
	tsan/test_threads)
		echo tsan:kvmirror release:kvmirror
		apt sqlite3 curl util-linux
		;;
	tsan/*)
		echo "tsan:$name"
		servers_named <<<"$name"
		;;
	conformance/sqlite/*) echo asan:conformance apt:sqlite3 ;;
	conformance/*)
		echo asan:conformance
		servers_named <<<"$name"
		;;
	simulation/fake | simulation/echo | simulation/given) echo "asan:test_$name" ;;
	simulation/stories-*) echo "asan:$name" ;;
	simulation/walk-sanitized) echo asan:walk ;;
	simulation/walk*) echo release:walk ;;
	simulation/ha-hours) echo release:stories-ha_cost ;;
	simulation/replay | simulation/*-sanitized) echo asan:sim asan:duo asan:gather ;;
	simulation/*) echo release:sim release:duo release:gather ;;
	integration/*) integration_needs "$name" ;;
	pairs/*/restore | pairs/*/no_doubt | pairs/*/refill | pairs/*/delete_never)
		echo asan:kvmirror release:kvmirror release:zkhand release:netline get:jq
		apt sqlite3 jq curl util-linux
		servers_named <<<"$name"
		;;
	pairs/*)
		echo asan:pair asan:carry asan:kvmirror release:kvmirror
		servers_named <<<"${name/carry/etcd zk consul}"
		;;
	released/*)
		echo asan:kvmirror asan:tests/released/all get:jq
		[[ $1 != released/middle/* ]] || echo release:kvmirror
		apt sqlite3 jq
		[[ $name != *interfaces ]] || apt curl util-linux
		[[ $name != *etcd && $name != *situations ]] || echo get:etcd apt:iproute2 apt:util-linux
		[[ $name != *consul ]] || echo get:consul apt:curl apt:iproute2 apt:util-linux
		;;
	page/*)
		echo asan:kvmirror
		# Without dbus-x11, Chromium would bring a system bus and an init system.
		apt chromium chromium-driver dbus-x11 python3-selenium sqlite3
		;;
	gates/clarity | gates/examples) apt python3 ;;
	gates/knots) echo asan:kvmirror apt:python3 ;;
	gates/format) apt clang-format-22 ;;
	gates/scripts) apt shellcheck pyflakes3 mypy ;;
	gates/tidy)
		echo asan:kv_etcd_proto
		apt clang-22 clang-tidy-22
		;;
	gates/points) echo asan:kv_etcd_proto apt:jq ;;
	gates/* | runner/*) ;;
	deploy/*)
		echo get:jq asan:kvmirror release:kvmirror release:kvstore release:deploy_files
		apt build-essential sqlite3 jq curl procps iproute2 util-linux systemd \
			file lintian python3-yaml mmdebstrap git
		servers_named <<<'etcd zk'
		# What the unpacked podman uses.
		apt conmon golang-github-containers-common libdevmapper1.02.1 libgpgme11 \
			libseccomp2 libsubid4 netavark aardvark-dns catatonit iptables
		echo get:podman
		[ "$name" != test_archive ] || echo get:consul release:zkhand apt:dnsmasq-base
		[ "$name" != test_workflows ] || apt unzip
		[ "$name" != test_release ] || echo get:release-tools
		[ "$name" != test_release_folder ] || echo get:kubernetes
		[ "$name" != test_cluster ] || echo get:containerd apt:dnsmasq-base
		[[ $name != test_cluster && $name != test_manifests ]] || echo get:kubernetes
		;;
	*)
		echo "tests/runner/needs.bash does not say what $1 needs" >&2
		return 1
		;;
	esac
}

# lack_server NAME REASON
lack_server() {
	echo "tests/run.sh: the basic tests need $1: $2" >&2
	echo "tests/run.sh --quick runs tests that need no server." >&2
	exit 1
}

# Without one of its servers, the basic run would skip many tests and still pass.
require_servers() {
	local bin=${XDG_CACHE_HOME:-$HOME/.cache}/kvmirror-tests/bin

	if [[ $NEEDS = *get:etcd* ]]; then
		PATH=$bin:$PATH type -P etcd etcdctl >/dev/null ||
			lack_server etcd "$(<"$ASAN/get-etcd.log")"
	fi
	if [[ $NEEDS = *get:consul* ]]; then
		"$ASAN/consul-bin/consul" version >/dev/null 2>&1 ||
			lack_server Consul "$(<"$ASAN/get-consul.log")"
	fi
	if [[ $NEEDS = *apt:libzookeeper-java* ]]; then
		type -P java >/dev/null && [ -r /usr/share/java/zookeeper.jar ] ||
			lack_server ZooKeeper "install libzookeeper-java and default-jre-headless as root"
	fi
}
