# The commands pause, resume, reconcile and cancel.

define does_not_copy KEY
let before = target.index; source put $1 later; step 2000
expect phase = PAUSED and paused = 1
expect target.index = $before and $1 = none

== a paused route writes nothing, and resumes where it stopped
vary relists 0..1; set relists $relists
source put /a 1; start; settle
source put /b 1; ctl pause; expect phase = PAUSED; does_not_copy /c
ctl pause  # twice is no error
set reconciled 0; ctl resume; settle; expect /b = 1 and /c = later
source delete /a; settle; expect /a = none and reconciled = 0 and paused = 0
ctl resume

== a pause survives a restart, and so does its end
start; settle; ctl pause
expect paused_since_ms > 0; let since = paused_since_ms
stop; start; does_not_copy /a
expect paused_since_ms = $since and reconciled = 0
ctl resume; settle; expect /a = later and reconciled = 0
stop; start; settle

== a pause may come at any moment, even just after the watch was lost
vary relists 0..1; set relists $relists; start; settle
source put /k0 1; step 1; source put /k1..8 1; step 1
source put /k9..16 1; step 1; source put /k17..24 1; step 1
source put /k25..32 1; step 1; source put /k33..39 1
source disconnect; vary steps 0..59; step $steps
ctl pause; does_not_copy /a
ctl resume; settle; expect /k39 = 1 and counters.reconciles = 1

== a pause waits for a slow write
set hurry 0; start; settle
target set holds_writes 1; source put /a 1; until target.held_writes > 0
try pause; expect answer = KV_TIMED_OUT and paused = 1
target set holds_writes 0; target disconnect
ctl pause; does_not_copy /b

== a pause outlasts a write that got no answer
set hurry 0; start; settle
target set fate later; target set lost_write 1000
source put /a 1; until counters.unknown > 0
target set lost_write 0; expect target.has_late_writes = 1
ctl pause; expect target.has_late_writes = 0; does_not_copy /b

== a single pass of a paused route writes nothing, and says why
start; settle; ctl pause; stop
source put /a 1; set one_shot 1; start; until phase = DONE
expect held != none and /a = none

== a reconcile that is requested twice runs once
source put /k000..199 1; start; settle; expect command = none
target put /k001 theirs
ctl reconcile; expect command = reconcile; until phase = RECONCILING
ctl reconcile
try cancel
expect answer = KV_REFUSED and answer.text contains 'cannot be canceled'
# A pause interrupts it, and a restart does not forget it.
ctl pause; expect /k001 = theirs
stop; start; ctl resume; expect command = reconcile
settle; expect /k001 = 1 and command = none and counters.reconciles = 2
ctl cancel  # nothing to cancel is no error

== a reconcile that has not begun can be canceled
source put /k000..009 1; start; settle
ctl pause; ctl reconcile; expect command = reconcile; does_not_copy /a
ctl cancel; expect command = none
ctl resume; settle; expect counters.reconciles = 1

define step_without KEY
expect $1 = none; step 1

== a pause ends by the wall clock, even while no agent runs
start; settle; let from = wall
try pause $from; expect answer = KV_BAD_ARGUMENT; settle
ctl pause $from+1m
expect paused_until_ms >= $from+1m and paused_until_ms <= $from+1m
source put /a 1; while wall < $from+1m step_without /a
settle; expect /a = 1
# A longer pause replaces a shorter one.
let from = wall; ctl pause $from+1m; ctl pause $from+1m+1000000s
jump 2m; does_not_copy /b
stop; jump 1000000s; start; settle; expect /b = later and reconciled = 0
