--------------------------- MODULE SharedVolumes ---------------------------
(***************************************************************************)
(* One image in Ceph, which every worker can open.  Each process that can  *)
(* write it goes through an admission:                                     *)
(*                                                                         *)
(*   Begin -> FenceWriters -> RecordFence -> OpenImage -> CommitAddress    *)
(*         -> NoteAddress -> CheckClaim -> AdmitWriter                     *)
(*                                                                         *)
(* A process is named by its address, a number that grows with each Begin. *)
(* No step has a deadline and no step ends another process.  So a daemon   *)
(* or a process may freeze anywhere and continue later, a command may      *)
(* reach the log at any later time, Ceph may refuse for any time, and      *)
(* leases may fail.  A step of the log has only the conditions that the    *)
(* replicated machine checks.                                              *)
(*                                                                         *)
(* Ceph keeps the first end of an entry of its blocklist.  An admin may    *)
(* have added a short one, which a daemon then renews or waits for.        *)
(*                                                                         *)
(* A second cluster was restored from a backup of the first.  Admins       *)
(* confirm the pool in the two by turns.  All daemons go on after that,    *)
(* and only Ceph tells them which cluster has confirmed last.              *)
(***************************************************************************)
EXTENDS Integers

CONSTANTS
    Processes,   \* how many may begin
    Kinds,       \* of "guest", "target" (of a live migration) and "copier" (of a volume at rest)
    Confirms,    \* how often the pool may be confirmed
    BothGoOn,    \* FALSE saves states: only the processes of the cluster without the pool go on, and not its daemons
    HasAdmin     \* whether an admin breaks locks

VARIABLES
    row,        \* row[c]: what the log of cluster c has about the image; see NewRow
    claim,      \* how often the pool has been confirmed; the odd ones are of the restored cluster
    process,    \* process[p]: its cluster, its kind, its next step, and what its daemon has read
    blocklist,  \* the addresses that the monitors block
    enforced,   \* those of which the OSD knows
    expiring,   \* those whose entries last for an hour or less
    content,    \* of the image: the process that has written it, 0 at first, or Mixture
    snapshot,   \* snapshot[p]: the content that copier p has kept before its work
    metadata,   \* of the image; see SharedInit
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

Unused ==
    [cluster |-> Living, kind |-> "", at |-> "unused", before |-> 0,
     claim   |-> 0,    \* the claim under which it has begun, until that is noted
     former  |-> {},   \* the addresses to fence
     removed |-> {},   \* those whose entries its daemon is about to remove
     found   |-> -1]   \* the open replacement by the metadata, if the other cluster has used the image

SharedInit ==
    /\ row = <<NewRow, [NewRow EXCEPT !.inherited = TRUE]>> /\ claim = 0
    /\ process = [p \in Address |-> Unused]
    /\ blocklist = {} /\ enforced = {} /\ expiring = {}
    /\ content = 0 /\ snapshot = [p \in Address |-> 0]
    /\ metadata = [writers |-> {},
                   began   |-> [p \in Address |-> 0],  \* the snapshot of each copier that began
                   done    |-> {},
                   claim   |-> 0,                      \* the last claim under which the image was taken over
                   closed  |-> 0]                      \* the notes of earlier copiers do not count
    /\ newest = 0 /\ promised = {0} /\ wronged = {}

ClusterOf(n) == IF n % 2 = 0 THEN Living ELSE Restored
MayAct(c)    == c = Living \/ claim > 0   \* as far as its own log knows
HasPool(c)   == c = ClusterOf(claim)
HasImage(c)  == HasPool(c) /\ c = ClusterOf(metadata.claim)
RowOf(p)   == row[process[p].cluster]
IsAt(p, step)    == process[p].at = step /\ (BothGoOn \/ HasPool(process[p].cluster))
GoTo(p, step)    == process' = [process EXCEPT ![p].at = step]
SetRow(p, after) == row' = [row EXCEPT ![process[p].cluster] = after]

Began == {p \in Address : metadata.began[p] # 0 /\ p >= metadata.closed}

(* Only the last copier that began knows what the image has.               *)
OpenByMetadata == IF Began = {} \/ Highest(Began) \in metadata.done THEN 0 ELSE metadata.began[Highest(Began)]

-----------------------------------------------------------------------------
(* Admission.                                                              *)

(* A start, a failover, a job at rest or a live migration begins.  The     *)
(* daemon reads its right and the former writers from one state, and the   *)
(* claim and the writers of the other cluster from Ceph.                   *)
Begin(p, c, kind) ==
    LET r         == row[c]
        spared    == IF kind = "target" THEN {r.turn} ELSE {}
        strangers == {q \in metadata.writers : process[q].cluster # c}
        found     == IF metadata.claim = 0 \/ c = ClusterOf(metadata.claim) THEN -1 ELSE OpenByMetadata
    IN  /\ process[p].at = "unused" /\ \A q \in 1..(p - 1) : process[q].at # "unused"
        /\ MayAct(c) /\ HasPool(c) /\ ~r.inherited /\ r.left = 0
        /\ kind = "target" => r.target = 0 /\ r.turn # 0 /\ process[r.turn].at = "runs"
        /\ row' = [row EXCEPT ![c] = IF kind = "target" THEN [r EXCEPT !.target = p] ELSE [r EXCEPT !.turn = p, !.target = 0]]
        /\ process' = [process EXCEPT ![p] = [Unused EXCEPT !.cluster = c, !.kind = kind, !.at = "fence", !.claim = claim,
                                                            !.former = (r.writers \ spared) \cup strangers, !.found = found]]
        /\ UNCHANGED <<claim, ceph, data, metadata, history>>

(* A process that began later, the source of p's own migration, or any     *)
(* process of the cluster that had the pool when p began.                  *)
IsRightful(q, p) ==
    \/ q > p \/ (RowOf(p).target = p /\ RowOf(p).turn = q)
    \/ process[q].cluster # process[p].cluster /\ process[q].cluster = ClusterOf(process[p].claim)

(* A new entry lasts for ten years, and any other keeps its end.  Breaking *)
(* the locks changes nothing, because a client takes its lock again.       *)
FenceWriters(p) ==
    LET addresses == process[p].former
    IN  /\ IsAt(p, "fence") /\ GoTo(p, "record")
        /\ blocklist' = blocklist \cup addresses
        /\ expiring' = expiring
        /\ wronged' = wronged \cup {q \in addresses : IsRightful(q, p)}
        /\ UNCHANGED <<row, claim, enforced, data, metadata, newest, promised>>

HasEnded(q)  == process[q].at \in {"killed", "over"}
IsShort(q)   == q \in expiring /\ ~HasEnded(q)
IsRenewed(q) == \E p \in Address : q \in process[p].removed
IsFenced(q)  == q \in blocklist /\ ~IsShort(q) /\ ~IsRenewed(q)

(* The daemon reads the entries back.  If the other cluster has used the   *)
(* image, the row gets the open replacement from the metadata.             *)
RecordFence(p) ==
    LET r == RowOf(p)
        found == process[p].found
    IN  /\ IsAt(p, "record") /\ \A q \in process[p].former : IsFenced(q)
        /\ found # -1 => p \in {r.turn, r.target}
        /\ SetRow(p, [r EXCEPT !.writers = @ \ process[p].former, !.open = IF found = -1 THEN @ ELSE found])
        /\ metadata' = [metadata EXCEPT !.writers = @ \ process[p].former]
        /\ process' = [process EXCEPT ![p].at = "open", ![p].former = {}, ![p].found = -1]
        /\ UNCHANGED <<claim, ceph, data, history>>

(* An entry has ended, or was removed.                                     *)
FenceAgain(p) ==
    /\ IsAt(p, "record") /\ ~(process[p].former \subseteq blocklist) /\ GoTo(p, "fence")
    /\ UNCHANGED <<row, claim, ceph, data, metadata, history>>

(* The daemon notes the renewal in Ceph, and finds the entry still short.  *)
NoteRenewal(p) ==
    /\ IsAt(p, "record")
    /\ \E q \in process[p].former : IsShort(q) /\ process' = [process EXCEPT ![p].at = "remove", ![p].removed = {q}]
    /\ UNCHANGED <<row, claim, ceph, data, metadata, history>>

(* By now, another daemon may have made the entry a lasting one.           *)
RemoveEntry(p) ==
    LET gone == process[p].removed
    IN  /\ IsAt(p, "remove")
        /\ blocklist' = blocklist \ gone /\ enforced' = enforced \ gone /\ expiring' = expiring \ gone
        /\ process' = [process EXCEPT ![p].at = "fence", ![p].removed = {}]
        /\ UNCHANGED <<row, claim, data, metadata, history>>

(* A new client gets the newest map from the monitors, and an OSD serves   *)
(* it only with that map.  Nothing else makes an OSD learn of an entry.    *)
(* The first turn under a claim notes it in the metadata before.           *)
OpenImage(p) ==
    /\ IsAt(p, "open") /\ process' = [process EXCEPT ![p].at = "commit", ![p].claim = 0]
    /\ enforced' = blocklist
    /\ metadata' = IF process[p].claim <= metadata.claim THEN metadata
                   ELSE [metadata EXCEPT !.claim = process[p].claim, !.closed = IF RowOf(p).open = 0 THEN p ELSE @]
    /\ UNCHANGED <<row, claim, blocklist, expiring, data, history>>

CommitAddress(p) ==
    LET r == RowOf(p)
    IN  /\ IsAt(p, "commit") /\ GoTo(p, "note")
        /\ IF process[p].kind = "target" THEN r.target = p /\ r.writers \subseteq {r.turn}
           ELSE r.turn = p /\ r.writers = {}
        /\ process[p].kind # "copier" => r.open = 0
        /\ SetRow(p, [r EXCEPT !.writers = @ \cup {p}])
        /\ UNCHANGED <<claim, ceph, data, metadata, history>>

(* Each address has a key of its own, so a late note removes no other.     *)
NoteAddress(p) ==
    /\ IsAt(p, "note") /\ GoTo(p, "check")
    /\ metadata' = [metadata EXCEPT !.writers = @ \cup {p}]
    /\ UNCHANGED <<row, claim, ceph, data, history>>

(* A cluster that confirms the pool after this step finds the note.        *)
CheckClaim(p) ==
    /\ IsAt(p, "check") /\ HasImage(process[p].cluster)
    /\ GoTo(p, IF process[p].kind = "target" THEN "receive" ELSE "admit")
    /\ UNCHANGED <<row, claim, ceph, data, metadata, history>>

AdmitWriter(p) ==
    /\ IsAt(p, "admit") /\ GoTo(p, IF process[p].kind = "copier" THEN "choose" ELSE "runs")
    /\ newest' = IF p \in enforced \ expiring THEN newest ELSE p
    /\ UNCHANGED <<row, claim, ceph, data, metadata, promised, wronged>>

-----------------------------------------------------------------------------
(* Guests.  A write counts when it reaches the OSD, which may be long      *)
(* after the end of its process.  Every such write counts as flushed.      *)

GuestWrites(p) ==
    /\ process[p].at \in {"runs", "killed"} /\ p \notin enforced
    /\ content' = p
    /\ promised' = IF p = newest THEN {p} ELSE promised
    /\ UNCHANGED <<row, claim, process, ceph, snapshot, metadata, newest, wronged>>

Block(p) == blocklist' = blocklist \cup {p} /\ expiring' = expiring \cup ({p} \ blocklist)

(* `rbd lock rm` blocks the holder for an hour, or less.                   *)
AdminBreaksLock(p) ==
    /\ HasAdmin /\ IsAt(p, "runs") /\ p \notin blocklist /\ Block(p)
    /\ UNCHANGED <<row, claim, process, enforced, data, metadata, history>>

(* The worker knows that the process has ended, and blocks it for an hour. *)
WriterEnded(p) ==
    /\ IsAt(p, "runs") /\ GoTo(p, "killed") /\ Block(p)
    /\ UNCHANGED <<row, claim, enforced, data, metadata, history>>

(* The model assumes that no write is in flight for an hour.               *)
EntryExpires(p) ==
    /\ p \in expiring
    /\ blocklist' = blocklist \ {p} /\ enforced' = enforced \ {p} /\ expiring' = expiring \ {p}
    /\ IF process[p].at = "killed" THEN GoTo(p, "over") ELSE UNCHANGED process
    /\ UNCHANGED <<row, claim, data, metadata, history>>

(* A process that closes the image has no write in flight.                 *)
CloseImage(p) ==
    /\ IsAt(p, "runs") /\ GoTo(p, "over")
    /\ SetRow(p, [RowOf(p) EXCEPT !.writers = @ \ {p}])
    /\ UNCHANGED <<claim, ceph, data, metadata, history>>

-----------------------------------------------------------------------------
(* Live migration.  The source completes its writes before it sends the    *)
(* last of the memory.  One entry says on which side the guest continues.  *)

ReceiveVm(p) ==
    LET source == RowOf(p).turn
    IN  /\ IsAt(p, "receive") /\ RowOf(p).target = p /\ process[source].at = "runs"
        /\ process' = [process EXCEPT ![p].at = "ask", ![source].at = "suspended"]
        /\ UNCHANGED <<row, claim, ceph, data, metadata, history>>

HandOver(p) ==
    /\ IsAt(p, "ask") /\ GoTo(p, "admit")
    /\ RowOf(p).target = p
    /\ SetRow(p, [RowOf(p) EXCEPT !.turn = p, !.target = 0])
    /\ UNCHANGED <<claim, ceph, data, metadata, history>>

Keep(c) ==
    /\ (BothGoOn \/ HasPool(c)) /\ row[c].target # 0
    /\ row' = [row EXCEPT ![c].target = 0]
    /\ IF process[row[c].turn].at = "suspended" THEN GoTo(row[c].turn, "admit") ELSE UNCHANGED process
    /\ UNCHANGED <<claim, ceph, data, metadata, history>>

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
    /\ UNCHANGED <<row, claim, ceph, content, metadata, history>>

(* No other writer has been admitted since p.                              *)
IsUnfenced(p) == p \in RowOf(p).writers

LeavePool(p) ==
    /\ IsAt(p, "decide") /\ IsUnfenced(p) /\ GoTo(p, "over")
    /\ SetRow(p, [RowOf(p) EXCEPT !.left = p, !.turn = 0])
    /\ UNCHANGED <<claim, ceph, data, metadata, history>>

OpenReplacement(p) ==
    /\ IsAt(p, "decide") /\ IsUnfenced(p) /\ GoTo(p, "begin")
    /\ SetRow(p, [RowOf(p) EXCEPT !.open = p])
    /\ UNCHANGED <<claim, ceph, data, metadata, history>>

NoteCopy(p) ==
    /\ IsAt(p, "begin") /\ GoTo(p, "noted")
    /\ metadata' = [metadata EXCEPT !.began[p] = process[p].before]
    /\ UNCHANGED <<row, claim, ceph, data, history>>

BeginCopy(p) ==
    /\ IsAt(p, "noted") /\ HasImage(process[p].cluster) /\ GoTo(p, "copies")
    /\ UNCHANGED <<row, claim, ceph, data, metadata, history>>

CopyPart(p) ==
    /\ process[p].at = "copies" /\ p \notin enforced
    /\ content' = Mixture
    /\ UNCHANGED <<row, claim, process, ceph, snapshot, metadata, history>>

(* Until the entry that closes it, a replacement may count or not.         *)
CopyRest(p) ==
    /\ process[p].at = "copies" /\ p \notin enforced /\ GoTo(p, "flushed")
    /\ IF process[p].before = p THEN content' = p /\ promised' = promised \cup {p}
       ELSE content' = snapshot[process[p].before] /\ UNCHANGED promised
    /\ UNCHANGED <<row, claim, ceph, snapshot, metadata, newest, wronged>>

NoteDone(p) ==
    /\ IsAt(p, "flushed") /\ GoTo(p, "close")
    /\ metadata' = [metadata EXCEPT !.done = @ \cup {p}]
    /\ UNCHANGED <<row, claim, ceph, data, history>>

CloseReplacement(p) ==
    /\ IsAt(p, "close") /\ IsUnfenced(p) /\ GoTo(p, "over")
    /\ SetRow(p, [RowOf(p) EXCEPT !.open = 0])
    /\ promised' = IF process[p].before = p /\ HasImage(process[p].cluster) THEN {p} ELSE promised
    /\ UNCHANGED <<claim, ceph, data, metadata, newest, wronged>>

-----------------------------------------------------------------------------
(* The restored cluster.  Its row is of any earlier time: it may lack all  *)
(* writers, and call any replacement open, or none.                        *)

ConfirmPool ==
    /\ claim < Confirms /\ claim' = claim + 1
    /\ IF claim > 0 THEN UNCHANGED row
       ELSE \E open \in {0} \cup {metadata.began[p] : p \in Began} : row' = [row EXCEPT ![Restored].open = open]
    /\ UNCHANGED <<process, ceph, data, metadata, history>>

(* The metadata reaches the row once, before any admission.                *)
Inherit ==
    /\ MayAct(Restored) /\ HasPool(Restored) /\ row[Restored].inherited
    /\ row' = [row EXCEPT ![Restored] = [@ EXCEPT !.inherited = FALSE, !.writers = metadata.writers, !.open = OpenByMetadata]]
    /\ UNCHANGED <<claim, process, ceph, data, metadata, history>>

SharedNext ==
    \/ \E p \in Address :
          \/ \E c \in {Living, Restored}, kind \in Kinds : Begin(p, c, kind)
          \/ FenceWriters(p) \/ RecordFence(p) \/ OpenImage(p) \/ CommitAddress(p) \/ NoteAddress(p) \/ AdmitWriter(p)
          \/ FenceAgain(p) \/ NoteRenewal(p) \/ RemoveEntry(p) \/ CheckClaim(p) \/ AdminBreaksLock(p)
          \/ GuestWrites(p) \/ WriterEnded(p) \/ EntryExpires(p) \/ CloseImage(p) \/ ReceiveVm(p) \/ HandOver(p)
          \/ Choose(p) \/ LeavePool(p) \/ OpenReplacement(p) \/ NoteCopy(p) \/ CopyPart(p) \/ CopyRest(p)
          \/ BeginCopy(p) \/ NoteDone(p) \/ CloseReplacement(p)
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
          HasImage(c) /\ ~row[c].inherited => snapshot[p] \in promised

(* A daemon that continues after a freeze does not stop the present guest. *)
OwnerIsNotFenced == wronged = {}

UnconfirmedPoolRests == claim = 0 => \A p \in Address : process[p].cluster = Restored => process[p].at = "fence"
=============================================================================
