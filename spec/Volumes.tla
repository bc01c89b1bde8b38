------------------------------ MODULE Volumes ------------------------------
(***************************************************************************)
(* The disk of one VM.  One copy is the disk; it moves with the VM.  The   *)
(* replicated record says which copy that is; no file and no worker does.  *)
(*                                                                         *)
(* An entry of the log changes `disk` in one step.  Workers read it later: *)
(* `view[n]` is the record as n has last read it, and n acts by it alone.  *)
(* Consensus and leases are taken for granted (Raft, MCLease).             *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets

CONSTANTS
    Node,       \* workers
    Nobody,
    Writes      \* what the guest may write, each once

VARIABLES
    disk,       \* the replicated record
    view,       \* view[n]: the record as n has last read it
    leased,     \* workers that may run the VM
    runs,       \* workers on which the guest runs
    suspended,  \* suspended[n]: the live move for which the guest on n is suspended, its memory sent; 0: it is not
    has,        \* workers with a file
    file,       \* file[n]: the writes in the file of n
    durable,    \* durable[n]: those that survive a power cut of n
    received,   \* received[n]: the last move for which n has verified a complete copy
    acked       \* writes of which the guest knows that they were flushed

worldVars == <<leased, runs, suspended, has, file, durable, received, acked>>
vars      == <<disk, view, worldVars>>

Record ==
    [home   : Node,                \* the only worker that may open the disk
     made   : BOOLEAN,             \* the disk was created; it is never created again
     inSync : SUBSET Node,         \* copies that have all that the guest has flushed
     kept   : SUBSET Node,         \* older copies: nobody uses them, nobody deletes them
     to     : Node \cup {Nobody},  \* where the disk moves
     moves  : Nat,                 \* counts moves
     live   : BOOLEAN,             \* the guest runs during the present move, until it is suspended
     still  : BOOLEAN]             \* the worker has reported that the guest ended for this move

VolumesInit ==
    /\ disk \in {[home |-> n, made |-> FALSE, inSync |-> {}, kept |-> {}, to |-> Nobody, moves |-> 0,
                  live |-> FALSE, still |-> FALSE] : n \in Node}
    /\ view     = [n \in Node |-> disk]
    /\ leased   = Node
    /\ runs     = {}
    /\ suspended = [n \in Node |-> 0]
    /\ has      = {}
    /\ file     = [n \in Node |-> {}]
    /\ durable  = [n \in Node |-> {}]
    /\ received = [n \in Node |-> 0]
    /\ acked    = {}

IsMoving(record) == record.to # Nobody

-----------------------------------------------------------------------------
(* Entries of the log.                                                     *)

Commit(record) == disk' = record /\ UNCHANGED <<view, worldVars>>

(* The home has created the disk, and synced it.  Only then the guest may  *)
(* start.                                                                  *)
Made(n) ==
    /\ n = disk.home /\ ~disk.made /\ n \in has
    /\ Commit([disk EXCEPT !.made = TRUE, !.inSync = {n}])

(* The VM is to move.  Its guest must end first, or, in a live move, be    *)
(* suspended when it has sent its memory.                                  *)
Migrate(n, live) ==
    /\ disk.made /\ ~IsMoving(disk) /\ n # disk.home
    /\ Commit([disk EXCEPT !.to = n, !.moves = disk.moves + 1, !.live = live, !.still = FALSE])

(* The home has read that the VM moves, and reports that no guest runs.    *)
ReportEnd(n) ==
    /\ n = disk.home /\ IsMoving(disk) /\ ~disk.live /\ ~disk.still
    /\ view[n] = disk /\ n \notin runs
    /\ Commit([disk EXCEPT !.still = TRUE])

(* The target reports a complete copy, of this move.                       *)
Include(n) ==
    /\ n = disk.to /\ (disk.still \/ disk.live)
    /\ received[n] = disk.moves
    /\ Commit([disk EXCEPT !.inSync = disk.inSync \cup {n}, !.kept = disk.kept \ {n}])

(* The VM stays, and may write again: the copy at the target is older then. *)
Stay ==
    /\ IsMoving(disk)
    /\ Commit([disk EXCEPT !.to = Nobody, !.inSync = disk.inSync \cap {disk.home},
                           !.kept = disk.kept \cup (disk.inSync \ {disk.home})])

(* One entry changes the owner of the VM and the home of its disk.         *)
Switch ==
    /\ IsMoving(disk) /\ disk.to \in disk.inSync
    /\ Commit([disk EXCEPT !.home = disk.to, !.to = Nobody,
                           !.inSync = {disk.to},
                           !.kept = (disk.kept \cup {disk.home}) \ {disk.to}])

(* A move may begin before the disk exists.  If the home creates the disk  *)
(* meanwhile, it is copied like any other.                                 *)
MigrateEarly(n) ==
    /\ ~disk.made /\ ~IsMoving(disk) /\ n # disk.home
    /\ Commit([disk EXCEPT !.to = n, !.moves = disk.moves + 1, !.live = FALSE, !.still = FALSE])

(* Otherwise there is nothing to copy, and the target creates the disk.    *)
SwitchEarly ==
    /\ IsMoving(disk) /\ disk.still /\ ~disk.made
    /\ Commit([disk EXCEPT !.home = disk.to, !.to = Nobody])

(* Only this entry permits a worker to delete a copy.                      *)
Forget(n) ==
    /\ n \in disk.kept
    /\ Commit([disk EXCEPT !.kept = disk.kept \ {n}])

-----------------------------------------------------------------------------
(* Workers.                                                                *)

Read(n) ==
    /\ view[n] # disk
    /\ view' = [view EXCEPT ![n] = disk]
    /\ UNCHANGED <<disk, worldVars>>

Create(n) ==
    /\ n = view[n].home /\ ~view[n].made /\ n \notin has
    /\ has' = has \cup {n}
    /\ UNCHANGED <<disk, view, leased, runs, file, durable, received, acked, suspended>>

(* A missing file is an error, and no reason to create another.            *)
MayStart(n) == n \in leased /\ n = view[n].home /\ view[n].made /\ ~IsMoving(view[n]) /\ n \in has

Start(n) ==
    /\ n \notin runs /\ suspended[n] = 0 /\ MayStart(n)
    /\ runs' = runs \cup {n}
    /\ UNCHANGED <<disk, view, leased, has, file, durable, received, acked, suspended>>

End(n) ==
    /\ n \in runs
    /\ runs' = runs \ {n}
    /\ UNCHANGED <<disk, view, leased, has, file, durable, received, acked, suspended>>

(* All memory was sent to the target of the live move.                     *)
Suspend(n) ==
    /\ n \in runs /\ IsMoving(view[n]) /\ view[n].live
    /\ runs'      = runs \ {n}
    /\ suspended' = [suspended EXCEPT ![n] = view[n].moves]
    /\ UNCHANGED <<disk, view, leased, has, file, durable, received, acked>>

(* Only the log says whether the target has taken over.  Neither silence   *)
(* nor a broken connection does.                                           *)
Continue(n) ==
    /\ suspended[n] # 0 /\ MayStart(n) /\ view[n].moves = suspended[n]
    /\ runs'      = runs \cup {n}
    /\ suspended' = [suspended EXCEPT ![n] = 0]
    /\ UNCHANGED <<disk, view, leased, has, file, durable, received, acked>>

Discard(n) ==
    /\ suspended[n] # 0
    /\ suspended' = [suspended EXCEPT ![n] = 0]
    /\ UNCHANGED <<disk, view, leased, runs, has, file, durable, received, acked>>

WriteOne(n, w) ==
    /\ n \in runs /\ w \notin UNION {file[m] : m \in Node} \cup acked
    /\ file' = [file EXCEPT ![n] = file[n] \cup {w}]
    /\ UNCHANGED <<disk, view, leased, runs, has, durable, received, acked, suspended>>

Flush(n) ==
    /\ n \in runs /\ ~(file[n] \subseteq acked)
    /\ durable' = [durable EXCEPT ![n] = file[n]]
    /\ acked'   = acked \cup file[n]
    /\ UNCHANGED <<disk, view, leased, runs, has, file, received, suspended>>

(* What was not flushed is lost, and the lease with the daemon.            *)
PowerCut(n) ==
    /\ n \in leased
    /\ leased' = leased \ {n}
    /\ runs'   = runs \ {n}
    /\ suspended' = [suspended EXCEPT ![n] = 0]
    /\ file'   = [file EXCEPT ![n] = durable[n]]
    /\ UNCHANGED <<disk, view, has, durable, received, acked>>

(* A worker gets a lease by an entry, which it has read then.              *)
GetLease(n) ==
    /\ n \notin leased
    /\ leased' = leased \cup {n}
    /\ view'   = [view EXCEPT ![n] = disk]
    /\ UNCHANGED <<disk, runs, has, file, durable, received, acked, suspended>>

(* The target copies the disk of the home.  The copy is in a file beside,  *)
(* which nobody uses; it replaces an older copy when it is complete.  If   *)
(* the guest runs again meanwhile, the move is over, and the copy refused. *)
(* In a live move, the copy is complete when the guest is suspended.       *)
Receive(n) ==
    LET from == view[n].home
    IN  /\ n = view[n].to /\ (view[n].still \/ (view[n].live /\ suspended[from] = view[n].moves))
        /\ received[n] # view[n].moves
        /\ from \in has
        /\ has'      = has \cup {n}
        /\ file'     = [file EXCEPT ![n] = file[from]]
        /\ durable'  = [durable EXCEPT ![n] = file[from]]
        /\ received' = [received EXCEPT ![n] = view[n].moves]
        /\ UNCHANGED <<disk, view, leased, runs, acked, suspended>>

(* No entry names this copy any more.  Before an entry says that the disk  *)
(* was created, this file may become the disk.                             *)
MayDelete(n) ==
    LET known == view[n]
    IN  known.made /\ n \notin known.inSync \cup known.kept \cup {known.home, known.to}

Delete(n) ==
    /\ n \in has /\ MayDelete(n)
    /\ has'      = has \ {n}
    /\ file'     = [file EXCEPT ![n] = {}]
    /\ durable'  = [durable EXCEPT ![n] = {}]
    /\ received' = [received EXCEPT ![n] = 0]
    /\ UNCHANGED <<disk, view, leased, runs, acked, suspended>>

VolumesNext ==
    \/ Stay \/ Switch \/ SwitchEarly
    \/ \E n \in Node :
          \/ Made(n) \/ Migrate(n, FALSE) \/ Migrate(n, TRUE) \/ MigrateEarly(n)
          \/ ReportEnd(n) \/ Include(n) \/ Forget(n)
          \/ Read(n) \/ Create(n) \/ Start(n) \/ End(n) \/ Flush(n) \/ PowerCut(n) \/ GetLease(n)
          \/ Suspend(n) \/ Continue(n) \/ Discard(n) \/ Receive(n) \/ Delete(n)
          \/ \E w \in Writes : WriteOne(n, w)

-----------------------------------------------------------------------------
HasAll(n) == n \in has /\ acked \subseteq durable[n]

(* A guest runs only where the disk is, and finds all that it had flushed. *)
NoStaleStart == \A n \in runs : n = disk.home /\ acked \subseteq file[n]

(* Whoever counts as in sync has all that the guest has flushed.           *)
InSyncMeansAll == \A n \in disk.inSync : HasAll(n)

(* A copy is deleted only if another one that counts has all.              *)
NeverDeleteLast ==
    [][\A n \in has \ has' : \E m \in disk.inSync \ {n} : HasAll(m)]_vars
=============================================================================
