# shellcheck shell=bash
# People copy examples.
# The manual's blocks have nothing that serves only a test, and replace no secret.
EXAMPLES=$(dirname "${BASH_SOURCE[0]}")/examples.py

check() {
	command -v python3 >/dev/null || { echo "SKIP: gate examples: no python3"; return 77; }
	python3 "$EXAMPLES" "$1"
}

guide_with() { printf '```sh\n%s\n```\n' "$2" | put "$1/deploy/docs/a.md"; }
good() { guide_with "$1" 'kvmirror cutover app'; }
bad_prompt() { guide_with "$1" '> routes:'; }
bad_background() { guide_with "$1" 'kvmirror run -c app.yaml &'; }
bad_hidden_output() { guide_with "$1" 'kvmirror cutover app >moved.txt'; }
bad_short_wait() { guide_with "$1" 'kvmirror cutover app --quiet 1s'; }
bad_new_password() { guide_with "$1" 'openssl rand -hex 16 >etcd.password'; }
