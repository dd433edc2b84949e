# A ghost is a write with an unknown outcome that may still land at the target,
# even after the agent that sent it was killed. Here it may take 10 seconds, so
# a route that needs less than a second has not waited for one.

define two_keys
target set write_timeout 10s
source put /k one; source put /other one; start; settle

# Kills the agent when the intent is saved and the write has been sent.
define crash_in_write FATE
target set fate $1; target set holds_writes 1
let writes = target.held_writes; until target.held_writes > $writes
expect state.intents > 0; crash
target set holds_writes 0; target set latency 2

define crash_with_ghost
crash_in_write later; expect target.has_late_writes = 1

define lose_answer FATE
target set fate $1; target set lost_write 1000
let lost = stores.unknown_$1; until stores.unknown_$1 > $lost
target set lost_write 0

define ghosts_land
until target.has_late_writes = 0

define soon KEY = VALUE
let since = now; until $1 $2 $3; expect now < $since+1s

== a put that is guarded by a version cannot bring a deleted key back
lab; two_keys; source put /k two; crash_with_ghost
source delete /k; start; soon /k = none
step 2000; settle; expect created:/k = 1

== a put that has landed cannot land again
lab; two_keys; source put /new one; crash_in_write done; expect /new = one
source delete /new; start; soon /new = none
settle; expect created:/new = 1

== a delete of a missing key waits for a ghost, and other keys do not
lab; two_keys; source put /new one; crash_with_ghost; expect /new = none
source delete /new; source put /other two; start; soon /other = two
source put /k two; soon /k = two
let last = source.index; expect saved < $last
settle; ghosts_land
let landed = now; until /new = none; expect now <= $landed+20s
settle; expect created:/new <= 1

== a route that starts over does not wait for an old ghost
lab; two_keys; source put /new one; lose_answer done
source put /new two; settle; expect state.intents > 0
jump 10s; reconcile; source delete /new; soon /new = none; settle

== a ghost is deleted although the source reports no deletes
lab relists; two_keys; source put /new one; crash_with_ghost
# The new watch never knows the key, since the ledger does not have it yet.
source delete /new; source put /other two; start; until /other = two
until /new = one; until /new = none; settle; expect created:/new = 1

== the ghost of a put that was retried is remembered across a crash
lab; two_keys; source put /new one; lose_answer later
settle; expect /new = one and target.has_late_writes = 1
crash; source delete /new; start; ghosts_land
until /new = none; settle; expect created:/new = 1

== the ghost of an expired key is deleted, although neither store had the key
lab leases; target set write_timeout 10s; source put /k one^; start; settle
crash; target end_lease; expect /k = none
start; crash_with_ghost; source delete /k
start; ghosts_land; until /k = none; settle; expect /k = none

define leased_keys
lab leases; target set write_timeout 10s; source put /k one^; start; settle

== a leased put waits for an unleased ghost, which would outlive the lease
leased_keys; source put /new one; lose_answer later; settle
source put /new two^; source put /k two^; soon /k = two^
until /new = two^; expect target.has_late_writes = 0

== it also waits after a crash
leased_keys; source put /new one; crash_with_ghost
source put /new two^; start
until /new = two^; expect target.has_late_writes = 0

== it also waits if the ghost's put was retried before the crash
leased_keys; source put /new one; lose_answer later; settle
crash; source put /new two^; start
until /new = two^; expect target.has_late_writes = 0

== it keeps its deadline if the key changes, and another key begins to wait
leased_keys; set target_max_value 8
source begin; source put /new1..2 one; source commit; lose_answer later; settle
source put /new1 two^; source put /k two^; soon /k = two^
source put /new1 much-too-long^; source put /k three^; soon /k = three^
let scans = stores.scans; source put /new2 two^; source put /k four^
soon /k = four^; wait 100; expect stores.scans = $scans
until quarantine = 1

== a leased put does not wait for a leased ghost
leased_keys; source put /new one^; lose_answer later; soon /new = one^
source put /new two^; soon /new = two^

== nor does it after a crash
leased_keys; source put /new one^; crash_with_ghost
source put /new two^; start; soon /new = two^

== the agent stops without waiting for a ghost, whose intent is saved
lab; two_keys; source put /new one; crash_with_ghost
source delete /new; source put /other two; start; soon /other = two
let asked = now; stop; expect now < $asked+1s

== the first put may still land after the second one has
lab; two_keys; source put /new one; crash_with_ghost
start; crash_in_write done; start; settle
source delete /new; settle; ghosts_land
until /new = none; settle; expect created:/new = 1

== an inferred delete that waits for a ghost counts towards max_delete
lab relists; two_keys; set max_delete 1
source put /new one; lose_answer later; settle
let open = state.intents; source delete /new; until state.intents > $open
expect /new != none
crash; source delete /k; start; until /new = none
step 2000; expect /k != none

== a delete whose answer was lost has its reason
lab; two_keys; expect why_deleted:/k = none
source delete /k; lose_answer done; expect /k = none
settle; expect why_deleted:/k = 'reported by the source'

== a delete that landed during a crash has its reason
lab; two_keys; expect why_deleted:/k = none
source delete /k; crash_in_write done; start; expect /k = none
settle; expect why_deleted:/k = 'reported by the source'

== a key that somebody else deleted first is not listed as deleted by the route
lab; two_keys; target delete /k; source delete /k
settle; expect why_deleted:/k = none

== a delete whose answer was lost keeps its reason when a change ends the wait
lab relists; two_keys; source delete /k; lose_answer later
source put /k one; ghosts_land; expect /k = none
source delete /k; settle; expect why_deleted:/k = 'absent at the source'

== a key that is deleted, put and deleted in one batch counts twice towards max_delete
lab relists; source put /third one; set max_delete 2; two_keys
source delete /k; lose_answer done; expect /k = none
source put /k two; lose_answer done; expect /k = two
source delete /k; until /k = none; settle
source delete /third; wait 1m; expect /third = one and held_keys = 1

== a put that replaces a client's value is not taken for the ghost before it
lab; two_keys; source put /new one; lose_answer later
target put /new theirs; crash_in_write done
expect /new = one and target.has_late_writes = 1
source delete /new; start; ghosts_land
wait 1m; expect /new = none and created:/new = 1

== a put waits for a ghost whose version a restored target gives out again
lab; target set czxid 1; two_keys; let backup = target.index
source put /k two; settle; target rewind $backup
source put /k three; crash_with_ghost
source put /k four; start; ghosts_land; expect /k != three
settle; expect /k = four

== a deferred key does not stay if the source deletes it before its first listing
lab relists_leases; two_keys; source put /new one; crash_in_write never
source put /new two^; start; until log:'keys are deferred' = 1; source delete /new
source put /other two; wait 20s; expect /new = none and log:'did not report' = 0

== a released delete that waits for a ghost is not retried after a restart
lab relists; set max_delete 0; two_keys
source put /new one; lose_answer later; settle
source delete /new; until phase = HELD
ctl release; until log:'keys are deferred' = 1; crash
start; until /new = none; expect log:'applying the held deletes' = 0

== a held delete that is allowed while its key waits for a ghost is applied later
lab relists; set max_delete 0; two_keys; source delete /k; until phase = HELD
source put /k two; crash_in_write never; source delete /k
start; wait 1m; expect /k = one and held_keys = 1
crash; set max_delete 1; start; wait 1m; expect /k = none and held_keys = 0

== a skipped key that loses its lease arrives with the rest of its transaction
set leases skip; two_keys; source put /k two^; lose_answer done
source begin; source put /k three; source put /other three; source commit
until /k = three; expect /other = three

== a key that is too large at recovery, and gone before the scan, is not listed
vary steps 0..40
lab; target set write_timeout 10s; source put /k one; start; crash_in_write done
source put /k a_value_that_is_too_long_for_the_target; target delete /k; start
until log:'checking unconfirmed' = 1; step $steps; source delete /k
wait 1m; expect quarantine = 0 and /k = none

== if that key stays, the scan lists it
lab; source put /k one; start; crash_in_write done
source put /k a_value_that_is_too_long_for_the_target; start; wait 1m
expect log:'checking unconfirmed' = 1 and quarantine = 1 and /k = one

== without a scan, it is listed too
lab; two_keys; source put /k two; crash_in_write done
source put /k a_value_that_is_too_long_for_the_target; start; wait 1m
expect log:'checking unconfirmed' = 1 and quarantine = 1 and /k = two

== the intent of a ghost hides no edit while the route is idle
lab; two_keys; source put /new one; lose_answer done; settle
target put /new theirs; wait 3m
expect /new = theirs and health = needs_person

== a foreign key's delete counts although its answer is lost
lab relists; set delete all; set max_delete 3; target put /theirs0..1 1
source put /k one; target set fate done; target set lost_write 1000
start; until count:/theirs = 0; target set lost_write 0; settle
target put /theirs2..3 1; reconcile
wait 5s; expect count:/theirs = 2 and phase = HELD
