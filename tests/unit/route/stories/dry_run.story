# A dry run lists both stores, and reads the keys that the source lacks by name.

define start_dry_run
source put /a 1; source put /k00..19 1; start; settle; stop
source put /a 2; source delete /k00..19
set one_shot 1; set dry_run 1; start

== a dry run reports all differences, within the steps that the next story tries
start_dry_run; step 59; expect planned = 21 and /a = 1 and count:/k = 20

== a dry run that is stopped at any moment ends, and reports no further keys
start_dry_run; vary steps 0..59; step $steps
let before = planned; stop; expect planned = $before
