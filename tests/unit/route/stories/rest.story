# After a stop, the lists describe the present, and the route comes to rest.
# The target refuses names with "!".

define listing_source
set relists 1; source put /a 1; source put /b 1

== a kept copy starts no comparison
listing_source; set delete never; start; settle
source delete /a; settle
reconcile; wait 1m; expect counters.reconciles = 2
stop; start; wait 1m; expect counters.reconciles = 2 and /a = 1
source put /a 2; settle; expect /a = 2

== a quarantined key that is deleted during a stop leaves the list
listing_source; source put /bad!1..2 1; start; settle; expect quarantine = 2
stop; source delete /bad!1
start; settle; expect quarantine = 1 and reconciled = 0

== so does a key that the target has won, once both sides are equal
listing_source; set conflict target-wins; target put /a theirs
start; settle; expect conflicts_open = 1
stop; source delete /a
start; settle; expect conflicts_open = 1 and /a = theirs
stop; target delete /a; source put /b 2
start; settle; expect conflicts_open = 0 and reconciled = 0

== a kept edit becomes foreign
listing_source; set drift keep; start; settle
target put /a theirs; reconcile; until conflicts_open = 1; settle
stop; source delete /a
start; settle; expect conflicts_open = 0 and foreign = 1 and /a = theirs

== a watch that keeps losing its history waits longer each time
listing_source; start; settle
source set loses_history 1; source disconnect
wait 2m; expect counters.reconciles > 10 and counters.reconciles < 35
source set loses_history 0; source put /a 2; until /a = 2
# A single loss, much later, is no reason to wait.
wait 1m; source set loses_history 1; source disconnect
until phase = RECONCILING; let lost = now; let before = counters.reconciles
until counters.reconciles > $before+2; expect now < $lost+2000

define edit_two_copies
set drift keep; source put /a 1; source put /b 1; source put /beat 1; start; settle
target put /a mine; target delete /b

define stop_and_lose_proof BEAT
stop; source put /beat $1; source put /beat $1; source compact
start; settle; expect reconciled = 1

== a mere doubt keeps the changes at the target
edit_two_copies
stop_and_lose_proof 2; expect /a = mine and /b = none and conflicts_open = 2
stop_and_lose_proof 3; expect /a = mine and /b = none and /beat = 3
source put /a 2; settle; expect /a = 2

== a proven restore does not
set rollback follow; edit_two_copies; let backup = source.index; source put /beat 2; settle
stop; source restore $backup
start; settle; expect /a = 1 and /b = 1
