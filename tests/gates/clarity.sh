# shellcheck shell=bash
# No statement of the product nests ?:, or mixes && and || in five or more terms.
CLARITY=$(dirname "${BASH_SOURCE[0]}")/clarity.py

check() {
	command -v python3 >/dev/null || { echo "SKIP: gate clarity: no python3"; return 77; }
	python3 "$CLARITY" "$1"
}

good() {
	put "$1/agent/plain.c" <<'C'
/* a ? b : c ? d : e */
// a && b && c && d || e
int f(void)
{
	g("\" a ? b : c ? d : e", a ? '?' : '"');
	g(a ? b : c, d ? e : f);
	x = (a ? b : c) + y[d ? e : f];
	for (i = 0; (a && b) || (c && d); i += a ? 1 : 2) {
		x = a && b && c && d && e;
	}
	return a || b || c || d || e;
}
C
	put "$1/tests/dense.c" <<<'int x = a ? b : c ? d : e;'
}
bad_chain() { put "$1/agent/cli/x.c" <<<'int x = a ? b : c ? d : e;'; }
bad_first_branch() { put "$1/store/x.c" <<<'int x = a ? (b ? c : d) : e;'; }
bad_argument() { put "$1/state/x.c" <<<'int x = a ? g(b) : g(c, d ? e : f);'; }
bad_macro() { put "$1/conf/x.h" <<<'#define X (a ? b : c ? d : e)'; }
bad_five_terms() { put "$1/store/x.c" <<<'int x = a && b && c && (d || e);'; }
bad_two_lines() { put "$1/conf/x.c" <<<$'int x = a || b || /* ; */\nc || (d && e);'; }
bad_after_url() { put "$1/agent/x.c" <<<'char *x = a ? "zk://" : b ? c : d;'; }
