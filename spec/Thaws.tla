------------------------------- MODULE Thaws -------------------------------
(***************************************************************************)
(* The conditions of Freeze for the steps in a trace.  A frozen guest      *)
(* stays in `running`: it needs the lease of its worker to continue, and   *)
(* the worker asks for no other lease before that guest has ended.         *)
(*                                                                         *)
(*   AskDriver(permit-freeze)          FreezeVm                            *)
(*   ------------------------> runs -------------> frozen                  *)
(*                                  <-------------                         *)
(*                                      ThawVm                             *)
(*                                                                         *)
(* The code that talks to the driver writes all three lines.               *)
(***************************************************************************)
EXTENDS Requests

VARIABLES
    frozen,   \* the processes that the present daemon of their worker has found frozen
    permits   \* permits[p]: the `epoch` of the lease under which p has got its last permission to be frozen in this run,
              \* and whether that `isInForce`

thawVars == <<frozen, permits>>

ThawsInit == frozen = {} /\ permits = <<>>

(* The keepers thaw the guest only under the lease of this `epoch`.        *)
IsUnderOwnLease(i, epoch) == epoch = holding[i]

PermitFreeze(i, vm, uuid) ==
    /\ Owns(i, vm, uuid) /\ ~vms[i][vm].move.live /\ MayRun(i)
    /\ Process(i, uuid) \notin frozen
    /\ permits' = Put(permits, Process(i, uuid), [epoch |-> holding[i], isInForce |-> TRUE])
    /\ UNCHANGED frozen

ForbidFreeze(p) == permits' = (IF Has(permits, p) THEN [permits EXCEPT ![p].isInForce = FALSE] ELSE permits) /\ UNCHANGED frozen

IsFrozen(p) == p \in frozen \/ (~Has(permits, p) /\ UnseenAt(p.server).isSameDaemon)

(* The keepers freeze a guest whatever its worker knows, and the daemon    *)
(* may find it before it adopts it.                                        *)
FreezeVm(i, uuid) ==
    /\ Has(permits, Process(i, uuid)) \/ ~IsFollowed(Process(i, uuid))
    /\ frozen' = frozen \cup {Process(i, uuid)}
    /\ UNCHANGED permits

IsStillOwner(i, vm, uuid) == Owns(i, vm, uuid)

HasUnexpiredLease(i) == IsHeld(leases[i], i) /\ MayRun(i) /\ MayStillHold(i, holding[i])

(* i has asked for its last granted renewal at `askedMs`.                  *)
RenewalIsRecent(i, askedMs, localMs) ==
    /\ Has(leases[i], i) /\ askedMs <= localMs + 1
    /\ applied[i] >= DroppedUpTo => localMs < askedMs + terms[MaxOf(TermsUpTo(terms, i, applied[i]))].leaseMs

(* A recovery begins a run without permits.                                *)
IsOfSameEpoch(p) == IF Has(permits, p) THEN permits[p].epoch = holding[p.server] ELSE HasGap(p.server)

(* No guest is thawed in order to be stopped or moved.                     *)
ShouldContinue(record) == IsWanted(record) /\ ~IsOver(record) /\ ~IsMoving(record)

ThawVm(i, vm, uuid, askedMs, localMs) ==
    LET p == Process(i, uuid)
    IN  /\ IsStillOwner(i, vm, uuid)
        /\ RenewalIsRecent(i, askedMs, localMs)
        /\ HasUnexpiredLease(i)
        /\ IsOfSameEpoch(p)
        /\ ShouldContinue(vms[i][vm])
        /\ IsFrozen(p)
        /\ frozen' = frozen \ {p}
        /\ UNCHANGED permits

(* The guest of a live migration may continue on another worker, and the   *)
(* lease of its source does not end by that.                               *)
CannotBeFrozen(p) == Has(permits, p) => ~permits[p].isInForce

ForgetFreeze(p) == frozen' = frozen \ {p} /\ permits' = Without(permits, p)

(* The permission outlives the daemon.  Unless `isWhole`, lines of i are   *)
(* missing, and one of them may have changed it.                           *)
ForgetFreezes(i, isWhole) ==
    /\ frozen'  = {p \in frozen : p.server # i}
    /\ permits' = IF isWhole THEN permits ELSE [p \in {q \in DOMAIN permits : q.server # i} |-> permits[p]]
=============================================================================
