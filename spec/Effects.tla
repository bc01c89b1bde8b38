------------------------------ MODULE Effects ------------------------------
(***************************************************************************)
(* A committed entry takes effect.  Cluster says what an entry may change. *)
(* This module says when it must: an entry that is due changes a VM, a     *)
(* lease or an offer, or the line has a refusal that its command allows.   *)
(*                                                                         *)
(* A refusal has the error `code` that the client got.  Or the entry       *)
(* repeats the request of entry `since`, which its session has answered.   *)
(* Only lines of level 7 and later have refusals.                          *)
(***************************************************************************)
EXTENDS Levels

VARIABLES
    causes,   \* the mark of level 7: lines have causes after its entry
    refusals  \* history: the refusal of the entry at an index

EffectsInit == causes = NoMark /\ refusals = <<>>

(* The state after entry n is at level 7 or later.                         *)
HasCauses(n) == IsReached(causes, n)

-----------------------------------------------------------------------------
HasEnded(vm) == vm.seen = vm.generation /\ vm.observed \in {"stopped", "failed"}

IsReportDue(c, vm) ==
    /\ c.uuid = vm.uuid /\ c.node = vm.owner /\ c.generation = vm.generation
    /\ IF IsInterruption(c) THEN vm.desired = "running" /\ ~IsOver(vm) /\ ~Waits(vm)
       ELSE /\ c.observed # vm.observed
            /\ c.observed \in MayReport(vm.desired, IF vm.seen = vm.generation THEN vm.observed ELSE "fresh")

(* A smaller size may wait for the next process.  Most settings are in no  *)
(* line.                                                                   *)
IsSettingDue(c, vm) ==
    \/ c.size.cpus > vm.size.cpus \/ c.size.memoryMib > vm.size.memoryMib
    \/ Has(c, "priority") /\ c.priority # vm.size.priority
    \/ Has(c, "failover") /\ (c.failover = "never") # (BondIn(vm) = "never")

IsDueFor(c, vm, held) ==
    CASE c.op = "vm-create"  -> FALSE
      [] c.op = "vm-report"  -> IsReportDue(c, vm)
      [] c.op = "vm-start"   -> vm.desired # "deleted" /\ (vm.desired = "running" => HasEnded(vm))
      [] c.op = "vm-stop"    -> vm.desired \in {"running", "paused"} \/ (vm.desired = "stopped" /\ IsMoving(vm))
      [] c.op = "vm-pause"   -> vm.desired = "running" /\ ~HasEnded(vm) /\ ~vm.move.live /\ ~Waits(vm)
      [] c.op = "vm-resume"  -> vm.desired = "paused" /\ ~HasEnded(vm)
      [] c.op = "vm-restart" -> vm.desired # "deleted" /\ ~Waits(vm)
      [] c.op = "vm-delete"  -> vm.desired # "deleted"
      [] c.op = "vm-set"     -> IsSettingDue(c, vm)
      [] c.op = "vm-rename"  -> c.newName # c.vm
      [] c.op \in {"vm-migrate", "vm-carry"} -> c.node # vm.owner \/ c.node = ""
      [] c.op \in {"vm-keep", "vm-hand-over"} -> c.uuid = vm.uuid /\ vm.move.live /\ c.move = vm.move.index
      [] c.op = "vm-rollback" -> c.uuid = vm.uuid /\ c.generation = vm.generation /\ vm.room = "held"
      [] c.op = "vm-reassign" -> c.uuid = vm.uuid /\ c.generation = vm.generation /\ IsExpired(held, vm.owner)
      [] OTHER               -> c.uuid = vm.uuid /\ c.generation = vm.generation

(* Nothing in the tables speaks against command c, and it asks for more    *)
(* than they have.                                                         *)
IsDue(c, tables) ==
    LET offer == OfferAt(tables.offers, c.node)
    IN  CASE c.op = "lease-acquire"   -> EpochOf(tables.held, c.node) = c.generation
          [] c.op = "lease-expire"    -> EpochOf(tables.held, c.node) = c.generation /\ IsHeld(tables.held, c.node)
          [] c.op = "lease-off"       -> /\ EpochOf(tables.held, c.node) = c.generation
                                         /\ IsExpired(tables.held, c.node) /\ ~IsOff(tables.held, c.node)
          [] c.op = "worker-register" -> offer.cpus # SizeOf(c).cpus \/ offer.memoryMib # SizeOf(c).memoryMib
          [] c.op = "worker-remove"   -> offer.cpus # 0 \/ offer.memoryMib # 0
          [] OTHER -> IF Has(tables.table, c.vm) THEN IsDueFor(c, tables.table[c.vm], tables.held) ELSE c.op = "vm-create"

(* Sessions, the check of the form, the rights of a user of projects, and  *)
(* what the sender expects of the VM come before every decision.           *)
EarlyCodes == {"SESSION_EXPIRED", "REQUEST_ID_REUSED", "INVALID_ARGUMENT", "FORBIDDEN", "OBJECT_CHANGED"}

(* Why a command that is due may still be refused.  Most commands depend   *)
(* on images, disks, networks or the scheduler, which no line has.         *)
MayBeRefused(c, vm, refusal) ==
    LET code == refusal.code
    IN  CASE c.op \in LeaseOps \cup {"vm-report", "vm-keep", "vm-resume"} -> FALSE
          (* A task that is over stays as it is.  CONFLICT: the stop is    *)
          (* one of a shutdown of the cluster that has ended.              *)
          [] c.op = "vm-stop"     -> code = "CONFLICT" \/ (code = "WRONG_STATE" /\ vm.desired = "running" /\ HasEnded(vm))
          (* The VM is protected, or the command is about a former one.    *)
          [] c.op = "vm-delete"   -> code = "WRONG_STATE" \/ (code = "NOT_FOUND" /\ Has(refusal, "uuid") /\ refusal.uuid # vm.uuid)
          (* Its driver cannot pause.                                      *)
          [] c.op = "vm-pause"    -> code = "WRONG_STATE"
          (* CONFLICT: a restart policy or a startup comes too late.       *)
          (* WRONG_STATE: the cluster is shut down.                        *)
          [] c.op = "vm-start"    -> code \in {"CONFLICT", "WRONG_STATE"} \/ (code = "NO_CAPACITY" /\ vm.room = "")
          [] c.op = "vm-restart"  -> code = "WRONG_STATE" \/ (code = "NO_CAPACITY" /\ vm.room = "")
          [] c.op = "vm-rollback" -> FALSE
          [] OTHER                -> TRUE

(* Entry k of l asks for the same as the earlier entry `since`.  Those     *)
(* up to `first` may be of a run before a recovery.                        *)
Repeats(l, k, since, first) ==
    /\ since < k
    /\ \/ since <= first
       \/ l[since].kind \in {"assumed", "trimmed"}
       \/ l[since].kind = "vm" /\ l[since].command.op = l[k].command.op /\ l[since].command.vm = l[k].command.vm

(* Entry k has changed nothing in `tables`.                                *)
MayDoNothing(l, k, tables, told) ==
    LET c       == l[k].command
        refusal == TellAt(told.refused, k)[1]
    IN  IF ChangesAt(told.refused, k) = {} THEN ~IsDue(c, tables)
        ELSE IF Has(refusal, "since") THEN Repeats(l, k, refusal.since, told.since)
        ELSE \/ refusal.code \in EarlyCodes \/ ~IsDue(c, tables)
             \/ MayBeRefused(c, IF Has(tables.table, c.vm) THEN tables.table[c.vm] ELSE <<>>, refusal)

(* The tables after the entries at `indices`, as Replay has them.  ok is   *)
(* FALSE if one of the `idle` entries may not do nothing.                  *)
RECURSIVE Excused(_, _, _, _, _)
Excused(l, tables, indices, idle, told) ==
    IF ~tables.ok THEN tables
    ELSE IF indices \cap idle = {} THEN Replay(l, tables, indices, told.changes, told.granted, told.booked)
    ELSE LET least == MinOf(indices)
             last  == MaxOf(indices)
             half  == (least + last) \div 2
         IN  IF least < last
             THEN Excused(l, Excused(l, tables, {k \in indices : k <= half}, idle, told), {k \in indices : k > half}, idle, told)
             ELSE IF MayDoNothing(l, least, tables, told)
             THEN AfterEntry(l, tables, least, told.changes, told.granted, told.booked)
             ELSE [tables EXCEPT !.ok = FALSE]

HasEffect(k, told) ==
    \/ ChangesAt(told.changes, k) # {} \/ ChangesAt(told.granted, k) # {}
    \/ \E n \in ChangesAt(told.booked, k) : told.booked[n].vm = ""

(* The first node that applies an entry accounts for it.                   *)
CommittedEntriesTakeEffect(i, vmAt, told) ==
    LET idle == {k \in vmAt : k \notin DOMAIN outcomes /\ told.since \in 1..(k - 1) /\ ~HasEffect(k, told)}
    IN  idle # {} =>
            Excused(log[i], [ok |-> TRUE, table |-> vms[i], held |-> leases[i], offers |-> offers[i]],
                    {k \in vmAt : k <= MaxOf(idle)}, idle, told).ok

RefusedChangeNothing(vmAt, told) ==
    \A m \in 1..Len(told.refused) :
        LET k == told.refused[m].index
        IN  /\ k \in vmAt /\ told.since \in 1..(k - 1) /\ ChangesAt(told.refused, k) = {m}
            /\ ~HasEffect(k, told) /\ ChangesAt(told.booked, k) = {}

(* A VM without a size would have no reservation to check.                 *)
NewVmsHaveSizes(i, vmAt, since) ==
    \A k \in vmAt : since \in 1..(k - 1) /\ log[i][k].command.op = "vm-create" => Has(log[i][k].command, "size")

RefusalsAgree(vmAt, refused) ==
    \A k \in vmAt : k \in DOMAIN outcomes => TellAt(refused, k) = (IF Has(refusals, k) THEN <<refusals[k]>> ELSE <<>>)

(* i applies the entries up to n.  `told` has the lists of its line: the   *)
(* `changes` of VMs, what is `granted` and `booked`, and what is `refused`.*)
(* Entries after `told.since` have causes.                                 *)
ApplyEffects(i, n, told) ==
    LET vmAt == {k \in (applied[i] + 1)..n : log[i][k].kind = "vm"}
    IN  IF vmAt = {} /\ told.refused = <<>> THEN UNCHANGED refusals
        ELSE /\ RefusedChangeNothing(vmAt, told)
             /\ RefusalsAgree(vmAt, told.refused)
             /\ NewVmsHaveSizes(i, vmAt, told.since)
             /\ CommittedEntriesTakeEffect(i, vmAt, told)
             /\ refusals' = IF told.refused = <<>> THEN refusals
                            ELSE [k \in {told.refused[m].index : m \in 1..Len(told.refused)} |-> TellAt(told.refused, k)[1]] @@ refusals
=============================================================================
