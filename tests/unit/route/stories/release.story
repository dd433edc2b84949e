# A person releases the deletes that wait.

define lose KEYS
source begin; source delete $1; source commit

define hold_100_of_200
set relists 1; set max_delete default
source put /k000..199 1; start; settle; expect hold = 0
lose /k000..099; until phase = HELD; until held_keys >= 100
step 500; expect count:/k = 200 and hold != 0

define cannot_release HOLD
try release $1; expect answer = KV_REFUSED

== a release covers only what the person has seen
hold_100_of_200; let first = hold
# The id survives a restart, a reconcile, and the return of a key.
stop; start; until phase = HELD; expect hold = $first
ctl reconcile; until phase = RECONCILING; step 20
expect hold = 0; cannot_release $first
until phase = HELD; step 500; expect hold = $first
source put /k000 back; until /k000 = back; step 500
expect held_keys = 99 and hold = $first
# More deletes change the id.
lose /k100..159; until held_keys >= 159; step 500; expect hold != $first
let second = hold; ctl release $second; until count:/k <= 41; settle
expect /k000 = back and command = none and hold = 0
# Twice is no error, and lets nothing more through.
ctl release $second; source put /k000..199 1; settle
lose /k000..099; until phase = HELD; step 2000; expect count:/k = 200
cannot_release $second

== an earlier id releases the keys that have waited ever since
hold_100_of_200; let first = hold
source put /k000 back; until /k000 = back
source begin; source delete /k000; source delete /k100..159; source commit
until held_keys >= 160; step 500; let second = hold
source put /n000..099 1; until count:/n >= 100
lose /n000..059; until held_keys >= 220; step 500
expect held contains '220 of 300 mirrored'
cannot_release 1+$first
ctl release $first; until count:/k <= 101; step 2000
expect count:/k = 101 and /k000 = back; expect phase = HELD and held_keys = 121
cannot_release $first
ctl release $second; until count:/k <= 40; step 2000
expect count:/n = 100 and phase = HELD and held_keys = 60

define jobs
source put /job00..19 1; settle; lose /job00..19; until count:/job <= 0; settle

== keys that come and go do not use up the hour's limit
set relists 1; set max_delete default
source put /k000..199 1; start; settle
jobs; jobs; jobs; stop; start; jobs; jobs
# A release is no fall from the peak.
lose /k000..099; until held_keys >= 100; until phase = HELD
ctl release; until count:/k <= 100; settle; jobs; jobs
# A slow loss is still held, 50 keys below the peak.
lose /k100..129; until count:/k <= 70; settle; stop; start; settle
lose /k130; until phase = HELD; step 2000; expect count:/k = 70

define replace OLD NEW
source begin; source delete $1; source put $2 1; source commit; wait 10s

== a hold by the hour's limit expires although keys come and go
set relists 1; set max_delete default
source put /k000..179 1; source put /job00..19 1; start; settle
lose /k000..044; until count:/k <= 135; settle
lose /k045..054; until phase = HELD
replace /job00..19 /job20..39; replace /job20..39 /job40..59
replace /job40..59 /job60..79; replace /job60..79 /job80..99
expect phase = HELD and count:/k = 135
wait 80m; expect phase = FOLLOWING and count:/k = 125 and count:/job = 20

== an explicit limit counts every delete
set relists 1; set max_delete 50
source put /k000..199 1; start; settle; jobs; jobs
source put /job00..19 1; settle; lose /job00..19
until phase = HELD; expect count:/job = 20

== released deletes do not count towards the hour's limit
hold_100_of_200; ctl release; until count:/k <= 100; settle
lose /k100..104; until count:/k <= 95; settle

== a key that the source has again is not deleted
hold_100_of_200; let seen = hold
ctl pause; source put /k007 1
ctl release $seen; expect command = release; step 1000; expect count:/k = 200
stop; start; ctl resume; until count:/k <= 101; settle
expect /k007 = 1 and count:/k = 101

== the rest of a canceled release waits again
hold_100_of_200; set max_writes 10; set limit all; reload
ctl release; until count:/k <= 199
ctl cancel; step 2000
expect count:/k > 150 and count:/k <= 199
expect command = none and phase = HELD
let waiting = held_keys
expect count:/k >= 100+$waiting and count:/k <= 100+$waiting

== a conflict cannot be released
set conflict stop; source put /a 1; target put /a 2
start; until phase = HELD; expect hold = 0
cannot_release 1; expect answer.text contains conflict
# The message's advice works.
target put /a 1; ctl reconcile; settle

== a release does not cover a key that returns and goes missing again
hold_100_of_200
# One reconcile interrupts the release, and a second one interrupts the first.
ctl pause; ctl release; source put /k000 back; ctl reconcile; ctl resume
until /k000 = back; expect phase = RECONCILING
lose /k000; reconcile
until count:/k <= 101; step 2000; expect /k000 = back and held_keys = 1

== the same holds if the put of that key got no answer
hold_100_of_200
target set fate done; target set lost_write 1000
ctl pause; ctl release; source put /k000 back; ctl reconcile; ctl resume
until /k000 = back; expect phase = RECONCILING
target set lost_write 0; lose /k000; reconcile
until count:/k <= 101; wait 1m; expect /k000 = back and held_keys = 1

== a release does not outlast the exclusion of its key
hold_100_of_200; ctl pause; ctl release; stop
set exclude /k000; source put /k001 back; start; ctl resume
until /k001 = back; step 10; expect phase = RECONCILING; stop
set exclude nothing; source put /k000 back; start
until /k000 = back; step 10; expect phase = RECONCILING
lose /k000; reconcile
until count:/k <= 102; step 2000; expect /k000 = back and held_keys = 1
