---------------------------- MODULE ReplicaSwaps ----------------------------
(***************************************************************************)
(* The move of a replica that is in sync.  A third worker gets its         *)
(* successor, which is filled while the guest still writes the replica.    *)
(* The guest is held for the last round.  One entry then puts the          *)
(* successor in sync and the replica out of it, and the links are swapped. *)
(* So no guest ever needs three files.  The earlier rounds go to a file    *)
(* that nothing reads, so they are no steps here.                          *)
(***************************************************************************)
EXTENDS Replicas

VARIABLES
    next,     \* the replicated record of the successor: its worker, its number, and `since` when it got that
    nexts,    \* the numbers that were given
    held,     \* workers whose guest is paused since the last round
    offered,  \* reports that a successor is complete; they may reach the log late
    pending,  \* workers that have reported a successor, and have not withdrawn it since
    twin      \* connections <<n, m>> that n may make without a resync: it has not written since it filled m

diskVars == <<disk, view, leased, runs, linked, open, asked, claimed, issued, file, durable, acked, gone, marked>>
swapVars == <<next, nexts, held, offered, pending, twin>>

NoNext == [id |-> 0]

(* The guest runs, and its copy is in sync.                                *)
SwapsInit ==
    LET h == CHOOSE n \in Node : TRUE
        c == CHOOSE n \in Node : n # h
        At(x, other) == [n \in Node |-> IF n = h THEN x ELSE other]
    IN  /\ disk = [home |-> h, inSync |-> {h, c}, since |-> 1] /\ view = [n \in Node |-> disk]
        /\ leased = Node /\ runs = {h} /\ open = {<<h, c>>} /\ asked = {} /\ acked = {} /\ gone = {}
        /\ linked = At({c}, {}) /\ claimed = At({c}, {}) /\ marked = At([of |-> {c}, writes |-> {}], Unknown)
        /\ issued = At({}, {}) /\ file = At({}, {}) /\ durable = At({}, {})
        /\ next = NoNext /\ nexts = 0 /\ held = {} /\ offered = {} /\ pending = {} /\ twin = {}

-----------------------------------------------------------------------------
(* Entries of the log.                                                     *)

Number(m) == next' = [id |-> nexts + 1, node |-> m, since |-> disk.since] /\ nexts' = nexts + 1

(* volume-place                                                            *)
PlaceNext(m) ==
    /\ next = NoNext /\ Cardinality(disk.inSync) = 2 /\ m \in leased \ disk.inSync
    /\ Number(m)
    /\ UNCHANGED <<diskVars, held, offered, pending, twin>>

(* volume-withdraw.  The home waits until it has applied the entry.        *)
Withdraw(n) ==
    /\ n = disk.home /\ n \in leased /\ (n \in pending \/ next # NoNext)
    /\ \/ next # NoNext /\ Number(next.node)
       \/ next' = NoNext /\ UNCHANGED nexts
    /\ view' = [view EXCEPT ![n] = disk] /\ pending' = pending \ {n}
    /\ UNCHANGED <<disk, leased, runs, linked, open, asked, claimed, issued, file, durable, acked, gone, marked,
                   held, offered, twin>>

(* volume-swap.  An exclusion shows that the guest may have gone on.       *)
Swap ==
    /\ next # NoNext /\ next \in offered
    /\ next.since = disk.since
    /\ disk' = [disk EXCEPT !.inSync = {disk.home, next.node}]
    /\ view' = [view EXCEPT ![next.node] = disk'] /\ next' = NoNext
    /\ UNCHANGED <<leased, runs, linked, open, asked, claimed, issued, file, durable, acked, gone, marked,
                   nexts, held, offered, pending, twin>>

-----------------------------------------------------------------------------
(* Workers.                                                                *)

(* The last round, with the guest held; or the fill for a stopped VM.      *)
Complete(n) ==
    /\ n = disk.home /\ n \in leased /\ n \notin held /\ next # NoNext /\ next \notin offered /\ next.since = disk.since
    /\ n \in runs => Works(n) /\ linked[n] = disk.inSync \ {n}
    /\ LET whole == Reached(n) \cup {next.node}
       IN  /\ file'    = [x \in Node |-> IF x \in whole THEN file[n] \cup issued[n] ELSE file[x]]
           /\ durable' = [x \in Node |-> IF x \in whole THEN file'[x] ELSE durable[x]]
    /\ held' = held \cup ({n} \cap runs)
    /\ offered' = offered \cup {next} /\ pending' = pending \cup {n} /\ twin' = {<<n, next.node>>}
    /\ UNCHANGED <<disk, view, leased, runs, linked, open, asked, claimed, issued, acked, gone, marked, next, nexts>>

(* The guest leaves its link, and continues with the new replica.  If that *)
(* worker refuses, the link begins broken.                                 *)
Relink(n, m) ==
    /\ n \in held /\ <<n, m>> \in twin /\ view[n].inSync = {n, m}
    /\ linked' = [linked EXCEPT ![n] = {m}] /\ claimed' = [claimed EXCEPT ![n] = {m}]
    /\ open' \in {{}, {<<n, m>>}}
    /\ marked' = [marked EXCEPT ![n] = [of |-> {m}, writes |-> {}]]
    /\ held' = held \ {n} /\ twin' = {}
    /\ UNCHANGED <<disk, view, leased, runs, asked, issued, file, durable, acked, gone, next, nexts, offered, pending>>

(* The guest continues with the link that it has.                          *)
Release(n) ==
    /\ n \in held /\ n \notin pending
    /\ view[n].inSync = {n} \cup linked[n]
    /\ held' = held \ {n} /\ twin' = {}
    /\ UNCHANGED <<diskVars, next, nexts, offered, pending>>

(* The mark of a stopped VM counts for its new replica, too.               *)
Remark(n, m) ==
    /\ n \notin runs /\ <<n, m>> \in twin /\ m \in view[n].inSync
    /\ marked' = [marked EXCEPT ![n] = [of |-> {m}, writes |-> {}]] /\ twin' = {}
    /\ UNCHANGED <<disk, view, leased, runs, linked, open, asked, claimed, issued, file, durable, acked, gone,
                   next, nexts, held, offered, pending>>

Leaves(n) == held' = held \ {n} /\ twin' = {c \in twin : c[1] # n} /\ UNCHANGED <<next, nexts, offered, pending>>

(* The steps of Replicas.  Any worker may lose its power or its lease at   *)
(* any moment.  A daemon that finds a held guest excludes and unlinks.     *)
OtherStep(n) ==
    \/ /\ UNCHANGED swapVars
       /\ \/ Exclude(n) \/ (n = disk.home /\ Read(n))
          \/ n \notin held /\ (Flush(n) \/ ShutDown(n) \/ \E w \in Writes : Issue(n, w))
    \/ /\ Leaves(n)
       /\ \/ PowerCut(n) \/ End(n) \/ Start(n) \/ (n = disk.home /\ Expire(n))
          \/ \E m \in Node : Unlink(n, m) \/ (n \notin pending /\ StartLinked(n, m))
    \/ TakeOver(n) /\ UNCHANGED swapVars

SwapsNext ==
    \/ Swap
    \/ \E n \in Node :
          \/ PlaceNext(n) \/ Withdraw(n) \/ Complete(n) \/ Release(n) \/ OtherStep(n)
          \/ \E m \in Node : Relink(n, m) \/ Remark(n, m)
    \/ \E c \in open : Break(c) /\ UNCHANGED swapVars

-----------------------------------------------------------------------------
(* Only an exclusion or a failover leaves the VM without a copy in sync.   *)
SwapKeepsCopy == disk.since = 1 => Cardinality(disk.inSync) = 2
=============================================================================
