------------------------------- MODULE Disks -------------------------------
(***************************************************************************)
(* The disks of all VMs, as traces show them.  Volumes and Replicas prove  *)
(* for one disk that no flushed write is lost if entries and workers obey  *)
(* certain conditions.  A trace has no writes of guests, so this module    *)
(* has only those conditions, under the same names.  MCDisks shows that    *)
(* they are enough: it adds the files, and checks the same invariants.     *)
(*                                                                         *)
(* A disk is a record: its `home`, its `state` there, the `target` of its  *)
(* move and whether it has `arrived`, and its other `copies`.  A change    *)
(* has the record `before` and `after` an entry, and the command: `op`,    *)
(* the worker that it names (`node`), and the entry to which it refers     *)
(* (`since`).                                                              *)
(***************************************************************************)
EXTENDS Tasks

VARIABLES
    disks,      \* history: disks[uuid] has the known `changes` of a disk, and the index of the `first` one
    diskSteps,  \* history: the indices of these changes
    diskSpan,   \* the history has every change after index `from`, up to index `upTo`
    filled      \* filled[<<uuid, i>>]: the entry for which the file at i was last made or filled;
                \* see also MoveKey and KillKey

fileVars == <<disks, diskSteps, diskSpan, filled>>

DisksInit == disks = <<>> /\ diskSteps = {} /\ diskSpan = [from |-> 0, upTo |-> 0] /\ filled = <<>>

CopiesOf(disk)  == {disk.copies[n] : n \in 1..Len(disk.copies)}
Copy(w, state, since) == [node |-> w, state |-> state, since |-> since]
CopyAt(disk, w) == IF \E c \in CopiesOf(disk) : c.node = w THEN CHOOSE c \in CopiesOf(disk) : c.node = w ELSE Copy(w, "none", 0)
Others(disk, workers) == {c \in CopiesOf(disk) : c.node \notin workers}
IsSecond(c)     == c.state \in {"empty", "behind", "in-sync"}
SecondOf(disk)  == {c \in CopiesOf(disk) : IsSecond(c)}
IsNext(c)       == c.state \in {"next-empty", "next-behind"}  \* the successor of the replica, see ReplicaSwaps
NextOf(disk)    == {c \in CopiesOf(disk) : IsNext(c)}
InSync(disk)    == {c.node : c \in {x \in CopiesOf(disk) : x.state = "in-sync"}}
LastOf(s)       == s[Len(s)]

(* From level 7 on, `synced` has the entry until which a copy had all data *)
(* of its VM.  0: this is not known.                                       *)
Synced(disk)      == IF "synced" \in DOMAIN disk THEN {disk.synced[n] : n \in 1..Len(disk.synced)} ELSE {}
SyncedAt(disk, w) == IF \E x \in Synced(disk) : x.node = w THEN (CHOOSE x \in Synced(disk) : x.node = w).index ELSE 0

HasAllData(disk, w) ==
    IF w = disk.home THEN disk.state \in {"made", "given-up"} ELSE w \in InSync(disk) \/ (disk.arrived /\ disk.target = w)

(* The copy at v is known to have been in sync as late as that at w.       *)
IsAsNew(disk, v, w) == SyncedAt(disk, w) # 0 /\ SyncedAt(disk, v) >= SyncedAt(disk, w)

(* From level 8 on, `stamps` has the stamp that each worker's file has     *)
(* reached: a `run`, and a `tick` in it.  If the disk has left that run,   *)
(* the tick is its `last`, and the file differs from it by at most one.    *)
(* Run 0: nothing is recorded, or a file has no stamp of this VM.          *)
Stamps(disk) == IF "stamps" \in DOMAIN disk THEN {disk.stamps[n] : n \in 1..Len(disk.stamps)} ELSE {}
StampAt(disk, w) ==
    IF \E x \in Stamps(disk) : x.node = w THEN CHOOSE x \in Stamps(disk) : x.node = w
    ELSE [node |-> w, run |-> 0, tick |-> 0, last |-> FALSE]

WentBack(found, x) == found.run < x.run \/ (found.run = x.run /\ found.tick + (IF x.last THEN 1 ELSE 0) < x.tick)
WentOn(found, x)   == x.last /\ found.run = x.run /\ found.tick > x.tick + 1

(* Keys of `filled`.  Worker w has a complete copy for the present move.   *)
(* The plain key would not do: the owner may fill the same file after an   *)
(* abort, and no message orders the two lines.                             *)
MoveKey(uuid, w) == <<uuid, w, "move">>

(* The last guest on w was killed, so the two copies may differ.           *)
KillKey(uuid, w) == <<uuid, w, "killed">>

Without(table, key) == IF Has(table, key) THEN Drop(table, key) ELSE table

(* A guest is known to run on w, and may write at any moment.              *)
HasGuest(w, uuid) ==
    LET p == Process(w, uuid) IN p \in running /\ p \notin doubtful /\ ~HasEndedWithLease(p)

(* The last of these changes by which a move began or ended; 0: none.      *)
LastTurn(changes) ==
    LET turns == SelectSeq(changes, LAMBDA s : s.before.target # s.after.target)
    IN  IF turns = <<>> THEN 0 ELSE LastOf(turns).index

IsDisk(disk) ==
    /\ Cardinality({c.node : c \in CopiesOf(disk)} \ {disk.home}) = Len(disk.copies)
    /\ Cardinality(SecondOf(disk)) <= 1 /\ Cardinality(NextOf(disk)) <= 1
    /\ disk.arrived => disk.target # ""
    /\ disk.state = "none" <=> disk.home = ""

-----------------------------------------------------------------------------
(* Entries of the log.                                                     *)

SameHome(s)   == s.after.home = s.before.home /\ s.after.state = s.before.state
SameMove(s)   == s.after.target = s.before.target /\ s.after.arrived = s.before.arrived
SameCopies(s) == s.after.copies = s.before.copies
OnlyCopies(s, copies) == SameHome(s) /\ SameMove(s) /\ CopiesOf(s.after) = copies

(* The replica is kept as an older one, unless it never was complete.      *)
Older(c) == [c EXCEPT !.state = IF @ \in {"empty", "next-empty"} THEN "forgotten" ELSE "kept"]
Released(disk) == {IF IsSecond(c) \/ IsNext(c) THEN Older(c) ELSE c : c \in CopiesOf(disk)}
WithoutNext(disk) == {IF IsNext(c) THEN Older(c) ELSE c : c \in CopiesOf(disk)}

(* A new replica overwrites none that may have data of its own.            *)
Place(s) ==
    \E c \in SecondOf(s.after) :
        /\ c.since = s.index
        /\ <<CopyAt(s.before, c.node).state, c.state>> \in
              {<<"none", "empty">>, <<"kept", "behind">>, <<"next-empty", "empty">>, <<"next-behind", "behind">>}
        /\ Others(s.after, {c.node}) = {x \in Released(s.before) : x.node # c.node}

(* Neither does a successor.  The replica stays in sync.                   *)
PlaceNext(s) ==
    \E c \in NextOf(s.after) :
        /\ c.since = s.index /\ InSync(s.before) # {}
        /\ <<CopyAt(s.before, c.node).state, c.state>> \in {<<"none", "next-empty">>, <<"kept", "next-behind">>}
        /\ Others(s.after, {c.node}) = {x \in WithoutNext(s.before) : x.node # c.node}

(* One entry puts the successor in sync, and the replica out of it.  No    *)
(* exclusion and no withdrawal has let the guest go on since the report.   *)
Swap(s) ==
    \E c \in NextOf(s.before), old \in SecondOf(s.before) :
        /\ s.node = s.before.home /\ s.since = c.since /\ s.before.target = ""
        /\ old.state = "in-sync" /\ old.since < c.since
        /\ OnlyCopies(s, Others(s.before, {c.node, old.node}) \cup {Older(old), [c EXCEPT !.state = "in-sync"]})

Withdraw(s) ==
    \E c \in NextOf(s.before) :
        /\ s.node = s.before.home
        /\ \/ OnlyCopies(s, Others(s.before, {c.node}) \cup {[c EXCEPT !.since = s.index]})
           \/ OnlyCopies(s, WithoutNext(s.before)) /\ s.before.target # c.node

Create(s) ==
    /\ s.before.state = "none" /\ s.after.state \in {"absent", "made"} /\ s.after.target = ""
    /\ s.op = "vm-create" \/ s.after.state = "absent"
    /\ SameCopies(s) \/ Place(s)

Made(s) ==
    /\ s.node = s.before.home /\ s.after.home = s.before.home
    /\ s.after.state = "made" \/ (s.before.state = "unknown" /\ s.after.state = "absent")
    /\ ~s.after.arrived /\ SameCopies(s)

(* The target of a move has a complete copy.                               *)
Arrive(s) ==
    /\ s.node = s.before.target /\ s.before.state = "made"
    /\ s.after = [s.before EXCEPT !.arrived = TRUE]

(* A move begins, or ends at the same home.  The target keeps what it got. *)
MigrateOrStay(s) ==
    LET w == s.before.target
    IN  /\ SameHome(s) /\ ~s.after.arrived
        /\ IF w = "" THEN s.after.target \notin {"", s.after.home} /\ SameCopies(s)
           ELSE /\ s.after.target = ""
                /\ \/ SameCopies(s) /\ (s.before.arrived => CopyAt(s.before, w).state # "none")
                   \/ /\ CopyAt(s.before, w).state = "none" /\ Others(s.after, {w}) = CopiesOf(s.before)
                      /\ CopyAt(s.after, w) = Copy(w, IF s.before.arrived THEN "kept" ELSE "forgotten", s.index)

(* A VM that starts without its disk passes over copy c, which may be      *)
(* newer than the one that it gets.  Below level 7, no line says that.     *)
IsPassedOver(s, c) ==
    /\ s.before.state = "given-up" /\ Synced(s.after) # {}
    /\ c.state \in {"kept", "behind", "next-behind"} /\ ~IsAsNew(s.before, s.after.home, c.node)

(* A disk with data gets another home only where all of it is.  The former *)
(* home keeps its file.  No start follows a live migration, so its entry   *)
(* excludes the replica, unless that was in sync since the move began      *)
(* at entry `since`.                                                       *)
Switch(s) ==
    LET old   == s.before.home
        new   == s.after.home
        there == CopyAt(s.before, new)
        whole == (s.before.arrived /\ s.before.target = new) \/ there.state = "in-sync"
        live  == s.op = "vm-hand-over"
        Second(w, state) == IF live /\ s.since # 0 THEN Copy(w, "in-sync", s.since) ELSE Copy(w, state, s.index)
        Third(c) == IF live /\ IsSecond(c) THEN Second(c.node, IF c.state = "empty" THEN "empty" ELSE "behind")
                    ELSE IF IsPassedOver(s, c) THEN [c EXCEPT !.state = "only"] ELSE c
        left  == CASE s.before.state = "made"     -> {IF IsSecond(there) THEN Second(old, "behind") ELSE Copy(old, "kept", s.index)}
                   [] s.before.state = "given-up" -> {Copy(old, "only", s.index)}
                   [] OTHER                       -> {}
    IN  /\ s.before.state = "made" => whole
        /\ live /\ s.since # 0 => /\ s.before.arrived /\ s.since < s.index
                                  /\ \E c \in SecondOf(s.before) : c.state = "in-sync" /\ c.since < s.since
        /\ there.state # "forgotten" /\ s.after.target = ""
        /\ s.after.state = (IF whole \/ there.state \notin {"none", "empty", "next-empty"} THEN "made" ELSE "absent")
        /\ CopiesOf(s.after) = {Third(c) : c \in Others(s.before, {new})} \cup left

(* A copy in sync is given up with the disk only if the entry excludes it. *)
GiveUp(s) ==
    /\ s.after.state = "given-up" /\ s.after.home = s.before.home /\ SameMove(s)
    /\ CopiesOf(s.after) = {IF c.state = "in-sync" THEN Copy(c.node, "behind", s.index) ELSE c : c \in CopiesOf(s.before)}
    /\ \A w \in InSync(s.before) : SyncedAt(s.after, w) = s.index

(* The report is about the copy as it is: an exclusion changes `since`.    *)
Include(s) ==
    \E c \in SecondOf(s.before) :
        /\ s.node = s.before.home /\ s.since = c.since
        /\ OnlyCopies(s, Others(s.before, {c.node}) \cup {[c EXCEPT !.state = "in-sync"]})

Exclude(s) ==
    \E c \in SecondOf(s.before) :
        /\ s.node = s.before.home
        /\ OnlyCopies(s, Others(s.before, {c.node}) \cup {Copy(c.node, IF c.state = "empty" THEN "empty" ELSE "behind", s.index)})

(* A file does not match its stamp.  Either of the two workers may say so. *)
Distrust(s) ==
    \E c \in SecondOf(s.before) :
        /\ c.state = "in-sync" /\ s.node \in {s.before.home, c.node}
        /\ OnlyCopies(s, Others(s.before, {c.node}) \cup {Copy(c.node, "behind", s.index)})

OnlyStamps(s) == SameHome(s) /\ SameMove(s) /\ SameCopies(s)

(* No stamp goes back, and only a worker without a file loses its stamp.   *)
KeepsStamps(s) ==
    \/ s.before.state = "none" \/ s.after.state = "none"
    \/ Stamps(s.after) = Stamps(s.before)
    \/ /\ s.op \in {"volume-stamp", "volume-exclude", "volume-in-sync", "volume-swap", "volume-dropped"}
       /\ \A x \in Stamps(s.before) :
             \/ StampAt(s.after, x.node).run >= x.run
             \/ x.node \notin {s.after.home, s.after.target} /\ CopyAt(s.after, x.node).state = "none"
             \/ s.op = "volume-dropped" /\ x.node = s.node

(* The home is about to replace the disk, as a rollback does.  No move has *)
(* begun, and no copy stays in sync: either would bring the former content *)
(* back.  Without a replica, the record stays as it is.                    *)
Replace(s) ==
    /\ s.before.state # "none" => s.node = s.before.home /\ s.before.state = "made" /\ s.before.target = ""
    /\ IF SecondOf(s.before) = {} THEN s.after = s.before ELSE Exclude(s)

Found(s) == CopyAt(s.before, s.node).state = "none" /\ OnlyCopies(s, CopiesOf(s.before) \cup {Copy(s.node, "only", s.index)})

(* An older copy may be deleted, unless it may be the last one.            *)
ForgetCopy(s) ==
    LET c == CopyAt(s.before, s.node)
    IN  /\ c.state \in {"kept", "only"} /\ s.before.state \in {"made", "none"} /\ s.before.target # s.node
        /\ OnlyCopies(s, Others(s.before, {s.node}) \cup {[c EXCEPT !.state = "forgotten"]})

(* The VM is deleted.  If its home does not answer, the file there is left. *)
Discard(s) ==
    /\ s.after.state = "none" /\ s.after.target = ""
    /\ CopiesOf(s.after) = {[c EXCEPT !.state = "forgotten"] : c \in CopiesOf(s.before)}
                             \cup (IF s.op = "vm-reassign" /\ s.before.home # "" THEN {Copy(s.before.home, "forgotten", s.index)} ELSE {})

(* The volume is in Ceph from now on, which Images follows.  A file that   *)
(* the home has made is left over.                                         *)
EnterCeph(s) ==
    /\ s.node = s.before.home /\ s.before.state \in {"absent", "made"} /\ SecondOf(s.before) = {}
    /\ s.before.target = "" /\ s.after.state = "none" /\ SameMove(s)
    /\ CopiesOf(s.after) = CopiesOf(s.before) \cup IF s.before.state = "made" THEN {Copy(s.node, "forgotten", s.index)} ELSE {}

LeaveCeph(s) == s.before.state = "none" /\ s.after.home = s.node /\ s.after.state = "made" /\ SameMove(s) /\ SameCopies(s)

IsDiskChange(s) ==
    /\ IsDisk(s.before) /\ IsDisk(s.after) /\ (s.before # s.after \/ s.op = "volume-replace")
    /\ KeepsStamps(s)
    /\ CASE s.op = "volume-made"    -> Made(s)
         [] s.op = "volume-copied"  -> Arrive(s)
         [] s.op = "volume-give-up" -> GiveUp(s)
         [] s.op = "volume-place"   -> s.node = s.before.home /\ SameHome(s) /\ SameMove(s) /\ (Place(s) \/ PlaceNext(s))
         [] s.op = "volume-in-sync" -> Include(s)
         [] s.op = "volume-swap"    -> Swap(s)
         [] s.op = "volume-withdraw" -> Withdraw(s)
         [] s.op = "volume-exclude" -> IF SecondOf(s.before) = {} THEN OnlyStamps(s) ELSE Exclude(s)
         [] s.op = "volume-damage"  -> Distrust(s)
         [] s.op = "volume-stamp"   -> OnlyStamps(s)
         [] s.op = "volume-replace" -> Replace(s)
         [] s.op = "volume-found"   -> Found(s)
         [] s.op = "volume-forget"  -> ForgetCopy(s)
         [] s.op = "volume-dropped" -> CopyAt(s.before, s.node).state = "forgotten" /\ OnlyCopies(s, Others(s.before, {s.node}))
         [] s.op = "worker-remove"  -> OnlyCopies(s, Others(s.before, {s.node}))
         [] s.op = "volume-add"     -> Create(s)
         [] s.op = "shared-use"     -> EnterCeph(s)
         [] s.op = "shared-leave"   -> LeaveCeph(s)
         [] OTHER -> IF s.after.state = "none" THEN Discard(s)
                     ELSE IF s.before.state = "none" THEN s.op \in {"vm-create", "vm-set"} /\ Create(s)
                     ELSE IF s.after.home # s.before.home THEN Switch(s)
                     ELSE IF s.op = "vm-set" THEN OnlyCopies(s, Released(s.before)) \/ (SameHome(s) /\ SameMove(s) /\ Place(s))
                     ELSE MigrateOrStay(s)

(* No fill overwrites a copy that was in sync later than its source.  The  *)
(* source is the disk at the home, which is the newest unless the VM has   *)
(* started without its disk.  Then every copy that may be newer becomes    *)
(* "only" (Switch).  Neither a replica (Place) nor a move goes there,      *)
(* until an entry has given up that very copy.  The order on which this    *)
(* rests follows from the changes.                                         *)
NoFillOfNewer(s) ==
    /\ s.after.target \notin {"", s.before.target} => CopyAt(s.before, s.after.target).state # "only"
    /\ \A x \in Synced(s.after) :
          IF ~HasAllData(s.before, x.node) THEN x.index = SyncedAt(s.before, x.node)
          ELSE x.index = s.index \/ (HasAllData(s.after, x.node) /\ x.index = SyncedAt(s.before, x.node))

(* From level 7 on, no copy with data loses its place in this order.       *)
KeepsCopyOrder(s) ==
    \A c \in CopiesOf(s.after) :
        c.state \in {"behind", "next-behind", "kept", "only"} /\ ~HasAllData(s.after, c.node) =>
            SyncedAt(s.after, c.node) = (IF HasAllData(s.before, c.node) THEN s.index ELSE SyncedAt(s.before, c.node))

VolumeOps == {"volume-made", "volume-copied", "volume-give-up", "volume-place", "volume-in-sync", "volume-exclude",
              "volume-found", "volume-forget", "volume-dropped", "volume-add", "volume-replace",
              "volume-damage", "volume-stamp", "volume-swap", "volume-withdraw", "shared-use", "shared-leave"}

(* Lines do not list the commands about disks alone.                       *)
FitsEntry(s, entry) ==
    CASE entry.kind = "vm"      -> /\ s.op = entry.command.op
                                   /\ s.op = "vm-create" /\ s.before.state = "none" /\ s.after.home # "" =>
                                         s.uuid = entry.command.uuid
      [] entry.kind = "command" -> s.op \in VolumeOps
      [] OTHER                  -> entry.kind \notin {"noop", "configuration"}

(* The worker has said before that the file is there.  What it did for an  *)
(* entry before the history is not known.  A checkpoint of level 5 has the *)
(* copy of a move under the plain key.                                     *)
WasFilled(s, disk, files) ==
    LET Is(key) == Has(files, key) /\ files[key] = s.since
        isKnown == s.since >= disk.first
        began   == LastTurn(disk.changes)
    IN  CASE s.op = "volume-made" ->
                 isKnown \/ (disk.changes # <<>> /\ disk.changes[1].before.state = "none") => Is(<<s.uuid, s.node>>)
          [] s.op = "volume-copied" ->
                 isKnown \/ began > 0 => Is(MoveKey(s.uuid, s.node)) \/ (s.since = began /\ Is(<<s.uuid, s.node>>))
          [] s.op \in {"volume-in-sync", "volume-swap"} -> isKnown => \A w \in InSync(s.after) : Is(<<s.uuid, w>>)
          [] OTHER -> TRUE

(* The line may lie in a gap of the worker's trace, also if the entry that *)
(* reports the file is applied after that gap.  The entry that has asked   *)
(* for the file comes before the end of the gap, whatever `since` says.    *)
MayHaveFilled(s, disk) ==
    LET homes == SelectSeq(disk.changes, LAMBDA c : c.before.home # c.after.home)
        asked == IF s.op = "volume-copied" THEN LastTurn(disk.changes) ELSE IF homes = <<>> THEN 0 ELSE LastOf(homes).index
    IN  IsBelieved(s.node) \/ MayHaveHad(s.node, Max(s.since, asked))

(* The history after changes that no node has applied before.  `ok` is     *)
(* FALSE if one does not begin where the last one of its disk has ended,   *)
(* `unfilled` has the commands that report a file which nobody has filled. *)
RECURSIVE Recorded(_, _)
Recorded(history, fresh) ==
    IF fresh = <<>> \/ ~history.ok THEN history
    ELSE IF Len(fresh) > 1
    THEN Recorded(Recorded(history, SubSeq(fresh, 1, Len(fresh) \div 2)), SubSeq(fresh, Len(fresh) \div 2 + 1, Len(fresh)))
    ELSE LET s    == fresh[1]
             disk == IF Has(history.disks, s.uuid) THEN history.disks[s.uuid] ELSE [first |-> s.index, changes |-> <<>>]
             Over(files) == Without(Without(files, MoveKey(s.uuid, s.before.target)), MoveKey(s.uuid, s.after.target))
         IN  [ok       |-> disk.changes # <<>> => LastOf(disk.changes).after = s.before /\ LastOf(disk.changes).index < s.index,
              unfilled |-> history.unfilled \cup IF WasFilled(s, disk, history.filled) \/ MayHaveFilled(s, disk) THEN {} ELSE {s.op},
              disks    |-> Put(history.disks, s.uuid, [disk EXCEPT !.changes = Append(@, s)]),
              filled   |-> IF s.op = "volume-swap" THEN Without(history.filled, KillKey(s.uuid, s.node))
                           ELSE IF s.before.target = s.after.target THEN history.filled ELSE Over(history.filled)]

(* No guest runs at the home that a disk leaves.  A failover waits for the *)
(* end of the lease instead: see vm-reassign in Cluster.                   *)
LeavesNoGuest(s) == s.after.home # s.before.home /\ s.before.state = "made" /\ s.op # "vm-reassign" => ~HasGuest(s.before.home, s.uuid)

(* The disk at index n.                                                    *)
DiskAt(history, uuid, n) ==
    LET earlier == SelectSeq(history[uuid].changes, LAMBDA s : s.index <= n)
    IN  IF earlier = <<>> THEN history[uuid].changes[1].before ELSE LastOf(earlier).after

(* The home of a disk is the owner of its VM.  A volume in Ceph has none.  *)
FollowsOwner(history, change) ==
    change.index > diskSpan.from /\ Has(history, change.uuid) /\ change.index >= history[change.uuid].first =>
        \/ DiskAt(history, change.uuid, change.index).home = (IF change.toDesired = "absent" THEN "" ELSE change.owner)
        \/ \A n \in {change.index - 1, change.index} : DiskAt(history, change.uuid, n).state = "none"

(* The owner changes with the home, and the disk is discarded with its VM. *)
HasVmChange(s, vmChanges) ==
    s.before.home \notin {"", s.after.home} /\ s.op # "shared-use" =>
        \E m \in 1..Len(vmChanges) : vmChanges[m].index = s.index /\ vmChanges[m].uuid = s.uuid

(* No earlier change vouches for the first one of a disk.                  *)
BeginsWithoutTarget(s) == s.before.state = "none" => s.before.target = ""

(* i applies the entries up to n, and all nodes list the same changes.     *)
ApplyToDisks(i, n, changes, vmChanges) ==
    /\ diskSpan' = IF n > diskSpan.upTo THEN [diskSpan EXCEPT !.upTo = n] ELSE diskSpan
    /\ IF changes = <<>> /\ disks = <<>> THEN UNCHANGED <<disks, diskSteps, filled>>
       ELSE LET span    == (applied[i] + 1)..n
                fresh   == SelectSeq(changes, LAMBDA s : s.index > diskSpan.upTo)
                history == Recorded([ok |-> TRUE, unfilled |-> {}, disks |-> disks, filled |-> filled], fresh)
            IN  /\ \A m \in 1..Len(changes) : IsDiskChange(changes[m])
                /\ \A m \in 1..Len(fresh) : LeavesNoGuest(fresh[m])
                /\ \A m \in 1..Len(fresh) : NoFillOfNewer(fresh[m])
                /\ \A m \in 1..Len(changes) :
                      LET s == changes[m]
                      IN  /\ s.index \in span /\ FitsEntry(s, log[i][s.index])
                          /\ HasVmChange(s, vmChanges) /\ BeginsWithoutTarget(s)
                          /\ s.index \in (diskSpan.from + 1)..diskSpan.upTo =>
                                Has(disks, s.uuid) /\ \E x \in 1..Len(disks[s.uuid].changes) : disks[s.uuid].changes[x] = s
                /\ \A k \in span : k \in diskSteps => \E m \in 1..Len(changes) : changes[m].index = k
                /\ history.ok
                /\ history.unfilled = {}
                /\ \A m \in 1..Len(vmChanges) : FollowsOwner(history.disks, vmChanges[m])
                /\ disks'     = history.disks
                /\ filled'    = history.filled
                /\ diskSteps' = IF fresh = <<>> THEN diskSteps ELSE diskSteps \cup {fresh[m].index : m \in 1..Len(fresh)}

-----------------------------------------------------------------------------
(* Workers.  They act on the disk as they have applied it.  Nothing is     *)
(* known of a disk that has not changed since the history began.           *)

Knows(i, uuid) == Has(disks, uuid) /\ applied[i] >= diskSpan.from /\ applied[i] >= disks[uuid].first
View(i, uuid)  == DiskAt(disks, uuid, applied[i])

(* The disk as the log has it.  Whoever acts by an older view must not be  *)
(* in its way, unless the lease has ended its guests.                      *)
Latest(uuid) == LastOf(disks[uuid].changes).after

SetFilled(files) == filled' = files /\ UNCHANGED <<disks, diskSteps, diskSpan>>

(* A missing file is an error, and no reason to create another.            *)
MakeDisk(i, uuid, since) ==
    /\ Knows(i, uuid) => View(i, uuid).home = i /\ View(i, uuid).state # "made" /\ since <= applied[i]
    /\ SetFilled(Put(filled, <<uuid, i>>, since))

(* The move that i knows of has not ended since.                           *)
MoveLasts(i, uuid) == Has(disks, uuid) => LastTurn(disks[uuid].changes) <= applied[i]

IsTarget(i, uuid) == View(i, uuid).target = i /\ View(i, uuid).state = "made"

SourceIsStill(i, uuid) == MoveLasts(i, uuid) => ~HasGuest(Latest(uuid).home, uuid)

(* The target of the move that began at `since` has a complete copy.  If   *)
(* the move is over, the guest may run again, and the copy does not count. *)
ReceiveDisk(i, uuid, since) ==
    /\ Knows(i, uuid) => IsTarget(i, uuid) /\ SourceIsStill(i, uuid)
    /\ SetFilled(IF MoveLasts(i, uuid) THEN Put(filled, MoveKey(uuid, i), since) ELSE filled)

MaySync(i, uuid, w, since) ==
    LET disk == View(i, uuid)
    IN  disk.home = i /\ disk.state # "absent" /\ \E c \in SecondOf(disk) \cup NextOf(disk) : c.node = w /\ c.since = since

(* The replica at w is equal to the disk, and durable.  A running          *)
(* guest writes both from now on.  If w has the successor, the guest is    *)
(* held instead, and the replica may differ until the swap.                *)
SyncCopy(i, uuid, w, since) ==
    LET isNext == Knows(i, uuid) /\ IsNext(CopyAt(View(i, uuid), w))
    IN  /\ Knows(i, uuid) => MaySync(i, uuid, w, since)
        /\ SetFilled(Put(IF isNext THEN filled ELSE Without(filled, KillKey(uuid, i)), <<uuid, w>>, since))

(* No report that the successor is complete can be accepted any more.      *)
AwaitsNoSwap(i, uuid) ==
    \A c \in NextOf(View(i, uuid)), old \in SecondOf(View(i, uuid)) :
        Has(filled, <<uuid, c.node>>) /\ old.since < c.since => filled[<<uuid, c.node>>] # c.since

(* The commands that have changed the successor, as i has applied them.    *)
NextTurns(i, uuid) == SelectSeq(disks[uuid].changes, LAMBDA s : s.index <= applied[i] /\ NextOf(s.before) # NextOf(s.after))

(* A resync has `found` this stamp on the copy at w.  Only the recorded    *)
(* file may get just the latest changes, and a newer one must be kept.     *)
ResyncHeedsStamp(i, uuid, w, found) ==
    Knows(i, uuid) =>
        LET x == StampAt(View(i, uuid), w)
        IN  /\ WentBack(found, x) \/ WentOn(found, x) => found.whole
            /\ WentOn(found, x) \/ (found.run = 0 /\ x.run # 0) => found.kept

IsStamped(i, uuid) == Knows(i, uuid) /\ StampAt(View(i, uuid), i).run # 0

(* A start has `found` the recorded run, and the log has the `next` one.   *)
StartHeedsStamp(i, uuid, runs) ==
    /\ runs.found <= runs.next
    /\ Knows(i, uuid) /\ View(i, uuid).home = i =>
          /\ StampAt(View(i, uuid), i).run >= runs.next
          /\ \A n \in 1..Len(disks[uuid].changes) :
                LET had == StampAt(disks[uuid].changes[n].before, i).run IN had < runs.next => had <= runs.found

(* No copy is in sync, and no report that one is can be accepted any more. *)
MayWriteAlone(i, uuid) ==
    \A c \in SecondOf(View(i, uuid)) :
        /\ c.state # "in-sync"
        /\ Has(filled, <<uuid, c.node>>) => filled[<<uuid, c.node>>] # c.since

(* The guest waits for its link with the copy of entry `since`, if not 0.  *)
MayWrite(i, uuid, since) ==
    IF since = 0 THEN MayWriteAlone(i, uuid)
    ELSE AwaitsNoSwap(i, uuid) /\ \E c \in SecondOf(View(i, uuid)) : c.state = "in-sync" /\ c.since = since

(* The log has the disk at i, and no target has copied it for its move.    *)
IsOnlyPlace(i, uuid) ==
    Knows(i, uuid) /\ View(i, uuid).state # "none" /\ ~HasEndedWithLease(Process(i, uuid)) =>
        Latest(uuid).home = i /\ ~Has(filled, MoveKey(uuid, Latest(uuid).target))

(* A guest that was suspended for a move goes on, here or at its target.   *)
ContinueGuest(i, uuid) == IsOnlyPlace(i, uuid) /\ SetFilled(Without(filled, KillKey(uuid, i)))

(* Only an orderly end leaves both files equal.                            *)
MayBeEqual(i, uuid) == ~Has(filled, KillKey(uuid, i))

RunGuest(i, uuid, since) ==
    /\ Knows(i, uuid) /\ View(i, uuid).home = i => MayWrite(i, uuid, since)
    /\ since # 0 => MayBeEqual(i, uuid)
    /\ ContinueGuest(i, uuid)

GuestIsKilled(i, uuid) ==
    IF Knows(i, uuid) /\ HasGuest(i, uuid) /\ SecondOf(View(i, uuid)) # {} THEN SetFilled(Put(filled, KillKey(uuid, i), 0))
    ELSE UNCHANGED fileVars

UnlinkCopy(i, uuid) ==
    /\ Knows(i, uuid) /\ View(i, uuid).home = i => MayWriteAlone(i, uuid)
    /\ UNCHANGED fileVars

(* A guest is about to write the disk at i.                                *)
OpenDisk(i, uuid, since) ==
    /\ Knows(i, uuid) => View(i, uuid).home = i /\ View(i, uuid).state # "absent" /\ MayWrite(i, uuid, since)
    /\ UNCHANGED fileVars

(* Worker i has applied entry `since`, which lets it replace the disk.     *)
HasReplaceEntry(i, uuid, since) ==
    /\ since <= applied[i]
    /\ since > diskSpan.from =>
          Has(disks, uuid) /\ \E n \in 1..Len(disks[uuid].changes) :
              LET s == disks[uuid].changes[n] IN s.index = since /\ s.op = "volume-replace" /\ s.node = i

(* The disk at i gets other content.  As for a guest that writes alone, no *)
(* other file may count as complete.  So the VM cannot go on with the      *)
(* former content, and MCDisks covers this step by a start and an end.     *)
NoLostReplacement(i, uuid) ==
    /\ Knows(i, uuid) => View(i, uuid).home = i /\ View(i, uuid).state = "made" /\ MayWriteAlone(i, uuid)
    /\ IsOnlyPlace(i, uuid) /\ ~HasGuest(i, uuid)

ReplaceDisk(i, uuid, since) ==
    /\ HasReplaceEntry(i, uuid, since)
    /\ NoLostReplacement(i, uuid)
    /\ UNCHANGED fileVars

(* A forgotten copy may have become the target of a move since.            *)
IsNeeded(i, disk) == disk.state = "made" /\ (disk.home = i \/ (disk.arrived /\ disk.target = i))

MayDelete(i, vm, uuid) ==
    \/ CopyAt(View(i, uuid), i).state = "forgotten" /\ ~IsNeeded(i, Latest(uuid))
    \/ View(i, uuid).state = "none"
    \/ Has(vms[i], vm) /\ vms[i][vm].uuid = uuid /\ vms[i][vm].desired = "deleted"

DeleteDisk(i, vm, uuid) ==
    /\ Knows(i, uuid) => MayDelete(i, vm, uuid)
    /\ SetFilled(Without(filled, MoveKey(uuid, i)))

(* From level 9 on, the gate of a worker names each step that destroys     *)
(* data, and the ground for it.  The trace shows what the log has allowed, *)
(* and from level 10 on, the files that are destroyed and those that stay. *)
GroundsOf(step) ==
    CASE step = "fill"                 -> {"superseded", "kept"}
      [] step = "replace"              -> {"kept"}
      [] step = "delete"               -> {"discarded", "superseded"}
      [] step = "give-up"              -> {"discarded"}
      [] step = "delete-snapshot"      -> {"discarded", "kept"}
      [] step = "leave-pool"           -> {"superseded"}
      [] step \in {"relocate", "free"} -> {"layout"}
      [] step = "store-tpm"            -> {"tpm"}
      [] OTHER                         -> {}

(* Only the move to a copy in sync may fill it again.                      *)
MayBeFilled(i, disk) ==
    /\ disk.home # i /\ CopyAt(disk, i).state # "only"
    /\ i \in InSync(disk) => disk.target = i

DestroyData(i, vm, uuid, step, ground) ==
    /\ ground \in GroundsOf(step)
    /\ Knows(i, uuid) /\ step = "delete"  => MayDelete(i, vm, uuid)
    /\ Knows(i, uuid) /\ step = "fill"    => MayBeFilled(i, View(i, uuid))
    /\ Knows(i, uuid) /\ step = "give-up" => CopyAt(View(i, uuid), i).state = "behind"
    /\ UNCHANGED fileVars

(* The VM goes on with its own file when i deletes its copy.               *)
LeavesOwnFile(i, vm, uuid) ==
    /\ Knows(i, uuid) /\ View(i, uuid).state = "made" /\ View(i, uuid).home # i /\ CopyAt(View(i, uuid), i).state = "forgotten"
    /\ Has(vms[i], vm) /\ vms[i][vm].uuid = uuid /\ vms[i][vm].desired # "deleted"

(* The owner has found the stamp `stays` on its file, at some time after   *)
(* the entry that has forgotten the copy.  Later entries may have raised   *)
(* the recorded stamp before i writes its line.                            *)
OwnFileIsCurrent(i, uuid, stays) ==
    \E n \in 1..Len(disks[uuid].changes) :
        LET s == disks[uuid].changes[n]
        IN  /\ s.index <= applied[i] /\ CopyAt(s.after, i) = CopyAt(View(i, uuid), i)
            /\ ~WentBack(stays, StampAt(s.after, s.after.home))

(* In a move between pools, the side that `stays` is as new as the other.  *)
OtherSideIsAsNew(stays, leaves) == ~WentBack(stays, [run |-> leaves.run, tick |-> leaves.tick, last |-> FALSE])

(* The call that destroys data has got a `file` of the kind of its step.   *)
IsFileOfStep(step, file) ==
    CASE step = "delete-snapshot"          -> file = "snapshot"
      [] step \in {"delete", "leave-pool"} -> TRUE
      [] OTHER                             -> file = "volume" /\ GroundsOf(step) # {}

-----------------------------------------------------------------------------
(* The history begins after index k.  `Keep(changes)` are those that stay. *)
DisksAfter(k, Keep(_), First(_)) ==
    LET kept == {uuid \in DOMAIN disks : Keep(disks[uuid].changes) # <<>>}
    IN  /\ disks'     = [uuid \in kept |-> [first |-> First(disks[uuid]), changes |-> Keep(disks[uuid].changes)]]
        /\ diskSteps' = {index \in diskSteps : index > k}
        /\ diskSpan'  = [from |-> MaxOf({k, diskSpan.from}), upTo |-> MaxOf({k, diskSpan.upTo})]
        /\ filled'    = [key \in {x \in DOMAIN filled : x[1] \in kept} |-> filled[key]]

(* Node i resumes at index k.  Its earlier lines are not known.  If others *)
(* have listed the changes up to k, only what i has done is forgotten.     *)
ResumeDisks(i, k) ==
    IF k > diskSpan.upTo THEN DisksAfter(k, LAMBDA changes : Behind(changes, k), LAMBDA disk : Behind(disk.changes, k)[1].index)
    ELSE SetFilled([key \in {x \in DOMAIN filled : x \notin {MoveKey(x[1], i), KillKey(x[1], i)}} |-> filled[key]])

(* No member refers to the entries up to k.  The last change before them   *)
(* stays while something is left of its disk.                              *)
DropDisks(k) ==
    LET Base(old) == IF old = <<>> \/ (LastOf(old).after.state = "none" /\ LastOf(old).after.copies = <<>>) THEN <<>> ELSE <<LastOf(old)>>
    IN  DisksAfter(k, LAMBDA changes : Base(UpTo(changes, k)) \o Behind(changes, k), LAMBDA disk : disk.first)
=============================================================================
