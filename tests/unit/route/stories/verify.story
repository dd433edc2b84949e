# A route compares both stores while it follows.

define mirror KEYS
source put $1 1; start; settle; expect verify.ended_ms = 0

define next_end
let before = verify.ended_ms; until verify.ended_ms != $before

define compare
let before = verify.ended_ms; ctl verify
until verify.ended_ms != $before; until command = none

define differences MISSING EXTRA CHANGED
expect verify.missing = $1 and verify.extra = $2 and verify.changed = $3
expect verify.began_ms = 0

define tamper
target put /k007 theirs; target delete /k100; target put /theirs 1
source forget /k150

== changes at the target are found
mirror /k000..199; compare; differences 0 0 0; expect verify.ended_keys = 200
tamper; compare; differences 1 1 1
expect verify.n_first = 3 and verify.first = /k007
# A change at the source repairs the key, as the next comparison shows.
source put /k007 2; settle; differences 1 1 1
compare; differences 1 1 0
# A reconcile repairs all of them, and nobody has to ask for a comparison.
source put /k150 2; target put /k008 theirs; compare; expect verify.changed = 1
ctl reconcile; until /k008 = 1; settle
until verify.found = 0; differences 0 0 0

== nothing is a difference until a throttled route has caught up
mirror /k000..019; set max_writes 1; set limit all; reload
source put /k000..005 2; target put /k010 theirs; let last = source.index
ctl verify; expect verify.found = 0
until verify.found > 0; expect applied >= $last
until verify.began_ms = 0; differences 0 0 1

== repairs need no reconcile
mirror /k000..199; set repair yes; tamper; compare; differences 0 0 0
expect /k007 = 1 and /k100 = 1 and /k150 = none
expect /theirs = 1 and counters.reconciles = 1
# Too many deletes at once wait for a person, as everywhere.
set max_delete default; source forget /k000..099; compare
expect /k099 = 1 and held_keys >= 50 and held_keys <= 100

== a comparison continues after a restart, and keeps to its rate
mirror /k000..199; set verify_rate 10; target put /k007 theirs
ctl verify; until verify.keys >= 100; stop; start; until verify.keys > 0
expect verify.keys >= 40 and verify.keys <= 200
expect verify.ended_ms = 0 and verify.changed = 1
let began = verify.began_ms; next_end
expect verify.ended_keys = 200 and verify.ended_ms >= $began+19s
# A canceled one forgets how far it was.
ctl verify; until verify.keys >= 100; ctl cancel; until verify.began_ms = 0
differences 0 0 1; expect verify.keys = 0

== `every` never slows the rounds
mirror /k000..019; set verify_every 60m; reload
next_end; let first = verify.ended_ms; next_end
expect verify.ended_ms >= $first+50s and verify.ended_ms <= $first+52s

== `every` overrules the budget
source put /k0000..4999 1; set verify_every 60s; start; settle
next_end; let first = verify.ended_ms; next_end
expect verify.ended_ms >= $first+60s and verify.ended_ms <= $first+70s

== a comparison updates the list of foreign keys
target put /old 1; mirror /k000..019; expect foreign = 1
target put /a 1; target put /z 1; target delete /old
compare; differences 0 0 0; expect foreign = 2 and counters.reconciles = 1
stop; start; settle; expect foreign = 2
source put /a 2; settle; expect foreign = 1

== more foreign keys than fit in a part
mirror /k000..019; target put /f0000..1099 1; compare; expect foreign = 1100
target delete /f0010..1089; compare; expect foreign = 20

== a comparison that continues keeps the foreign keys that it has passed
mirror /k000..199; set verify_rate 10; target put /a 1; target put /z 1
ctl verify; until verify.keys >= 100; stop; start; next_end; expect foreign = 2

== foreign keys are only listed, whatever the policy
set delete all; set repair yes; mirror /k000..019; target put /theirs 1
compare; settle; expect foreign = 1 and /theirs = 1

== a copy that is kept is not foreign
set delete never; mirror /k000..019; source delete /k007; settle
compare; expect foreign = 0

== a key that verify lists before the route notices the restore is still held
mirror /k000..019; let backup = target.index
source delete /k007; source put /new0..9 1; settle
target put /k007 other; compare; expect foreign = 1
target restore $backup; until held_keys = 1; expect foreign = 0

== a requested round runs at full speed, unless a rate is set
mirror /k0000..3999; let asked = now; compare; expect now < $asked+1500
set verify_rate 2000; reload; let asked = now; compare; expect now >= $asked+1500

== the differences are gone as soon as a reconcile has repaired them
mirror /k000..019; target put /k007 theirs; compare; differences 0 0 1
ctl reconcile; until /k007 = 1; until phase = FOLLOWING; expect verify.found = 0
