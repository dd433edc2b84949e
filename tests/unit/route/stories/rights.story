# A store hides keys for a while, as after an edit of its ACLs.

define zookeeper_source
lab relists; source set resumable 1; source set denies_keys 1
source set czxid 1; source set runs 1; source set only_newer 1

define mirror
source put /app/a 1; source put /app/b 1; source put /open 1
start; settle; wait 1s; let reconciles = counters.reconciles

define withhold VERB KEY
source hide /app/; source $1 $2; wait 10s; source show

define withhold_put KEY
source hide /app/; source put $1 2; wait 10s; source show

define compare
ctl reconcile; until counters.reconciles > $reconciles; settle
let reconciles = counters.reconciles

define expect_calm
expect counters.reconciles = $reconciles and phase = FOLLOWING
expect health = fine and quarantine = 0 and counters.conflicts = 0

# ---- the source withholds changes

== a lone put arrives within a minute
zookeeper_source; mirror; withhold_put /app/a; expect /app/a = 1
wait 55s; expect /app/a = 2; expect_calm

== so does a lone new key
zookeeper_source; mirror; withhold_put /app/new; expect /app/new = none
wait 55s; expect /app/new = 2; expect_calm

== so does a lone delete
zookeeper_source; mirror; withhold delete /app/a; expect /app/a = 1
wait 55s; expect /app/a = none and /app/b = 1; expect_calm

== keys in quarantine do not stop the audit
zookeeper_source; source put /large 1234567890123456789012345678901234567890; source put /secret 1
source begin; source deny /secret; source commit
mirror; expect quarantine = 2
withhold_put /app/a; withhold delete /app/b; wait 1m
expect /app/a = 2 and /app/b = none and quarantine = 2

== a key that does not fit leaves the quarantine after a withheld delete
zookeeper_source; source put /app/large 1234567890123456789012345678901234567890
mirror; expect quarantine = 1
withhold delete /app/large; wait 2m; expect_calm

== withheld deletes obey max_delete
zookeeper_source; set max_delete 5; source put /app/k00..19 1; mirror
withhold delete /app/k00..09; wait 1m
expect held_keys = 10 and count:/app/k = 20

== an audit leaves a client's change alone under drift: keep
zookeeper_source; set drift keep; mirror; target put /app/b theirs
withhold_put /app/a; wait 5m; expect /app/a = 2 and /app/b = theirs

== a resumed route has caught up only after its audit
zookeeper_source; mirror; withhold_put /app/new
# The checkpoint passes the change, so the next watch does not report it.
source put /open 2; settle; crash; start
until phase = FOLLOWING; expect /app/new = none and looks_for_hidden = 1
until looks_for_hidden = 0; expect /app/new = 2; expect_calm

define churn
source put /k00 2; step 3; source put /k19 2; step 3; source delete /k10
step 7; source put /k10 3; wait 100

== on a busy tree, a change that is on its way is not missed
zookeeper_source; source put /k00..19 1; mirror
repeat 1800 churn; settle; expect round.began_ms > 180s
expect log:'did not report' = 0 and count:/k = 20; expect_calm
let before = round.began_ms; until round.began_ms != $before; wait 1s
withhold_put /app/a; expect /app/a = 1; wait 1m
expect /app/a = 2 and log:'did not report' = 1

# ZooKeeper's watch reports only the put if a znode is back when it is read.
== nor is the delete of a lock that is taken again
zookeeper_source; mirror; withhold delete /app/a
until round.reads = 1; source put /app/a 2; wait 10s
expect log:'did not report' = 0 and /app/a = 2

== a round that finds nothing writes nothing
zookeeper_source; mirror; let last = target.index
let since = phase_since_ms; wait 10m; expect round.began_ms > 10m
expect target.index = $last and phase_since_ms = $since; expect_calm

== new credentials cause a round, however large the tree is
zookeeper_source; source put /k000..999 1; mirror; withhold_put /app/new
source put /open 2; settle; set source_logins 1; source disconnect
wait 10s; expect /app/new = 2; expect_calm

# ---- the source hides a subtree

define mirror_beside_hidden
zookeeper_source; source put /sec 1; source put /sec/a 1; source put /sec/b/c 1
source hide /sec; mirror; expect quarantine = 1 and count:/sec = 0

== a subtree that is granted late arrives whole
mirror_beside_hidden; wait 130m
source show; wait 1m; expect count:/sec = 3; expect_calm

== a write to its top does not make the route fine without it
mirror_beside_hidden; wait 1s; source show; source put /sec 2
until health = fine; expect count:/sec = 3; expect_calm

define mirror_large_tree
zookeeper_source; source put /k000..999 1; source put /sec 1
source put /sec/a 1; mirror

== the copies below a hidden key go with it
mirror_large_tree; source hide /sec; until quarantine = 1; wait 20s
source delete /sec/a; source delete /sec; wait 1s
until health = fine; expect count:/sec = 0

== a write that waits is not forgotten below a hidden key
mirror_large_tree; target set full_until forever; source put /sec/a 2; wait 10s
source hide /sec; compare; target set full_until 0; source show; wait 1m
expect /sec/a = 2; expect_calm

define come_and_go
source put /sec1 1; wait 20s; source delete /sec1; wait 20s

== hidden keys that come and go cause no comparison
mirror_beside_hidden; repeat 30 come_and_go
expect counters.reconciles = $reconciles

# ---- the target hides copies

define hide_copies STYLE
lab; target set denies_keys 1; target set told_deletes 0; target set czxid $1
mirror; target hide /app/

== the changes of hidden copies wait, also through a reconcile
vary style 0..1; hide_copies $style
source put /app/a 2; source delete /app/b; wait 5s
compare; expect quarantine = 2 and foreign = 0
target show; wait 2m
expect /app/a = 2 and /app/b = none and counters.conflicts = 0
expect quarantine = 0 and health = fine

== a copy that stays hidden causes no comparison
vary style 0..1; hide_copies $style
compare; wait 130m
expect counters.reconciles = $reconciles and quarantine = 2

== a client's change of a hidden copy is a conflict
vary style 0..1; hide_copies $style
target put /app/a theirs; source put /app/a 2
compare; target show; wait 2m
expect /app/a = 2 and counters.conflicts = 1

== verify quarantines what it cannot read
vary style 0..1; hide_copies $style
ctl verify; until verify.ended_ms != 0; settle; expect health != fine
target show; wait 3m; expect health = fine and verify.found = 0

define crash_after_put KEY
lab; target set denies_keys 1; target set told_deletes 0; mirror
source put $1 2; until $1 = 2; crash; target hide /app/
start; until quarantine = 1; expect state.intents > 0

== a write without an answer stays ours while its key is hidden
crash_after_put /app/a; source put /app/a 3; wait 1m; target show; wait 2m
expect /app/a = 3 and counters.conflicts = 0 and quarantine = 0

== so a new key that is deleted meanwhile does not stay
vary restarts 0..1; crash_after_put /app/new; source delete /app/new; wait 1m
repeat $restarts crash; repeat $restarts start
wait 1m; target show; wait 2m; expect /app/new = none and quarantine = 0
source put /open 2; settle; expect state.intents = 0

# The new watch begins after the puts, so only the comparison can copy them.
== keys that return while their deletes wait are copied
vary style 0..1; hide_copies $style
source delete /app/a; source delete /app/b; until quarantine = 2; wait 5s; crash
target show; target delete /app/a; target delete /app/b
source put /app/a 2; source put /app/b 2; source put /open 2; source compact
start; until counters.reconciles > $reconciles; wait 2m
expect /app/a = 2 and /app/b = 2 and quarantine = 0

== a hidden copy stays ours although the target was restored
hide_copies 0; target show; let backup = target.index
source put /open 2; settle; crash
target restore $backup; target hide /app/; source delete /app/a
start; until counters.reconciles > $reconciles; settle
target show; wait 2m; expect /app/a = none and /open = 2 and foreign = 0

define deny_writes
hide_copies 0; source put /app/k00..39 2; until quarantine = 40; wait 3s

== a resumed route has caught up only after it has tried denied writes
deny_writes; let began = now; crash; target show; start
until log:'"resume"' = 1 and looks_for_hidden = 1; expect count:/app/k = 0
until phase = FOLLOWING and looks_for_hidden = 0
expect count:/app/k = 40 and now < $began+5s

== it does not wait for writes that are still denied
deny_writes
let began = now; crash; start; until phase = FOLLOWING and looks_for_hidden = 0
expect quarantine = 42 and now < $began+5s

define delete_behind_acl STYLE
lab; target set denies_keys 1; target set told_deletes 0; target set czxid $1
set max_delete default; source put /app/k000..199 1; mirror
target hide /app/; source delete /app/k000..099; wait 25s

define expect_deleted
wait 2m; expect count:/app/k = 100 and held_keys = 0 and quarantine = 0
expect health = fine and state.intents = 0

== reported deletes that have waited do not trip the fuse
vary style 0..1; vary compares 0..1; vary restarts 0..1
delete_behind_acl $style; repeat $compares compare
repeat $restarts crash; repeat $restarts start
wait 1m; target show; expect_deleted

define heartbeat
source put /open 2; wait 30s

== nor do they after many refused retries
vary restarts 0..1; delete_behind_acl 0; target set lets_read 1
repeat 20 heartbeat; repeat $restarts crash; repeat $restarts start
wait 1m; target show; expect_deleted

== their retries do not fill the state
delete_behind_acl 0; wait 2m; let before = state.intents; wait 30m
expect state.intents = $before

== a hidden copy that a wipe has removed is no conflict
lab; target set denies_keys 1; target set told_deletes 0
set conflict stop; mirror; crash
target replace; target hide /app/; start; until quarantine = 2; settle
target show; wait 2m; expect /app/a = 1 and counters.conflicts = 0

== a hidden copy stays ours although both stores were restored
vary steps 0..40
lab; target set denies_keys 1; target set told_deletes 0
set rollback follow; set max_delete 100%; mirror
let source_backup = source.index; let backup = target.index
source put /open 2; settle; crash
target restore $backup; source restore $source_backup; source delete /app/a
start; until phase = RECONCILING; step $steps; target hide /app/; wait 10s
target show; wait 2m; expect /app/a = none and foreign = 0

== a hidden write stays ours although the source was doubted meanwhile
lab; target set denies_keys 1; target set told_deletes 0
set rollback follow; mirror
target set fate done; target set holds_writes 1; source put /app/a 2
let writes = target.held_writes; until target.held_writes > $writes; crash
target set holds_writes 0; target hide /app/
source put /app/a 3; source put /app/b 3; source put /open 3; source compact
start; until quarantine = 2; wait 1m; crash
target show; start; wait 2m; expect /app/a = 3 and counters.conflicts = 0

== a key that the target has won is listed once the source denies it
zookeeper_source; set conflict target-wins; target put /app/a theirs; mirror
source hide /app/; source begin; source put /app/a 2; source deny /app/a
source commit; wait 10s; source show; wait 3m; expect quarantine = 1

== a key with a refused name leaves the quarantine when it gets a skipped lease
set relists 1; source set resumable 1; source set denies_keys 1; source set only_newer 1; set leases skip
source put /app/a! 1; mirror
expect quarantine = 1; source hide /app/; source delete /app/a!
source put /app/a! 1^; wait 10s; source show; wait 5m; expect quarantine = 0
