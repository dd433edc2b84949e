# After a write without an answer, the target still goes only through states
# that the source had. Each release adds a key, and points /current at it.

define release N
source begin; source put /release/$1 data; source put /current $1; source commit

define mirror
lab; target set write_timeout 10s; release 10; start; settle

define later_releases
release 12; release 13; release 14; release 15; release 16; release 17
release 18; release 19; release 20; release 21; release 22; release 23

define crash_in_write FATE
target set fate $1; target set holds_writes 1
let writes = target.held_writes; until target.held_writes > $writes
expect state.intents > 0; crash
target set holds_writes 0; target set latency 2

define arrives_in_order
let since = now; until /current = 23; expect count:/release/ = 14
expect now < $since+2s
settle; expect counters.splits = 0 and counters.conflicts = 0

define kill FATE
mirror; release 11; crash_in_write $1; later_releases; start; arrives_in_order

== the agent is killed during a write that is done
kill done

== the agent is killed during a write that is lost
kill never

== the agent is killed during a write that lands late
kill later

== a key that is gone by the start still appears with its transaction
mirror; release 11; crash_in_write never; later_releases
source delete /release/11; start; until /current != 10; expect /release/11 = data
until /release/11 = none; settle; expect /current = 23

== the agent is killed again before the replay has passed the open write
mirror; release 11; crash_in_write never; later_releases; start
crash_in_write done; start; arrives_in_order

define lose_answer FATE
mirror; target set fate $1; target set lost_write 1000; release 11
let lost = stores.unknown_$1; until stores.unknown_$1 > $lost
target set lost_write 0; later_releases; until /current = 23
expect count:/release/ = 14

== only the answer is lost
lose_answer done

== only the write is lost
lose_answer never

== a client's value is still a conflict
mirror; release 11; crash_in_write done; target put /current theirs
later_releases; start; settle; expect /current = 23 and counters.conflicts = 1

== a source that has lost the change of the open write went back
mirror; let backup = source.index
release 11; release 12; release 13; crash_in_write done
source restore $backup; set rollback follow; start; wait 1m; expect /current = 10
source put /other 1; until /other = 1

define job_moves FAULT
lab; target set write_timeout 10s; source put /todo 1; start; settle
source begin; source put /doing 1; source delete /todo; source commit
$1; until /doing = 1
source begin; source put /done 1; source delete /doing; source commit
source put /after 1; until /done = 1; expect /doing = none
until /after = 1; settle; expect counters.splits = 0

define restart
crash_in_write never; start

== a delete that waits for the killed agent's put keeps its transaction and the order
job_moves restart

== the agent stops without waiting for that put
mirror; source put /job 1; restart; until /job = 1; source delete /job
until log:'changes wait' = 1; let asked = now; stop; expect now < $asked+1s

== an older value does not follow a leased put that was done, and has expired
lab leases; target set write_timeout 10s; source put /a 1; start; settle
ctl pause; source put /k 1^; source put /a 2; source put /k 2^; ctl resume
crash_in_write done; expect /k = 2^; target end_lease; target set max_ops 1
start; until /k != none; expect /k = 2^
