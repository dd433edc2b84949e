/* point.h: named points in the program at which a test can cause a fault.
 *
 * Some faults matter only at one exact moment: for example, the process is
 * killed after a write and before its result is saved. A test for this starts
 * the program with the environment variable KVMIRROR_POINTS:
 *
 *   KVMIRROR_POINTS=apply.intent_saved:3=kill,lock.taken=stop
 *
 * NAME=ACTION acts when the point is reached for the first time, NAME:N=ACTION
 * when it is reached for the N-th time. The actions:
 *
 *   kill   the process ends as with kill -9
 *   stop   the process stops (SIGSTOP) until it gets SIGCONT
 *   fail   POINT_FAILS is true, once
 *
 * Points exist only in builds with the CMake option KVMIRROR_TESTS. In other
 * builds the macros are empty, and the program does not contain the names. The
 * gate `points` in tests/gates checks this, and that the following table is
 * complete:
 *
 *   apply.intent_saved    a batch's intents are saved, its write is not sent
 *   apply.rescued         values are saved, and their write is not sent
 *   apply.write_sent      the target's backend has the write, and no answer
 *   apply.write_answered  the target has answered, nothing of it is saved
 *   apply.save            rows and checkpoint of a batch are about to be saved
 *   apply.saved           they are saved
 *   seed.written          a batch of a scan is at the target, and not saved
 *   seed.saved            it is saved, and the scan goes on
 *   merge.page            a scan has a page of the source; others follow it
 *   consul.names          a watch has listed all names, and compared none
 *   zk.names              a watch has listed a directory, and compared nothing
 *   cutover.look          a cutover has looked at the source; may fail
 *   cutover.sessions      it is about to try a lock and a lease there
 *   cutover.freeze        it waits for silence; may fail
 *   cutover.drain         it waits until the target has everything; may fail
 *   cutover.verify        it is about to compare both sides; may fail
 *   cutover.verified      it has compared them; may fail
 *   cutover.pledge        one of several routes is about to get a pending mark
 *   cutover.switch        the new ledger is about to be kept, before the switch
 *   cutover.pledged       a route has its pending mark, and has kept its ledger
 *   cutover.marked        the primary mark is written; the state does not know
 *   cutover.switched      the state knows, and the route still runs
 *   rejoin.previewed      both stores were compared, and nothing is saved yet
 *   rejoin.saved          the old store's keys are saved, and it is unchanged
 *   refill.saved          a refill has saved values, and not replaced them
 *   refill.written        the source has answered one of its writes
 *   refill.complete       all keys are written, and the route is not released
 *   lease.taken           the store has its lease
 *   lock.taken            a lock is held
 *   lock.release          a lock is about to be given back
 *   state.commit          a transaction of the state file is about to end
 *   state.committed       it has ended
 *   sqlite.commit         the sqlite store is about to commit; may fail
 *   sqlite.committed      it has committed; may fail, as if it had not
 */
#ifndef KV_POINT_H
#define KV_POINT_H

#ifdef KVMIRROR_POINTS

/* Carries out the action that is set for this point. True: the caller must act
 * as if it had failed. Any thread may call this. */
bool point_reach(const char *name);

#define POINT(name) ((void)point_reach(name))
#define POINT_FAILS(name) point_reach(name)

#else

#define POINT(name) ((void)0)
#define POINT_FAILS(name) false

#endif

#endif /* KV_POINT_H */
