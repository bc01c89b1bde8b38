--------------------------- MODULE SharedVolumes ---------------------------
(***************************************************************************)
(* One image in Ceph, which every worker can open.  Each process that can  *)
(* write it goes through an admission:                                     *)
(*                                                                         *)
(*   Begin -> FenceWriters -> RecordFence -> OpenImage -> CommitAddress    *)
(*         -> NoteAddress -> AdmitWriter                                   *)
(*                                                                         *)
(* A process is named by its address, a number that grows with each Begin. *)
(* No step has a deadline and no step ends another process.  So a daemon   *)
(* or a process may freeze anywhere and continue later, a command may      *)
(* reach the log at any later time, Ceph may refuse for any time, and      *)
(* leases may fail.  A step of the log has only the conditions that the    *)
(* replicated machine checks.                                              *)
(*                                                                         *)
(* A second cluster was restored from a backup of the first.  It runs      *)
(* beside it until an admin confirms the pool.  From then on the daemons   *)
(* of the first cluster take no step, but its processes may still write.   *)
(***************************************************************************)
EXTENDS Integers

CONSTANTS
    Processes,   \* how many may begin
    Kinds,       \* of "guest", "target" (of a live migration) and "copier" (of a volume at rest)
    MayConfirm   \* whether the restored cluster may take over

VARIABLES
    row,        \* row[c]: what the log of cluster c has about the image; see NewRow
    confirmed,  \* whether the restored cluster may use the pool
    process,    \* process[p]: its cluster, its kind, its next step, and what its daemon has read
    blocklist,  \* the addresses that the monitors block
    enforced,   \* those of which the OSD knows
    expiring,   \* those whose entries last for an hour only
    content,    \* of the image: the process that has written it, 0 at first, or Mixture
    snapshot,   \* snapshot[p]: the content that copier p has kept before its work
    metadata,   \* of the image: the addresses, the snapshot of each copier that began, and the copiers that are done
    newest,     \* history: the last process that was allowed to write and could
    promised,   \* history: the contents that a guest may find
    wronged     \* history: the processes that were blocked for a process which had no right to that

ceph    == <<blocklist, enforced, expiring>>
data    == <<content, snapshot>>
history == <<newest, promised, wronged>>

Living   == 1
Restored == 2
Mixture  == -1
Address  == 1..Processes
Highest(set) == CHOOSE p \in set : \A q \in set : q <= p

NewRow ==
    [turn      |-> 0,      \* the process for which the present owner works
     target    |-> 0,      \* the process that waits in the present live migration
     writers   |-> {},     \* the addresses that are not known to be fenced
     open      |-> 0,      \* the copier whose snapshot is the volume while a replacement is open
     left      |-> 0,      \* the copier whose copy in a local pool has become the volume
     inherited |-> FALSE]  \* the row is from a former cluster, and has not been compared with the metadata

Unused == [cluster |-> Living, kind |-> "", at |-> "unused", former |-> {}, before |-> 0]

SharedInit ==
    /\ row = <<NewRow, [NewRow EXCEPT !.inherited = TRUE]>> /\ confirmed = FALSE
    /\ process = [p \in Address |-> Unused]
    /\ blocklist = {} /\ enforced = {} /\ expiring = {}
    /\ content = 0 /\ snapshot = [p \in Address |-> 0]
    /\ metadata = [writers |-> {}, began |-> [p \in Address |-> 0], done |-> {}]
    /\ newest = 0 /\ promised = {0} /\ wronged = {}

MayAct(c)  == IF c = Living THEN ~confirmed ELSE confirmed
RowOf(p)   == row[process[p].cluster]
IsAt(p, step)    == process[p].at = step /\ (process[p].cluster = Living => ~confirmed)
GoTo(p, step)    == process' = [process EXCEPT ![p].at = step]
SetRow(p, after) == row' = [row EXCEPT ![process[p].cluster] = after]

-----------------------------------------------------------------------------
(* Admission.                                                              *)

(* A start, a failover, a job at rest or a live migration begins.  The     *)
(* daemon reads its right and the former writers from one state.           *)
Begin(p, c, kind) ==
    LET r      == row[c]
        spared == IF kind = "target" THEN {r.turn} ELSE {}
    IN  /\ process[p].at = "unused" /\ \A q \in 1..(p - 1) : process[q].at # "unused"
        /\ MayAct(c) /\ ~r.inherited /\ r.left = 0
        /\ kind = "target" => r.target = 0 /\ r.turn # 0 /\ process[r.turn].at = "runs"
        /\ row' = [row EXCEPT ![c] = IF kind = "target" THEN [r EXCEPT !.target = p] ELSE [r EXCEPT !.turn = p, !.target = 0]]
        /\ process' = [process EXCEPT ![p] = [Unused EXCEPT !.cluster = c, !.kind = kind, !.at = "fence",
                                                            !.former = r.writers \ spared]]
        /\ UNCHANGED <<confirmed, ceph, data, metadata, history>>

(* A process that began later, or the source of p's own migration.         *)
IsRightful(q, p) == q > p \/ (RowOf(p).target = p /\ RowOf(p).turn = q)

(* The entries last for ten years.  Breaking the locks changes nothing     *)
(* here, because a client without the lock takes it again.                 *)
FenceWriters(p) ==
    LET addresses == process[p].former
    IN  /\ IsAt(p, "fence") /\ GoTo(p, "record")
        /\ blocklist' = blocklist \cup addresses
        /\ expiring' = expiring \ addresses
        /\ wronged' = wronged \cup {q \in addresses : IsRightful(q, p)}
        /\ UNCHANGED <<row, confirmed, enforced, data, metadata, newest, promised>>

RecordFence(p) ==
    /\ IsAt(p, "record")
    /\ SetRow(p, [RowOf(p) EXCEPT !.writers = @ \ process[p].former])
    /\ process' = [process EXCEPT ![p].at = "open", ![p].former = {}]
    /\ UNCHANGED <<confirmed, ceph, data, metadata, history>>

(* A new client gets the newest map from the monitors, and an OSD serves   *)
(* it only with that map.  Nothing else makes an OSD learn of an entry.    *)
OpenImage(p) ==
    /\ IsAt(p, "open") /\ GoTo(p, "commit")
    /\ enforced' = blocklist
    /\ UNCHANGED <<row, confirmed, blocklist, expiring, data, metadata, history>>

CommitAddress(p) ==
    LET r == RowOf(p)
    IN  /\ IsAt(p, "commit") /\ GoTo(p, "note")
        /\ IF process[p].kind = "target" THEN r.target = p /\ r.writers \subseteq {r.turn}
           ELSE r.turn = p /\ r.writers = {}
        /\ process[p].kind # "copier" => r.open = 0
        /\ SetRow(p, [r EXCEPT !.writers = @ \cup {p}])
        /\ UNCHANGED <<confirmed, ceph, data, metadata, history>>

(* Each address has a key of its own, so a late note removes no other.     *)
NoteAddress(p) ==
    /\ IsAt(p, "note") /\ GoTo(p, IF process[p].kind = "target" THEN "receive" ELSE "admit")
    /\ metadata' = [metadata EXCEPT !.writers = @ \cup {p}]
    /\ UNCHANGED <<row, confirmed, ceph, data, history>>

AdmitWriter(p) ==
    /\ IsAt(p, "admit") /\ GoTo(p, IF process[p].kind = "copier" THEN "choose" ELSE "runs")
    /\ newest' = IF p \in enforced THEN newest ELSE p
    /\ UNCHANGED <<row, confirmed, ceph, data, metadata, promised, wronged>>

-----------------------------------------------------------------------------
(* Guests.  A write counts when it reaches the OSD, which may be long      *)
(* after the end of its process.  Every such write counts as flushed.      *)

GuestWrites(p) ==
    /\ process[p].at \in {"runs", "killed"} /\ p \notin enforced
    /\ content' = p
    /\ promised' = IF p = newest THEN {p} ELSE promised
    /\ UNCHANGED <<row, confirmed, process, ceph, snapshot, metadata, newest, wronged>>

(* The worker knows that the process has ended, and shortens its entry.    *)
WriterEnded(p) ==
    /\ IsAt(p, "runs") /\ GoTo(p, "killed")
    /\ expiring' = expiring \cup ({p} \cap blocklist)
    /\ UNCHANGED <<row, confirmed, blocklist, enforced, data, metadata, history>>

(* The model assumes that no write is in flight for an hour.               *)
EntryExpires(p) ==
    /\ p \in expiring
    /\ blocklist' = blocklist \ {p} /\ enforced' = enforced \ {p} /\ expiring' = expiring \ {p}
    /\ IF process[p].at = "killed" THEN GoTo(p, "over") ELSE UNCHANGED process
    /\ UNCHANGED <<row, confirmed, data, metadata, history>>

(* A process that closes the image has no write in flight.                 *)
CloseImage(p) ==
    /\ IsAt(p, "runs") /\ GoTo(p, "over")
    /\ SetRow(p, [RowOf(p) EXCEPT !.writers = @ \ {p}])
    /\ UNCHANGED <<confirmed, ceph, data, metadata, history>>

-----------------------------------------------------------------------------
(* Live migration.  The source completes its writes before it sends the    *)
(* last of the memory.  One entry says on which side the guest continues.  *)

ReceiveVm(p) ==
    LET source == RowOf(p).turn
    IN  /\ IsAt(p, "receive") /\ RowOf(p).target = p /\ process[source].at = "runs"
        /\ process' = [process EXCEPT ![p].at = "ask", ![source].at = "suspended"]
        /\ UNCHANGED <<row, confirmed, ceph, data, metadata, history>>

HandOver(p) ==
    /\ IsAt(p, "ask") /\ GoTo(p, "admit")
    /\ RowOf(p).target = p
    /\ SetRow(p, [RowOf(p) EXCEPT !.turn = p, !.target = 0])
    /\ UNCHANGED <<confirmed, ceph, data, metadata, history>>

Keep(c) ==
    /\ MayAct(c) /\ row[c].target # 0
    /\ row' = [row EXCEPT ![c].target = 0]
    /\ IF process[row[c].turn].at = "suspended" THEN GoTo(row[c].turn, "admit") ELSE UNCHANGED process
    /\ UNCHANGED <<confirmed, ceph, data, metadata, history>>

-----------------------------------------------------------------------------
(* A volume at rest.  A copier that finds a replacement open copies its    *)
(* snapshot back.  Otherwise it keeps the content, in a snapshot for a     *)
(* replacement or in a file for a move to a local pool.  Snapshots and     *)
(* metadata are written by other clients, which no blocklist stops.        *)

Choose(p) ==
    /\ IsAt(p, "choose")
    /\ IF RowOf(p).open = 0
       THEN snapshot' = [snapshot EXCEPT ![p] = content] /\ process' = [process EXCEPT ![p].at = "decide", ![p].before = p]
       ELSE UNCHANGED snapshot /\ process' = [process EXCEPT ![p].at = "begin", ![p].before = RowOf(p).open]
    /\ UNCHANGED <<row, confirmed, ceph, content, metadata, history>>

(* No other writer has been admitted since p.                              *)
IsUnfenced(p) == p \in RowOf(p).writers

LeavePool(p) ==
    /\ IsAt(p, "decide") /\ IsUnfenced(p) /\ GoTo(p, "over")
    /\ SetRow(p, [RowOf(p) EXCEPT !.left = p, !.turn = 0])
    /\ UNCHANGED <<confirmed, ceph, data, metadata, history>>

OpenReplacement(p) ==
    /\ IsAt(p, "decide") /\ IsUnfenced(p) /\ GoTo(p, "begin")
    /\ SetRow(p, [RowOf(p) EXCEPT !.open = p])
    /\ UNCHANGED <<confirmed, ceph, data, metadata, history>>

NoteCopy(p) ==
    /\ IsAt(p, "begin") /\ GoTo(p, "copies")
    /\ metadata' = [metadata EXCEPT !.began[p] = process[p].before]
    /\ UNCHANGED <<row, confirmed, ceph, data, history>>

CopyPart(p) ==
    /\ process[p].at = "copies" /\ p \notin enforced
    /\ content' = Mixture
    /\ UNCHANGED <<row, confirmed, process, ceph, snapshot, metadata, history>>

(* Until the entry that closes it, a replacement may count or not.         *)
CopyRest(p) ==
    /\ process[p].at = "copies" /\ p \notin enforced /\ GoTo(p, "flushed")
    /\ IF process[p].before = p THEN content' = p /\ promised' = promised \cup {p}
       ELSE content' = snapshot[process[p].before] /\ UNCHANGED promised
    /\ UNCHANGED <<row, confirmed, ceph, snapshot, metadata, newest, wronged>>

NoteDone(p) ==
    /\ IsAt(p, "flushed") /\ GoTo(p, "close")
    /\ metadata' = [metadata EXCEPT !.done = @ \cup {p}]
    /\ UNCHANGED <<row, confirmed, ceph, data, history>>

CloseReplacement(p) ==
    /\ IsAt(p, "close") /\ IsUnfenced(p) /\ GoTo(p, "over")
    /\ SetRow(p, [RowOf(p) EXCEPT !.open = 0])
    /\ promised' = IF process[p].before = p THEN {p} ELSE promised
    /\ UNCHANGED <<confirmed, ceph, data, metadata, newest, wronged>>

-----------------------------------------------------------------------------
(* The restored cluster.  Its row is of any earlier time: it may lack all  *)
(* writers, and call any replacement open, or none.                        *)

Began == {p \in Address : metadata.began[p] # 0}

ConfirmPool ==
    /\ MayConfirm /\ ~confirmed /\ confirmed' = TRUE
    /\ \E open \in {0} \cup {metadata.began[p] : p \in Began} : row' = <<NewRow, [row[Restored] EXCEPT !.open = open]>>
    /\ UNCHANGED <<process, ceph, data, metadata, history>>

(* Only the last copier that began knows what the image has.               *)
OpenByMetadata == IF Began = {} \/ Highest(Began) \in metadata.done THEN 0 ELSE metadata.began[Highest(Began)]

(* The metadata reaches the row once, before any admission.                *)
Inherit ==
    /\ MayAct(Restored) /\ row[Restored].inherited
    /\ row' = [row EXCEPT ![Restored] = [@ EXCEPT !.inherited = FALSE, !.writers = metadata.writers, !.open = OpenByMetadata]]
    /\ UNCHANGED <<confirmed, process, ceph, data, metadata, history>>

SharedNext ==
    \/ \E p \in Address :
          \/ \E c \in {Living, Restored}, kind \in Kinds : Begin(p, c, kind)
          \/ FenceWriters(p) \/ RecordFence(p) \/ OpenImage(p) \/ CommitAddress(p) \/ NoteAddress(p) \/ AdmitWriter(p)
          \/ GuestWrites(p) \/ WriterEnded(p) \/ EntryExpires(p) \/ CloseImage(p) \/ ReceiveVm(p) \/ HandOver(p)
          \/ Choose(p) \/ LeavePool(p) \/ OpenReplacement(p) \/ NoteCopy(p) \/ CopyPart(p) \/ CopyRest(p)
          \/ NoteDone(p) \/ CloseReplacement(p)
    \/ Keep(Living) \/ Keep(Restored) \/ ConfirmPool \/ Inherit

-----------------------------------------------------------------------------
CanWrite(p) == process[p].at \in {"runs", "killed", "copies"} /\ p \notin enforced
Guests      == {p \in Address : process[p].at = "runs" /\ CanWrite(p)}

(* Once a process may write, no write of an earlier one arrives.           *)
OneWriter == \A p \in Address : CanWrite(p) => p = newest

NoMixtureStarts == Guests # {} => content # Mixture

(* A guest finds the last flushed write or the last replacement.  So does  *)
(* a snapshot that will be copied back, and a volume in a local pool.      *)
FlushedWritesStay ==
    /\ Guests # {} => content \in promised \cup {Mixture}
    /\ \A c \in {Living, Restored} : \A p \in {row[c].open, row[c].left} \ {0} :
          MayAct(c) /\ ~row[c].inherited => snapshot[p] \in promised

(* A daemon that continues after a freeze does not stop the present guest. *)
OwnerIsNotFenced == wronged = {}

UnconfirmedPoolRests == ~confirmed => \A p \in Address : process[p].cluster = Restored => process[p].at = "fence"
=============================================================================
