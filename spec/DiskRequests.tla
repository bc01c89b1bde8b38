---------------------------- MODULE DiskRequests ----------------------------
(***************************************************************************)
(* The requests that change a disk.  From level 9 on, the code that sends  *)
(* them to the driver writes a line for each (AskDriver).  Disks and       *)
(* Images judge what a worker says that it is about to do.  This module    *)
(* asks the same of the request itself, so a worker that says nothing      *)
(* gains nothing by that.                                                  *)
(***************************************************************************)
EXTENDS Images

CephRequests == {"fence-writers", "release-writers", "note-claim", "confirm-end", "let-write", "delete-image"}

DiskRequests ==
    {"await-pool", "check-volume", "make-volume", "advance-stamp", "copy-volume", "sync-replica", "mirror-volume",
     "link-copy", "fill-copy", "join-copy", "watch-link", "unlink-copy", "take-equal-mark", "delete-copy", "remove-directory",
     "fill-successor", "complete-successor", "swap-link", "keep-link"}
        \cup CephRequests

(* The log expects nothing of the files at i.                              *)
HasNoPart(i, disk) == disk.home # i /\ CopyAt(disk, i).state = "none"

(* The other requests keep the data, or pass the gate before they do not.  *)
FileRequestFits(i, vm, uuid, request) ==
    LET disk  == View(i, uuid)
        turns == NextTurns(i, uuid)
    IN  CASE request = "make-volume"   -> disk.home = i /\ disk.state # "made"
          [] request = "copy-volume"   -> IsTarget(i, uuid)
          [] request = "sync-replica"  -> IsTarget(i, uuid) /\ i \in InSync(disk)
          [] request = "mirror-volume" -> disk.home = i /\ disk.target # ""
          [] request \in {"link-copy", "fill-copy"}          -> disk.home = i /\ SecondOf(disk) # {}
          [] request \in {"fill-successor", "complete-successor"} -> disk.home = i /\ NextOf(disk) # {} /\ InSync(disk) # {}
          [] request = "swap-link" -> disk.home = i /\ (turns # <<>> => LastOf(turns).op = "volume-swap")
          [] request = "keep-link" -> AwaitsNoSwap(i, uuid) /\ (turns # <<>> => LastOf(turns).op # "volume-swap")
          [] request = "unlink-copy"                         -> disk.home = i => MayWriteAlone(i, uuid)
          [] request \in {"delete-copy", "remove-directory"} -> MayDelete(i, vm, uuid) \/ HasNoPart(i, disk)
          [] OTHER -> TRUE

ImageRequestFits(i, image, request) ==
    CASE request = "make-volume"  -> EntryAllows(i, image, "draft")
      [] request = "delete-image" -> EntryAllows(i, image, "dropped")
      [] request = "let-write"    -> SeesRow(i, image) => \E w \in Unfenced(RowAt(i, image)) : w.node = i
      [] OTHER -> TRUE

(* `image` is "" if the request is about files of the worker.              *)
AskAboutDisk(i, vm, uuid, image, request) ==
    /\ HasActions(applied[i])
    /\ request \in CephRequests => image # ""
    /\ image # "" /\ ~IsRowUnknown(i, image) => SeesRow(i, image) /\ RowAt(i, image).uuid = uuid
    /\ IF image # "" THEN ImageRequestFits(i, image, request) ELSE Knows(i, uuid) => FileRequestFits(i, vm, uuid, request)

(* From level 10 on, a line has the arguments that can do harm here.  The  *)
(* other worker refuses a transfer or a link that its own rows do not have. *)
FillsCopyOfLog(i, uuid, w, since) == Knows(i, uuid) => MaySync(i, uuid, w, since)

(* The mark of an earlier row would let a start skip a resync.             *)
TakesMarkOfReplica(i, uuid, since) ==
    Knows(i, uuid) => \E c \in SecondOf(View(i, uuid)) : c.state = "in-sync" /\ c.since = since

(* For a VM that has not run, the driver replaces a missing disk silently. *)
ExpectsItsDisk(i, uuid, hasRun) == Knows(i, uuid) /\ View(i, uuid).home = i /\ View(i, uuid).state = "made" => hasRun

LaunchesWithReplica(i, uuid, since) == Knows(i, uuid) /\ View(i, uuid).home = i => MayWrite(i, uuid, since)

LaunchesOnItsImage(i, uuid, image) ==
    /\ UsesImage(i, uuid) => image = images.used[uuid]
    /\ image # "" /\ ~IsRowUnknown(i, image) => SeesRow(i, image) /\ RowAt(i, image).uuid = uuid

(* Line e is a request about these addresses of writers.                   *)
BlocksFormerWriters(i, e, addresses) == SeesRow(i, e.image) => \A address \in addresses : MayFence(i, e, address)

AdmitsCommittedWriters(i, e, addresses) ==
    SeesRow(i, e.image) => addresses \subseteq {w.address : w \in {x \in WritersOf(RowAt(i, e.image)) : x.node = i}}

(* A guest would write a disk of which the log knows nothing, so a move    *)
(* would leave it behind.                                                  *)
HasRecordedDisk(i, uuid) == Knows(i, uuid) /\ View(i, uuid).home = i => View(i, uuid).state # "absent"
=============================================================================
