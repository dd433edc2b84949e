# monitoring.bash: for the tests of what Prometheus reads. Source it after
# lib.sh.

# An agent with a route that mirrors, one whose source is missing, and one with a
# name that needs care. Puts what /metrics answers into $T/scrape.
take_scrape() {
	local socket

	need curl setpriv
	"$KVMIRROR_RELEASE" store put "sqlite:$T/a.db" /x 1 >/dev/null ||
		fail "store put"
	cat >"$T/mirror.yaml" <<-END
		state: $T/state.db
		routes:
		  - name: app
		    source: sqlite:$T/a.db
		    target: sqlite:$T/b.db
		  - name: waits
		    source: sqlite:$T/missing.db
		    target: sqlite:$T/c.db
		  - name: 'a "b" \n {c="d"} é'
		    source: sqlite:$T/a.db
		    target: sqlite:$T/d.db
	END
	agent_start agent run -c "$T/mirror.yaml"
	await 20 test -s "$T/state.db-admin"
	read -r socket <"$T/state.db-admin"
	await 20 metrics_say_following "$socket"
	cp "$T/now" "$T/scrape"
}

metrics_say_following() {
	curl -sf --unix-socket "$1" http://localhost/metrics >"$T/now" &&
		grep -qxF 'kvmirror_route_phase{route="app",phase="following"} 1' \
			"$T/now"
}

# Sets PROMTOOL to the one of this machine's Debian release. It is unpacked into
# the same folder as other packages that tests need, see need_zk_next.
need_promtool() {
	local dir=${KVTEST_DEBS:-$KVTEST_CACHE}
	local suite

	suite=$(. /etc/os-release && printf '%s' "${VERSION_CODENAME:-}")
	[ -n "$suite" ] || skip "promtool: no Debian here"
	dir+=/prometheus-$suite
	"$FIXTURES/get-deb.sh" "$dir" "$suite" prometheus \
		>"$T/promtool.log" 2>&1 ||
		skip "promtool: $(head -n 1 "$T/promtool.log")"
	PROMTOOL=$dir/usr/bin/promtool
}
