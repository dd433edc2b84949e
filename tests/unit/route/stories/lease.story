# Leased keys under `leases: keep`, `drop` and `skip`. A value that ends in ^ is
# leased. The target has sessions, as ZooKeeper and Consul do, and the route's
# lasts one minute. named_lease.story has a target like etcd.

define three_keys LEASES
set leases $1; source put /l1 1^; source put /l2 2^; source put /p 3
start; settle

define all_mirrored
expect /l1 = 1^ and /l2 = 2^ and /p = 3
expect leased:/l1 = 1 and leased:/l2 = 1

define no_conflict_or_drift
expect counters.conflicts = 0 and counters.repaired = 0

define stop_until_expired
stop; jump 1m+1; until /l1 = none; expect /l2 = none and /p != none

== a route without leased keys has no session until a key needs one
set leases keep; source put /p 1; start; settle; wait 5m
stop; start; settle; expect target.leases = 0
source put /l1 1^; settle; expect leased:/l1 = 1 and target.leases = 1

== a copy goes with its original, whatever the route says about deletes
vary fuse 0..1; set delete never; set relists $fuse; set max_delete 0
three_keys keep; source delete /l1; source delete /p; settle
expect /l1 = none and /l2 = 2^ and /p = 3

== a single pass leaves short keys out, and quarantines data
set one_shot 1; source put /token L^; three_keys keep
expect /l1 = none and /token = none and /p = 3
expect quarantine = 1 and target.leases = 0

== a held route writes nothing that has vanished, until it goes on
three_keys keep; ctl pause; target end_lease; wait 5m; expect /l1 = none
ctl resume; until /l1 = 1^ and /l2 = 2^; settle; no_conflict_or_drift

== leased keys share one lease, which is kept alive
three_keys keep; all_mirrored
expect state.lease = 1 and state.lease_ttl = 60000
wait 5m; all_mirrored
source put /l3 5^; source put /l1 4^; source delete /l2; settle
expect leased:/l3 = 1 and /l1 = 4^ and leased:/l1 = 1
expect /l2 = none and counters.reconciles = 1; no_conflict_or_drift

== a key that only gains or loses its lease is copied again
three_keys keep; source put /l1 1; source put /p 3^; settle
expect /l1 = 1 and /p = 3^ and leased:/p = 1
# A reconcile does the same.
stop; source put /l1 1^; source put /p 3; source compact
start; settle; all_mirrored; no_conflict_or_drift

== a restart in time keeps the lease
three_keys keep; let first = version:/l1
stop; jump 30s; start; settle; expect reconciled = 0
wait 2m; all_mirrored
expect version:/l1 = $first and state.lease = 1; no_conflict_or_drift

== a late restart puts the keys again
three_keys keep; stop_until_expired; start; settle
all_mirrored; expect reconciled = 0 and state.lease = 2
wait 2m; all_mirrored; no_conflict_or_drift

# The state has the new lease, but the expired keys have not been put again.
define crash_with_new_lease
crash; jump 1m+1; until /l1 = none
start; until state.lease = 2; crash

== keys that expired are no sign of a restore, even after a second restart
vary older_keys 0..1
lab leases; repeat $older_keys source put /old 1
source put /job 1; start; settle; source delete /job; source put /l1..9 1^; settle
target put /job theirs; crash_with_new_lease
start; until count:/l = 9; wait 1m; reconcile; wait 1m
expect held_keys = 0 and foreign = 1 and /job = theirs

== they do not hide a loss of older keys either
lab leases; source put /old00..19 1; start; settle
source put /l1..9 1^; settle; crash_with_new_lease; target delete /old00..19
start; until count:/l = 9; wait 1m; expect count:/old = 20

define raise_index
target begin; target commit

== leased keys do not hide a restore, although they are the newest
lab leases; source put /old 1; source put /job 1; source put /l0 1^; start; settle
let backup = target.index
source delete /job; source put /p1..9 1; source put /l1..9 1^; settle; crash
target rewind $backup; repeat 20 raise_index
start; until count:/l = 10; wait 1m; expect held_keys = 1 and count:/p = 9

== a lost lease is replaced
three_keys keep; target end_lease; expect /l1 = none
until /l1 = 1^ and /l2 = 2^; all_mirrored
settle; expect state.lease = 2; no_conflict_or_drift

== a write finds the lease gone before the next renewal does
three_keys keep; target end_lease; source put /l3 7^; settle
all_mirrored; expect leased:/l3 = 1; no_conflict_or_drift

== the setting changes from keep to drop, and back
three_keys keep; stop; set leases drop; start; settle; expect /l1 = 1
wait 2m; expect /l1 = 1 and /l2 = 2 and /p = 3
stop; set leases keep; start; settle; all_mirrored; no_conflict_or_drift

== keys that expired before the change to drop are copied again
three_keys keep; stop_until_expired; set leases drop; start; settle
expect /l1 = 1 and /l2 = 2; no_conflict_or_drift

# With max_delete 0, any inferred delete would hold the route.
define copy_then_skip
set max_delete 0; three_keys drop; expect /l1 = 1 and /l2 = 2
stop; set leases skip

== skip deletes a key that gains a lease, and copies one that loses it
vary relists 0..1; set relists $relists; copy_then_skip
start; settle; expect /l1 = none and /l2 = none and /p = 3
source put /l1 4; source put /p 5^; source put /l3 6^
settle; expect /l1 = 4 and /p = none and /l3 = none
stop; source put /l1 7^; source put /p 8
start; settle; expect /l1 = none and /p = 8 and held_keys = 0
no_conflict_or_drift

== skip leaves what others wrote
copy_then_skip; target put /l1 theirs
start; settle; expect /l1 = theirs and /l2 = none and foreign = 1
target put /p theirs; source put /p 4^
settle; expect /p = theirs; no_conflict_or_drift

# It would block the lock after a failover.
== skip removes its own copy of a leased key that a restore of the target brings back
set leases skip; source put /k 1; source put /p 1; start; settle; let backup = target.index
source put /k 2^; source put /p 2; settle; expect /k = none; stop
target restore $backup; start; wait 1m; reconcile; wait 1m
expect /k = none and /p = 2 and foreign = 0

== a copy that vanishes before its batch is saved is written again
set leases keep; target set atomic 0; source put /p 1; start; settle
target put /l2 theirs; source begin; source put /l1 1^; source put /l2 2^; source commit
until /l1 = 1^; target end_lease; until /l2 = 2^
let since = now; until /l1 = 1^; expect now < $since+2s
