------------------------------- MODULE Freeze -------------------------------
(***************************************************************************)
(* A guest is frozen at the end of its lease, and thawed under a later     *)
(* renewal.  One worker owns the VM, and another may take it over.  Time   *)
(* is that of the leader, as in MCLease.                                   *)
(*                                                                         *)
(* The watchdog and the guard are the keepers.  They and the daemon may    *)
(* stand still between any two steps.  Only the kernel is punctual: the    *)
(* guard sets a timer, and the kernel kills the guest when that expires.   *)
(* A renewal moves the timer, and a confirmed freeze stops it.             *)
(*                                                                         *)
(* The daemon cannot check its lease and thaw at once:                     *)
(*                                                                         *)
(*           BeginThaw          CheckThaw            Thaw          Permit  *)
(*   "idle" ----------> "waits" ---------> "checked" ----> "idle" -------> *)
(*                                                                         *)
(* BeginThaw withdraws the permission to freeze.  If a deadline passes     *)
(* before Permit, a keeper kills the guest, and a late Thaw finds nothing. *)
(*                                                                         *)
(* Nobody else thaws the guest here.  A guest in a live migration has no   *)
(* permission, and is not modelled.  The guard of release 0.6.0 has no     *)
(* timer; for its guests, `timer` is the assumption that it is punctual.   *)
(***************************************************************************)
EXTENDS Naturals

CONSTANTS LeaseTime, KillBudget, FailoverAfter, MaxTime

(* LeaseTime includes the drift of the clocks.                             *)
ASSUME FailoverAfter >= LeaseTime + KillBudget

VARIABLES
    now,
    guest,      \* "launching", "runs", "frozen" or "ended"
    timer,      \* the kernel kills the guest before this time
    mayFreeze,  \* the permission in the run directory
    deadline,   \* the deadline in the run directory
    keepers,    \* keepers[k]: the deadline that k has confirmed, and whether it "waits", "freezes", "checks" or "holds"
    thaw,       \* the step of the daemon: see above
    renewal,    \* the renewal that is under way
    heard,      \* when the leader last granted a renewal, or began to lead
    isExpired,  \* whether an entry has called the lease expired
    other,      \* whether another worker runs the VM
    recovery    \* "none"; "founded" on this worker; "renewed" in the new epoch of the cluster

workerVars == <<guest, timer, mayFreeze, deadline, keepers, thaw>>
leaderVars == <<heard, isExpired, other>>

Keepers   == {"guard", "watchdog"}
Stopped   == MaxTime + 2
NoRenewal == [sent |-> 0, state |-> "none"]

FreezeInit ==
    /\ now = 0 /\ deadline = LeaseTime /\ thaw = "idle"
    /\ \/ guest = "launching" /\ timer = Stopped /\ mayFreeze = FALSE
       \/ guest = "runs" /\ timer = LeaseTime + KillBudget /\ mayFreeze = TRUE
    /\ keepers = [k \in Keepers |-> [until |-> LeaseTime, step |-> "waits"]]
    /\ renewal = NoRenewal /\ heard = 0 /\ isExpired = FALSE /\ other = FALSE /\ recovery = "none"

Tick ==
    /\ now < MaxTime /\ now' = now + 1
    /\ guest' = IF now + 1 >= timer THEN "ended" ELSE guest
    /\ UNCHANGED <<timer, mayFreeze, deadline, keepers, thaw, leaderVars, renewal, recovery>>

-----------------------------------------------------------------------------
(* The keepers.                                                            *)

(* The guard sets the timer and reads the clock before the program runs.   *)
Launch ==
    /\ guest = "launching" /\ timer' = deadline + KillBudget
    /\ guest' = IF now < deadline THEN "runs" ELSE "ended"
    /\ UNCHANGED keepers

(* The guard confirms a deadline only when it has set the timer for it.    *)
Confirm(k) ==
    /\ keepers[k].step \in {"waits", "holds"} /\ deadline > keepers[k].until /\ deadline > now
    /\ keepers' = [keepers EXCEPT ![k] = [until |-> deadline, step |-> "waits"]]
    /\ timer' = IF k = "guard" THEN deadline + KillBudget ELSE timer
    /\ UNCHANGED guest

ReachDeadline(k) ==
    /\ keepers[k].step = "waits" /\ deadline <= now
    /\ IF mayFreeze THEN keepers' = [keepers EXCEPT ![k].step = "freezes"] /\ UNCHANGED guest
       ELSE guest' = "ended" /\ UNCHANGED keepers
    /\ UNCHANGED timer

(* The freeze may have no effect, for example while a disk hangs.          *)
FreezeGuest(k) ==
    /\ keepers[k].step = "freezes"
    /\ guest' \in {"frozen", guest}
    /\ keepers' = [keepers EXCEPT ![k].step = "checks"]
    /\ UNCHANGED timer

(* If the kernel does not confirm the freeze, the keeper kills the guest.  *)
Hold(k) ==
    /\ keepers[k].step = "checks"
    /\ guest' = IF guest = "frozen" THEN guest ELSE "ended"
    /\ keepers' = [keepers EXCEPT ![k].step = "holds"]
    /\ timer' = IF k = "guard" THEN Stopped ELSE timer

Keep ==
    /\ guest # "ended"
    /\ IF guest = "launching" THEN Launch
       ELSE \E k \in Keepers : Confirm(k) \/ ReachDeadline(k) \/ FreezeGuest(k) \/ Hold(k)
    /\ UNCHANGED <<now, mayFreeze, deadline, thaw, leaderVars, renewal, recovery>>

-----------------------------------------------------------------------------
(* The daemon.                                                             *)

Ask ==
    /\ renewal' = [sent |-> now, state |-> "asked"]
    /\ UNCHANGED <<now, workerVars, leaderVars, recovery>>

(* The answer may come at any later time.                                  *)
Renewed ==
    /\ renewal.state = "granted" /\ renewal' = NoRenewal
    /\ deadline' = IF renewal.sent + LeaseTime > deadline THEN renewal.sent + LeaseTime ELSE deadline
    /\ UNCHANGED <<now, guest, timer, mayFreeze, keepers, thaw, leaderVars, recovery>>

(* A guest that is frozen without the permission is never thawed.          *)
BeginThaw == thaw = "idle" /\ guest = "frozen" /\ mayFreeze /\ mayFreeze' = FALSE /\ thaw' = "waits" /\ UNCHANGED guest

CheckThaw ==
    /\ thaw = "waits" /\ \A k \in Keepers : keepers[k].until > now
    /\ thaw' = "checked" /\ UNCHANGED <<guest, mayFreeze>>

Thaw == thaw = "checked" /\ guest' = (IF guest = "frozen" THEN "runs" ELSE guest) /\ thaw' = "idle" /\ UNCHANGED mayFreeze

Permit == thaw = "idle" /\ guest = "runs" /\ now < deadline /\ recovery # "founded" /\ mayFreeze' = TRUE /\ UNCHANGED <<guest, thaw>>

Restart == thaw' = "idle" /\ UNCHANGED <<guest, mayFreeze>>

Work ==
    /\ BeginThaw \/ CheckThaw \/ Thaw \/ Permit \/ Restart
    /\ UNCHANGED <<now, timer, deadline, keepers, leaderVars, renewal, recovery>>

(* The cluster is founded anew on this worker, whose daemon has stopped.   *)
(* The other nodes may go on, until the new cluster grants a lease.        *)
(* A launch ends with the daemon that waits for it.                        *)
Recover ==
    /\ recovery = "none" /\ recovery' = "founded"
    /\ mayFreeze' = FALSE
    /\ guest' = IF guest # "runs" \/ deadline <= now THEN "ended" ELSE guest
    /\ thaw' = "idle" /\ renewal' = NoRenewal
    /\ UNCHANGED <<now, timer, deadline, keepers, leaderVars>>

-----------------------------------------------------------------------------
(* The leader.                                                             *)

Grant ==
    /\ renewal.state = "asked" /\ renewal' = [renewal EXCEPT !.state = "granted"]
    /\ IF recovery = "none" THEN ~isExpired /\ heard' = now /\ UNCHANGED recovery
       ELSE recovery' = "renewed" /\ UNCHANGED heard
    /\ UNCHANGED <<now, workerVars, isExpired, other>>

Lead ==
    /\ \/ heard' = now /\ UNCHANGED <<isExpired, other>>
       \/ now - heard >= FailoverAfter /\ isExpired' = TRUE /\ UNCHANGED <<heard, other>>
       \/ isExpired /\ recovery # "renewed" /\ other' = TRUE /\ UNCHANGED <<heard, isExpired>>
    /\ UNCHANGED <<now, workerVars, renewal, recovery>>

FreezeNext == Tick \/ Keep \/ Ask \/ Renewed \/ Work \/ Recover \/ Grant \/ Lead

NeverTwo == ~(other /\ guest = "runs")

(* Once the guest has ended, no step matters.                              *)
IsAlive == guest # "ended"
=============================================================================
