# cases.bash: what make.sh and the tests of a released version share.

# rehome_marks FROM TO: the marks in new.db and the notices in old.db name the
# other store by its path, in which they encode the folder.
rehome_marks() {
	local to file

	to=$(jq -rn --arg to "$2" '$to | @uri | gsub("%2F"; "/") | gsub("%3A"; ":") | gsub("~"; "%7E")')
	for file in new.db old.db; do
		check "marks" sqlite3 -bail $file "UPDATE kv SET value = replace(value, '\"$1/', '\"$to/')
			WHERE CAST(key AS TEXT) LIKE '/.kvmirror/%'"
	done
}

# released_unpack FOLDER DIR: the released files in the new folder DIR, where
# their stores then are; and on from there.
released_unpack() {
	local file

	mkdir "$2" && cd "$2" || fail "mkdir $2"
	for file in "$1"/*.gz; do
		gzip -dc "$file" >"$(basename "$file" .gz)" || fail "$file"
	done
	cp "$1"/*.yaml .
	for file in run.db sync.db steered.db guarded.db lost.db strict.db; do
		[ ! -e "$file" ] || check "rehome" "$REHOME" "$PWD" "$file"
	done
	[ ! -e new.db ] || rehome_marks /released "$PWD"
}

# Each command in its turn: `answer` is one whose standard output scripts read,
# `code` one of which only the exit code counts, `state_of` tells the name of the
# default state file, which must be found again. Whoever calls defines them.
cases() {
	local a='sqlite:source.db?prefix=/sync' b='sqlite:target.db?prefix=/sync'
	local plain_a='sqlite:source.db?prefix=/plain'
	local plain_b='sqlite:target.db?prefix=/plain'
	local key

	# ---- status: 0 whenever it could be read
	answer status-run status -c run.yaml --json
	answer status-sync status --state sync.db --json
	answer status-route status --state run.db yield --json
	for key in conflicts quarantine foreign; do
		answer "list-$key" status -c run.yaml --list "$key" --json
	done
	answer key-owned status -c run.yaml plain --key /a --json
	answer key-stale status -c run.yaml plain --key /big --json
	answer key-yielded status -c run.yaml yield --key /both --json
	answer key-gone status -c run.yaml stop --key /gone --json
	answer key-foreign status -c run.yaml plain --key /foreign --json
	answer key-unknown status -c run.yaml plain --key /none --json
	code status-text status -c run.yaml
	code status-no-file status --state none.db
	code status-no-route status --state run.db none

	answer status-steered status -c steered.yaml --json
	answer list-held status -c steered.yaml wiped --list held --json
	answer key-held status -c steered.yaml wiped --key /1 --json
	code repair-held diff -c steered.yaml wiped --repair
	code cutover-no-agent cutover moved -c steered.yaml
	code ctl-no-agent ctl resume paused -c steered.yaml

	answer history store history sqlite:history.db --json
	answer history-key store history sqlite:history.db /changed --json
	answer past store tree 'sqlite:history.db?at=r4' --json
	code history-no-key store history sqlite:history.db /none

	answer status-doubt status -c guarded.yaml doubt --json
	answer list-replaced status -c run.yaml plain --list replaced --json
	answer inspect inspect "$a" "$b" --json
	answer flags store tree 'sqlite:flags.db?at=0s' --json

	answer status-lost status -c lost.yaml --json
	answer list-lost status -c lost.yaml lost --list replaced --json

	# ---- diff: 1 when the sides differ
	answer diff diff "$plain_a" "$plain_b" --json
	answer diff-route diff -c run.yaml plain --owned --json
	answer diff-text diff "$plain_a" "$plain_b"
	answer diff-equal diff "$plain_a" "$plain_a"
	code diff-no-store diff sqlite:none.db "$b"

	# ---- store: 1 when there is no such key
	answer get store get "$a" /a
	answer get-json store get "$a" /a --json
	answer get-none store get "$a" /none --json
	answer exists store exists "$a" /a
	answer exists-none store exists "$a" /none --json
	answer list store list "$plain_a"
	answer list-json store list "$plain_a" --json
	answer tree store tree "$a"
	answer tree-json store tree "$a" --json
	answer put store put "$a" /new 1 --json
	answer put-there store put "$b" /a theirs --json
	answer delete store delete "$a" /b --json
	answer delete-none store delete "$a" /none --json
	answer put-below store put "$a" /dir/x 1
	answer delete-all store delete "$a" /dir --recursive --json
	answer watch store watch "$a" --index 18 --count 3 --json
	answer watch-text store watch "$a" --index 18 --count 3
	code lock store lock sqlite:lock.db /lock -- sh -c 'exit 7'
	code store-no-file store get sqlite:none.db /a
	code store-bad-key store get "$a" a

	# ---- sync: 1 when not everything is carried
	answer plan sync "$a" "$b" --state sync.db --dry-run --json
	code plan-text sync "$a" "$b" --state sync.db --dry-run
	answer held sync "$a" "$b" --state sync.db --conflict stop --json
	answer sync sync "$a" "$b" --state sync.db --json
	answer sync-text sync "$a" "$b" --state sync.db
	code sync-other-state sync "$plain_a" "$plain_b" --state sync.db
	code sync-no-source sync sqlite:none.db "$b"
	code sync-overlap sync "$a" sqlite:source.db
	code sync-no-scheme sync none:a "$b"
	code sync-bad-state sync "$a" "$b" --state run.yaml
	code sync-bad-policy sync "$a" "$b" --conflict soon

	# ---- state files that nobody named
	state_of state-default etcd://a:1/x?raw_prefix=y/ zk://b:2,c:3/z
	state_of state-file 'sqlite:/none/a.db?prefix=/x' consul://d?dc=e
	state_of state-conf -c /dev/stdin < <(sed 1d run.yaml)

	# ---- the rest
	answer backends backends --json
	code check check -c run.yaml
	sed 's/conflict:/conflit:/' run.yaml >typo.yaml
	code check-typo check -c typo.yaml
	code run-typo run -c typo.yaml
	code run-no-file run -c none.yaml
	code check-no-option check
	code no-command
	code unknown-command none
	code unknown-option sync "$a" "$b" --none
	code version version
	code help --help
}

# cases_run CODES ANSWERS: runs them all here; a line "CASE CODE" each, and
# objects {case, line} with the lines of the answers.
cases_run() {
	local codes=$1 answers=$2

	code() {
		local name=$1 code=0

		shift
		"$KVMIRROR" "$@" >case.out 2>case.err </dev/null || code=$?
		printf '%s %s\n' "$name" "$code" >>"$codes"
	}
	answer() {
		code "$@"
		sed "s#$PWD/#/released/#g" case.out | jq -ncR --arg case "$1" \
			'inputs | {case: $case, line: (fromjson? // .)}' \
			>>"$answers" || fail "$1: $(cat case.out)"
	}
	state_of() {
		local name=$1

		shift
		XDG_STATE_HOME=$PWD/none "$KVMIRROR" status "$@" 2>case.err
		jq -ncR --arg case "$name" \
			'{case: $case, line: (input | capture("/none/kvmirror/(?<file>[^ ]*)"))}' \
			case.err >>"$answers" || fail "$name: $(cat case.err)"
	}
	: >"$codes"
	: >"$answers"
	cases
}
