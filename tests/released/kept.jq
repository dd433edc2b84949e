# kept.jq: what of released answers is no longer so, a line each.
#
#   jq -nr --slurpfile old FILE --slurpfile new FILE -f kept.jq
#
# Both files hold objects {case, line}. A line must say all that it said, of the
# same type and value; it may say more. Texts for people, times and how much was
# read may be others: there the type counts. So it does for
# the indexes of what these commands wrote, as no version promises how many
# revisions a write makes.
def is_free:
  IN("reason", "held", "error", "explanation", "help", "time_ms",
    "updated_ms", "now_ms", "lag_ms", "scanned", "text", "last_write", "file_ms",
    "summary", "warnings");

# upgrading.md explains these: the copy of a missing key goes to the log of deleted
# values, and does not count as a saved value.
def has_changed:
  IN("plan.would_save", "sync.replaced.values", "sync.replaced.files",
    "sync.replaced.bring_back");

def is_written: IN("put", "put-there", "sync", "sync-text", "watch", "watch-text");
def without_index:
  if type == "string" then sub("^(?<a>index )?[0-9]+"; "\(.a // "")0")
  else with_entries(select(.key | IN("index", "version")).value |=
    if type == "number" then 0 else . end)
  end;

# A file of saved values has the time or the day in its name.
def without_time: gsub("[0-9T.]+Z?-replaced"; "TIME-replaced");

def is_named: type == "array" and all(type == "object" and has("name"));
def is_list: type == "array" and all(type != "object" and type != "array");

def lost($old; $new; $at):
  if ($old | type) != ($new | type) then
    "\($at): was \($old | tojson), is \($new | tojson)"
  elif ($old | type) == "object" then
    ($old | keys[]) as $k
    | if ($new | has($k) | not) then "\($at).\($k): is gone"
      elif (($k | is_free) or ("\($at).\($k)" | has_changed or endswith(".health.since_ms")))
        and ($old[$k] | type) == ($new[$k] | type) then empty
      else lost($old[$k]; $new[$k]; "\($at).\($k)")
      end
  elif ($old | is_named) and ($new | is_named) then
    $old[] as $o
    | [$new[] | select(.name == $o.name)]
    | if length == 0 then "\($at): \($o.name) is gone"
      else lost($o; .[0]; "\($at).\($o.name)")
      end
  elif ($old | is_list) then
    ($old - $new)[] | "\($at): \(.) is gone"
  elif ($old | type) == "array" and ($old | length) == ($new | length) then
    range($old | length) | lost($old[.]; $new[.]; "\($at).\(.)")
  # "this|that": what an option takes
  elif ($old | type) == "string" and ($old | contains("|")) then
    (($old | split("|")) - ($new | split("|")))[] | "\($at): \(.) is gone"
  elif $old != $new then
    "\($at): was \($old | tojson), is \($new | tojson)"
  else empty
  end;

def lines($answers; $case):
  [$answers[] | select(.case == $case).line
   | walk(if type == "string" then without_time else . end)
   | if $case | is_written then without_index else . end];

($old | map(.case) | unique[]) as $case
| lines($old; $case) as $was
# A later version may have more backends.
| (lines($new; $case)
   | map(select($case != "backends" or IN(.name; $was[].name)))) as $is
| if ($was | length) != ($is | length) then
    "\($case): had \($was | length) lines, has \($is | length)"
  else
    range($was | length) | lost($was[.]; $is[.]; $case)
  end
