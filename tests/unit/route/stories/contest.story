# A client at the target rewrites /hot faster than the route can replace it.

define mirror
source put /hot 1; source put /k10..19 1; start; settle

define contest
mirror; target contest /hot; source put /hot 2; until quarantine = 1

== the key steps aside, and the others go on
contest; source put /k10 2; wait 1s; expect /k10 = 2
expect health = degraded and health.reason = '1 key in quarantine'
expect refused = 0 and error = KV_OK
target relent; wait 3s; expect /hot = 2 and quarantine = 0 and health = fine

== the log names the key once for each contest
lab; contest; wait 1m; expect log:'another client keeps changing' = 1
target relent; until quarantine = 0
target contest /hot; source put /hot 3; until quarantine = 1
expect log:'another client keeps changing' = 2

== a long contest starts no comparison, and lists a conflict a minute
contest; repeat 65 wait 1m
expect counters.reconciles = 1 and lag_ms < 1m
expect counters.conflicts > 30 and counters.conflicts < 70

define beat_at_source VALUE
source put /hot $1; wait 200

== nor does a heartbeat at both stores
contest; repeat 50 beat_at_source 3; beat_at_source 4
expect counters.conflicts < 4
target relent; wait 3s; expect /hot = 4 and quarantine = 0

== the retries go on after a restart
contest; stop; start; wait 1m
expect quarantine = 1 and refused = 0 and counters.reconciles = 1
target relent; wait 3s; expect /hot = 2 and quarantine = 0

== a comparison ends in spite of the key
contest; reconcile; until counters.reconciles = 2 and phase = FOLLOWING
expect quarantine = 1 and refused = 0
target relent; wait 3s; expect /hot = 2 and quarantine = 0

== so does a single pass, and the next one writes the key
set one_shot 1; source put /hot 1; source put /k 1; target contest /hot
start; until phase = DONE; expect /k = 1 and quarantine = 1
stop; target relent; start; until phase = DONE; expect /hot = 1 and quarantine = 0

== a reported delete keeps its permission
set max_delete 0; mirror; target contest /hot; source delete /hot
until quarantine = 1; wait 1m
target relent; wait 3s; expect /hot = none and quarantine = 0 and held_keys = 0

== `drift: keep` does not swallow the source's change
set drift keep; contest; wait 1m; target relent; wait 3s; expect /hot = 2

== not even if the source returns to the old value
set drift keep; contest; source put /hot 1; wait 1m
target relent; wait 3s; expect /hot = 1

== a new policy applies to the key
contest; stop; set conflict target-wins; start; wait 10s
expect quarantine = 0 and conflicts_open = 1

== an excluded key leaves the quarantine, and is not written
contest; stop; set exclude /hot; start; settle; expect quarantine = 0
target relent; wait 1m; expect /hot != 2 and health = fine
stop; set exclude nothing; start; settle; expect /hot = 2

== a restored target is compared only once
mirror; let backup = target.index; source put /x000..299 1; source put /hot 2; settle
stop; target restore $backup; target contest /hot; start
until quarantine = 1; wait 5s
let compared = counters.reconciles
stop; start; wait 30s; expect counters.reconciles = $compared
