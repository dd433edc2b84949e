#!/usr/bin/env bash
# test_recipes_git.sh: runs the recipes of deploy/docs/reference/git.md against etcd.
# test_traefik.sh gives the keys to a real Traefik.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/typed.bash"
unset -f etcdctl
need_etcd
need git
cd "$T" || exit 1
etcd_start e

. "$FIXTURES/../lib/shell/plain.bash"
git() { command git -c user.name=test -c user.email=test@example.org -c protocol.file.allow=always "$@"; }
# recipe SECTION KIND
recipe() {
	block deploy/docs/reference/git.md "$1" 1 "$2" |
		sed -E "s/etcd1:2379/$(etcd_endpoints e)/; s#dir:/#dir:$T/#; s#/var/lib/kvmirror#$T#"
}
chart_config() { echo "state: state.db" && recipe "$1" yaml | sed -n '/^config:/,/^extra/ s/^  //p'; }
load() { eval "$(recipe "Load a checkout" sh | sed -E 's/ *(#.*)?$/ || return/')"; }
names_below() { ectl e get --prefix --keys-only "$1" | sed "s#^$1##" | xargs; }
# The dot makes a final newline count.
has_text() { [ "$(ectl e get --print-value-only "$1" && echo .)" = "$2"$'\n.' ]; }
point() { ln -s "$2" next && mv -T next "$1"; }
stop_and_wipe() {
	proc_stop agent || fail "the agent ended with $?"
	check "wipe" ectl e del --prefix ''
	rm -f state.db*
}

note "an ordinary repository"
mkdir -p origin/.github/workflows origin/http/routers/web shared
echo 'retry: {attempts: 2}' >shared/again.yml
echo '# Routes' >origin/README.md
echo secret.txt >origin/.gitignore
echo 'on: push' >origin/.github/workflows/load.yml
echo 10 >origin/http/routers/web/priority.txt
recipe "Files for Traefik" yaml >origin/http.yml
(
	cd shared && git init && git add . && git commit -m first &&
		cd ../origin && git init && git submodule add "$T/shared" http/middlewares &&
		git add . && git commit -m first
) >git.log 2>&1 || fail "the repository"
check "clone" git clone --recurse-submodules origin repo
check "load" load
OWN=$(echo http/routers/web/{entryPoints/0,priority,rule,service,tls} http/services/web/loadBalancer/servers/0/url)
equal "the keys" "http/middlewares/again/retry/attempts $OWN" "$(names_below traefik/)"
equal "their values" '2,websecure,10,Host(`example.org`),web,true,http://web1:8080' \
	"$(ectl e get --prefix --print-value-only traefik/ | paste -sd ,)"
check "no final newline" has_text traefik/http/routers/web/priority 10

note "a review, and a link to a workspace that changes"
mv repo workspace1
point repo workspace1
rm git.state*
check "load" load
cp -r workspace1 workspace2
point repo workspace2
echo 20 >repo/http/routers/web/priority.txt
refuse "the review" 1 eval "$(block deploy/docs/reference/git.md "Load a checkout" 2 sh)"
said $'< /http/routers/web/priority\t10'
said $'> /http/routers/web/priority\t20'
check "load" load
check "the new value" has_text traefik/http/routers/web/priority 20

note "an ignored file, and a missing submodule"
rm -rf repo
check "clone" git clone origin repo
echo private >repo/secret.txt
before=$(names_below traefik/)
refuse "load" 1 load
said "git submodule update --init --recursive"
equal "the submodule's keys stay" "$before" "$(names_below traefik/)"
check "the advice" git -C repo submodule update --init --recursive
check "load" load
check "a commit without the submodule" git -C repo rm -q http/middlewares
check "load" load
equal "the keys" "$OWN" "$(names_below traefik/)"

note "a CI job without a state file, whose checkout lacks most keys"
rm repo/http.yml git.state*
load >load.log 2>&1 && fail "the load succeeded"
check "the reason" grep -q 'the deletes are held' load.log
equal "the keys" "$OWN" "$(names_below traefik/)"

note "a link that is swapped, as by git-sync"
check "clone" git clone origin git/1
point git/current 1
chart_config "Follow a branch" >git.yaml
agent_start agent run -c git.yaml
await 20 has_text /app/http/routers/web/service web
cp -r git/1 git/2
sed -i 's/service: web/service: other/' git/2/http.yml
point git/current 2
await 20 has_text /app/http/routers/web/service other
equal "the keys" "$OWN" "$(names_below /app/)"
stop_and_wipe

note "a ConfigMap, as the kubelet mounts it"
mkdir -p settings/..2026_{1,2}
echo 'host: a' >settings/..2026_1/db.yml
echo 'host: b' >settings/..2026_2/db.yml
point settings/..data ..2026_1
ln -s ..data/db.yml settings/
chart_config "A ConfigMap as the source" >configmap.yaml
agent_start agent run -c configmap.yaml
await 20 has_text /app/db/host a
point settings/..data ..2026_2
await 20 has_text /app/db/host b
equal "the keys" db/host "$(names_below /app/)"
stop_and_wipe

note "values that differ by site"
mkdir -p repo/common repo/sites/paris
echo '{host: central, port: 5432}' >repo/common/db.yml
echo 'host: paris' >repo/sites/paris/db.yml
echo paris >repo/sites/paris/site
recipe "Values that differ by site" yaml >paris.yaml
agent_start agent run -c paris.yaml
await 20 has_text /app/db/port 5432
await 20 has_text /app/db/host paris
rm repo/sites/paris/db.yml
await 20 has_text /app/db/host central
stop_and_wipe
