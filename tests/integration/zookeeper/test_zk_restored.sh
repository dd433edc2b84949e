#!/usr/bin/env bash
# test_zk_restored.sh: ZooKeeper is restored to a time when kvmirror could not
# read /team, and loses the znodes below it. However a route learns of that,
# their deletes count towards max_delete, and their copies are saved.
#
# Each agent has a route for each reader, which copies /AGENT/READER.
#
#   generous   has a max_delete that allows the loss, and is restarted
#   granted    keeps running, and gets the right again
#   compared   gets the right again while it is paused, and then compares
#   restarted  is restarted
#   leader     has `ha`, and hands over to an agent without a state file
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_zk
need_etcd
cd "$T" || exit 1
zk_start z
etcd_start e

AGENTS=(generous granted compared restarted leader)
READERS=(fast general)
LOST=40 # only after a restore does the default max_delete hold so few

# for_each_team COMMAND...: calls it with the arguments AGENT READER.
for_each_team() {
	local agent reader

	for agent in "${AGENTS[@]}"; do
		for reader in "${READERS[@]}"; do
			"$@" "$agent" "$reader"
		done
	done
}
print_for_team() { echo "${1//@//$2/$3}"; }
# edit_teams <<<COMMANDS: @ stands for the prefix of each route.
edit_teams() { for_each_team print_for_team "$(cat)" | zk_do z admin:pw || fail "zkhand"; }

team_shows() { "$KVMIRROR_RELEASE" status -c "$2.yaml" "$3" --json | jq -e ".routes[0] | $1"; }
team_has() { etcd_has "/$3/$4$1" "$2"; }
team_has_copies() { [ "$(ectl e get --prefix "/$2/$3/team/k" --keys-only | grep -c .)" = "$1" ]; }
release_team() {
	check "release" "$KVMIRROR_RELEASE" ctl release -c "$1.yaml" "$2" --hold "$(team_shows .hold "$@" | jq -r .)"
}
release_held_copies() {
	[ "$1" != generous ] || return 0
	await 90 team_shows ".phase == \"HELD\" and .held_keys == $LOST" "$@"
	check "the copies wait" team_has_copies $LOST "$@"
	release_team "$@"
}
expect_team_saved() {
	local file

	for file in "$1"*.db-saved-"$2"-*.sqlite; do
		"$KVMIRROR_RELEASE" store tree "sqlite:$file"
	done >saved
	equal "$1, $2: saved copies" $LOST "$(grep -ac '^/team/k' saved)"
}

for agent in "${AGENTS[@]}"; do
	printf 'state: %s.db\nroutes:\n' "$agent" >"$agent.yaml"
	for reader in "${READERS[@]}"; do
		printf -- '- {name: %s, source: "%s", target: "%s", rollback: hold}\n' "$reader" \
			"$(zk_uri z "/$agent/$reader")?reader=$reader" "$(etcd_uri e "/$agent/$reader")"
	done >>"$agent.yaml"
done
sed -i 's/rollback: hold/&, max_delete: 100/' generous.yaml
echo 'ha: {ttl: 30s}' >>leader.yaml

edit_teams <<-END
	put @/a older
	put @/b 1
	put @/team top
	put @/team/edited older
	closeoff @/team
END
zk_backup z
edit_teams <<-END
	openup @/team
	fill @/team $LOST 8
	$(seq -f 'put @/team/edited %g' 50)
END
# For the other agents, only hidden keys differ. They must wait all the same.
printf 'put /%s/a newer\n' {restarted,leader}/{fast,general} | zk_do z
for agent in "${AGENTS[@]}"; do
	agent_start "$agent" run -c "$agent.yaml"
done
for_each_team await 60 team_shows '.phase == "FOLLOWING"'

note "the restore"
zk_kill z
rm -r data-z
mv backup-z data-z
zk_restart z
for_each_team await 60 team_shows '.phase == "HELD" and .doubt.cause == "rollback" and .hold != null'
for_each_team await 60 team_shows '.held | contains("41 unreadable keys")'
check "pause" "$KVMIRROR_RELEASE" ctl pause -c granted.yaml fast
check "resume" "$KVMIRROR_RELEASE" ctl resume -c granted.yaml fast
await 60 team_shows '.phase == "HELD" and .doubt.cause == "rollback"' granted fast
for_each_team release_team
for_each_team await 60 team_has /a older
for_each_team await 60 team_shows '.doubt == null and (.phase == "FOLLOWING" or .held_keys > 0)'

note "a write below /team is copied, although its index is below that of the lost one"
edit_teams <<<'put @/team/edited later'
for_each_team await 90 team_has /team/edited later

note "the routes find the loss"
seq -f 'put /elsewhere %g' 800 | zk_do z
for agent in generous restarted leader; do
	stop_cleanly $agent
done
sed -i 's/leader.db/leader2.db/' leader.yaml
for agent in generous restarted leader; do
	agent_start $agent run -c $agent.yaml
done
printf 'openup /granted/%s/team\n' "${READERS[@]}" | zk_do z admin:pw
for reader in "${READERS[@]}"; do
	check "pause" "$KVMIRROR_RELEASE" ctl pause -c compared.yaml "$reader"
	zk_do z admin:pw <<<"openup /compared/$reader/team"
	check "reconcile" "$KVMIRROR_RELEASE" ctl reconcile -c compared.yaml "$reader"
	check "resume" "$KVMIRROR_RELEASE" ctl resume -c compared.yaml "$reader"
done
for_each_team release_held_copies
for_each_team await 30 team_has_copies 0
for_each_team expect_team_saved

for agent in "${AGENTS[@]}"; do
	stop_cleanly "$agent"
done
echo PASS
