#!/usr/bin/env bash
# make_consul.sh PROGRAM FOLDER: makes FOLDER/consul, like make.sh, with routes
# whose URIs have dc=. KVTEST_CONSUL names a consul.
#
#   snapshot              one Consul; route R copies /old/R to /new/R, which also
#                         has a foreign key
#   plain.yaml, plain.db  a route and its state
#   ha.yaml, ha.db        a route with a journal, and its last leader's file
. "$(dirname "$0")/consul.bash"

KVMIRROR=$(realpath "$1")
export KVMIRROR
FOLDER=$(realpath -m "$2")/consul
[ ! -e "$FOLDER" ] || fail "$FOLDER is there already"
cd "$T" || exit 1

echo 'ha: {ttl: 10s}' >ha.yaml
for name in plain ha; do
	cat >>$name.yaml <<-YAML
		state: $name.db
		routes:
		  - name: $name
		    source: $(consul_uri c /old/$name)?dc=dc1
		    target: $(consul_uri c /new/$name)?dc=dc1
		    rollback: hold
	YAML
	for i in $(seq 10); do
		put_in_dc "/old/$name/$i" "$i"
	done
	put_in_dc /new/$name/foreign theirs
	agent_start agent run -c $name.yaml
	check "wait" kv_with $name wait $name --timeout 2m
	stop_agent
	[ ! -e $name.db-wal ] || fail "$name.db is still open"
done

mkdir -p "$FOLDER"
check "snapshot" curl -fsS -o "$FOLDER/snapshot" "http://$(consul_host c)/v1/snapshot"
for name in plain ha; do
	gzip -9n <$name.db >"$FOLDER/$name.db.gz"
	cp $name.yaml "$FOLDER/"
done
ls -l "$FOLDER"
echo PASS
