#!/bin/sh
# make-man.sh SOURCE_FOLDER OUT_FOLDER VERSION: kvmirror.1 and kvmirror.yaml.5, from
# the manual's page of commands and settings.
set -eu

page=$1/deploy/docs/settings.md
out=$2

# part SECTIONS: with '|' between them.
part() { awk -v sections="$1" -f "$awk" "$page"; }
awk=$1/deploy/man/page.awk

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
date. It works between etcd, ZooKeeper, Consul and SQLite files, in any direction.
MAN
	part 'Commands|Exit codes|Signals|Durations'
	cat <<'MAN'
.SH SEE ALSO
.BR kvmirror.yaml (5)
MAN
} >"$out/kvmirror.1"
{
	printf '.TH KVMIRROR.YAML 5 "" "kvmirror %s" "File Formats"\n' "$3"
	cat <<'MAN'
.SH NAME
kvmirror.yaml \- the routes of kvmirror run
MAN
	part 'The configuration file|Settings of a route|Durations'
	cat <<'MAN'
.SH SEE ALSO
.BR kvmirror (1)
MAN
} >"$out/kvmirror.yaml.5"
