------------------------------ MODULE Recovery ------------------------------
(***************************************************************************)
(* Which disk may a VM start from by itself after a recovery?  The VM has  *)
(* moved, failed over, and lost and got replicas.  Each machine knows      *)
(* a prefix of the log, perhaps with a move that was never committed.      *)
(*                                                                         *)
(* In any state, any set of machines may survive.  They join and say what  *)
(* their logs have, and the others are declared dead.  `Sources` is the    *)
(* rule of core/state-machine/decisions/disks/brought-disk.ts.  The start itself is the     *)
(* volume-give-up and the vm-reassign of Disks and Cluster, whose laws say *)
(* that it happens once, and overwrites no other file.                     *)
(***************************************************************************)
EXTENDS Naturals, Sequences

CONSTANTS Machine, First, Nil, MaxEntries

VARIABLES
    log,     \* the committed entries: the `owner`, the `copy` in sync, and the entry `since` which it is that copy
    known,   \* known[m]: how many of them m has
    doubt,   \* doubt[m]: the target of an uncommitted move at the end of the log of m
    data,    \* data[m]: the entry under which the file at m was last written; 0: there is no file
    rolled   \* the machine that was rolled back

Entry(owner, copy, since) == [owner |-> owner, copy |-> copy, since |-> since]
Now      == log[Len(log)]
Knows(m) == known[m] = Len(log) /\ doubt[m] = Nil
Add(entry) == Len(log) < MaxEntries /\ log' = Append(log, entry)

(* The guest rests while the end of a move is open.                        *)
IsMoving == \E m \in Machine : known[m] = Len(log) /\ doubt[m] # Nil

RecoveryInit ==
    /\ log = <<Entry(First, Nil, 0)>> /\ rolled = Nil
    /\ known = [m \in Machine |-> 1] /\ doubt = [m \in Machine |-> Nil]
    /\ data = [m \in Machine |-> IF m = First THEN 1 ELSE 0]

Learn(m) ==
    /\ known[m] < Len(log)
    /\ known' = [known EXCEPT ![m] = @ + 1] /\ doubt' = [doubt EXCEPT ![m] = Nil]
    /\ UNCHANGED <<log, data, rolled>>

Write ==
    /\ Knows(Now.owner) /\ ~IsMoving
    /\ data' = [m \in Machine |-> IF m \in {Now.owner, Now.copy} THEN Len(log) ELSE data[m]]
    /\ UNCHANGED <<log, known, doubt, rolled>>

(* A worker receives a file only for an entry that it has.                 *)
Fill(m) == m # Now.owner /\ Knows(Now.owner) /\ Knows(m) /\ data' = [data EXCEPT ![m] = data[Now.owner]]

Move(m)    == Fill(m) /\ Add(Entry(m, Nil, 0)) /\ UNCHANGED <<known, doubt, rolled>>
Include(m) == Now.copy = Nil /\ Fill(m) /\ Add(Entry(Now.owner, m, Len(log))) /\ UNCHANGED <<known, doubt, rolled>>
FailOver   == Now.copy # Nil /\ Add(Entry(Now.copy, Nil, 0)) /\ UNCHANGED <<known, doubt, data, rolled>>

(* This also ends a move whose last entry was not committed.               *)
Exclude == Add(Entry(Now.owner, Nil, 0)) /\ UNCHANGED <<known, doubt, data, rolled>>

ProposeMove(m) == Fill(m) /\ doubt' = [doubt EXCEPT ![m] = m] /\ UNCHANGED <<log, known, rolled>>

RollBack(m) ==
    /\ data[m] > 1 /\ rolled' = m /\ data' = [data EXCEPT ![m] = 1]
    /\ UNCHANGED <<log, known, doubt>>

RecoveryNext ==
    /\ rolled = Nil
    /\ \/ Write \/ FailOver \/ Exclude
       \/ \E m \in Machine : Learn(m) \/ Move(m) \/ Include(m) \/ ProposeMove(m) \/ RollBack(m)

-----------------------------------------------------------------------------
(* The rule.  `sure` is a committed index at which the VM had this owner.  *)

View(m) ==
    IF doubt[m] = Nil THEN [entry |-> log[known[m]], last |-> known[m], sure |-> known[m]]
    ELSE [entry |-> Entry(doubt[m], Nil, 0), last |-> known[m] + 1, sure |-> 0]

Outdates(v, w) == w.last < v.sure

IsLastOwner(views, m) ==
    \E v \in views : v.entry.owner = m /\ \A w \in views : w.entry.owner = m \/ Outdates(v, w)

Agrees(w, entry) == w.last < entry.since \/ (w.entry.copy = entry.copy /\ w.entry.since = entry.since)

IsLastCopy(views, m) ==
    \E v \in views : v.entry.copy = m /\ IsLastOwner(views, v.entry.owner) /\ \A w \in views : Agrees(w, v.entry)

Brought(joined) == {m \in joined : data[m] > 0 /\ m # rolled}

(* Only a pool is left of m.  If it has a file, m may have been the last   *)
(* owner, and no log outdates this (core/state-machine/decisions/disks/left-disks.ts).      *)
Logless(m) == IF data[m] = 0 THEN {} ELSE {[entry |-> Entry(m, Nil, 0), last |-> MaxEntries + 1, sure |-> 0]}

Sources(joined, logless) ==
    LET views  == {View(m) : m \in joined \ logless} \cup UNION {Logless(m) : m \in logless}
        owners == {m \in Brought(joined) : IsLastOwner(views, m)}
    IN  IF owners # {} THEN owners ELSE {m \in Brought(joined) : IsLastCopy(views, m)}

(* The start waits until all survivors have joined.                        *)
Joined(survivors) == {survivors}

-----------------------------------------------------------------------------

(* No machine that has survived has newer data than the VM starts with.    *)
StartsFromNewest ==
    \A survivors \in SUBSET Machine : \A joined \in Joined(survivors) :
        \A logless \in SUBSET joined :
            \A source \in Sources(joined, logless) : \A m \in survivors : data[m] <= data[source]

(* An owner that has survived, and knows that it is the owner, starts,     *)
(* also if other survivors lack the last entries.                          *)
OwnerStarts ==
    rolled = Nil /\ Knows(Now.owner) /\ (\A m \in Machine : doubt[m] = Nil) =>
        \A survivors \in SUBSET Machine : Now.owner \in survivors => Sources(survivors, {}) = {Now.owner}
=============================================================================
