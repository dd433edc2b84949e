# `leases: keep` with a target like etcd, where each original lease gets a lease
# of its own. 1^ and 2^ are on two short leases, and L^ is on one of an hour.

define four_keys
set leases keep; target set named_leases 1
source put /l1 1^; source put /l2 2^; source put /token L^; source put /p 3
start; settle

define all_mirrored
expect /p = 3 and leased:/token = 1; expect leased:/l1 = 1 and leased:/l2 = 1

define no_conflict_or_drift
expect counters.conflicts = 0 and counters.repaired = 0 and held_keys = 0

== a route without leased keys grants nothing
set leases keep; target set named_leases 1; source put /p 1; start; settle
wait 5m; expect target.leases = 0

== each original gets one lease, however many keys it has
four_keys; source put /m00..19 1^; settle; let first = version:/l1
wait 3m; all_mirrored; expect target.leases = 3 and version:/l1 = $first

== a paused route renews its leases
four_keys; ctl pause; wait 5m; all_mirrored; expect target.leases = 3

== a route without its source renews them too
four_keys; source set down_until forever; source disconnect
wait 5m; all_mirrored; expect target.leases = 3

== short copies run out while the agent is down, and data stays
four_keys; let token = version:/token; stop; jump 1m+1
until /l1 = none and /l2 = none; expect /token = L^
start; settle; all_mirrored
expect version:/token = $token and reconciled = 0; no_conflict_or_drift

== a lost lease rewrites only its own copies
four_keys; source put /l3 3^; settle
let one = version:/l1; let plain = version:/p
target end_lease; expect /l3 = none; until /l3 = 3^; settle; all_mirrored
expect version:/l1 = $one and version:/p = $plain and counters.reconciles = 1
no_conflict_or_drift

== a write finds the lease gone before the next renewal does
four_keys; source put /l3 3^; settle; target end_lease; source put /l4 3^
until /l3 = 3^ and /l4 = 3^; settle; all_mirrored; no_conflict_or_drift

== a key moves to its original's new lease
four_keys; source put /l1 2^; settle; wait 5m
expect /l1 = 2^ and target.leases = 3; all_mirrored

== with delete never, a lock goes at once and a token runs out
set delete never; four_keys
source delete /l1; source delete /token; source delete /p; settle
expect /l1 = none and /token = L^ and /p = 3
stop; start; repeat 7 wait 10m; expect /token = none and /l2 = 2^ and /p = 3

== a single pass copies data, and leaves short keys out
set one_shot 1; four_keys
expect leased:/token = 1 and /l1 = none and quarantine = 0
stop; jump 50m; start; settle; stop; jump 50m
expect leased:/token = 1 and target.leases = 1

== permanent copies become leased in place
target set named_leases 1; set leases drop
source put /l1 1^; source put /token L^; start; settle; stop
set leases keep; start; settle
expect leased:/l1 = 1 and leased:/token = 1 and created:/token = 1
no_conflict_or_drift

== a single pass keeps the permanent copy of a short key, and says so
target set named_leases 1; set leases drop; source put /l1 1^; start; settle; stop
set leases keep; set one_shot 1; start; settle
expect /l1 = 1 and quarantine = 1
