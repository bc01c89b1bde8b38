------------------------------- MODULE Shards -------------------------------
(***************************************************************************)
(* How keys change their group, and how a batch over several groups is     *)
(* written.  A group is one log on which its members agree (Raft), so here *)
(* it is its state, and an entry changes it in one step.  Whoever drives a *)
(* founding or a batch keeps nothing that counts: a crash is no step.      *)
(*                                                                         *)
(* A group cannot read the state of another one.  So what an action asks   *)
(* of another group stays true once it is true: a message may be late.     *)
(*                                                                         *)
(* A key is a pair of its slot and a name.  The slot is the shard that     *)
(* has the key when there are 16.  Shard 0 is the group Meta.              *)
(***************************************************************************)
EXTENDS Naturals, Sequences, FiniteSets

Meta   == "meta"
Nobody == ""
Slot   == 1..16
Single == 0   \* in place of the id of a batch: the request that writes only this key

VARIABLES
    \* The rows of Meta.
    open,       \* open[s]: the group that takes requests for shard s; Nobody while it is recovered
    founding,   \* the groups that may still be opened
    batch,      \* batch[b]: its keys, its outcome, the groups that were opened before it, and whether it has ended
    \* The history of Meta.
    claims,     \* claims[g]: for which shard g is, and what Meta had when it allowed g
    opened,     \* the groups that have been open
    lost,       \* those of them that a recovery has given up.  They may go on.
    \* The rows of each group that is founded.
    share,      \* share[g]: its shard, and the number of shards by which it knows its keys
    rows,       \* rows[g]: <<k, r, n>> if request r was the n-th that wrote key k
    had,        \* had[g]: the keys whose single request it has answered (its sessions)
    locks,      \* locks[g]: <<k, b>> if batch b has locked key k
    over,       \* over[g]: the batches that it has finished
    \* Clients.
    acked       \* the keys whose single request was confirmed, unless a recovery has given it up

shardVars == <<open, founding, batch, claims, opened, lost, share, rows, had, locks, over, acked>>

ShardsInit ==
    /\ open = <<>> /\ founding = {} /\ batch = <<>>
    /\ claims = <<>> /\ opened = {Meta} /\ lost = {}
    /\ share = [g \in {Meta} |-> [shard |-> 0, count |-> 0]]
    /\ rows = [g \in {Meta} |-> {}] /\ had = [g \in {Meta} |-> {}]
    /\ locks = [g \in {Meta} |-> {}] /\ over = [g \in {Meta} |-> {}]
    /\ acked = {}

With(f, x, value) == [y \in DOMAIN f \cup {x} |-> IF y = x THEN value ELSE f[y]]

-----------------------------------------------------------------------------
(* Where keys are.  Each new shard takes half of its parent.               *)

ParentOf(s) == IF s <= 2 THEN s - 1 ELSE IF s <= 4 THEN s - 2 ELSE IF s <= 8 THEN s - 4 ELSE s - 8

RECURSIVE ShardOf(_, _)
ShardOf(slot, count) == IF slot <= count THEN slot ELSE ShardOf(ParentOf(slot), count)

Founded == DOMAIN share
Count   == Len(open)

HasSlot(g, slot) == ShardOf(slot, share[g].count) = share[g].shard
Has(g, k)        == HasSlot(g, k[1])
IsLocked(g, k)   == \E lock \in locks[g] : lock[1] = k

(* The group to which Meta sends requests for the key.                     *)
Home(k) == IF Count = 0 THEN Meta ELSE open[ShardOf(k[1], Count)]

(* Daemons learn late that a group is open, never early.  A read is one    *)
(* step here: the code answers it a moment later, also if a batch has      *)
(* locked the key since.                                                   *)
MayWrite(g, k) == g \in opened /\ Has(g, k) /\ ~IsLocked(g, k)
MayRead(g, k)  == g \in opened /\ Has(g, k) /\ ~IsLocked(g, k)

Written(g, keys, r) == rows[g] \cup {<<k, r, 1 + Cardinality({row \in rows[g] : row[1] = k})>> : k \in keys}
Shows(g, k, r)      == \E row \in rows[g] : row[1] = k /\ row[2] = r

(* Requests arrive at a group, perhaps again, perhaps at the former one.   *)
WriteKeys(g, keys) ==
    /\ \A k \in keys : MayWrite(g, k)
    /\ rows'  = [rows EXCEPT ![g] = Written(g, keys \ had[g], Single)]
    /\ had'   = [had EXCEPT ![g] = @ \cup keys]
    /\ acked' = IF g \in lost THEN acked ELSE acked \cup keys
    /\ UNCHANGED <<open, founding, batch, claims, opened, lost, share, locks, over>>

-----------------------------------------------------------------------------
(* A founding: shard-found, shard-part, the founder's disk, shard-open,    *)
(* shard-drop.  It may be given up at any point, for another one.          *)

ClaimShard(g, s) ==
    /\ g \notin DOMAIN claims
    /\ s = Count + 1 \/ (s \in 1..Count /\ open[s] = Nobody)
    /\ claims'   = With(claims, g, [shard |-> s, count |-> Count, lost |-> lost])
    /\ founding' = {h \in founding : claims[h].shard # s} \cup {g}
    /\ UNCHANGED <<open, batch, opened, lost, share, rows, had, locks, over, acked>>

IsRecovery(g) == claims[g].shard <= claims[g].count

PartKeys(p, s) ==
    /\ p \in opened /\ \E g \in DOMAIN claims : claims[g].shard = s
    /\ ParentOf(s) = share[p].shard /\ s > share[p].count
    /\ \A lock \in locks[p] : ShardOf(lock[1][1], s) # s
    /\ share' = [share EXCEPT ![p].count = s]
    /\ UNCHANGED <<open, founding, batch, claims, opened, lost, rows, had, locks, over, acked>>

StateOf(g) == [rows |-> rows[g], had |-> had[g], locks |-> locks[g], over |-> over[g]]

(* Group g begins with what `state` has about its keys.                    *)
Found(g, count, state) ==
    LET s == claims[g].shard
    IN  /\ g \notin Founded
        /\ share' = With(share, g, [shard |-> s, count |-> count])
        /\ rows'  = With(rows, g, {row \in state.rows : ShardOf(row[1][1], count) = s})
        /\ locks' = With(locks, g, {lock \in state.locks : ShardOf(lock[1][1], count) = s})
        /\ had'   = With(had, g, state.had)
        /\ over'  = With(over, g, state.over)
        /\ UNCHANGED <<open, founding, batch, claims, opened, lost, acked>>

(* The founder reads a copy of the parent p, which may be behind: it lacks *)
(* the batches `late`.                                                     *)
FoundShard(g, p, late) ==
    /\ g \in DOMAIN claims /\ ~IsRecovery(g)
    /\ p \in opened \ claims[g].lost /\ share[p].shard = ParentOf(claims[g].shard)
    /\ share[p].count >= claims[g].shard
    /\ \A row \in rows[p] : row[2] \in late => ShardOf(row[1][1], claims[g].shard) # claims[g].shard
    /\ Found(g, claims[g].shard, [StateOf(p) EXCEPT !.over = @ \ late])

HasEnded(b) == b \notin DOMAIN batch \/ batch[b].hasEnded

(* A recovered group first gets the outcomes that it has missed.           *)
HasCaughtUp(g) ==
    /\ \A b \in DOMAIN batch : batch[b].is = "committed" /\ (\E k \in batch[b].keys : Has(g, k)) => b \in over[g]
    /\ \A lock \in locks[g] : ~HasEnded(lock[2])

OpenShard(g) ==
    /\ g \in founding /\ g \in Founded
    /\ IsRecovery(g) => HasCaughtUp(g)
    /\ open'     = IF share[g].shard > Count THEN Append(open, g) ELSE [open EXCEPT ![share[g].shard] = g]
    /\ founding' = founding \ {g}
    /\ opened'   = opened \cup {g}
    /\ UNCHANGED <<batch, claims, lost, share, rows, had, locks, over, acked>>

(* Deletes the keys that p has given to the first s shards.                *)
DropKeys(p, s) ==
    /\ p \in Founded /\ s <= share[p].count
    /\ s <= Count
    /\ rows' = [rows EXCEPT ![p] = {row \in @ : s < share[p].shard \/ ShardOf(row[1][1], s) = share[p].shard}]
    /\ UNCHANGED <<open, founding, batch, claims, opened, lost, share, had, locks, over, acked>>

-----------------------------------------------------------------------------
(* The recovery of a shard.  The operator accepts that single requests are *)
(* lost.  A shard that has never been open may have been founded from      *)
(* entries that are lost, so it is given up.                               *)

RecoverShard(s) ==
    /\ s \in 1..Count
    /\ open'     = [open EXCEPT ![s] = Nobody]
    /\ lost'     = lost \cup ({open[s]} \ {Nobody})
    /\ founding' = {g \in founding : claims[g].shard \in (1..Count) \ {s}}
    /\ acked'    = {k \in acked : ShardOf(k[1], Count) # s}
    /\ UNCHANGED <<batch, claims, opened, share, rows, had, locks, over>>

(* `remains` is an earlier state of the shard, or an empty one.  It may    *)
(* have keys that have left since, so Meta says how many shards there are. *)
FoundAgain(g, count, remains) ==
    /\ g \in DOMAIN claims /\ IsRecovery(g)
    /\ count \in claims[g].count..Count
    /\ Found(g, count, remains)

-----------------------------------------------------------------------------
(* A batch: batch-begin, batch-lock, batch-decide, batch-finish, batch-end.*)
(* The layout at the time of each step says which groups have its keys.    *)

BeginBatch(b, keys) ==
    /\ Count > 0 /\ keys # {}
    /\ \A earlier \in DOMAIN batch : earlier < b
    /\ batch' = With(batch, b, [keys |-> keys, is |-> "begun", asked |-> {}, hasEnded |-> FALSE])
    /\ UNCHANGED <<open, founding, claims, opened, lost, share, rows, had, locks, over, acked>>

(* It is sent before the decision, and may arrive again and late.  A batch *)
(* locks nothing until earlier ones with a common key are decided.         *)
LockKeys(g, b, keys) ==
    /\ b \in DOMAIN batch /\ keys # {} /\ keys \subseteq batch[b].keys
    /\ \A a \in DOMAIN batch : a < b /\ batch[a].is = "begun" => batch[a].keys \cap batch[b].keys = {}
    /\ g \in (IF batch[b].is = "begun" THEN opened ELSE batch[b].asked)
    /\ b \notin over[g]
    /\ \A k \in keys : MayWrite(g, k) \/ <<k, b>> \in locks[g]
    /\ locks' = [locks EXCEPT ![g] = @ \cup {<<k, b>> : k \in keys}]
    /\ UNCHANGED <<open, founding, batch, claims, opened, lost, share, rows, had, over, acked>>

Decide(b, outcome) ==
    /\ b \in DOMAIN batch /\ batch[b].is = "begun"
    /\ batch' = [batch EXCEPT ![b].is = outcome, ![b].asked = opened]
    /\ UNCHANGED <<open, founding, claims, opened, lost, share, rows, had, locks, over, acked>>

(* The vote of a group that was given up does not count.                   *)
CommitBatch(b) ==
    /\ Decide(b, "committed")
    /\ \A k \in batch[b].keys : Home(k) # Nobody /\ <<k, b>> \in locks[Home(k)]

(* A condition is false, or a shard has not voted in time.                 *)
AbortBatch(b) == Decide(b, "aborted")

WritesOf(g, b) == IF batch[b].is = "committed" THEN {k \in batch[b].keys : Has(g, k)} ELSE {}

Release(g, b) == locks' = [locks EXCEPT ![g] = {lock \in @ : lock[2] # b}]

(* It needs no lock, so a recovered group can get it again.  That group    *)
(* gets the batches in the order of their ids.                             *)
FinishBatch(g, b) ==
    /\ b \in DOMAIN batch /\ batch[b].is # "begun"
    /\ g \in opened \/ (g \in Founded /\ IsRecovery(g))
    /\ b \notin over[g]
    /\ g \notin opened => \A a \in DOMAIN batch : a < b /\ WritesOf(g, a) \cap batch[b].keys # {} => a \in over[g]
    /\ rows' = [rows EXCEPT ![g] = Written(g, WritesOf(g, b), b)]
    /\ over' = [over EXCEPT ![g] = @ \cup {b}]
    /\ Release(g, b)
    /\ UNCHANGED <<open, founding, batch, claims, opened, lost, share, had, acked>>

(* Every group of the batch gets the outcome, even if it locked nothing.   *)
EndBatch(b) ==
    /\ ~HasEnded(b) /\ batch[b].is # "begun"
    /\ \A k \in batch[b].keys : Home(k) # Nobody /\ b \in over[Home(k)]
    /\ batch' = [batch EXCEPT ![b].hasEnded = TRUE]
    /\ UNCHANGED <<open, founding, claims, opened, lost, share, rows, had, locks, over, acked>>

-----------------------------------------------------------------------------
(* What must hold of the groups that were not given up.                    *)

Serving == opened \ lost

OneHome == \A slot \in Slot : Cardinality({g \in Serving : HasSlot(g, slot)}) <= 1

NothingLost == \A k \in acked : Home(k) # Nobody => Shows(Home(k), k, Single)

AppliedOnce == \A g \in Founded : Cardinality({<<row[1], row[2]>> : row \in rows[g]}) = Cardinality(rows[g])

Committed == {b \in DOMAIN batch : batch[b].is = "committed"}

(* Whatever group answers a read, it shows all that was confirmed.         *)
ReadsAreFresh ==
    /\ \A g \in Serving : \A k \in acked : MayRead(g, k) => Shows(g, k, Single)
    /\ \A b \in Committed : \A k \in batch[b].keys : \A g \in Serving : MayRead(g, k) => Shows(g, k, b)

NobodySeesHalf ==
    \A b \in DOMAIN batch :
        Cardinality({Shows(Home(k), k, b) : k \in {l \in batch[b].keys : MayRead(Home(l), l)}}) <= 1

AllOrNothing ==
    /\ \A b \in Committed : HasEnded(b) => \A k \in batch[b].keys : Home(k) # Nobody => Shows(Home(k), k, b)
    /\ \A g \in Founded : \A row \in rows[g] : row[2] = Single \/ batch[row[2]].is = "committed"

NoLockForEver == \A g \in Serving : \A lock \in locks[g] : ~HasEnded(lock[2])

(* So a recovered group may get the batches in the order of their ids.     *)
BatchesAreInOrder ==
    \A g \in Serving : \A x, y \in rows[g] : x[1] = y[1] /\ x[2] # Single /\ x[2] < y[2] => x[3] < y[3]
=============================================================================
