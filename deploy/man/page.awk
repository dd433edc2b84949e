# page.awk: converts sections of a Markdown page to man macros.
#
#   awk -v sections='Settings of a route|Durations' -f page.awk deploy/docs/reference/settings.md
#
# A section includes its subsections. A table becomes a list: the first cell is the
# term, the last cell is its description, and the cells between them are labelled
# with their column's heading. It is an error if the page lacks one of the sections.

# Replaces `, ** and * with changes of font. A span may continue on the next line, and
# asterisks inside code are text.
function fonts(s,    out, mark) {
	while (match(s, in_span ? "`" : "`|[*][*]?")) {
		mark = substr(s, RSTART, RLENGTH)
		if (mark == "`")
			in_span = !in_span
		else if (mark == "**")
			bold = !bold
		else
			italic = !italic
		out = out substr(s, 1, RSTART - 1) font()
		s = substr(s, RSTART + RLENGTH)
	}
	return out s
}
function font() {
	if (in_span || bold)
		return "\\fB"
	return italic ? "\\fI" : "\\fR"
}
function inline(s,    out) {
	gsub(/\\\|/, "|", s)
	gsub(/\\/, "\\e", s)
	while (match(s, /\[[^][]+\]\([^)]*\)/)) {
		out = substr(s, RSTART + 1, RLENGTH - 1)
		sub(/\]\(.*/, "", out)
		s = substr(s, 1, RSTART - 1) out substr(s, RSTART + RLENGTH)
	}
	s = fonts(s)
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
/^```/ {
	code = !code
	if (on)
		print code ? ".PP\n.nf\n.RS 4" : ".RE\n.fi"
	first = 0
	next
}
code { if (on) { gsub(/\\/, "\\e"); gsub(/-/, "\\-"); text($0) } next }
/^#+ / {
	level = index($0, " ") - 1
	title = substr($0, level + 2)
	gsub(/`/, "", title)
	if (!on || level <= top) {
		on = index("|" sections "|", "|" title "|") > 0
		found[title] = 1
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
/^\|/ { if (!in_table) in_table = 1; table_row(); first = 0; next }
{ in_table = 0 }
/^$/ && (in_span || bold || italic) {
	print FILENAME ":" FNR ": the paragraph above has an unmatched ` or *" >"/dev/stderr"
	exit 1
}
/^$/ { gap = 1; next }
/^[0-9]+\. / { print ".IP " $1 " 4"; text(inline(substr($0, length($1) + 2))); gap = first = 0; next }
/^- / { print ".IP \\(bu 2"; text(inline(substr($0, 3))); gap = first = 0; next }
{
	if (gap && !first)
		print ".PP"
	gap = first = 0
	sub(/^ +/, "")
	text(inline($0))
}
END {
	for (i = split(sections, wanted, "|"); i > 0; i--)
		if (!(wanted[i] in found)) {
			print FILENAME ": no section \"" wanted[i] "\"" >"/dev/stderr"
			exit 1
		}
}
