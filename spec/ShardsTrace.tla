---------------------------- MODULE ShardsTrace ----------------------------
(***************************************************************************)
(* Which line of a trace is which step of Shards.  Step(e) gets each entry *)
(* of each group once, in the order of that group's log.  The lines of     *)
(* different groups have no certain order, so a line that is not allowed   *)
(* waits for those of the others.                                          *)
(*                                                                         *)
(* Lines have slots in place of keys.  So each batch has keys of its own   *)
(* here, and all single requests of a slot are one.                        *)
(***************************************************************************)
EXTENDS Shards

VARIABLES
    partings,  \* the lines PartKeys: which group gave keys to which shard, by which entry, and how many sessions it had
    openedAt,  \* openedAt[g]: the entry of g after which it takes requests
    lastBatch  \* the id of the latest batch

Init == ShardsInit /\ partings = {} /\ openedAt = [g \in {Meta} |-> 0] /\ lastBatch = 0

ToSet(sequence) == {sequence[n] : n \in 1..Len(sequence)}

KeysIn(told, name) == {<<slot, name>> : slot \in ToSet(told.slots)}

IsAfterOpening(e) == e.group \in opened /\ e.index > openedAt[e.group]

(* The batches that a new group takes to be finished.                      *)
OverIn(told) == {b \in DOMAIN batch : b <= told.batchesUpTo /\ b \notin ToSet(told.pending)}

(* The number of sessions of a group never falls.                          *)
FoundFromParent(g, e) ==
    /\ e.share.count = e.shard /\ e.share.locks = <<>>
    /\ \E parting \in partings :
          /\ parting.shard = e.shard /\ parting.index = e.share.parted /\ parting.index < e.commitIndex
          /\ e.share.sessions >= parting.sessions
          /\ OverIn(e.share) \subseteq over[parting.group]
          /\ FoundShard(g, parting.group, over[parting.group] \ OverIn(e.share))

(* What is left of a lost group is believed: it may include entries that   *)
(* no line has applied.                                                    *)
RemainsIn(told) ==
    [rows  |-> UNION {{<<k, b, 1>> : k \in batch[b].keys} : b \in OverIn(told) \cap Committed},
     had   |-> {},
     locks |-> UNION {{<<k, lock.batch>> : k \in KeysIn(lock, lock.batch)} : lock \in ToSet(told.locks)},
     over  |-> OverIn(told)]

FoundAs(g, e) ==
    /\ g \in DOMAIN claims /\ claims[g].shard = e.shard
    /\ e.share.batchesUpTo <= lastBatch
    /\ IF IsRecovery(g) THEN FoundAgain(g, e.share.count, RemainsIn(e.share)) ELSE FoundFromParent(g, e)

(* A batch that has ended is forgotten, so that long traces stay small.    *)
(* Whoever checks a trace adds this step after each EndBatch.              *)
ForgetBatch(b) ==
    /\ batch[b].hasEnded
    /\ batch' = [a \in DOMAIN batch \ {b} |-> batch[a]]
    /\ rows'  = [g \in Founded |-> {row \in rows[g] : row[2] # b}]
    /\ over'  = [g \in Founded |-> over[g] \ {b}]
    /\ UNCHANGED <<open, founding, claims, opened, lost, share, had, locks, acked>>

IsForgotten(b) == b <= lastBatch /\ b \notin DOMAIN batch

(* Only a group that was given up or that catches up writes it still.      *)
FinishForgotten(g, e) ==
    /\ g \in Founded \ {Meta}
    /\ e.slots = <<>> \/ g \in lost \/ (IsRecovery(g) /\ ~IsAfterOpening(e))
    /\ \A slot \in ToSet(e.slots) : HasSlot(g, slot)
    /\ Release(g, e.batch)
    /\ UNCHANGED <<open, founding, batch, claims, opened, lost, share, rows, had, over, acked>>

MetaAction(e) ==
    CASE e.event = "ClaimShard"   -> ClaimShard(e.child, e.shard)
      [] e.event = "OpenShard"    -> OpenShard(e.child)
      [] e.event = "RecoverShard" -> RecoverShard(e.shard)
      [] e.event = "BeginBatch"   -> BeginBatch(e.index, KeysIn(e, e.index))
      [] e.event = "CommitBatch"  -> CommitBatch(e.batch)
      [] e.event = "AbortBatch"   -> AbortBatch(e.batch)
      [] e.event = "EndBatch"     -> EndBatch(e.batch)
      [] e.event = "ForgetBatch"  -> ForgetBatch(e.batch)

GroupAction(g, e) ==
    CASE e.event = "Recover"     -> FoundAs(g, e)
      [] e.event = "PartKeys"    -> IsAfterOpening(e) /\ PartKeys(g, e.shard)
      [] e.event = "DropKeys"    -> DropKeys(g, e.shard)
      [] e.event = "WriteKeys"   -> IsAfterOpening(e) /\ WriteKeys(g, KeysIn(e, Single))
      [] e.event = "LockKeys"    -> IF IsForgotten(e.batch) THEN g \in lost /\ UNCHANGED shardVars
                                    ELSE IsAfterOpening(e) /\ LockKeys(g, e.batch, KeysIn(e, e.batch))
      [] e.event = "FinishBatch" -> IF IsForgotten(e.batch) THEN FinishForgotten(g, e)
                                    ELSE FinishBatch(g, e.batch) /\ KeysIn(e, e.batch) = WritesOf(g, e.batch)

Step(e) ==
    /\ IF e.event \in {"Recover", "PartKeys", "DropKeys", "WriteKeys", "LockKeys", "FinishBatch"}
       THEN GroupAction(e.group, e)
       ELSE e.group = Meta /\ MetaAction(e)
    /\ partings'  = IF e.event # "PartKeys" THEN partings
                    ELSE partings \cup {[group |-> e.group, shard |-> e.shard, index |-> e.index, sessions |-> e.sessions]}
    /\ openedAt'  = IF e.event = "OpenShard" THEN With(openedAt, e.child, e.opened) ELSE openedAt
    /\ lastBatch' = IF e.event = "BeginBatch" THEN e.index ELSE lastBatch
=============================================================================
