------------------------------- MODULE Resync -------------------------------
(***************************************************************************)
(* The resync of a replica in its place.  Each round receives a patch,     *)
(* which turns the copy into the volume of one moment.  A durable mark     *)
(* commits the patch.  Only then the copy changes, and each reader of the  *)
(* copy first completes a committed patch.  This refines the steps Link    *)
(* and Repair of Replicas, which are atomic there.                         *)
(***************************************************************************)
EXTENDS Naturals

CONSTANTS MaxWrites

VARIABLES
    volume,   \* volume[b]: the number of the last write to block b on the owner
    past,     \* all contents that the volume has had
    known,    \* whether `marked` has all blocks that the copy may lack
    marked,
    recent,   \* the blocks that were written since this round began
    wanted,   \* the patch of this round, when all of it has arrived
    copy,  durableCopy,
    patch, durablePatch,
    mark,  durableMark,
    step,     \* how far the daemon of the copy has come; a kill resets it
    isAsked,  \* whether the owner still waits for the answer of this round
    used,     \* the content that a guest has found in the copy
    kept      \* the content of a snapshot that is another name of the copy's file

owner  == <<volume, past, known, marked, recent, wanted>>
copies == <<copy, durableCopy>>
side   == <<patch, durablePatch>>
marks  == <<mark, durableMark>>
users  == <<used, kept>>

Block == {1, 2}
Absent == MaxWrites + 1
Nothing == [b \in Block |-> Absent]
Writes == IF volume[1] > volume[2] THEN volume[1] ELSE volume[2]
Patched(file, p) == [b \in Block |-> IF p[b] = Absent THEN file[b] ELSE p[b]]
(* A power cut keeps any of the blocks that were not durable.              *)
Survivors(file, durable) == {[b \in Block |-> IF b \in some THEN file[b] ELSE durable[b]] : some \in SUBSET Block}

(* The last write to the copy is not durable yet.                          *)
ResyncInit ==
    /\ volume = [b \in Block |-> IF b = 1 THEN 1 ELSE 0] /\ copy = volume /\ durableCopy = [b \in Block |-> 0]
    /\ past = {volume, durableCopy}
    /\ known \in BOOLEAN /\ marked = {1} /\ recent = {} /\ wanted = Nothing
    /\ patch = Nothing /\ durablePatch = Nothing /\ mark = FALSE /\ durableMark = FALSE
    /\ step = "idle" /\ isAsked = FALSE /\ used = Nothing /\ kept = Nothing

Write(b) ==
    /\ Writes < MaxWrites
    /\ volume' = [volume EXCEPT ![b] = Writes + 1] /\ past' = past \cup {volume'}
    /\ marked' = marked \cup {b} /\ recent' = recent \cup {b}
    /\ UNCHANGED <<known, wanted, copies, side, marks, step, isAsked, users>>

(* No patch is committed, and none can be after a power cut.               *)
IsWhole == ~mark /\ ~durableMark

(* Without marked blocks, hashes decide.  They are of the page cache.      *)
Open ==
    /\ step = "idle" /\ IsWhole /\ used = Nothing
    /\ durableCopy' = copy
    /\ LET lacks == IF known THEN marked ELSE {b \in Block : copy[b] # volume[b]}
       IN  wanted' = [b \in Block |-> IF b \in lacks THEN volume[b] ELSE Absent]
    /\ recent' = {} /\ patch' = Nothing /\ durablePatch' = Nothing /\ step' = "receiving" /\ isAsked' = TRUE
    /\ UNCHANGED <<volume, past, known, marked, copy, marks, users>>

Receive(b) ==
    /\ step = "receiving" /\ patch[b] # wanted[b]
    /\ patch' = [patch EXCEPT ![b] = wanted[b]]
    /\ UNCHANGED <<owner, copies, durablePatch, marks, step, isAsked, users>>

SyncPatch ==
    /\ step = "receiving" /\ patch = wanted
    /\ durablePatch' = patch /\ step' = "received"
    /\ UNCHANGED <<owner, copies, patch, marks, isAsked, users>>

Commit ==
    /\ step = "received" /\ kept = Nothing
    /\ mark' = TRUE /\ step' = "idle"
    /\ UNCHANGED <<owner, copies, side, durableMark, isAsked, users>>

(* The first step of each round and of each reader, also after a kill.     *)
SyncMark ==
    /\ step = "idle" /\ (mark \/ durableMark) /\ used = Nothing
    /\ durableMark' = mark /\ step' = IF mark THEN "applying" ELSE "idle"
    /\ UNCHANGED <<owner, copies, side, mark, isAsked, users>>

Apply(b) ==
    /\ step = "applying" /\ patch[b] # Absent
    /\ copy' = [copy EXCEPT ![b] = patch[b]]
    /\ UNCHANGED <<owner, durableCopy, side, marks, step, isAsked, users>>

SyncCopy ==
    /\ step = "applying" /\ copy = Patched(copy, patch)
    /\ durableCopy' = copy /\ step' = "applied"
    /\ UNCHANGED <<owner, copy, side, marks, isAsked, users>>

Unmark ==
    /\ step = "applied"
    /\ mark' = FALSE /\ step' = "idle"
    /\ UNCHANGED <<owner, copies, side, durableMark, isAsked, users>>

(* The owner forgets the blocks that the round has brought.                *)
Answer ==
    /\ isAsked /\ step = "idle" /\ IsWhole
    /\ known' = TRUE /\ marked' = recent /\ isAsked' = FALSE
    /\ UNCHANGED <<volume, past, recent, wanted, copies, side, marks, step, users>>

(* A start after a loss of data, a clone, or a move.                       *)
Start ==
    /\ step = "idle" /\ used = Nothing /\ IsWhole
    /\ used' = copy
    /\ UNCHANGED <<owner, copies, side, marks, step, isAsked, kept>>

Keep ==
    /\ step \in {"idle", "receiving", "received"} /\ kept = Nothing /\ IsWhole /\ copy = durableCopy
    /\ kept' = copy
    /\ UNCHANGED <<owner, copies, side, marks, step, isAsked, used>>

Kill ==
    /\ step' = "idle" /\ isAsked' = FALSE
    /\ UNCHANGED <<owner, copies, side, marks, users>>

PowerCut ==
    /\ copy' \in Survivors(copy, durableCopy) /\ durableCopy' = copy'
    /\ patch' \in Survivors(patch, durablePatch) /\ durablePatch' = patch'
    /\ mark' \in {mark, durableMark} /\ durableMark' = mark'
    /\ step' = "idle" /\ isAsked' = FALSE
    /\ UNCHANGED <<owner, users>>

ResyncNext ==
    \/ Open \/ SyncPatch \/ Commit \/ SyncMark \/ SyncCopy \/ Unmark \/ Answer \/ Start \/ Keep \/ Kill \/ PowerCut
    \/ \E b \in Block : Write(b) \/ Receive(b) \/ Apply(b)

-----------------------------------------------------------------------------
(* The worker of the copy can always get the volume of some moment alone.  *)
Recoverable == (IF mark THEN Patched(copy, patch) ELSE copy) \in past

NoMixtureStarts == used # Nothing => used \in past

(* A mark that comes back would overwrite the writes of the guest.         *)
NoPatchReturns == used # Nothing /\ ~mark => ~durableMark

SnapshotStays == kept # Nothing => copy = kept

(* So the guest may be linked after a round in which it has stood still.   *)
MarksSuffice == known => \A b \in Block \ marked : copy[b] = volume[b] /\ durableCopy[b] = volume[b]
=============================================================================
