------------------------------ MODULE Cluster ------------------------------
(***************************************************************************)
(* What blixard keeps in agreement: virtual machines.  Each node applies   *)
(* the committed entries; the executor of the node that a VM's record      *)
(* names starts and stops its process, and what it saw becomes a command   *)
(* again.  Nothing but a committed entry changes the record of a VM, and   *)
(* no process is started but by the owner that a committed entry names.    *)
(*                                                                         *)
(* What an entry does to the rest of the replicated state is told by       *)
(* digests alone: every node must have the same one at the same index.     *)
(***************************************************************************)
EXTENDS Raft, Integers, TLC

VARIABLES
    applied,        \* applied[i]: index of the last entry that i applied
    vms,            \* vms[i]: the records of VMs at i, by name
    running,        \* the processes that run, by uuid and node: the world, not a belief
    ready,          \* those of them whose driver confirmed that the guest is up, with the generation asked for
    doubtful,       \* processes that i was starting when it died, or has forgotten: they may run or not
    standing,       \* processes that stand still for a move with memory, at its source and at its target
    reports,        \* what executors have reported so far
    finished,       \* finished[i]: what i may not launch any more: since it started, it has launched it once or reported its end
    outcomes,       \* history: what the VM entry at an index did, as the first node to apply it said
    digests,        \* history: digest of the replicated state at an index
    configurations, \* history: the configuration at an index, as nodes report it
    leases,         \* leases[i]: the leases of workers at i, by worker: epoch, and whether it is held or expired
    holding,        \* holding[i]: epoch of the lease that worker i takes itself to hold; 0 for none
    grants,         \* history: what the lease entry at an index did, as the first node to apply it said
    lapsed,         \* workers whose lease a committed entry called expired, and that have got no other since
    ownLease,       \* ownLease[i]: the latest state of its own lease that i has ever applied; a restart does not change it
    offers,         \* offers[i]: what workers offer at i, and what is reserved of it
    rooms,          \* history: what the entry at an index did to a reservation or an offer
    free            \* free[p]: process p has no deadline; see "Pinned VMs"

butFree     == <<leases, holding, grants, lapsed, ownLease, offers, rooms>>
leaseVars   == <<butFree, free>>
clusterVars == <<applied, vms, running, ready, doubtful, standing, reports, finished, outcomes, digests, configurations, leaseVars>>

NoLease == [epoch |-> 0, held |-> FALSE]

ClusterInit ==
    /\ applied        = [i \in Server |-> 0]
    /\ vms            = [i \in Server |-> <<>>]
    /\ running        = {}
    /\ ready          = {}
    /\ doubtful       = {}
    /\ standing       = {}
    /\ reports        = {}
    /\ finished       = [i \in Server |-> {}]
    /\ outcomes       = <<>>
    /\ digests        = <<>>
    /\ configurations = <<>>
    /\ leases         = [i \in Server |-> <<>>]
    /\ holding        = [i \in Server |-> 0]
    /\ grants         = <<>>
    /\ lapsed         = {}
    /\ ownLease       = [i \in Server |-> NoLease]
    /\ offers         = [i \in Server |-> <<>>]
    /\ rooms          = <<>>
    /\ free           = <<>>

-----------------------------------------------------------------------------
(* Functions as tables.                                                    *)

Has(table, key)        == key \in DOMAIN table
Put(table, key, value) == (key :> value) @@ table
Drop(table, key)       == [k \in DOMAIN table \ {key} |-> table[k]]

(* Says `value` of `key`, or agrees with what was said before.             *)
Agrees(table, key, value) == Has(table, key) => table[key] = value

Process(i, uuid) == [uuid |-> uuid, server |-> i]

NoMove == [index |-> 0, to |-> "", restart |-> FALSE, live |-> FALSE]

-----------------------------------------------------------------------------
(* The closed table of what an executor may report, by what is wanted and  *)
(* what was last seen of the same generation (`fresh`: nothing yet).       *)
MayReport(desired, was) ==
    CASE desired = "running" /\ was = "fresh"    -> {"starting", "running", "stopped", "failed"}
      [] desired = "running" /\ was = "starting" -> {"starting", "running", "stopped", "failed"}
      [] desired = "running" /\ was = "running"  -> {"running", "stopped", "failed"}
      [] desired = "running" /\ was = "stopped"  -> {"stopped"}
      [] desired = "running" /\ was = "failed"   -> {"failed"}
      [] desired = "paused"  /\ was \in {"fresh", "paused"} -> {"paused", "stopped", "failed"}
      [] desired = "paused"  /\ was = "stopped"  -> {"stopped"}
      [] desired = "paused"  /\ was = "failed"   -> {"failed"}
      [] desired = "stopped" /\ was \in {"fresh", "pending", "failed"} -> {"stopped", "failed"}
      [] desired = "stopped" /\ was = "stopped"  -> {"stopped"}
      [] desired = "deleted" /\ was \in {"fresh", "stopped", "failed"} -> {"stopped", "failed", "gone"}
      [] OTHER -> {}

(* Of `size` and `room` see below: reservations.                            *)
NoSize == [cpus |-> 0, memoryMib |-> 0, priority |-> 0, ttlMs |-> 0]
SizeOf(c) == IF "size" \in DOMAIN c THEN c.size ELSE NoSize

Record(uuid, owner, desired, observed, generation, seen) ==
    [uuid |-> uuid, owner |-> owner, desired |-> desired, observed |-> observed,
     generation |-> generation, seen |-> seen, move |-> NoMove, carried |-> 0, size |-> NoSize, room |-> ""]

(* A VM is to move: since the entry at `index`, to a worker that was asked *)
(* for or to any, and runs again there or not; `live`: with its memory, to *)
(* the worker that was chosen.  It stands in the record of the VM and      *)
(* nowhere else.  `carried`: the move by which the process came that this  *)
(* generation goes on with.                                                *)
Moving(vm, move, carried) == [vm EXCEPT !.move = move, !.carried = carried]
IsMoving(vm)      == vm.move # NoMove
Yields(vm)        == "by" \in DOMAIN vm.move
MoveIn(told)      == IF "move" \in DOMAIN told THEN told.move ELSE NoMove

(* The executor has said of the latest wish that it came to an end.        *)
IsOver(vm) == vm.seen = vm.generation /\ vm.observed \notin {"starting", "running", "paused"}

(* It is wanted to run, and nobody may start it: it has no reservation.    *)
Tracked(vm) == vm.size.ttlMs > 0
Waits(vm)   == Tracked(vm) /\ vm.owner # Nil /\ vm.desired = "running" /\ vm.room = "" /\ ~IsOver(vm)

-----------------------------------------------------------------------------
(* Leases.  A worker may run VMs only while it holds a lease, which has the *)
(* index of its entry for an epoch.  It renews it at the leader, without   *)
(* an entry; an entry calls it expired, and only then do its VMs go to     *)
(* others.  Why it holds no more by then is a matter of time: see MCLease. *)

Lease(epoch, held) == [epoch |-> epoch, held |-> held]
EpochOf(table, w)  == IF Has(table, w) THEN table[w].epoch ELSE 0
IsHeld(table, w)   == Has(table, w) /\ table[w].held
IsExpired(table, w) == Has(table, w) /\ ~table[w].held

(* What i knows of its own lease after a step that changes its table of    *)
(* leases from `before` to `after`. Rows that a restart finds may be older *)
(* than what i had applied.                                                *)
OwnLeaseAfter(i, before, after) ==
    LET was == ownLease[i]
    IN  IF ~Has(after, i) \/ (Has(before, i) /\ before[i] = after[i]) THEN was
        ELSE IF after[i].epoch > was.epoch \/ (after[i].epoch = was.epoch /\ ~after[i].held) THEN after[i]
        ELSE was

LeaseOps == {"lease-acquire", "lease-expire", "lease-off"}

(* An operator has asserted that the machine is off; until its next lease. *)
IsOff(table, w) == Has(table, w) /\ Has(table[w], "off")
LeaseIn(told)   == IF Has(told, "off") THEN [epoch |-> told.epoch, held |-> told.held, off |-> TRUE] ELSE Lease(told.epoch, told.held)

(* What the lease entry c at index k may do where there was `table`.       *)
IsLeaseOutcome(k, c, table, change) ==
    /\ change.node = c.node
    /\ EpochOf(table, c.node) = c.generation
    /\ Has(change, "off") <=> c.op = "lease-off"
    /\ CASE c.op = "lease-acquire" -> change.epoch = k /\ change.held
         [] c.op = "lease-expire"  -> IsHeld(table, c.node) /\ change.epoch = c.generation /\ ~change.held
         [] c.op = "lease-off"     -> IsExpired(table, c.node) /\ change.epoch = c.generation /\ ~change.held
         [] OTHER                  -> FALSE

-----------------------------------------------------------------------------
(* Pinned VMs.  The process of such a VM has no deadline, and runs on      *)
(* without a lease.  So the VM leaves a worker that does not answer only   *)
(* after an assertion.  `bond` is "never", or "ending" until the worker    *)
(* reports that the process is gone; other records lack the field.         *)
(* free[p] is "bound"; "left" when the VM has left by an assertion, so     *)
(* that p is taken as ended; or "survived" if p still ran after that.      *)

BondIn(record)       == IF Has(record, "bond") THEN record.bond ELSE ""
Bonded(record, told) == IF Has(told, "bond") THEN [bond |-> told.bond] @@ record ELSE record

(* The bonds that command c may leave behind.                              *)
BondsAfter(c, vm) ==
    LET was == BondIn(vm)
    IN  IF Has(c, "failover")
        THEN {IF c.failover = "never" THEN "never" ELSE IF was = "" \/ IsOver(vm) \/ Waits(vm) THEN "" ELSE "ending"}
        ELSE IF was = "ending" /\ c.op \in {"vm-report", "vm-reassign"} THEN {"ending", ""}
        ELSE {was}

(* `free` after entries that nobody has applied before.                    *)
FreeAfter(l, fresh) ==
    LET gone == {fresh[m].index : m \in {n \in 1..Len(fresh) : l[fresh[n].index].command.op = "vm-reassign"}}
        left == {Process(l[k].command.node, l[k].command.uuid) : k \in gone}
    IN  [p \in DOMAIN free |-> IF p \in left THEN "left" ELSE free[p]]

(* p may have ended in missing lines.                                      *)
MayHaveEndedUnseen(p) == IsBelieved(p.server) \/ (Resumed(p.server) /\ p \in doubtful)

(* No entry ends the bond of a VM while its process runs without deadline. *)
KeepBonds(l, fresh) ==
    \A m \in 1..Len(fresh) :
        LET p == Process(fresh[m].owner, fresh[m].uuid)
        IN  Has(free, p) /\ p \in running /\ free[p] = "bound" =>
                BondIn(fresh[m]) # "" \/ l[fresh[m].index].command.op = "vm-reassign" \/ MayHaveEndedUnseen(p)

-----------------------------------------------------------------------------
(* Networks.  The record of a VM in one has `claims`: its addresses, and   *)
(* the ports that it publishes on every node.  An address is `ending` if   *)
(* only the present process has it; the VM keeps the others.               *)

Claimed(record, told) == IF Has(told, "claims") THEN [claims |-> told.claims] @@ record ELSE record

ClaimsIn(record, kind) ==
    IF Has(record, "claims") THEN {record.claims[kind][k] : k \in DOMAIN record.claims[kind]} ELSE {}

KeptAddresses(record) == {a \in ClaimsIn(record, "addresses") : ~Has(a, "ending")}
AllAddresses(record)  == {<<a.network, a.address>> : a \in ClaimsIn(record, "addresses")}

(* An address changes only if a user sets the interfaces of the VM, or     *)
(* deletes it.  Other entries may only give back what a former process had.*)
KeepsAddresses(c, vm, change) ==
    /\ ~Has(c, "connects") => KeptAddresses(change) = KeptAddresses(vm) /\ AllAddresses(change) \subseteq AllAddresses(vm)
    /\ c.op # "vm-set" => ClaimsIn(change, "ports") \subseteq ClaimsIn(vm, "ports")

InNetworks(table) == {vm \in DOMAIN table : Has(table[vm], "claims")}

(* Of pairs <<thing, VM>>: no thing has two VMs.                           *)
HaveOneVmEach(pairs) == Cardinality({pair[1] : pair \in pairs}) = Cardinality(pairs)

-----------------------------------------------------------------------------
(* Some nodes were not checked from their beginning.                       *)
SomeAreAssumed == \E j \in Server : role[j] = Unknown \/ Resumed(j)

-----------------------------------------------------------------------------
(* The move that command c at index k leaves behind: none but that which   *)
(* it begins, or of which a report tells nothing.  Every other wish, and a *)
(* new owner, ends it.                                                     *)
MoveAfter(k, c, vm) ==
    CASE c.op = "vm-migrate" -> [index |-> k, to |-> c.node, restart |-> vm.desired = "running", live |-> FALSE]
      [] c.op = "vm-rollback" -> [index |-> k, to |-> "", restart |-> TRUE, live |-> FALSE]
      [] c.op = "vm-preempt" -> [index |-> k, to |-> "", restart |-> TRUE, live |-> FALSE, by |-> c.by]
      [] c.op = "vm-report"  -> IF vm.move.live /\ c.observed \in {"stopped", "failed", "interrupted"} THEN NoMove ELSE vm.move
      [] OTHER               -> NoMove

(* A move with memory goes to the worker that was asked for, or to any      *)
(* other.                                                                  *)
IsCarry(c, vm, change) ==
    LET move == MoveIn(change)
    IN  /\ move.index = change.index /\ move.live /\ move.restart
        /\ move.to \notin {"", vm.owner}
        /\ c.node # "" => move.to = c.node

IsInterruption(c) == c.op = "vm-report" /\ c.observed = "interrupted"

(* The records that command c may leave behind where there was `table`.    *)
(* `owner` of a new VM is the scheduler's choice, hence free unless asked  *)
(* for.  `seen` is the generation that `observed` speaks of.  A VM leaves  *)
(* its owner only when the lease of that is known to have expired.  A task *)
(* may have nobody for its owner (Nil), while no worker has room.          *)
IsOutcome(c, table, held, change) ==
    /\ change.vm = (IF c.op = "vm-rename" THEN c.newName ELSE c.vm)
    /\ IF c.op = "vm-create"
       THEN /\ ~Has(table, c.vm)
            /\ change.fromDesired = "absent" /\ change.fromObserved = "absent"
            /\ change.uuid = c.uuid /\ change.generation = 1
            /\ c.node # "" => change.owner = c.node
            /\ change.toDesired = (IF c.start THEN "running" ELSE "stopped")
            /\ change.toObserved = "pending" /\ MoveIn(change) = NoMove
            /\ BondIn(change) = (IF Has(c, "failover") /\ c.failover = "never" THEN "never" ELSE "")
       ELSE /\ Has(table, c.vm)
            /\ LET vm == table[c.vm]
               IN  /\ change.uuid = vm.uuid /\ (c.op \notin {"vm-reassign", "vm-switch", "vm-retry", "vm-hand-over", "vm-admit"} => change.owner = vm.owner)
                   /\ change.fromDesired = vm.desired /\ change.fromObserved = vm.observed
                   /\ CASE c.op = "vm-start" ->
                             /\ vm.desired # "deleted"
                             /\ \/ vm.desired \in {"stopped", "paused"}
                                \/ vm.seen = vm.generation /\ vm.observed \in {"stopped", "failed"}
                             /\ change.toDesired = "running" /\ change.toObserved = vm.observed
                             /\ change.generation = vm.generation + 1
                        (* One that is stopped in order to move stays where it is then.  *)
                        [] c.op = "vm-stop" ->
                             /\ vm.desired \in {"running", "paused"} \/ (vm.desired = "stopped" /\ IsMoving(vm))
                             /\ change.toDesired = "stopped"
                             (* Of what nobody has nothing runs.                              *)
                             /\ change.toObserved = (IF vm.owner = Nil THEN "stopped" ELSE vm.observed)
                             /\ change.generation = vm.generation + (IF vm.desired = "stopped" THEN 0 ELSE 1)
                        [] c.op = "vm-pause" ->
                             /\ vm.desired = "running" /\ ~vm.move.live
                             /\ change.toDesired = "paused" /\ change.toObserved = vm.observed
                             /\ change.generation = vm.generation + 1
                        [] c.op = "vm-resume" ->
                             /\ vm.desired = "paused"
                             /\ change.toDesired = "running" /\ change.toObserved = vm.observed
                             /\ change.generation = vm.generation + 1
                        [] c.op = "vm-restart" ->
                             /\ vm.desired # "deleted"
                             /\ change.toDesired = "running" /\ change.toObserved = vm.observed
                             /\ change.generation = vm.generation + 1
                        [] c.op = "vm-delete" ->
                             \/ /\ vm.desired # "deleted"
                                /\ change.toDesired = "deleted" /\ change.toObserved = vm.observed
                                /\ change.generation = vm.generation + 1
                             (* What nobody has, or has ended, may be forgotten at once.      *)
                             \/ /\ vm.owner = Nil \/ (vm.seen = vm.generation /\ vm.observed \in {"stopped", "failed"})
                                /\ change.toDesired = "absent" /\ change.toObserved = "absent"
                                /\ change.generation = vm.generation
                        (* To move it, it is stopped where it is; and it gets another    *)
                        (* owner only when that has said that it ended. One move at a    *)
                        (* time.                                                         *)
                        [] c.op = "vm-migrate" ->
                             /\ vm.desired \in {"running", "stopped"} /\ ~IsMoving(vm)
                             /\ change.toDesired = "stopped" /\ change.toObserved = vm.observed
                             /\ change.generation = vm.generation + (IF vm.desired = "stopped" THEN 0 ELSE 1)
                        [] c.op = "vm-switch" ->
                             /\ c.uuid = vm.uuid /\ c.generation = vm.generation
                             /\ IsMoving(vm) /\ ~vm.move.live
                             /\ vm.desired = "stopped" /\ vm.seen = vm.generation /\ vm.observed \in {"pending", "stopped", "failed"}
                             /\ change.generation = vm.generation + 1
                             /\ \/ <<change.toDesired, change.toObserved>> = (IF vm.move.restart THEN <<"running", "pending">> ELSE <<"stopped", "stopped">>)
                                \/ /\ vm.move.restart /\ change.owner = vm.owner
                                   /\ change.toDesired = "running" /\ change.toObserved = "failed"
                        (* A task gets its next attempt, when its worker has said how    *)
                        (* the one before ended; or its first, if nobody had it yet.     *)
                        [] c.op = "vm-retry" ->
                             /\ c.uuid = vm.uuid /\ c.generation = vm.generation
                             /\ vm.desired = "running"
                             /\ \/ vm.owner = Nil /\ vm.observed = "pending"
                                \/ vm.seen = vm.generation /\ vm.observed = "failed"
                             /\ change.generation = vm.generation + 1
                             /\ change.toDesired = "running" /\ change.toObserved = "pending"
                        (* With its memory: it runs on where it is until its guest stands *)
                        (* still here and there; then the target asks for it. Or it stays.*)
                        [] c.op = "vm-carry" ->
                             /\ vm.desired = "running" /\ vm.observed = "running" /\ vm.seen = vm.generation /\ ~IsMoving(vm)
                             /\ change.toDesired = "running" /\ change.toObserved = "running"
                             /\ change.generation = vm.generation
                        [] c.op = "vm-keep" ->
                             /\ c.uuid = vm.uuid /\ vm.move.live /\ c.move = vm.move.index
                             /\ change.toDesired = vm.desired /\ change.toObserved = vm.observed
                             /\ change.generation = vm.generation
                        [] c.op = "vm-hand-over" ->
                             /\ c.uuid = vm.uuid /\ c.generation = vm.generation
                             /\ vm.move.live /\ c.move = vm.move.index /\ c.node = vm.move.to
                             /\ ~IsExpired(held, c.node)
                             /\ change.owner = c.node
                             /\ change.toDesired = "running" /\ change.toObserved = "pending"
                             /\ change.generation = vm.generation + 1
                        (* A start that nobody confirmed in time: ended where it is, like a move. *)
                        [] c.op = "vm-rollback" ->
                             /\ c.uuid = vm.uuid /\ c.generation = vm.generation
                             /\ vm.desired = "running" /\ vm.room = "held"
                             /\ change.toDesired = "stopped" /\ change.toObserved = vm.observed
                             /\ change.generation = vm.generation + 1
                        (* It makes way for another that waits there, of higher priority *)
                        [] c.op = "vm-preempt" ->
                             /\ c.uuid = vm.uuid /\ c.generation = vm.generation
                             /\ vm.desired = "running"
                             /\ Has(table, c.by) /\ Waits(table[c.by]) /\ table[c.by].owner = vm.owner
                             /\ vm.size.priority < table[c.by].size.priority
                             /\ change.toDesired = "stopped" /\ change.toObserved = vm.observed
                             /\ change.generation = vm.generation + 1
                        (* One that waited, and hence runs nowhere, gets room.           *)
                        [] c.op = "vm-admit" ->
                             /\ c.uuid = vm.uuid /\ c.generation = vm.generation
                             /\ Waits(vm)
                             /\ change.toDesired = "running" /\ change.toObserved = "pending"
                             /\ change.generation = vm.generation + 1
                        [] c.op = "vm-reassign" ->
                             /\ c.uuid = vm.uuid /\ c.node = vm.owner /\ c.generation = vm.generation
                             /\ IsExpired(held, vm.owner)
                             /\ BondIn(vm) # "" => IsOff(held, vm.owner)
                             /\ IF vm.desired = "deleted"
                                THEN /\ change.toDesired = "absent" /\ change.toObserved = "absent"
                                     /\ change.owner = vm.owner /\ change.generation = vm.generation
                                ELSE /\ change.owner # vm.owner
                                     /\ change.generation = vm.generation + 1
                                     (* What was to move and run again does so now.           *)
                                     /\ change.toDesired = (IF vm.move.restart THEN "running" ELSE vm.desired)
                                     (* A task that has no attempt left is nobody's any more. *)
                                     /\ \/ change.toObserved = (CASE change.toDesired = "running" -> "pending"
                                                                 [] change.toDesired = "paused"  -> "failed"
                                                                 [] OTHER                        -> "stopped")
                                        \/ vm.desired = "running" /\ change.owner = Nil /\ change.toObserved = "failed"
                        (* What it needs changes with its next process, and until then it   *)
                        (* has room for both.  A disk or labels are no matter of this table.*)
                        (* Its priority is the one that is asked for.  The time for a start *)
                        (* does not change during one.                                      *)
                        [] c.op = "vm-set" ->
                             /\ vm.desired # "deleted" /\ ~IsMoving(vm)
                             /\ Has(change, "size") \/ BondIn(change) # BondIn(vm) \/ Has(change, "claims") \/ Has(vm, "claims")
                             /\ LET size == IF Has(change, "size") THEN change.size @@ vm.size ELSE vm.size
                                IN  /\ size.cpus >= c.size.cpus /\ size.memoryMib >= c.size.memoryMib
                                    /\ size.priority = (c @@ vm.size).priority
                             /\ Has(change, "size") /\ Has(change.size, "ttlMs") => vm.room # "held"
                             /\ change.toDesired = vm.desired /\ change.toObserved = vm.observed
                             /\ change.generation = vm.generation
                        (* Processes are known by the name of their VM, hence it has none.  *)
                        [] c.op = "vm-rename" ->
                             /\ ~Has(table, c.newName)
                             /\ vm.desired = "stopped" /\ vm.room = "" /\ ~IsMoving(vm)
                             /\ vm.seen = vm.generation /\ vm.observed \in {"pending", "stopped", "failed"}
                             /\ change.toDesired = vm.desired /\ change.toObserved = vm.observed
                             /\ change.generation = vm.generation
                        (* It has lost its process, by the end of a lease or by a reboot,   *)
                        (* and starts again as the next generation.                         *)
                        [] IsInterruption(c) ->
                             /\ c.uuid = vm.uuid /\ c.node = vm.owner /\ c.generation = vm.generation
                             /\ vm.desired = "running" /\ ~IsOver(vm) /\ ~Waits(vm)
                             /\ change.toDesired = "running" /\ change.toObserved = "pending"
                             /\ change.generation = vm.generation + 1
                        [] c.op = "vm-report" /\ ~IsInterruption(c) ->
                             /\ c.uuid = vm.uuid /\ c.node = vm.owner /\ c.generation = vm.generation
                             /\ change.generation = vm.generation
                             /\ c.observed \in MayReport(vm.desired,
                                                         IF vm.seen = vm.generation THEN vm.observed ELSE "fresh")
                             /\ IF c.observed = "gone"
                                THEN change.toDesired = "absent" /\ change.toObserved = "absent"
                                ELSE change.toDesired = vm.desired /\ change.toObserved = c.observed
                   (* Other entries may only give room back.                            *)
                   /\ "size" \in DOMAIN change /\ c.op # "vm-set" =>
                             /\ c.op \in {"vm-report", "vm-reassign"}
                             /\ DOMAIN change.size = {"cpus", "memoryMib"}
                             /\ change.size.cpus <= vm.size.cpus /\ change.size.memoryMib <= vm.size.memoryMib
                   /\ change.toDesired = "absent" \/ BondIn(change) \in BondsAfter(c, vm)
                   /\ change.toDesired # "absent" /\ (Has(vm, "claims") \/ Has(change, "claims")) => KeepsAddresses(c, vm, change)
                   /\ change.toDesired = "absent" \/ IF c.op = "vm-carry" THEN IsCarry(c, vm, change)
                                                     ELSE MoveIn(change) = MoveAfter(change.index, c, vm)

(* A report that repeats what is known of the state changes it only in     *)
(* `seen`, which no line tells: it is a change without an outcome.         *)
Seen(c, table) ==
    IF /\ c.op = "vm-report" /\ Has(table, c.vm)
       /\ c.uuid = table[c.vm].uuid /\ c.node = table[c.vm].owner
       /\ c.generation = table[c.vm].generation
       /\ c.observed = table[c.vm].observed
       /\ c.observed \in MayReport(table[c.vm].desired,
                           IF table[c.vm].seen = table[c.vm].generation THEN table[c.vm].observed ELSE "fresh")
    THEN [table EXCEPT ![c.vm].seen = c.generation]
    ELSE table

(* By which move the process of the VM came, after command c: what a        *)
(* report and the begin and the end of a move do not change.               *)
Carried(c, table) ==
    CASE c.op = "vm-hand-over" -> c.move
      [] c.op \in {"vm-report", "vm-carry", "vm-keep", "vm-set"} /\ ~IsInterruption(c) -> table[c.vm].carried
      [] OTHER -> 0

After(c, table, change) ==
    IF change.toDesired = "absent" THEN Drop(table, change.vm)
    ELSE Put(IF c.op = "vm-rename" THEN Drop(table, c.vm) ELSE table, change.vm,
             LET was  == IF Has(table, c.vm) THEN table[c.vm] ELSE Record(change.uuid, change.owner, "absent", "absent", 0, 0)
                 seen == IF c.op = "vm-report" THEN c.generation
                         ELSE IF c.op = "vm-create" THEN (IF c.start THEN 0 ELSE 1)
                         ELSE IF /\ c.op \in {"vm-reassign", "vm-switch"}
                                 /\ change.toDesired # "running" \/ change.toObserved = "failed" THEN change.generation
                         ELSE IF change.owner = Nil /\ change.toObserved \in {"stopped", "failed"} THEN change.generation
                         ELSE was.seen
                 now  == Record(change.uuid, change.owner, change.toDesired, change.toObserved, change.generation, seen)
             IN  [Claimed(Bonded(now, change), change) EXCEPT
                     !.size   = IF c.op = "vm-create" THEN SizeOf(c)
                                ELSE IF "size" \in DOMAIN change
                                THEN change.size @@ was.size
                                ELSE was.size,
                     !.room   = was.room,
                     !.move   = MoveIn(change), !.carried = Carried(c, table)])

-----------------------------------------------------------------------------
(* Reservations.  What a VM takes of its worker is part of its record:     *)
(* `room` says what holds of it, "" that it takes none.  It is made by the *)
(* entry that wants the VM to run ("held"), confirmed by the report that   *)
(* it runs, and gone with the one that it ended.  Its epoch is the VM's    *)
(* generation.  What is `kept` though nothing runs is for a VM that is     *)
(* started again soon; that of one which yields to another is not kept.    *)
(* VMs whose create told no size are of a time without reservations.       *)

WorkerOps == {"worker-register", "worker-remove"}

MayHold(was, vm, op) ==
    IF vm.owner = Nil THEN {""}
    ELSE IF vm.desired \in {"stopped", "deleted"}
    THEN {IF was = "" THEN "" ELSE IF ~IsOver(vm) THEN "releasing" ELSE IF vm.move.restart /\ ~Yields(vm) THEN "kept" ELSE ""}
    ELSE IF IsOver(vm) THEN {""} \cup (IF was = "" THEN {} ELSE {"kept"})
    ELSE IF vm.seen = vm.generation /\ vm.observed = vm.desired THEN {"confirmed"}
    ELSE IF op \in {"vm-create", "vm-switch"} THEN {"held", ""}
    (* One that waits for room goes on waiting, with its new size.         *)
    ELSE IF op = "vm-set" /\ was = "" THEN {""}
    ELSE {"held"}

Offer(cpus, memoryMib) == [cpus |-> cpus, memoryMib |-> memoryMib, usedCpus |-> 0, usedMemoryMib |-> 0]

(* It takes its room at its owner, and where its memory is about to come.  *)
ReservedAt(vm) == IF vm.move.live THEN {vm.owner, vm.move.to} ELSE {vm.owner}

UsedAt(table, workers, size, sign) ==
    IF workers \cap DOMAIN table = {} THEN table
    ELSE [w \in DOMAIN table |->
             IF w \notin workers THEN table[w]
             ELSE [table[w] EXCEPT !.usedCpus = @ + sign * size.cpus, !.usedMemoryMib = @ + sign * size.memoryMib]]

(* A worker has no more room than it registered.  If the trace lacks its   *)
(* registration, its room is not checked.                                  *)
Fits(table, w, size) ==
    Has(table, w) => /\ table[w].usedCpus + size.cpus <= table[w].cpus
                     /\ table[w].usedMemoryMib + size.memoryMib <= table[w].memoryMib

(* The offers after a worker entry of which `told` tells what it did.      *)
IsOffer(c, told) ==
    /\ told.vm = "" /\ told.node = c.node
    /\ CASE c.op = "worker-register" -> told.cpus = SizeOf(c).cpus /\ told.memoryMib = SizeOf(c).memoryMib
         [] c.op = "worker-remove"   -> told.cpus = 0 /\ told.memoryMib = 0

Offered(table, told) ==
    LET was == IF Has(table, told.node) THEN table[told.node] ELSE Offer(0, 0)
    IN  Put(table, told.node, [was EXCEPT !.cpus = told.cpus, !.memoryMib = told.memoryMib])

(* What command c comes to for the reservation of its VM, where the record *)
(* was in `before` and is in `after`: told at once, and as it must be.     *)
Booked(c, before, after, offered, told) ==
    LET had    == IF Has(before, c.vm) THEN before[c.vm] ELSE Record("", "", "absent", "absent", 0, 0)
        now    == IF Has(after, c.vm) THEN after[c.vm] ELSE Record("", "", "absent", "absent", 0, 0)
        size   == IF Has(after, c.vm) THEN now.size ELSE had.size
        room   == IF told = <<>> THEN had.room ELSE IF told[1].state = "released" THEN "" ELSE told[1].state
        held   == IF had.room = "" THEN {} ELSE ReservedAt(had)
        holds  == IF room = "" THEN {} ELSE ReservedAt(now)
        (* With another size, it leaves all of its room and takes new one.    *)
        leaves == IF had.size = size THEN held \ holds ELSE held
        takes  == IF had.size = size THEN holds \ held ELSE holds
        grows  == size.cpus > had.size.cpus \/ size.memoryMib > had.size.memoryMib
        left   == UsedAt(offered, leaves, had.size, -1)
        ok     == /\ IF Has(after, c.vm) THEN room \in MayHold(had.room, now, c.op) ELSE room = ""
                  /\ IF told = <<>>
                     THEN had.room = "" \/ (had.owner = now.owner /\ had.generation = now.generation)
                     ELSE /\ told[1].vm = c.vm
                          /\ IF room = "" THEN had.room # "" /\ told[1].node = had.owner /\ told[1].generation = had.generation
                             ELSE told[1].node = now.owner /\ told[1].generation = now.generation
                  /\ \A w \in takes : (w \in held /\ ~grows) \/ Fits(left, w, size)
    IN  IF c.op = "vm-rename" THEN [ok |-> told = <<>>, table |-> after, offers |-> offered]
        (* Without its restart policy, a VM that has ended gives its room back. *)
        ELSE IF before = after /\ ~(c.op = "vm-set" /\ had.room = "kept") THEN [ok |-> told = <<>>, table |-> after, offers |-> offered]
        ELSE IF size.ttlMs = 0 THEN [ok |-> TRUE, table |-> after, offers |-> offered]
        ELSE IF ~ok THEN [ok |-> FALSE, table |-> after, offers |-> offered]
        ELSE [ok     |-> TRUE,
              table  |-> IF Has(after, c.vm) THEN [after EXCEPT ![c.vm].room = room] ELSE after,
              offers |-> UsedAt(left, takes, size, 1)]

(* What changed at index k, of all the changes that the step tells.        *)
ChangesAt(changes, k) == {n \in 1..Len(changes) : changes[n].index = k}
TellAt(told, k) == LET at == ChangesAt(told, k) IN IF at = {} THEN <<>> ELSE <<told[MinOf(at)]>>

(* The tables after the VM entry at index k; ok is FALSE if a change does  *)
(* not follow from its entry.                                              *)
AfterEntry(l, tables, k, changes, granted, booked) ==
    LET c    == l[k].command
        told == TellAt(booked, k)
        Fail == [tables EXCEPT !.ok = FALSE]
        Book(table) == LET result == Booked(c, tables.table, table, tables.offers, told)
                       IN  [tables EXCEPT !.ok = result.ok, !.table = result.table, !.offers = result.offers]
    IN  IF Cardinality(ChangesAt(booked, k)) > 1 THEN Fail
        ELSE IF c.op \in LeaseOps
        THEN LET at == ChangesAt(granted, k)
             IN  IF told # <<>> THEN Fail
                 ELSE IF at = {} THEN tables
                 ELSE LET change == granted[MinOf(at)]
                      IN  IF Cardinality(at) = 1 /\ IsLeaseOutcome(k, c, tables.held, change)
                          THEN [tables EXCEPT !.held = Put(tables.held, change.node, LeaseIn(change))]
                          ELSE Fail
        ELSE IF c.op \in WorkerOps
        THEN IF told = <<>> THEN tables
             ELSE IF IsOffer(c, told[1]) THEN [tables EXCEPT !.offers = Offered(tables.offers, told[1])] ELSE Fail
        ELSE LET at == ChangesAt(changes, k)
             IN  IF at = {} THEN Book(Seen(c, tables.table))
                 ELSE LET change == changes[MinOf(at)]
                      IN  IF Cardinality(at) = 1 /\ IsOutcome(c, tables.table, tables.held, change)
                          THEN Book(After(c, tables.table, change))
                          ELSE Fail

UpTo(told, k)   == SelectSeq(told, LAMBDA change : change.index <= k)
Behind(told, k) == SelectSeq(told, LAMBDA change : change.index > k)

(* The tables after the VM entries at the given indices, in order.  By     *)
(* halves, so that a long history needs no deep recursion.                 *)
RECURSIVE Replay(_, _, _, _, _, _)
Replay(l, tables, indices, changes, granted, booked) ==
    IF indices = {} \/ ~tables.ok THEN tables
    ELSE LET least == MinOf(indices)
             last  == MaxOf(indices)
             half  == (least + last) \div 2
         IN  IF least = last THEN AfterEntry(l, tables, least, changes, granted, booked)
             ELSE Replay(l, Replay(l, tables, {k \in indices : k <= half},
                                   UpTo(changes, half), UpTo(granted, half), UpTo(booked, half)),
                         {k \in indices : k > half}, Behind(changes, half), Behind(granted, half), Behind(booked, half))

(* The workers that are lapsed after fresh changes of leases, in order.    *)
RECURSIVE LapsedAfter(_, _)
LapsedAfter(were, fresh) ==
    IF fresh = <<>> THEN were
    ELSE LapsedAfter(IF Head(fresh).held THEN were \ {Head(fresh).node} ELSE were \cup {Head(fresh).node}, Tail(fresh))

(* Applying is the only way a record of a VM changes, and only committed   *)
(* entries are applied.                                                    *)
Apply(i, n, changes, checks, told, granted, booked) ==
    /\ n \in (applied[i] + 1)..commitIndex[i]
    /\ LET span   == (applied[i] + 1)..n
           vmAt   == {k \in span : log[i][k].kind = "vm"}
           replay == Replay(log[i], [ok |-> TRUE, table |-> vms[i], held |-> leases[i], offers |-> offers[i]],
                            vmAt, changes, granted, booked)
           leaseAt == {k \in vmAt : log[i][k].command.op \in LeaseOps}
       IN  /\ replay.ok
           /\ \A m \in 1..Len(changes) : changes[m].index \in vmAt \ leaseAt
           /\ \A k \in vmAt : Agrees(outcomes, k, TellAt(changes, k))
           /\ outcomes' = IF vmAt \subseteq DOMAIN outcomes THEN outcomes
                          ELSE [k \in vmAt \ DOMAIN outcomes |-> TellAt(changes, k)] @@ outcomes
           /\ vms' = [vms EXCEPT ![i] = replay.table]
           /\ leases' = [leases EXCEPT ![i] = replay.held]
           /\ ownLease' = [ownLease EXCEPT ![i] = OwnLeaseAfter(i, leases[i], replay.held)]
           /\ \A m \in 1..Len(granted) : granted[m].index \in leaseAt
           /\ \A k \in leaseAt : Agrees(grants, k, TellAt(granted, k))
           /\ grants' = IF leaseAt \subseteq DOMAIN grants THEN grants
                        ELSE [k \in leaseAt \ DOMAIN grants |-> TellAt(granted, k)] @@ grants
           /\ offers' = [offers EXCEPT ![i] = replay.offers]
           /\ \A m \in 1..Len(booked) : booked[m].index \in vmAt
           /\ \A k \in vmAt : Agrees(rooms, k, TellAt(booked, k))
           /\ rooms' = IF vmAt \subseteq DOMAIN rooms THEN rooms
                       ELSE [k \in vmAt \ DOMAIN rooms |-> TellAt(booked, k)] @@ rooms
           /\ lapsed' = LapsedAfter(lapsed, SelectSeq(granted, LAMBDA change : change.index \notin DOMAIN grants))
           /\ IF free = <<>> \/ changes = <<>> THEN UNCHANGED free
              ELSE LET fresh == SelectSeq(changes, LAMBDA change : change.index \notin DOMAIN outcomes)
                   IN  /\ KeepBonds(log[i], fresh)
                       /\ free' = FreeAfter(log[i], fresh)
           (* Equal digests at equal indices.                               *)
           /\ \A m \in 1..Len(checks) : checks[m].index \in span /\ Agrees(digests, checks[m].index, checks[m].digest)
           /\ digests' = LET fresh == {m \in 1..Len(checks) : ~Has(digests, checks[m].index)}
                         IN  IF fresh = {} THEN digests
                             ELSE [k \in {checks[m].index : m \in fresh} |->
                                     checks[MinOf({m \in fresh : checks[m].index = k})].digest] @@ digests
           (* Every configuration entry is told, as it stands in the log.   *)
           /\ {told[m].index : m \in 1..Len(told)} = {k \in span : log[i][k].kind = "configuration"}
           /\ \A m \in 1..Len(told) : /\ told[m].voters = log[i][told[m].index].voters
                                      /\ told[m].learners = log[i][told[m].index].learners
                                      /\ told[m].outgoing = log[i][told[m].index].outgoing
                                      /\ Agrees(configurations, told[m].index,
                                                <<told[m].voters, told[m].learners, told[m].outgoing>>)
           /\ configurations' = IF told = <<>> THEN configurations
                                ELSE configurations @@
                                     [k \in {told[m].index : m \in 1..Len(told)} |->
                                        LET m == MinOf({x \in 1..Len(told) : told[x].index = k})
                                        IN  <<told[m].voters, told[m].learners, told[m].outgoing>>]
    /\ applied' = [applied EXCEPT ![i] = n]
    /\ UNCHANGED <<running, ready, doubtful, standing, reports, finished, holding>>

(* The changes at the given indices, in order.                             *)
RECURSIVE Tell(_, _)
Tell(history, indices) ==
    IF indices = {} THEN <<>>
    ELSE LET least == MinOf(indices)
             last  == MaxOf(indices)
             half  == (least + last) \div 2
         IN  IF least = last THEN <<history[least][1]>>
             ELSE Tell(history, {k \in indices : k <= half}) \o Tell(history, {k \in indices : k > half})

ToldUpTo(history, n) == Tell(history, {k \in DOMAIN history : 0 < k /\ k <= n /\ history[k] # <<>>})

(* The tables that a run begins with: none, or those that were recovered,  *)
(* which stand in the history at index 0.  So do those at the last index   *)
(* up to which the history was dropped (`upTo`): see DropHistory.          *)
NoTables    == [ok |-> TRUE, table |-> <<>>, held |-> <<>>, offers |-> <<>>]
FirstTables == IF Has(outcomes, 0) THEN outcomes[0] ELSE NoTables

DroppedUpTo == IF Has(outcomes, 0) /\ "upTo" \in DOMAIN outcomes[0] THEN outcomes[0].upTo ELSE 0

(* The VMs that these tables or outcomes name, by uuid.                    *)
NamedVms(table, history) ==
    {table[vm].uuid : vm \in DOMAIN table} \cup {history[k][1].uuid : k \in {n \in DOMAIN history \ {0} : history[n] # <<>>}}

(* The tables at index n, from the history of outcomes.                    *)
(* A new server that has applied nothing may restart after the history was *)
(* dropped.                                                                *)
TablesAt(n) == IF n < DroppedUpTo THEN NoTables
               ELSE Replay(committedLog, FirstTables, {k \in DOMAIN outcomes : DroppedUpTo < k /\ k <= n},
                           ToldUpTo(outcomes, n), ToldUpTo(grants, n), ToldUpTo(rooms, n))

(* A node that starts again has nothing in memory.  It may have died       *)
(* between the line that tells of a launch and the launch; what is certain *)
(* is what the driver once confirmed.                                      *)
Forget(i) ==
    /\ applied'  = [applied EXCEPT ![i] = 0]
    /\ vms'      = [vms EXCEPT ![i] = <<>>]
    /\ leases'   = [leases EXCEPT ![i] = <<>>]
    /\ offers'   = [offers EXCEPT ![i] = <<>>]
    /\ holding'  = [holding EXCEPT ![i] = 0]
    /\ finished' = [finished EXCEPT ![i] = {}]
    /\ doubtful' = doubtful \cup {p \in running : p.server = i /\ ~\E guest \in ready : guest.server = i /\ guest.uuid = p.uuid}
    /\ UNCHANGED <<running, ready, standing, reports, outcomes, digests, configurations, grants, lapsed, ownLease, rooms, free>>

(* What lines tell of a record that they only repeat.                      *)
Told(vm) == [vm EXCEPT !.seen = 0, !.size = NoSize, !.room = "", !.carried = 0]

(* The tables at index n follow from what lines have told.                 *)
AreKnownAt(n) ==
    /\ n \in DroppedUpTo..Len(committedLog)
    /\ Has(digests, n)
    /\ \A k \in (DroppedUpTo + 1)..n : committedLog[k].kind # "assumed"
    /\ {k \in (DroppedUpTo + 1)..n : committedLog[k].kind = "vm"} \subseteq DOMAIN outcomes

(* i reads its rows back after a restart, or takes those of a snapshot.    *)
(* They are what applying every entry up to n gives.                       *)
ReadRows(i, n, digest, table, held) ==
    /\ n = commitIndex[i]
    /\ n > 0 => Has(digests, n) /\ digests[n] = digest
    /\ {k \in (DroppedUpTo + 1)..n : committedLog[k].kind = "vm"} \subseteq DOMAIN outcomes
    /\ LET tables == TablesAt(n)
           told   == tables.table
       IN  /\ tables.held = held
           /\ leases' = [leases EXCEPT ![i] = tables.held]
           (* Recovered rows say nothing of a lease in this run.           *)
           /\ ownLease' = [ownLease EXCEPT ![i] = OwnLeaseAfter(i, FirstTables.held, tables.held)]
           /\ offers' = [offers EXCEPT ![i] = tables.offers]
           /\ DOMAIN told = DOMAIN table
           /\ \A vm \in DOMAIN told : Told(told[vm]) = Told(table[vm])
           /\ vms' = [vms EXCEPT ![i] = told]
    /\ applied' = [applied EXCEPT ![i] = n]
    /\ UNCHANGED <<running, ready, standing, reports, finished, outcomes, digests, configurations, holding, grants, lapsed, rooms, free>>

Restore(i, n, digest, table, held) == ReadRows(i, n, digest, table, held) /\ UNCHANGED doubtful

(* The rows of a restart may be older than a process of i.  If a power     *)
(* failure took its run directory too, i knows nothing of this process,    *)
(* and cannot report its end.                                              *)
RestoreOwn(i, n, digest, table, held) ==
    LET known == {table[vm].uuid : vm \in {v \in DOMAIN table :
                     table[v].owner = i /\ table[v].observed \in {"starting", "running", "paused"}}}
    IN  /\ ReadRows(i, n, digest, table, held)
        /\ doubtful' = doubtful \cup {p \in running : p.server = i /\ p.uuid \notin known}

-----------------------------------------------------------------------------
(* The executor.                                                           *)

Guest(i, uuid, generation) == [uuid |-> uuid, server |-> i, generation |-> generation]

(* The processes that the pinned VMs of i may have, as their records say.  *)
BoundAt(i, table) ==
    [p \in {Process(i, table[vm].uuid) : vm \in {name \in DOMAIN table : table[name].owner = i /\ BondIn(table[name]) # ""}} |-> "bound"]

WithoutFree(p) == IF Has(free, p) THEN Drop(free, p) ELSE free

(* The cluster is founded anew on the rows at i, which are those of index  *)
(* n.  Of the processes of its VMs nothing is certain but what their       *)
(* records say that a driver confirmed.  No assertion is kept: a machine   *)
(* that was off at index n may have come back since.                       *)
RecoverRows(i, n, digest, table, held, offered) ==
    LET own == {vm \in DOMAIN table : table[vm].owner = i}
        up  == {vm \in own : table[vm].observed \in {"running", "paused"}}
    IN  /\ \A w \in DOMAIN held : ~IsOff(held, w)
        /\ outcomes' = (0 :> [ok |-> TRUE, table |-> table, held |-> held, offers |-> offered])
        /\ digests'  = (n :> digest)
        /\ running'  = {Process(i, table[vm].uuid) : vm \in own}
        /\ doubtful' = {Process(i, table[vm].uuid) : vm \in own}
        /\ ready'    = {Guest(i, table[vm].uuid, table[vm].seen) : vm \in up}
        /\ lapsed'   = {w \in DOMAIN held : ~held[w].held}
        /\ standing' = {}
        /\ free'     = BoundAt(i, table)
        /\ UNCHANGED <<applied, vms, reports, finished, configurations, leases, holding, grants, ownLease, offers, rooms>>

IsOwn(i, vm, uuid, generation) ==
    Has(vms[i], vm) /\ vms[i][vm].owner = i /\ vms[i][vm].uuid = uuid /\ vms[i][vm].generation = generation

(* Only the owner that a committed entry names starts a process, and none  *)
(* for a wish of which it has said itself that it came to an end, although *)
(* its own records may not show that yet.  A worker that ever had a lease  *)
(* must hold the latest one.                                               *)
MayRun(i) ==
    \/ ~Has(leases[i], i) /\ ownLease[i] = NoLease
    \/ IsHeld(leases[i], i) /\ holding[i] = leases[i][i].epoch

(* i holds its lease, or has not noticed yet that it lost it. A daemon     *)
(* that restarts must renew it first.                                      *)
HoldsLease(i) == Has(leases[i], i) => holding[i] # 0

(* i has applied the entry that called its latest lease expired. All of    *)
(* its processes had ended before that entry was proposed. i may still     *)
(* have to say so, but it finds none of them alive.                        *)
LeaseIsOver(i) == ownLease[i] # NoLease /\ ~ownLease[i].held

(* i has applied an entry that gave the VM to another node.                *)
IsForeign(i, vm, uuid) == Has(vms[i], vm) /\ vms[i][vm].uuid = uuid /\ vms[i][vm].owner # i

(* A process that stands still for a move: `sent`, the source has sent its *)
(* memory; `waits`, the target is about to get it; `filled`, all of it was *)
(* sent to the target, whose daemon does not know yet; `got`, it knows.    *)
Still(i, uuid, move, kind, generation) ==
    [uuid |-> uuid, server |-> i, move |-> move, kind |-> kind, generation |-> generation]

StandingAt(i, uuid) == {p \in standing : p.server = i /\ p.uuid = uuid}
NoneThere(processes) == \A p \in processes : p.kind \in {"waits", "filled"}

(* Which processes i had started before it resumed is not told.  Gaps      *)
(* limits this and the other conditions that ask for Resumed.              *)
MayBeFromBefore(i, uuid) == Resumed(i) /\ (Process(i, uuid) \in doubtful \/ Process(i, uuid) \notin running)

HasProcess(i, uuid) == Process(i, uuid) \in running \ doubtful \/ MayBeFromBefore(i, uuid)

(* A line with the whole state does not tell `carried`.  It tells the time *)
(* that a start really has, which the image of a VM may have made longer   *)
(* than the time that its create asked for.                                *)
Comparable(vm) == [vm EXCEPT !.carried = 0, !.size.ttlMs = 0]
SameRecords(a, b) == DOMAIN a = DOMAIN b /\ \A vm \in DOMAIN a : Comparable(a[vm]) = Comparable(b[vm])
AreRecordsAsTold(known, told) ==
    SameRecords(known, told) /\ \A vm \in DOMAIN known : told[vm].size.ttlMs >= known[vm].size.ttlMs

(* A worker that was removed offers nothing.                               *)
OfferAt(table, w)   == IF Has(table, w) THEN table[w] ELSE Offer(0, 0)
SameOffers(a, b)    == \A w \in DOMAIN a \cup DOMAIN b : OfferAt(a, w) = OfferAt(b, w)

(* i resumes with the tables of index n.  If they follow from what others   *)
(* have told, they must be those.  Else nothing earlier is known, and the   *)
(* history begins here.  A daemon that has just started holds no lease.    *)
ResumeRows(i, n, digest, told, hasRestarted) ==
    LET known  == AreKnownAt(n)
        tables == IF known THEN TablesAt(n) ELSE told
        own    == {vm \in DOMAIN tables.table : tables.table[vm].owner = i}
        up     == {vm \in own : tables.table[vm].observed \in {"running", "paused"}}
        found  == {Process(i, tables.table[vm].uuid) : vm \in {name \in own : ~IsOver(tables.table[name])}} \ running
    IN  /\ Agrees(digests, n, digest)
        /\ known => /\ tables.held = told.held
                    /\ AreRecordsAsTold(tables.table, told.table)
                    /\ SameOffers(tables.offers, told.offers)
        /\ digests'  = Put(digests, n, digest)
        /\ outcomes' = IF known \/ n < DroppedUpTo THEN outcomes
                       ELSE (0 :> [told EXCEPT !.upTo = n]) @@ [k \in {m \in DOMAIN outcomes : m > n} |-> outcomes[k]]
        /\ applied'  = [applied EXCEPT ![i] = n]
        /\ vms'      = [vms EXCEPT ![i] = tables.table]
        /\ leases'   = [leases EXCEPT ![i] = tables.held]
        /\ offers'   = [offers EXCEPT ![i] = tables.offers]
        /\ ownLease' = [ownLease EXCEPT ![i] = IF Has(tables.held, i) THEN tables.held[i] ELSE NoLease]
        /\ holding'  = [holding EXCEPT ![i] = IF IsHeld(tables.held, i) /\ ~hasRestarted THEN tables.held[i].epoch ELSE 0]
        /\ lapsed'   = IF known THEN lapsed ELSE lapsed \cup {w \in DOMAIN told.held : ~told.held[w].held}
        /\ running'  = running \cup found
        /\ doubtful' = doubtful \cup found
        /\ ready'    = ready \cup {Guest(i, tables.table[vm].uuid, tables.table[vm].seen) : vm \in up}
        /\ finished' = [finished EXCEPT ![i] = {}]
        /\ free'     = free @@ BoundAt(i, tables.table)
        /\ UNCHANGED <<standing, reports, configurations, grants, rooms>>

Launch(i, vm, uuid, generation) ==
    /\ IsOwn(i, vm, uuid, generation)
    /\ vms[i][vm].desired = "running"
    /\ Tracked(vms[i][vm]) => vms[i][vm].room # ""
    /\ MayRun(i)
    /\ Process(i, uuid) \notin running \/ Process(i, uuid) \in doubtful
    /\ StandingAt(i, uuid) = {}
    (* The target may ask to go on with what has ended here.                *)
    /\ ~vms[i][vm].move.live
    (* What came with its memory goes on, or has failed: to boot it would   *)
    (* lose its memory without a word.                                      *)
    /\ vms[i][vm].carried = 0 \/ vms[i][vm].seen = generation
    /\ [uuid |-> uuid, generation |-> generation] \notin finished[i]
    /\ running'  = running \cup {Process(i, uuid)}
    /\ doubtful' = doubtful \ {Process(i, uuid)}
    /\ free'     = WithoutFree(Process(i, uuid))
    /\ UNCHANGED <<standing, applied, vms, ready, reports, outcomes, digests, configurations, butFree>>

(* A generation has one process, so every start needs an entry of the log. *)
(* A daemon that has died may not know of a launch that no entry reports.  *)
LaunchVmOnce(i, vm, uuid, generation) ==
    /\ Launch(i, vm, uuid, generation)
    /\ vms[i][vm].seen # generation
    /\ finished' = [finished EXCEPT ![i] = @ \cup {[uuid |-> uuid, generation |-> generation]}]

(* Below level 5, a worker starts a generation again that was interrupted. *)
(* For the attempts of a task see Tasks.                                   *)
LaunchVm(i, vm, uuid, generation) == Launch(i, vm, uuid, generation) /\ UNCHANGED finished

VmReady(i, vm, uuid, generation) ==
    /\ HasProcess(i, uuid)
    /\ ~IsForeign(i, vm, uuid)
    /\ HoldsLease(i)
    /\ ready' = ready \cup {Guest(i, uuid, generation)}
    /\ UNCHANGED <<standing, applied, vms, running, doubtful, reports, finished, outcomes, digests, configurations, leaseVars>>

(* A restarted daemon finds the process that an earlier one started.       *)
Adopt(i, uuid) ==
    /\ Process(i, uuid) \in running \/ StandingAt(i, uuid) # {} \/ MayBeFromBefore(i, uuid)
    /\ doubtful' = doubtful \ {Process(i, uuid)}
    /\ UNCHANGED <<standing, applied, vms, running, ready, reports, finished, outcomes, digests, configurations, leaseVars>>

(* It may not know yet that the VM was given to another node.  It does     *)
(* know what it applied before the restart: see LeaseIsOver.  After that,  *)
(* it must first say that the process is overdue: see Deadlines.           *)
AdoptVm(i, vm, uuid, generation) ==
    /\ ~LeaseIsOver(i) \/ Has(free, Process(i, uuid))
    /\ Adopt(i, uuid)

(* The owner takes the deadline from a process, or starts it without one.  *)
(* No entry may have ended the bond, or asked for that.  A daemon that has *)
(* restarted may have old rows until it holds its lease again.             *)
FreeVm(i, vm, uuid) ==
    /\ Has(vms[i], vm) /\ vms[i][vm].uuid = uuid /\ vms[i][vm].owner = i
    /\ BondIn(vms[i][vm]) = "never"
    /\ MayRun(i)
    /\ HasProcess(i, uuid)
    /\ free' = Put(free, Process(i, uuid), "bound")
    /\ UNCHANGED <<standing, applied, vms, running, ready, doubtful, reports, finished, outcomes, digests, configurations, butFree>>

(* A worker that was said to be off finds that it runs a VM which has left.*)
EndSurvivor(i, vm, uuid) ==
    /\ IsOff(leases[i], i)
    /\ ~Has(vms[i], vm) \/ vms[i][vm].uuid # uuid \/ vms[i][vm].owner # i
    /\ free' = Put(free, Process(i, uuid), "survived")
    /\ UNCHANGED <<standing, applied, vms, running, ready, doubtful, reports, finished, outcomes, digests, configurations, butFree>>

(* The driver confirmed that the guest stands still.  It is told of the    *)
(* generation that asked for that, so it is no guest that is up.           *)
PauseVm(i, vm, uuid, generation) ==
    /\ IsOwn(i, vm, uuid, generation)
    /\ vms[i][vm].desired = "paused"
    /\ HasProcess(i, uuid)
    /\ ready' = ready \cup {Guest(i, uuid, generation)}
    /\ UNCHANGED <<standing, applied, vms, running, doubtful, reports, finished, outcomes, digests, configurations, leaseVars>>

(* The executor ends a VM that is not wanted to run, or that runs for an   *)
(* older wish: a restart ends it before it starts it anew.                 *)
StopVm(i, vm, uuid, generation) ==
    /\ IsOwn(i, vm, uuid, generation)
    /\ vms[i][vm].desired # "running" \/ vms[i][vm].seen < generation
    /\ Process(i, uuid) \in running \/ MayBeFromBefore(i, uuid)
    /\ UNCHANGED clusterVars

(* The process is gone, whoever ended it.                                  *)
VmEnded(i, uuid) ==
    /\ running'  = running \ {Process(i, uuid)}
    /\ ready'    = {guest \in ready : guest.uuid # uuid \/ guest.server # i}
    /\ doubtful' = doubtful \ {Process(i, uuid)}
    /\ standing' = standing \ StandingAt(i, uuid)
    /\ free'     = WithoutFree(Process(i, uuid))
    /\ UNCHANGED <<applied, vms, reports, finished, outcomes, digests, configurations, butFree>>

(* Moves with memory.  The target starts a process that waits for the      *)
(* memory of the guest; the source sends it, and its guest stands still;   *)
(* the target then has all of it, and asks to become the owner.            *)
MoveOf(i, vm, uuid) == IF Has(vms[i], vm) /\ vms[i][vm].uuid = uuid THEN vms[i][vm].move ELSE NoMove

ButStanding == <<applied, vms, finished, outcomes, digests, configurations, leaseVars>>

AwaitVm(j, vm, uuid, generation, move) ==
    /\ MoveOf(j, vm, uuid).live /\ MoveOf(j, vm, uuid).index = move /\ MoveOf(j, vm, uuid).to = j
    /\ vms[j][vm].generation = generation
    /\ MayRun(j)
    /\ Process(j, uuid) \notin running
    /\ NoneThere(StandingAt(j, uuid))
    /\ standing' = (standing \ StandingAt(j, uuid)) \cup {Still(j, uuid, move, "waits", generation)}
    /\ free'     = WithoutFree(Process(j, uuid))
    /\ UNCHANGED <<running, ready, doubtful, reports, applied, vms, finished, outcomes, digests, configurations, butFree>>

(* The guest stands still, and its memory was sent: the target has it,     *)
(* whatever becomes of this process before the daemon there takes notice.  *)
SuspendVm(i, vm, uuid, generation, move) ==
    /\ IsOwn(i, vm, uuid, generation)
    /\ vms[i][vm].move.live /\ vms[i][vm].move.index = move
    /\ HoldsLease(i) \/ Has(free, Process(i, uuid))
    /\ HasProcess(i, uuid)
    /\ running'  = running \ {Process(i, uuid)}
    /\ ready'    = {guest \in ready : guest.uuid # uuid \/ guest.server # i}
    /\ standing' = {IF p = Still(p.server, uuid, move, "waits", generation) THEN [p EXCEPT !.kind = "filled"] ELSE p : p \in standing}
                     \cup {Still(i, uuid, move, "sent", generation)}
    /\ doubtful' = doubtful \ {Process(i, uuid)}
    /\ UNCHANGED <<reports, ButStanding>>

(* The daemon of the target knows that all of the memory is there.         *)
ReceiveVm(j, vm, uuid, generation, move) ==
    /\ \/ Still(j, uuid, move, "filled", generation) \in standing
       \/ /\ MoveOf(j, vm, uuid).live
          /\ vms[j][vm].owner \in Believed \/ \E i \in {j, vms[j][vm].owner} : MayHaveHad(i, vms[j][vm].move.index)
    /\ standing' = (standing \ StandingAt(j, uuid)) \cup {Still(j, uuid, move, "got", generation)}
    /\ UNCHANGED <<running, ready, doubtful, reports, ButStanding>>

HandOver(j, vm, uuid, generation, move) ==
    [op |-> "vm-hand-over", vm |-> vm, uuid |-> uuid, node |-> j, start |-> FALSE,
     generation |-> generation, observed |-> "", move |-> move]

(* The target asks to become the owner.                                    *)
AskHandOver(j, vm, uuid, generation, move) ==
    /\ Still(j, uuid, move, "got", generation) \in standing \/ (StandingAt(j, uuid) = {} /\ MayHaveHad(j, move))
    /\ reports' = reports \cup {HandOver(j, vm, uuid, generation, move)}
    /\ UNCHANGED <<running, ready, doubtful, standing, ButStanding>>

(* The guest goes on: at the target once that is the owner by this move;   *)
(* at the source when the move is over and it still is what was sent, with *)
(* no owner and no wish in between, but for that to pause it.              *)
MayGoOn(i, vm, uuid, generation) ==
    \E p \in StandingAt(i, uuid) :
        \/ p.kind = "sent" /\ p.generation = generation
        \/ p.kind = "sent" /\ p.generation + 1 = generation /\ vms[i][vm].desired = "paused"
        \/ p.kind = "got" /\ p.move = vms[i][vm].carried /\ generation = p.generation + 1

ContinueVm(i, vm, uuid, generation) ==
    /\ IsOwn(i, vm, uuid, generation)
    /\ ~vms[i][vm].move.live
    /\ MayRun(i)
    /\ HasProcess(i, uuid) \/ MayGoOn(i, vm, uuid, generation)
    /\ running'  = running \cup {Process(i, uuid)}
    /\ standing' = standing \ StandingAt(i, uuid)
    /\ ready'    = IF \E p \in StandingAt(i, uuid) : p.kind = "sent" /\ p.generation = generation THEN ready \cup {Guest(i, uuid, generation)} ELSE ready
    /\ UNCHANGED <<doubtful, reports, ButStanding>>

Report(i, vm, uuid, generation, observed) ==
    [op |-> "vm-report", vm |-> vm, uuid |-> uuid, node |-> i, start |-> FALSE,
     generation |-> generation, observed |-> observed]

(* What is reported is what the driver said.                               *)
ReportVm(i, vm, uuid, generation, observed) ==
    /\ CASE observed \in {"running", "paused"} -> Guest(i, uuid, generation) \in ready \/ MayBeFromBefore(i, uuid)
         [] observed = "starting" -> HasProcess(i, uuid)
         [] OTHER                 -> /\ Process(i, uuid) \notin running \/ Process(i, uuid) \in doubtful
                                     /\ NoneThere(StandingAt(i, uuid))
    /\ reports'  = reports \cup {Report(i, vm, uuid, generation, observed)}
    /\ finished' = IF observed \in {"starting", "running", "paused"} THEN finished
                   ELSE [finished EXCEPT ![i] = @ \cup {[uuid |-> uuid, generation |-> generation]}]
    (* Who says that it ended has looked: what was in doubt does not run.   *)
    /\ running'  = IF observed \in {"starting", "running", "paused"} THEN running ELSE running \ {Process(i, uuid)}
    /\ doubtful' = IF observed \in {"starting", "running", "paused"} THEN doubtful ELSE doubtful \ {Process(i, uuid)}
    /\ ready'    = IF observed \in {"starting", "running", "paused"} THEN ready
                   ELSE {guest \in ready : guest.uuid # uuid \/ guest.server # i}
    /\ observed \in {"running", "paused"} => ~IsForeign(i, vm, uuid)
    /\ observed \in {"starting", "running"} => HoldsLease(i)
    /\ UNCHANGED <<standing, applied, vms, outcomes, digests, configurations, leaseVars>>

-----------------------------------------------------------------------------
(* Leases, as worker and leader deal with them.                            *)

LeaseCommand(op, w, epoch) ==
    [op |-> op, vm |-> "", uuid |-> "", node |-> w, start |-> FALSE, generation |-> epoch, observed |-> ""]

(* What needs the lease of i: all that it has but its free processes.      *)
IsLeased(i, p) == p.server = i /\ (~Has(free, Process(i, p.uuid)) \/ Process(i, p.uuid) \in doubtful)

NothingIsLeasedBut(i, still) ==
    /\ \A p \in running : IsLeased(i, p) => p \in doubtful \/ p \in still
    /\ NoneThere({p \in standing : IsLeased(i, p) /\ Process(i, p.uuid) \notin still})

NothingIsLeased(i) == NothingIsLeasedBut(i, {})

(* i asks for a lease in place of the one with this epoch.  Nothing runs   *)
(* there but VMs that are bound to it, so nothing is lost to it that       *)
(* somebody else may run by now.                                           *)
AskLease(i, epoch) ==
    /\ EpochOf(leases[i], i) = epoch
    /\ NothingIsLeased(i)
    /\ \A p \in running : p.server = i /\ ~IsLeased(i, p) => Has(BoundAt(i, vms[i]), p)
    /\ holding[i] = 0 \/ Resumed(i)
    /\ standing' = {p \in standing : ~IsLeased(i, p)}
    /\ reports'  = reports \cup {LeaseCommand("lease-acquire", i, epoch)}
    /\ running'  = {p \in running : ~IsLeased(i, p)}
    /\ doubtful' = {p \in doubtful : p.server # i}
    /\ ready'    = {guest \in ready : ~IsLeased(i, guest)}
    /\ holding'  = [holding EXCEPT ![i] = 0]
    /\ UNCHANGED <<applied, vms, finished, outcomes, digests, configurations, leases, grants, lapsed, ownLease, offers, rooms, free>>

(* The leader has acknowledged the first renewal since i lost its lease or *)
(* got it.                                                                 *)
HoldLease(i, epoch) ==
    /\ IsHeld(leases[i], i) /\ leases[i][i].epoch = epoch
    (* No leader renews a lease that i has seen expire.                    *)
    /\ ownLease[i] \in {NoLease, Lease(epoch, TRUE)}
    /\ holding' = [holding EXCEPT ![i] = epoch]
    /\ UNCHANGED <<standing, applied, vms, running, ready, doubtful, reports, finished, outcomes, digests, configurations, leases, grants, lapsed, ownLease, offers, rooms, free>>

(* i could not renew in time by its own clock.  Only free processes are    *)
(* left, and those in `still`, which are frozen: see Thaws.                *)
LoseLeaseBeside(i, epoch, still) ==
    /\ holding[i] = epoch \/ Resumed(i)
    /\ NothingIsLeasedBut(i, still)
    /\ standing' = {p \in standing : ~IsLeased(i, p)}
    /\ holding' = [holding EXCEPT ![i] = 0]
    /\ UNCHANGED <<applied, vms, running, ready, doubtful, reports, finished, outcomes, digests, configurations, leases, grants, lapsed, ownLease, offers, rooms, free>>

LoseLease(i, epoch) == LoseLeaseBeside(i, epoch, {})

(* The leader l has acknowledged no renewal of w for long enough.          *)
ExpireLease(l, w, epoch) ==
    /\ role[l] = Leader
    /\ IsHeld(leases[l], w) /\ leases[l][w].epoch = epoch
    /\ reports' = reports \cup {LeaseCommand("lease-expire", w, epoch)}
    /\ UNCHANGED <<standing, applied, vms, running, ready, doubtful, finished, outcomes, digests, configurations, leaseVars>>

(* The leader l has seen a start unconfirmed for all of its time.          *)
LapseReservation(l, vm, uuid, generation) ==
    /\ role[l] = Leader
    /\ Has(vms[l], vm) /\ vms[l][vm].uuid = uuid /\ vms[l][vm].generation = generation
    /\ vms[l][vm].desired = "running" /\ vms[l][vm].room = "held"
    /\ reports' = reports \cup {[op |-> "vm-rollback", vm |-> vm, uuid |-> uuid, node |-> "", start |-> FALSE,
                                 generation |-> generation, observed |-> ""]}
    /\ UNCHANGED <<applied, vms, running, ready, doubtful, standing, finished, outcomes, digests, configurations, leaseVars>>

-----------------------------------------------------------------------------
(* What must hold.                                                         *)

(* No two nodes run the same VM. An exception is a process that its        *)
(* worker's watchdog has ended: an entry calls the lease of that worker    *)
(* expired, and the worker has not reported the end yet. What the worker   *)
(* may still say of the process depends on what it has applied: see        *)
(* LeaseIsOver and IsForeign.  A free process has no watchdog: it is taken  *)
(* as ended only if its VM has left by an assertion.                       *)
HasEndedWithLease(p) ==
    \/ IF Has(free, p) THEN free[p] # "bound" ELSE p.server \in lapsed
    \/ MayHaveEndedUnseen(p)

AtMostOneOwnerRunning ==
    \A a, b \in running :
        a.uuid = b.uuid /\ ~HasEndedWithLease(a) /\ ~HasEndedWithLease(b) => a.server = b.server

(* No worker that an operator has called off still ran a VM that had left. *)
AssertionsWereTrue == \A p \in DOMAIN free : free[p] # "survived"

(* What stands still for a move does not run.                              *)
StandingOnesDoNotRun == \A p \in standing : Process(p.server, p.uuid) \notin running

DoubtfulOnesWereLaunched == doubtful \subseteq running

(* No record of a VM is ahead of what is committed.                        *)
NoVmChangeWithoutCommit == \A i \in Server : applied[i] <= commitIndex[i]

(* What runs, as the records say it, has a reservation of its generation.  *)
RunningIsReserved ==
    \A i \in Server : \A vm \in DOMAIN vms[i] :
        LET record == vms[i][vm]
        IN  Tracked(record) /\ record.desired = "running" /\ record.observed = "running" /\ record.seen = record.generation
                => record.room = "confirmed"

(* What is reserved is what the reservations add up to.                    *)
RECURSIVE Reserved(_, _, _)
Reserved(table, names, w) ==
    IF names = {} THEN <<0, 0>>
    ELSE LET vm   == CHOOSE name \in names : TRUE
             rest == Reserved(table, names \ {vm}, w)
             size == table[vm].size
         IN  IF w \in ReservedAt(table[vm]) /\ table[vm].room # "" THEN <<rest[1] + size.cpus, rest[2] + size.memoryMib>> ELSE rest

OffersAddUp ==
    \A i \in Server : \A w \in DOMAIN offers[i] :
        <<offers[i][w].usedCpus, offers[i][w].usedMemoryMib>> = Reserved(vms[i], DOMAIN vms[i], w)

(* No two VMs of a network have the same address.                          *)
AddressesAreUnique ==
    \A i \in Server : HaveOneVmEach(UNION {{<<a, vm>> : a \in AllAddresses(vms[i][vm])} : vm \in InNetworks(vms[i])})

(* No two VMs in networks publish the same port.  0.0.0.0 includes all     *)
(* addresses of a node.                                                    *)
PortsAreUnique ==
    \A i \in Server :
        LET all   == UNION {{<<p, vm>> : p \in ClaimsIn(vms[i][vm], "ports")} : vm \in InNetworks(vms[i])}
            Wide(p) == [p EXCEPT !.address = "0.0.0.0"]
            ports == {pair[1] : pair \in all}
        IN  HaveOneVmEach({<<IF Wide(pair[1]) \in ports THEN Wide(pair[1]) ELSE pair[1], pair[2]>> : pair \in all})

(* Nodes that applied the same entries have the same records.  The first   *)
(* case implies the second, and needs no comparison of all pairs of nodes. *)
VmsAgree ==
    \/ Cardinality({<<applied[i], vms[i], offers[i]>> : i \in Server}) = Cardinality({applied[i] : i \in Server})
    \/ \A i, j \in Server :
          applied[i] = applied[j] =>
              \/ vms[i] = vms[j] /\ offers[i] = offers[j]
              \/ SomeAreAssumed /\ SameRecords(vms[i], vms[j]) /\ SameOffers(offers[i], offers[j])

(* What nodes report as membership is what was committed, also after a     *)
(* node was removed.                                                       *)
MembershipAgreedAfterRemove ==
    \A k \in DOMAIN configurations :
        /\ k <= Len(committedLog)
        /\ \/ committedLog[k].term = 0
           \/ /\ committedLog[k].kind = "configuration"
              /\ configurations[k] = <<committedLog[k].voters, committedLog[k].learners, committedLog[k].outgoing>>

(* Over two states: a record changes only by applying.                     *)
VmChangesOnlyByApply ==
    \A i \in Server : vms'[i] # vms[i] => applied'[i] # applied[i]
=============================================================================
