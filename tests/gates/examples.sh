# shellcheck shell=bash
# People copy examples. A route to a standby has `rollback: strict` if its agent has
# a persistent disk.
# The manual's blocks have nothing that serves only a test, and replace no secret.
EXAMPLES=$(dirname "${BASH_SOURCE[0]}")/examples.py

check() {
	command -v python3 >/dev/null || { echo "SKIP: gate examples: no python3"; return 77; }
	python3 "$EXAMPLES" "$1"
}

PRODUCTION=deploy/kubernetes/overlays/production/a.yaml
VALUES=deploy/helm/kvmirror/values.yaml

good() {
	put "$1/$PRODUCTION" <<'END'
routes:
  - name: folder
    source: dir:config
  - name: app
    source: etcd://a/app

    # Why.
    rollback: strict
END
	sed 's/^./# &/' "$1/$PRODUCTION" | put "$1/$VALUES"
	sed /rollback/d "$1/$PRODUCTION" | put "$1/conf/a.yaml"
}
bad_commented_out() { sed -i 's/rollback/# &/' "$1/$PRODUCTION"; }
bad_not_strict() { sed -i /rollback/d "$1/$PRODUCTION"; }
bad_other_route() { sed -i 's|dir:config|zk://a|' "$1/$PRODUCTION"; }
bad_one_line() { echo '  - {name: b, source: "zk://a"}' >>"$1/$PRODUCTION"; }
bad_in_comment() { sed -i /rollback/d "$1/$VALUES"; }

guide_with() { printf '```sh\n%s\n```\n' "$2" | put "$1/deploy/docs/a.md"; }
bad_prompt() { guide_with "$1" '> routes:'; }
bad_background() { guide_with "$1" 'kvmirror run -c app.yaml &'; }
bad_hidden_output() { guide_with "$1" 'kvmirror cutover app >moved.txt'; }
bad_short_wait() { guide_with "$1" 'kvmirror cutover app --quiet 1s'; }
bad_new_password() { guide_with "$1" 'openssl rand -hex 16 >etcd.password'; }
