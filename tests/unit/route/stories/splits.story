# A transaction that does not arrive in one write is counted, and no other is.

define mirror
source put /a 1; source put /b 1; start; settle

define both A B
source begin; source put /a $1; source put /b $2; source commit

== a whole transaction is not counted
mirror; both 2 2; settle; let version = version:/a
expect version:/b = $version and counters.splits = 0

== a key in quarantine stays behind
mirror; set target_max_value 4; both 'too large' 2; settle
expect /a = 1 and /b = 2 and counters.splits = 1

== the same changes split nothing if each is a transaction of its own
mirror; set target_max_value 4
source put /a 'too large'; source put /b 2; settle
expect /a = 1 and /b = 2 and counters.splits = 0

== a conflict is counted once
mirror; target put /a edit; both 2 2; settle
expect /a = 2 and /b = 2 and counters.splits = 1

== a key that the target has won stays behind each time
set conflict target-wins; mirror; target put /a edit; source put /a 2; settle
both 3 3; settle; both 4 4; settle
expect /a = edit and /b = 4 and counters.splits = 2

== so does a contested key
mirror; target contest /a; source put /a 2; until quarantine = 1
both 3 3; until /b = 3; wait 1s; expect counters.splits = 1

define begin_conflict
mirror; target put /a edit; source put /a 2; until state.intents = 1

== the read after a conflict takes a key out of a later transaction
begin_conflict; both 3 3
until /a = 3; expect /b = 1
settle; expect /b = 3 and counters.splits = 1

== that read splits nothing if the later change has no other key
begin_conflict; source put /a 3; source put /b 3
settle; expect /a = 3 and /b = 3 and counters.splits = 0

== a lost answer splits nothing
mirror; target set fate done; target set lost_write 1000; both 2 2
until /a = 2; target set lost_write 0; settle
expect /b = 2 and counters.unknown = 1 and counters.splits = 0

== a target without transactions splits each one
target set atomic 0; mirror; source put /a 2; settle; expect counters.splits = 0
both 3 3; settle; expect counters.splits = 1
