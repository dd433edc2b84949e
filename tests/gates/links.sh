# shellcheck shell=bash
# links: every link between pages of the manual leads somewhere: the file is
# there, and so is the heading behind a '#'. Each page can be reached from README.md.
# The manual stands alone, and a source folder has no page but its README.
# The pages that messages, comments, the chart and the packages name exist, too.

pages() { (cd "$1" && find . -name '*.md' -not -path './build*' | sed 's|^\./||' | sort); }

# What stands outside of code.
prose() { awk '/^ *```/ { code = !code; next } !code' "$1" | sed 's/`[^`]*`//g'; }

# The targets of a page's links, one a line.
links() { prose "$1" | grep -oE '\]\([^) ]+\)' | sed 's/^](//; s/)$//'; }

# The names by which a page's headings are linked to.
anchors() {
	awk '/^ *```/ { code = !code; next } !code && /^#+ /' "$1" |
		sed -E 's/^#+ +//; s/`//g; s/\[([^]]*)\]\([^)]*\)/\1/g' |
		tr '[:upper:]' '[:lower:]' | sed -E 's/[^a-z0-9 _-]//g; s/ /-/g'
}

# Prints "FILE:PAGE" for each path of a page that a shipped file has.
named_pages() {
	(cd "$1" && grep -rsoIE '(deploy/docs|reference)/[a-z/-]+\.md' agent conf deploy state store CMakeLists.txt) |
		sed 's|:reference/|:deploy/docs/reference/|'
}

check() {
	local root=$1 page link file anchor bad=0 reached=README.md
	local -A anchors_of=()

	while read -r page; do
		while read -r link; do
			case $link in
			*://* | mailto:*) continue ;;
			esac
			file=${link%%#*}
			anchor=
			[[ $link != *#* ]] || anchor=${link#*#}
			if [ -z "$file" ]; then
				file=$page
			else
				file=$(realpath -m --relative-to="$root" "$root/$page/../$file")
			fi
			if [[ -n $anchor && -f $root/$file && -z ${anchors_of[$file]:-} ]]; then
				anchors_of[$file]=" $(anchors "$root/$file" | tr '\n' ' ')"
			fi
			if [ ! -e "$root/$file" ]; then
				echo "$page: $link: no such file"
				bad=1
			elif [[ $page = deploy/* && $file != deploy/* ]]; then
				echo "$page: $link: the manual must not link into the source"
				bad=1
			elif [[ -n $anchor && ${anchors_of[$file]:-} != *" $anchor "* ]]; then
				echo "$page: $link: no such heading"
				bad=1
			fi
			reached+=$'\n'$file
		done < <(links "$root/$page")
	done < <(pages "$root")
	while read -r page; do
		case /$page in
		*/README.md | /deploy/docs/* | /deploy/man/* | /.github/* | /store/writing-a-backend.md) ;;
		*)
			echo "$page: move this into the manual, or into the folder's README.md"
			bad=1
			;;
		esac
		grep -qxF -- "$page" <<<"$reached" || {
			echo "$page: no page links to it"
			bad=1
		}
	done < <(pages "$root")
	while IFS=: read -r file page; do
		[ -f "$root/$page" ] || {
			echo "$file: $page: no such page"
			bad=1
		}
	done < <(named_pages "$root")
	return "$bad"
}

good() {
	put "$1/README.md" <<<'# A
See [b](store/README.md#the-second-part) and `[not](this.md)`.'
	put "$1/store/README.md" <<<'# B
## The `second` part
Back to [a](../README.md#a), or [further down](#the-second-part).'
}

bad_file() { sed -i 's/README.md/c.md/' "$1/README.md"; }
bad_heading() { sed -i 's/second-part)/third-part)/' "$1/store/README.md"; }
bad_orphan() { put "$1/agent/README.md" <<<'# Nobody links here'; }
bad_second_page() { put "$1/store/more.md" <<<'[It links to itself](more.md)'; }
bad_link_into_source() { put "$1/deploy/docs/a.md" <<<'[a](a.md), [b](../../store/README.md)'; }
bad_message() { put "$1/agent/a.c" <<<'puts("see reference/gone.md");'; }
