# Is a store still the one that it was? If in doubt, the route reconciles.

define identities SOURCE TARGET
source set identity $1; target set identity $2

== identities that become known during a restart raise no doubt
identities '' ''; source put /a 1; start; settle; stop
identities s t; start; settle; expect reconciled = 0

== a newly identified store is doubted if no key is as the route left it
identities '' ''; source put /a 1; source put /b 1; start; settle; stop
target set identity t; target put /a x; target put /b x
start; settle; expect reconciled = 1; until verify.newer = 2

== a target that loses its identity is doubted
source put /a 1; start; settle; set reconciled 0
target disconnect; target set identity ''; target delete /a; step 200
source put /b 1; settle; expect reconciled = 1 and /a = 1

== an unknown source holds the route until the keys return
set max_delete default; source put /a 1; start; settle
source restore 0; source set identity ''; until phase = HELD; expect /a = 1
source set identity s2; source put /a 1; settle; expect /a = 1

== an old key proves nothing, since a backup has it too
# There are so many younger keys that the probe asks for no other.
set relists 1; source put /old 1; source put /young/00..11 1
start; settle; stop; source delete /young/00..11
start; settle; expect reconciled = 1 and /young/00 = none

== the last state that was seen is proof, though the change is compacted away
source put /old 1; start; settle
source begin; source commit  # a write outside of the tree
settle; stop; let seen = source.index
source put /old 2; source put /young/00 1; source compact $seen
start; settle; expect reconciled = 0 and /old = 2

== an outdated key shows that the target was rolled back
source put /a 1; source put /b 1; start; settle; let backup = target.index
source put /a 2; source put /b 2; source put /c 1; settle
target rewind $backup; source put /a 3
until /c = 1; settle; expect /a = 3 and /b = 2

== missing keys show that the target was rolled back
source put /a 1; start; settle; let backup = target.index
source put /b 1; source put /c 1; settle
target rewind $backup; source put /b 2
until /c = 1; settle; expect /b = 2

== a target that is replaced while the source is idle is filled again
source put /a 1; start; settle
target replace; expect /a != 1; until /a = 1

== the old index of an unchanged value is not a rollback
target set keeps_equal 1; source put /a 1; start; settle
source put /b 1; settle; set reconciled 0
source put /a 1; settle; expect stores.kept_equal = 1
source put /a 2; settle; expect /a = 2 and reconciled = 0

== one key that somebody deleted at the target raises no doubt
source put /a 1; source put /b 1; start; settle; set reconciled 0
target delete /b; source put /b 2; settle; expect /b = 2 and reconciled = 0

== nor does a second key that the route itself is deleting
# The check reads the newest keys, which include /c but not /b.
vary latency 0..20
target set latency $latency; source put /b 1; source put /young0..9 1; source put /c 1
start; settle; set reconciled 0
target delete /b; source delete /c; source put /b 2
settle; expect /b = 2 and /c = none and reconciled = 0

define beat_until_rewind BACKUP
source put /h01..08 1; settle; source put /h01..08 2; settle
wait 2m; source put /h01..08 3; settle
target rewind $1; repeat 100 raise_target_index

define raise_target_index
target begin; target commit

define beat KEY
source put $1 4; wait 0

== lost keys show a restore even while they are being written again
target set latency 5; source put /base0..9 1; start; settle; let backup = target.index
source put /cold 1; settle; beat_until_rewind $backup
beat /h01; beat /h02; beat /h03; beat /h04; beat /h05; beat /h06; beat /h07; beat /h08
wait 10m; expect /cold = 1

== a put that was dropped raises no doubt, even if its key is created again
vary is_back 0..1
lab leases; source put /k 1; source put /other 1; start; settle
target put /k theirs
source begin; source put /k 2; source put /other 2; source commit
let dropped = source.index; until stores.guards_failed = 1; source delete /k
until saved = $dropped; crash; repeat $is_back source put /k 3
start; settle; expect counters.reconciles = 1
