# shellcheck shell=bash
# file.sh: the part `file` of run.sh. It loads a Consul export into an SQLite
# file. The values have 99 bytes.

# file_export N: prints an export of N keys, laid out as Consul does it.
file_export() {
	awk -v n="$1" 'BEGIN {
		print "["
		for (i = 1; i <= n; i++) {
			printf "\t{\n\t\t\"key\": \"app/d%04d/key-%03d\",\n", i / 1000, i % 1000
			printf "\t\t\"flags\": 0,\n\t\t\"value\": \"%0132d\"\n\t}%s\n", i, i < n ? "," : ""
		}
		print "]"
	}'
}

part_file() {
	local n before='' what now was ratio

	for n in ${FILE_KEYS:-100000 1000000}; do
		mkdir "$T/file"
		file_export "$n" >"$T/file/export.json"
		row "export of $n keys, MiB" "$(calc "$(stat -c %s "$T/file/export.json") / 1048576")" '' '' '' ''
		for what in copy unchanged; do
			grow_time "file$n-$what" sync --quiet "file:$T/file/export.json?quiet=0" \
				"sqlite:$T/file/copy" --state "$T/file/state"
			row "export of $n keys, $what, s" "$(median "$T/file$n-$what.n")" '' '' '' ''
			row "  memory, MiB" "$(median "$T/file$n-$what-memory.n")" '' '' '' ''
			[ -n "$before" ] || continue
			now=$(median "$T/file$n-$what-cpu.n")
			was=$(median "$T/file$before-$what-cpu.n")
			ratio=$(calc "$now / $was * $before / $n")
			row "  processor time, s; ratio for one key" "$now" "$was" "$ratio" \
				'< 1.5' "$ratio < 1.5"
		done
		rm -rf "$T/file"
		before=$n
	done
}
