# shellcheck shell=bash
# People copy examples. Each route from a store has a daily `verify`. A route to a
# standby has `rollback: strict` if its agent has a persistent disk.
# The manual's blocks have nothing that serves only a test, and replace no secret.
EXAMPLES=$(dirname "${BASH_SOURCE[0]}")/examples.py

check() {
	command -v python3 >/dev/null || { echo "SKIP: gate examples: no python3"; return 77; }
	python3 "$EXAMPLES" "$1"
}

good() {
	put "$1/conf/a.yaml" <<'END'
routes:
  - name: folder
    source: dir:config
  - name: app
    source: etcd://a/app

    verify:
      # How often.
      every: 24h
END
	sed 's/^./# &/' "$1/conf/a.yaml" | put "$1/deploy/values.yaml"
	put "$1/deploy/kubernetes/a.yaml" <"$1/conf/a.yaml"
}
bad_commented_out() { sed -i 's/verify/# &/' "$1/conf/a.yaml"; }
bad_no_verify() { sed -i /every/d "$1/conf/a.yaml"; }
bad_other_route() { sed -i 's|dir:config|zk://a|' "$1/conf/a.yaml"; }
bad_one_line() { echo '  - {name: b, source: "zk://a"}' >>"$1/conf/a.yaml"; }
bad_in_comment() { sed -i /every/d "$1/deploy/values.yaml"; }
bad_not_strict() { put "$1/deploy/kubernetes/overlays/production/a.yaml" <"$1/deploy/kubernetes/a.yaml"; }

guide_with() { printf '```sh\n%s\n```\n' "$2" | put "$1/deploy/docs/a.md"; }
bad_prompt() { guide_with "$1" '> routes:'; }
bad_background() { guide_with "$1" 'kvmirror run -c app.yaml &'; }
bad_hidden_output() { guide_with "$1" 'kvmirror cutover app >moved.txt'; }
bad_short_wait() { guide_with "$1" 'kvmirror cutover app --quiet 1s'; }
bad_new_password() { guide_with "$1" 'openssl rand -hex 16 >etcd.password'; }
