#!/bin/sh
# make-man.sh SOURCE_FOLDER OUT_FOLDER VERSION: builds kvmirror.1 and kvmirror.yaml.5
# from the Markdown files beside it and from sections of the manual in deploy/docs/reference.
set -eu

docs=$1/deploy/docs/reference
awk=$1/deploy/man/page.awk
out=$2

# part PAGE SECTIONS: the sections are headings of the page, separated by '|'.
part() { awk -v sections="$2" -f "$awk" "$docs/$1"; }

{
	printf '.TH KVMIRROR 1 "" "kvmirror %s" "User Commands"\n' "$3"
	cat <<'MAN'
.SH NAME
kvmirror \- keeps copies of key\-value stores up to date
.SH SYNOPSIS
.B kvmirror
.I COMMAND
[\fIARGUMENT\fR ...] [\fIOPTION\fR ...]
.SH DESCRIPTION
kvmirror copies keys from one key\-value store to another and keeps the copy up to
date. It works between etcd, ZooKeeper, Consul, SQLite files and folders, in any direction.
It also loads exports, and YAML, JSON, properties and .env files.
MAN
	part ../../man/kvmirror.md 'Example'
	part commands.md 'Commands'
	part ../../man/kvmirror.md 'Commands and their options'
	part commands.md 'Exit codes'
	part ../../man/kvmirror.md 'Negative results'
	part commands.md 'Signals'
	part cutover.md 'Cutover'
	part settings.md 'Durations|Logging'
	cat <<'MAN'
.SH SEE ALSO
.BR kvmirror.yaml (5)
.PP
The manual is in share/doc/kvmirror, below /usr or in the archive.
Start with deploy/docs/README.md.
MAN
} >"$out/kvmirror.1"
{
	printf '.TH KVMIRROR.YAML 5 "" "kvmirror %s" "File Formats"\n' "$3"
	cat <<'MAN'
.SH NAME
kvmirror.yaml \- the configuration file of kvmirror run
MAN
	part settings.md 'The configuration file|Example|Settings of a route|Durations'
	part http-api.md 'admin and health'
	part security.md 'Listeners'
	part ../../man/kvmirror.yaml.md 'Syntax and limits|Effects of settings'
	cat <<'MAN'
.SH SEE ALSO
.BR kvmirror (1)
MAN
} >"$out/kvmirror.yaml.5"
