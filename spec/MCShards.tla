------------------------------ MODULE MCShards ------------------------------
(* Two keys go from Meta to the first shard, and one of them to the second.*)
EXTENDS Shards

CONSTANTS MaxClaims, MaxBatches, MaxRecoveries

Stays  == <<1, 0>>
Leaves == <<2, 0>>
Slots  == {1, 2}
Names  == <<"g1", "g2", "g3", "g4">>

(* What may be left of group p: all, nothing, or what it had before it     *)
(* finished batch b, with or without the locks of b.                       *)
Remains(p) ==
    {StateOf(p), [rows |-> {}, had |-> {}, locks |-> {}, over |-> {}]}
        \cup UNION {{[rows |-> {row \in rows[p] : row[2] < b}, had |-> had[p], locks |-> held, over |-> {a \in over[p] : a < b}]
                        : held \in {{}, {<<k, b>> : k \in batch[b].keys}}} : b \in over[p]}

Claimed == Cardinality(DOMAIN claims)

FoundAny(g) ==
    \/ \E p \in Founded : \E late \in SUBSET over[p] : FoundShard(g, p, late)
    \/ \E p \in lost : share[p].shard = claims[g].shard /\ \E remains \in Remains(p) : FoundAgain(g, Count, remains)

(* The driver of a batch may know an earlier layout.                       *)
Drive(b) ==
    \/ CommitBatch(b) \/ AbortBatch(b) \/ EndBatch(b)
    \/ \E g \in Founded \ {Meta} :
          \/ FinishBatch(g, b)
          \/ \E count \in 1..Count : LockKeys(g, b, {k \in batch[b].keys : ShardOf(k[1], count) = share[g].shard})

MCNext ==
    \/ \E g \in Founded : WriteKeys(g, {Leaves})
    \/ \E s \in 1..2 :
          \/ Claimed < MaxClaims /\ ClaimShard(Names[Claimed + 1], s)
          \/ \E p \in Founded : PartKeys(p, s) \/ DropKeys(p, s)
          \/ Cardinality(lost) < MaxRecoveries /\ RecoverShard(s)
    \/ \E g \in DOMAIN claims : FoundAny(g) \/ OpenShard(g)
    \/ Len(batch) < MaxBatches /\ BeginBatch(Len(batch) + 1, {Stays, Leaves})
    \/ \E b \in DOMAIN batch : Drive(b)
=============================================================================
