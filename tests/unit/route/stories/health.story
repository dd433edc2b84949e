# A route's health when the target is full or read-only, or most keys are lost.

define follow
source put /a 1; start; settle

define recovers_from_outage_of TIME
wait 11m; expect phase = FOLLOWING and health = fine and outage.side = target
let began = outage.since_ms; expect outage.ended_ms >= $began+$1

define change_a_key
let value = source.index; source put /b $value; wait 1

== a full target counts as lag, also after a restart
follow; target set full_until forever
while refused = 0 change_a_key # a full server still takes some puts
wait 5s; expect counts.no_space_errors > 0
expect counts.source_errors = 0 and counts.agent_errors = 0
stop; start; settle; wait 1s
expect refused = 1 and lag_ms >= 6s and health.reason contains 'no room'
target set full_until 0; recovers_from_outage_of 1s

define stay_failed_since TIME
expect phase = FAILED and health.since_ms = $1; step 1

== a route with a read-only target stays failed during its retries
follow; target set denied_until forever; source put /a 2; wait 20s
let failed = phase_since_ms; let from = now
while now < $from+3m stay_failed_since $failed
target set denied_until 0; recovers_from_outage_of 3m

== a brief refusal after an outage is not a failure
follow; let from = now; target set down_until $from+10s
source put /a 2; wait 9s
# A server that is starting may refuse credentials that it knows.
target set denied_until forever; until outage.error = KV_DENIED
expect now < $from+1m; wait 1; expect phase != FAILED
target set denied_until 0; recovers_from_outage_of 5s

# The keys are /k1 to /k20, so their number names the last one.
define check_and_delete_one MASS_DELETES
expect counts.mass_deletes = $1
let last = count:/k; source delete /k$last; settle

== reported deletes of more than half of the keys are one mass delete
source put /k1..20 1; start; settle
repeat 11 check_and_delete_one 0; repeat 8 check_and_delete_one 1
expect counts.mass_deletes = 1; source delete /k1; expect health = degraded

define follow_without_deletes
set delete never; source put /k1..20 1; start; settle

== delete: never reports a mass delete, and not again after a restart
follow_without_deletes; source delete /k1..10; settle; expect counts.mass_deletes = 0
source delete /k11; settle; expect counts.mass_deletes = 1 and health = degraded and count:/k = 20
wait 2m; reconcile; wait 20m; expect counts.mass_deletes = 1
stop; start; settle; source delete /k12; settle; expect counts.mass_deletes = 0

== delete: never reports a second loss of the same keys
follow_without_deletes; source delete /k1..20; settle
source put /k1..20 1; settle; wait 15m
source delete /k1..20; settle; expect counts.mass_deletes = 2

== delete: never does not take quarantined keys for deleted ones
follow_without_deletes; set target_max_value 4; source put /k1..11 too-long
settle; expect quarantine = 11; reconcile; wait 2m; expect counts.mass_deletes = 0

# /k1 to /k10 are settings, and /r1 to /r30 are registrations on a lease.
define follow_registry DELETE
set delete $1; set leases drop; source put /k1..10 1; source put /r1..30 1^
start; settle; wait 2m; stop

define only_a_real_loss_counts
start; settle; wait 20m; expect counts.mass_deletes = 0 and health = fine
source delete /k1..5; settle; expect counts.mass_deletes = 0
source delete /k6; settle; expect counts.mass_deletes = 1

== the step to leases: skip is no mass delete
follow_registry owned; set leases skip; only_a_real_loss_counts

== nor is it with delete: never
follow_registry never; set leases skip; only_a_real_loss_counts

== nor if the leased keys change during the comparison
vary steps 0..40
follow_registry owned; set leases skip; start; repeat $steps step 3
source put /r1..30 2^; settle; expect counts.mass_deletes = 0 and count:/r = 0

== nor if the agent restarts during the comparison
vary steps 0..40
follow_registry owned; set leases skip; start; repeat $steps step 3
stop; start; settle; expect counts.mass_deletes = 0 and count:/r = 0

== excluded keys hide no mass delete
follow_registry owned; set exclude /r*; start; settle; expect counts.mass_deletes = 0
source delete /k1..6; settle; expect counts.mass_deletes = 1
stop; set exclude nothing

== a comparison for a changed setting finds a real mass delete
follow_registry owned; set max_delete 100; set leases skip; source delete /k1..6
start; settle; expect counts.mass_deletes = 1

== a lock that leaves and returns hides no mass delete
set leases skip; source put /k1..20 1; start; settle
repeat 20 take_and_release_lock
source delete /k1..11; settle; expect counts.mass_deletes = 1

define take_and_release_lock
source put /lock 1; settle; source put /lock 1^; settle
