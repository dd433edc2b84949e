# A target that limits the names on the route's lease, as ZooKeeper does. Each of
# the keys /l10 to /l99 takes 8 bytes.

define room_for BYTES
set leases keep; target set session_limit $1

define restart_with BYTES
stop; target set session_limit $1; start; wait 5s

== leased keys beyond the limit wait, and all others go on
room_for 80; source put /l10..24 1^; start; wait 5s
expect count:/l = 10 and quarantine = 5
expect health = degraded and health.reason contains max_session_bytes
source put /p 1; source put /l10 2^; source put /l25 1^; wait 5s
expect /p = 1 and /l10 = 2^ and /l25 = none
wait 10m; expect count:/l = 10 and counters.reconciles = 1

== they arrive when deletes make room
room_for 80; source put /l10..24 1^; start; wait 5s
source delete /l10..12; wait 1m; expect count:/l = 10 and quarantine = 2
source put /l13..14 plain; wait 1m
expect count:/l = 12 and quarantine = 0 and health = fine

== the sum is of the real lengths
room_for 30; source put /a-name-of-twenty-one 1^; start; settle
source put /b 1^; wait 5s; expect /b = none
source delete /a-name-of-twenty-one; wait 1m; source put /c0..3 1^; wait 5s
expect /b = 1^ and count:/c = 3

== keys that come and go leave nothing behind
room_for 80; source put /p 1; start; settle
source put /l10..19 1^; settle; source delete /l10..19; settle
source put /l20..29 1^; settle; expect count:/l = 10 and quarantine = 0

== a restart counts the ledger's rows
room_for 80; source put /l10..18 1^; start; settle
restart_with 80; source put /l20..24 1^; wait 5s
expect count:/l = 10 and quarantine = 4

== a put without an answer counts, also after a restart
room_for 16; target set write_timeout 20s; source put /l10 1^; start; settle
target set fate later; target set lost_write 1000
source put /l11 1^; until counters.unknown = 1
stop; target set lost_write 0; source delete /l11; source put /l12 1^; start
until /l11 = 1^; expect /l12 = none
wait 2m; expect /l11 = none and /l12 = 1^

== the copies of excluded keys still count
room_for 80; source put /l10..24 1^; start; wait 5s
stop; set exclude /l1*; start; wait 2m; expect count:/l = 10
restart_with 80; wait 2m; expect count:/l = 10 and quarantine = 5
stop; set exclude nothing; start; wait 2m; expect count:/l = 10 and quarantine = 5

== a higher limit takes effect at once
room_for 80; source put /l10..14 1^; source put /l20..29 1^; start; wait 5s
restart_with 0; expect count:/l = 15 and quarantine = 0

== copies that exceed the limit stay, and need a person
room_for 0; source put /l10..24 1^; start; settle; restart_with 80
expect count:/l = 15 and health = needs_person
expect health.reason contains 'fail to restart'
source put /l10 2^; source put /l30 1^; wait 5s; expect /l10 = 2^ and /l30 = none
source delete /l10..15; wait 1m; expect /l30 = 1^ and health = fine

== a new session gets only what fits
room_for 0; source put /l10..24 1^; start; settle; restart_with 80
target end_lease; wait 2m
expect count:/l = 10 and quarantine = 5 and health = degraded

== copies that a restore brings back count
room_for 80; source put /l20..29 1^; start; settle; let backup = target.index
source delete /l20..29; settle; source put /l10..19 1^; settle
target restore $backup; wait 10m; expect count:/l = 10

== so do those that an ACL hides
room_for 100; target set czxid 1; target set denies_keys 1
source put /d/l10..19 1^; start; settle; target hide /d; restart_with 100
source put /l10 1^; wait 5s; expect /l10 = none

== room for some of the waiting keys starts no comparison
room_for 320; source put /l10..99 1^; start; wait 5s
source delete /l10..44; wait 1m
expect count:/l = 40 and quarantine = 15 and counters.reconciles = 1

== the open put of a key that is excluded later takes no room
lab leases; target set session_limit 16; source put /p 1; start; settle
target set fate never; target set holds_writes 1; source put /l10 1^
let writes = target.held_writes; until target.held_writes > $writes; crash
target set holds_writes 0; set exclude /l10; source put /l11..12 1^; start
wait 1m; expect count:/l = 2 and quarantine = 0; set exclude nothing
