# Keys that the filters leave out, but that are listed.

== a copy below a new exclude is listed until the target lacks it
source put /secrets/db 1; source put /a 1; start; settle; stop
set exclude /secrets; start; settle; expect quarantine = 1
source put /secrets/db 2; source put /a 2; settle
expect /secrets/db = 1 and /a = 2
source delete /secrets/db; settle; reconcile; settle
expect /secrets/db = 1 and quarantine = 1
stop; start; wait 2m; expect quarantine = 1 and phase = FOLLOWING
target delete /secrets/db; wait 1m; expect quarantine = 0

== such a copy is mirrored again when the exclude is removed
source put /secrets/k1..2 1; start; settle; stop
set exclude /secrets; start; settle; expect quarantine = 2
source put /secrets/k1 2; source delete /secrets/k2; settle; stop
set exclude nothing; start; settle
expect /secrets/k1 = 2 and /secrets/k2 = none and quarantine = 0

== a key that appears below an include is listed while it exists
set include /db; source put /db host; target put /db/password own; start; settle
source put /db/password hush; source put /other 1; settle
expect quarantine = 1 and /db/password = own
stop; start; settle; reconcile; settle; expect quarantine = 1
source delete /db/password; settle
expect quarantine = 0 and /db/password = own and /db = host
