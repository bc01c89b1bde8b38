---------------------------- MODULE ReplicaMoves ----------------------------
(***************************************************************************)
(* The live migration of a VM whose replica is in sync.  The target        *)
(* connects in advance to the file that is the replica afterwards:         *)
(* that of the source if the target has the copy, otherwise the same copy. *)
(* It writes nothing before an entry has made it the home.                 *)
(***************************************************************************)
EXTENDS Replicas

VARIABLES
    move,      \* the replicated record of the move: its target, the next copy, and `since` at its beginning
    moves,     \* the number of moves that have begun
    still,     \* workers whose guest is suspended, because its memory was sent
    arriving,  \* arriving[t]: the move for which a process waits on t
    joined,    \* connections of these processes
    received,  \* moves whose target has all of the memory; its command may reach the log late
    carried    \* the move that has made the present home, until its guest continues

diskVars == <<disk, view, leased, runs, linked, open, asked, claimed, issued, file, durable, acked, gone, marked>>
moveVars == <<move, moves, still, arriving, joined, received, carried>>

NoMove == [id |-> 0]

(* The guest runs, and its copy is in sync.                                *)
MovesInit ==
    LET h == CHOOSE n \in Node : TRUE
        c == CHOOSE n \in Node : n # h
        At(x, other) == [n \in Node |-> IF n = h THEN x ELSE other]
    IN  /\ disk = [home |-> h, inSync |-> {h, c}, since |-> 1] /\ view = [n \in Node |-> disk]
        /\ leased = Node /\ runs = {h} /\ open = {<<h, c>>} /\ asked = {} /\ acked = {} /\ gone = {}
        /\ linked = At({c}, {}) /\ claimed = At({c}, {}) /\ marked = At([of |-> {c}, writes |-> {}], Unknown)
        /\ issued = At({}, {}) /\ file = At({}, {}) /\ durable = At({}, {})
        /\ move = NoMove /\ moves = 0 /\ still = {} /\ arriving = At(NoMove, NoMove) /\ joined = {} /\ received = {}
        /\ carried = NoMove

HasProcess(n) == n \in runs \cup still \/ arriving[n] # NoMove

(* vm-carry                                                                *)
BeginMove(t) ==
    /\ move = NoMove /\ disk.home \in runs /\ t \in leased \ {disk.home}
    /\ \E c \in disk.inSync \ {disk.home} :
          move' = [id |-> moves + 1, to |-> t, copy |-> IF c = t THEN disk.home ELSE c, since |-> disk.since]
    /\ moves' = moves + 1
    /\ UNCHANGED <<diskVars, still, arriving, joined, received, carried>>

(* vm-keep.  The link of the source is whole, so the copy stays in sync.   *)
AbortMove ==
    /\ move # NoMove /\ move' = NoMove
    /\ UNCHANGED <<diskVars, moves, still, arriving, joined, received, carried>>

(* vm-hand-over                                                            *)
HandOver ==
    /\ move \in received /\ move.to \in leased
    /\ disk.since = move.since
    /\ disk' = [home |-> move.to, inSync |-> {move.to, move.copy}, since |-> disk.since + 1]
    /\ move' = NoMove /\ carried' = move
    /\ UNCHANGED <<view, leased, runs, linked, open, asked, claimed, issued, file, durable, acked, gone, marked,
                   moves, still, arriving, joined, received>>

JoinCopy(t) ==
    /\ move # NoMove /\ move.to = t /\ t \in leased /\ ~HasProcess(t) /\ move \notin received
    /\ arriving' = [arriving EXCEPT ![t] = move] /\ joined' = joined \cup {<<t, move.copy>>}
    /\ UNCHANGED <<diskVars, move, moves, still, received, carried>>

(* QEMU stops the guest and flushes all files.  A third worker has got the *)
(* volume by then.  The guest takes its writes along, flushed or not.      *)
Suspend(n) ==
    /\ n \in runs /\ n = disk.home /\ move # NoMove /\ arriving[move.to] = move /\ Works(n)
    /\ LET whole == Reached(n) \cup (IF move.copy = n THEN {} ELSE {move.to})
       IN  /\ file'    = [x \in Node |-> IF x \in whole THEN file[n] \cup issued[n] ELSE file[x]]
           /\ durable' = [x \in Node |-> IF x \in whole THEN file'[x] ELSE durable[x]]
    /\ issued' = [issued EXCEPT ![move.to] = issued[n]]
    /\ runs' = runs \ {n} /\ still' = still \cup {n} /\ received' = received \cup {move}
    /\ UNCHANGED <<disk, view, leased, linked, open, asked, claimed, acked, gone, marked,
                   move, moves, arriving, joined, carried>>

(* The source continues only after a committed abort.                      *)
Resume(n) ==
    /\ n \in still /\ n = disk.home /\ n \in leased
    /\ move = NoMove
    /\ runs' = runs \cup {n} /\ still' = still \ {n}
    /\ open' = {c \in open : c[2] # n} /\ joined' = {c \in joined : c[2] # n}
    /\ UNCHANGED <<disk, view, leased, linked, asked, claimed, issued, file, durable, acked, gone, marked,
                   move, moves, arriving, received, carried>>

(* The target ends the server of its former copy, links, and continues.    *)
Continue(t) ==
    /\ carried # NoMove /\ arriving[t] = carried /\ t \in leased
    /\ open' = {c \in open : c[2] # t} \cup {c \in joined : c[1] = t}
    /\ linked' = [linked EXCEPT ![t] = {carried.copy}]
    /\ claimed' = [claimed EXCEPT ![t] = {carried.copy}]
    /\ marked' = [marked EXCEPT ![t] = [of |-> {carried.copy}, writes |-> {}]]
    /\ runs' = runs \cup {t} /\ view' = [view EXCEPT ![t] = disk]
    /\ arriving' = [arriving EXCEPT ![t] = NoMove] /\ joined' = {c \in joined : c[1] # t} /\ carried' = NoMove
    /\ UNCHANGED <<disk, leased, asked, issued, file, durable, acked, gone, move, moves, still, received>>

(* A process that does not run its guest ends.                             *)
Discard(n) ==
    /\ n \notin runs /\ HasProcess(n) /\ ProcessLeaves(n)
    /\ marked' = [marked EXCEPT ![n] = Unknown] /\ open' = {c \in open : c[1] # n}
    /\ still' = still \ {n} /\ arriving' = [arriving EXCEPT ![n] = NoMove] /\ joined' = {c \in joined : c[1] # n}
    /\ UNCHANGED <<disk, view, leased, asked, file, durable, acked, gone, move, moves, received, carried>>

IsIdle(n) == n \in runs \/ ~HasProcess(n)

(* The steps of Replicas.  Discard comes before those that end a process.  *)
OtherStep(n) ==
    \/ /\ UNCHANGED moveVars
       /\ \/ Exclude(n) \/ Flush(n) \/ End(n) \/ \E w \in Writes : Issue(n, w)
          \/ IsIdle(n) /\ (Expire(n) \/ \E m \in Node : Unlink(n, m))
    \/ /\ IsIdle(n) /\ PowerCut(n) /\ joined' = {c \in joined : c[2] # n}
       /\ UNCHANGED <<move, moves, still, arriving, received, carried>>
    \/ /\ ~HasProcess(n) /\ move = NoMove /\ Start(n) /\ joined' = {c \in joined : c[2] # n}
       /\ UNCHANGED <<move, moves, still, arriving, received, carried>>
    \/ /\ TakeOver(n) /\ move' = NoMove /\ carried' = NoMove
       /\ UNCHANGED <<moves, still, arriving, joined, received>>

MovesNext ==
    \/ AbortMove \/ HandOver
    \/ \E n \in Node : BeginMove(n) \/ JoinCopy(n) \/ Suspend(n) \/ Resume(n) \/ Continue(n) \/ Discard(n) \/ OtherStep(n)
    \/ \E c \in open : Break(c) /\ UNCHANGED moveVars

-----------------------------------------------------------------------------
OneGuest == Cardinality(runs) <= 1

(* Only an exclusion or a failover takes the copy out of sync.             *)
MoveKeepsCopy == carried # NoMove /\ disk.since = carried.since + 1 => Cardinality(disk.inSync) = 2
=============================================================================
