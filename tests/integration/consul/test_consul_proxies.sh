#!/usr/bin/env bash
# test_consul_proxies.sh: Consul behind nginx and HAProxy.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/proxies.bash"
need jq sqlite3
need_consul
need_proxies
cd "$T" || exit 1
consul_start c
PASS_ON="location / { proxy_pass http://$(consul_host c); }"
free_ports 1
DEAD=127.0.0.1:${PORTS[0]}

note "the first address is a proxy whose server is dead"
nginx_start answers502 "" "location / { proxy_pass http://$DEAD; }"
haproxy_start answers503 "" 'mode http' 'retries 0' "server dead $DEAD"
haproxy_start closes "" 'mode tcp' 'retries 0' "server dead $DEAD"
haproxy_start silent "" 'mode tcp' 'tcp-request inspect-delay 1h' \
	'tcp-request content accept if WAIT_END'
for proxy in answers502 answers503 closes silent; do
	uri="consul://$(proxy_host $proxy),$(consul_host c)/one?timeout_ms=3s"
	expect_put "$uri" /k $proxy
	check "get after $proxy" key_is "$uri" /k $proxy
done

note "a source behind a rate limit is alive"
nginx_start limits "" "return 429;"
echo "{state: app.db, routes: [{name: app, source: 'consul://$(proxy_host limits)/a', target: '$(consul_uri c /one)'}]}" >app.yaml
failover_finds_source_alive true

put_key sqlite:from.db /first v
file_sql from.db "INSERT INTO kv(key, value)
	SELECT printf('/%0400d', value), printf('%0500d', value) FROM generate_series(1, 1000)"

note "nginx ends each connection after a few requests"
nginx_start brief "" 'keepalive_requests 2;' "$PASS_ON"
uri=consul://$(proxy_host brief)/brief
check "copy" "$KVMIRROR" sync sqlite:from.db "$uri" --state brief.state
not_said trouble

note "nginx allows only small requests"
nginx_start small "" 'client_max_body_size 20k;' 'keepalive_timeout 35s;' "$PASS_ON"
uri=consul://$(proxy_host small)/small
file_sql from.db "INSERT INTO kv(key, value) VALUES ('/large', zeroblob(30000))"
cat >run.yaml <<END
state: run.state
routes:
  - {name: in, source: "sqlite:from.db", target: "$uri"}
  - {name: out, source: "$uri", target: "sqlite:to.db"}
END
keys_that_came_through() { [ "$(sqlite3 to.db 'SELECT count(*) FROM kv')" = "$1" ]; }
start_here
await 15 keys_that_came_through 1001
await 15 conf_shows run '.quarantine == 1'

note "the connections of the first copy are idle for longer than nginx allows"
UNTIL=$((SECONDS + 42))
await 45 has_passed
refuse "errors" 1 grep trouble agent.log
stop_agent

echo PASS
