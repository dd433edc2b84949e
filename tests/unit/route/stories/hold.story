# Deletes that wait for a person go on waiting, whatever the source gains
# meanwhile. So do the deletes of keys that a restore of the target brings back.

define put_at_once KEYS VALUE
source begin; source put $1 $2; source commit

define delete_at_once KEYS
source begin; source delete $1; source commit

define mirror KEYS
set max_delete default; put_at_once $1 v; start; settle

define holds DELETES OLD_KEYS_AT_TARGET
wait 2m; expect phase = HELD and held_keys = $1 and count:/old/ = $2

define release
let asked = now; ctl release; until now >= $asked+1m; expect phase = FOLLOWING

define sync_holds DELETES
set one_shot 1; start; settle; expect held_keys = $1; stop

== only a person ends a hold
vary relists 0..1; set relists $relists; set rollback follow
mirror /old/000..004
source restore 0; holds 5 5
put_at_once /new/000..299 v; holds 5 5
expect count:/new/ = 300 and held contains 'was empty'
# Other deletes go on.
source delete /new/000; holds 5 5; expect count:/new/ = 299
put_at_once /old/000..003 back; holds 1 5
stop; start; holds 1 5
reconcile; wait 90m; holds 1 5
release; expect count:/old/ = 4
# The next missing key has nothing to do with that hold.
stop; source delete /old/000
sync_holds 0; expect count:/old/ = 3

== a hold ends when all keys return
set relists 1; mirror /old/000..039
delete_at_once /old/000..039; holds 40 40
put_at_once /old/000..039 back; settle; expect held_keys = 0

== a wipe that nobody saw holds, wherever the reconcile is interrupted
vary relists 0..1; set relists $relists
mirror /old/000..009; stop
delete_at_once /old/000..009; put_at_once /new/000..059 v; source compact
# 0 to 159 steps; the two kinds of source take turns.
vary half 0..79; start; step $half+$half+$relists; stop
start; holds 10 10

== even a few deletes wait if the source was rolled back
set rollback follow; mirror /old/000..019; let backup = source.index
put_at_once /old/020..029 v; settle; stop
source restore $backup; put_at_once /new/000..099 v
start; holds 10 30; expect held contains 'rolled back'

== deletes that only exceed the hour's limit are applied later
set relists 1; mirror /old/000..099
delete_at_once /old/000..044; settle
delete_at_once /old/045..054; holds 10 55
stop; start; holds 10 55
wait 80m; expect phase = FOLLOWING and count:/old/ = 45

== only a larger limit ends a hold
# A limit that a cron job always passes is not a person's decision.
mirror /old/000..039; stop; delete_at_once /old/000..039
set max_delete 100; sync_holds 40
source put /new/000 v; sync_holds 40
set max_delete default; sync_holds 40
set max_delete 101; sync_holds 0; expect count:/old/ = 0

== a restored target does not silently revive a key
mirror /old/000..019
set max_delete 100%  # the delete waits anyway
target put /theirs 1; let backup = target.index; target delete /theirs
delete_at_once /old/000..001; settle
# Without a restore, such a key is somebody else's.
target put /old/001 theirs
set reconciled 0; reconcile; until reconciled = 1; settle; expect foreign = 1
target restore $backup; holds 2 20
expect held contains 'target was restored'
expect foreign = 1 and counters.conflicts = 0
stop; start; holds 2 20
release; expect count:/old/ = 18 and /theirs = 1

define wipe_after_delete
source put /k0..4 1; start; settle; source delete /k0; settle; stop
target replace; target put /pad00..19 1; target put /k0 theirs

== a client's key is not taken for the copy of a key that is now leased
set leases skip; wipe_after_delete; source put /k0 1^; start; settle
set reconciled 0; reconcile; until reconciled = 1; settle
expect /k0 = theirs and phase = FOLLOWING

== a client's key after a wipe still wins with target-wins
set conflict target-wins; wipe_after_delete; start; until reconciled = 1; wait 5s
source put /k0 2; wait 5s; expect /k0 = theirs
