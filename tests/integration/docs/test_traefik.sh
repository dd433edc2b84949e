#!/usr/bin/env bash
# test_traefik.sh: files that are loaded into etcd as deploy/docs/reference/git.md says must
# mean the same to a real Traefik as they do to its own file provider.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/typed.bash"
unset -f etcdctl
need_etcd
need jq curl
TRAEFIK_BIN=$("$FIXTURES/get-traefik.sh" --path 2>&1) || skip "$TRAEFIK_BIN"
cd "$T" || exit 1
etcd_start e
free_ports 3
API=${PORTS[0]} WEB=${PORTS[1]} WEBSECURE=${PORTS[2]}
eval "$(block deploy/docs/reference/git.md "Load a checkout" 1 sh | grep '^SRC=')"
DST="$(etcd_uri e)?raw_prefix=traefik/"

. "$FIXTURES/../lib/shell/plain.bash"
# traefik_view PROVIDER: the routers, services and middlewares, without the
# provider's name. Traefik also derives the name of a cookie from it.
traefik_view() {
	curl -fs -m 10 "http://127.0.0.1:$API/api/rawdata" | sed "s/@$1/@provider/g" |
		jq -Se 'map_values(with_entries(select(.key | endswith("@provider")))) |
			del(.services[]?.loadBalancer.sticky.cookie.name) | select(any(length > 0))'
}
# traefik_start PROVIDER OPTION: writes its view into PROVIDER.json.
traefik_start() {
	proc_start traefik "$TRAEFIK_BIN/traefik" --global.checknewversion=false --global.sendanonymoususage=false \
		--api.insecure "--entrypoints.traefik.address=127.0.0.1:$API" \
		"--entrypoints.web.address=127.0.0.1:$WEB" "--entrypoints.websecure.address=127.0.0.1:$WEBSECURE" \
		"--providers.$1.$2"
	await 20 traefik_view "$1"
	traefik_view "$1" >"$1.json"
}
# providers_agree FILE SOURCE: leaves Traefik running on etcd.
providers_agree() {
	[ ! -e etcd.json ] || proc_stop traefik
	check "load" kvmirror sync "$2" "$DST" --delete all --max-delete 100%
	traefik_start file "filename=$1"
	proc_stop traefik
	traefik_start etcd "endpoints=$(etcd_endpoints e)"
	check "the providers agree on $1" diff file.json etcd.json
	check "all is enabled" jq -e '[.[][].status] | all(. == "enabled")' etcd.json
}

note "the recipe; etcd also plays the web server"
mkdir repo
block deploy/docs/reference/git.md "Files for Traefik" 1 yaml | sed "s/web1:8080/$(etcd_endpoints e)/" >repo/http.yml
{ echo http: && sed 's/^/  /' repo/http.yml; } >recipe.yml
providers_agree recipe.yml "$SRC"
await 20 curl -fk -m 10 -H 'Host: example.org' "https://127.0.0.1:$WEBSECURE/version"
refuse "plain HTTP" 22 curl -f -m 10 -H 'Host: example.org' "http://127.0.0.1:$WEBSECURE/version"

note "lists of values and of maps, and empty maps"
cat >shop.yml <<'END'
http:
  routers:
    shop:
      rule: Host(`shop.example.org`) && PathPrefix(`/api`)
      entryPoints: [web, websecure]
      middlewares: [office, strip, zip, headers]
      service: canary
      tls:
        domains:
          - main: example.org
            sans: ["*.example.org", shop.example.org]
  middlewares:
    office:
      ipAllowList:
        sourceRange: [10.0.0.0/8, 127.0.0.1/32]
    strip: {stripPrefix: {prefixes: [/api]}}
    zip: {compress: {}}
    headers:
      headers:
        stsSeconds: 31536000
        customResponseHeaders: {X-Powered-By: "", X-Site: paris}
  services:
    canary:
      weighted:
        services:
          - {name: old, weight: 9}
          - {name: new, weight: 1}
    old:
      loadBalancer:
        sticky: {cookie: {}}
        servers:
          - url: http://127.0.0.1:8081
          - url: http://127.0.0.1:8082
    new:
      loadBalancer:
        passHostHeader: false
        servers: [{url: "http://127.0.0.1:8083"}]
tcp:
  routers:
    db: {rule: HostSNI(`db.example.org`), entryPoints: [websecure], service: db, tls: {}}
  services:
    db: {loadBalancer: {servers: [{address: "127.0.0.1:8084"}]}}
END
providers_agree shop.yml 'file:shop.yml?lists=numbered'

note "nulls and empty lists, as templates leave them"
cat >rendered.yml <<'END'
http:
  routers:
    plain: {rule: Path(`/a`), service: idle, middlewares: [], priority: null, tls: null}
    no-domains: {rule: Path(`/b`), service: idle, tls: {domains: []}}
    no-resolver: {rule: Path(`/c`), service: idle, tls: {certResolver: null}}
  services:
    idle: {loadBalancer: {servers: []}}
END
providers_agree rendered.yml 'file:rendered.yml?lists=numbered'

note "a long list keeps its order as a map with two digits"
long_list() { echo "http: {middlewares: {strip: {stripPrefix: {prefixes: $1}}}}"; }
long_list "[$(seq -s , -f /%g 0 11)]" >long.yml
long_list "{$(for i in {0..11}; do printf '%02d: /%d, ' "$i" "$i"; done)}" >padded.yml
providers_agree long.yml 'file:padded.yml?lists=numbered'
