# A source that does not report deletes, so that they are inferred from lists.

define two_keys
set relists 1; source put /a 1; source put /b 2

define mirror_a_queue
two_keys; source set runs 1; set max_delete default
source put /q/a00..59 1; start; settle

define turn_over OLD NEW
source delete $1; source put $2 1

== a single pass ends although the watch is silent
two_keys; source set silent 1; set one_shot 1; start; settle
let last = source.index; expect /a = 1 and end_index = $last and saved = $last

== a delete that is saved as applied has reached the target
two_keys; start; settle
target put /b theirs; source delete /b; until stores.guards_failed > 0
# While the route reads the key, it comes and goes, unseen by the watch.
vary early 0..9; step $early; source put /b 3
vary late 0..3; step $late; source delete /b
let gone = source.index; source put /a 3
until saved >= $gone; expect /b = none

== keys that vanish within one run of the server were deleted
mirror_a_queue; stop; turn_over /q/a00..59 /q/b00..59
start; settle; expect reconciled = 0 and /q/a00 = none
source disconnect; turn_over /q/b00..59 /q/c00..59
settle; expect reconciled = 0 and /q/b00 = none and /q/c00 = 1

== another run of the server proves nothing
mirror_a_queue; stop; let backup = source.index; source rewind $backup
turn_over /q/a00..59 /q/b00..59
start; until phase = HELD; expect /q/a00 = 1
# The first keys were gone before this run, so it does not prove their deletes.
stop; turn_over /q/b00..59 /q/c00..59
start; until phase = HELD and /q/b59 = none
expect reconciled = 0 and /q/a00 = 1

define refill_and_rewrite_after TIME
source put /a 1; source put /b 2; wait 1m; settle; jump $1; wait 1m
source set is_rewritten 1; source put /a old; wait 1m

== for a day after a refill, a rewritten tree is a restored snapshot
two_keys; start; settle; source replace
refill_and_rewrite_after 1430m; expect phase = HELD and /a = 1

== later it is a change
two_keys; start; settle; source replace
refill_and_rewrite_after 1440m; expect phase = FOLLOWING and /a = old

== an emptied prefix does not start that day
two_keys; set max_delete default; start; settle
source delete /a; source delete /b; until phase = HELD
refill_and_rewrite_after 1m; expect phase = FOLLOWING and /a = old

== a tree that is rewritten all the time ends that day
two_keys; set rollback follow; start; settle; source replace
refill_and_rewrite_after 1m
expect counters.reconciles = 3
source put /a 2; wait 1m; source put /a 3; wait 1m; source put /a 4; wait 1m
expect counters.reconciles = 5 and /a = 4
