# What a route logs and does when something odd happens.

define reconcile_fully
reconcile; step 10; settle

== a source that proves nothing is doubted, not called a different store
lab; source put /k one; start; settle; crash
source put /k two; source put /k three; source compact
start; settle
expect log:'nothing at the source proves' = 1 and log:'a different store' = 0

== an impossible answer ends the pass, and another one follows
lab; source put /a one; source put /b one; source put /c one
source set shuffle 1; start
until phase = FAILED; expect error = KV_BROKEN
step 300; expect /a = none and log:'was not understood' > 0
source set shuffle 0; settle; expect /c = one

define change_and_undo
source put /k39 two; source put /k39 one

== a scan goes on after a page was compacted away and its retry was refused
lab; source put /k00..98 one; source set latency 20
start; until stores.scans >= 6
repeat 20 change_and_undo; source compact; until stores.pages_lost > 0
source set refused 1000; until stores.refused > 0
source set refused 0; settle; expect /k39 = one

== the target keeps a key that becomes unreadable during the scan
lab; source put /k00..98 one; start; settle
reconcile; until phase = RECONCILING
let scans = stores.scans; until stores.scans >= $scans+4
source begin; source put /k39 two; source deny /k39; source commit
expect phase = RECONCILING
settle; expect /k39 = one and quarantine = 1

== conflicts that hold the route are counted once, however often it retries
lab; set conflict stop; source put /a one; source put /b one; start; settle
target put /a theirs; target put /b theirs
source begin; source put /a two; source put /b two; source commit
until held != none; step 3000
expect log:'starting over' > 2 and counters.conflicts <= 2
target put /a two; target put /b two; settle

== a quarantined key is logged once
lab; source put /a 'much more than the target can ever take'; source put /b one
start; settle; repeat 3 reconcile_fully
expect quarantine = 1 and log:'msg="quarantined"' = 1

== a quarantined key is tried again after an hour
lab; source put /a 'much more than the target can ever take'
start; settle; expect quarantine = 1
set target_max_value 64; wait 61m; settle
expect /a != none and quarantine = 0

== drift: keep does not hold back a value that the target has never had
set drift keep; source put /k 1; start; settle
set target_max_value 4; source put /k too-long; settle; expect quarantine = 1
target put /k own; set target_max_value 64
reconcile; wait 1m; expect /k = too-long
