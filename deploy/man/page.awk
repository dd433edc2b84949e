# page.awk: sections of a page of the manual as a man page.
#
#   awk -v sections='Settings of a route|Durations' -f page.awk deploy/docs/settings.md
#
# A section is taken with those below it. Tables become lists: the first cell is
# the term; the others explain it, with the heading of their column where there are
# several.
function inline(s,    out) {
	gsub(/\\\|/, "|", s)
	gsub(/\\/, "\\e", s)
	while (match(s, /\[[^][]+\]\([^)]*\)/)) {
		out = substr(s, RSTART + 1, RLENGTH - 1)
		sub(/\]\(.*/, "", out)
		s = substr(s, 1, RSTART - 1) out substr(s, RSTART + RLENGTH)
	}
	while (match(s, /`[^`]+`/))
		s = substr(s, 1, RSTART - 1) "\\fB" substr(s, RSTART + 1, RLENGTH - 2) \
			"\\fR" substr(s, RSTART + RLENGTH)
	while (match(s, /\*\*[^*]+\*\*/))
		s = substr(s, 1, RSTART - 1) "\\fB" substr(s, RSTART + 2, RLENGTH - 4) \
			"\\fR" substr(s, RSTART + RLENGTH)
	gsub(/-/, "\\-", s)
	return s
}
function text(s) { print (s ~ /^[.']/ ? "\\&" : "") s }
function table_row(    cells, n, i, what) {
	sub(/^\| */, "")
	sub(/ *\|$/, "")
	gsub(/\\\|/, "\001")
	n = split($0, cells, / *\| */)
	if (in_table == 1) {
		for (i = 1; i <= n; i++)
			heads[i] = cells[i]
		in_table = 2
		return
	}
	if (cells[1] ~ /^-+$/)
		return
	print ".TP"
	for (i = 1; i <= n; i++) {
		gsub(/\001/, "|", cells[i])
		what = inline(cells[i])
		if (i > 1 && i < n && heads[i] != "")
			what = "\\fI" heads[i] "\\fR: " what "."
		text(what)
	}
}
/^```/ && on {
	code = !code
	print code ? ".PP\n.nf\n.RS 4" : ".RE\n.fi"
	next
}
code { if (on) { gsub(/\\/, "\\e"); text($0) } next }
/^#+ / {
	level = index($0, " ") - 1
	title = substr($0, level + 2)
	if (!on || level <= top) {
		on = ("|" sections "|") ~ ("[|]" title "[|]")
		top = level
	}
	if (on) {
		print (level == top ? ".SH " toupper(title) : ".SS " title)
		first = 1
	}
	in_table = 0
	next
}
!on { next }
/^\|/ { if (!in_table) in_table = 1; table_row(); next }
{ in_table = 0 }
/^$/ { gap = 1; next }
/^- / { print ".IP \\(bu 2"; text(inline(substr($0, 3))); gap = 0; next }
{
	if (gap && !first)
		print ".PP"
	gap = first = 0
	sub(/^ +/, "")
	text(inline($0))
}
