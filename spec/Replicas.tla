------------------------------ MODULE Replicas ------------------------------
(***************************************************************************)
(* The volume of one VM with a replica.  The guest writes through          *)
(* QEMU, which needs every copy that it is linked with for each write and  *)
(* flush.  The record says which copies are in sync; only they take over.  *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets

CONSTANTS
    Node, Writes,
    LeasesHold  \* FALSE: a worker that has lost its lease may let its guest run on

VARIABLES
    disk,     \* the replicated record: home, inSync, and since, which each exclusion changes
    view,     \* view[n]: the record as n has last read it
    leased,   \* workers that the log lets run VMs
    runs,     \* workers on which QEMU runs the VM
    linked,   \* linked[n]: copies that the QEMU on n needs besides its own
    open,     \* connections <<n, m>> over which the QEMU on n writes the copy of m
    asked,    \* reports <<m, since>> that the copy of m is in sync; they may reach the log late
    claimed,  \* claimed[n]: copies that n has reported, and not excluded since
    issued,   \* issued[n]: writes of the guest that runs on n
    marked,   \* marked[n]: writes that QEMU on n has marked, as all that the copies `of` may lack
    file, durable,
    acked,    \* writes of which the guest knows that they were flushed
    gone      \* writes that a later start did not find: they must not come back

Unknown == [of |-> {}, writes |-> {}]

ReplicasInit ==
    /\ disk \in {[home |-> h, inSync |-> {h}, since |-> 1] : h \in {CHOOSE n \in Node : TRUE}}
    /\ view = [n \in Node |-> disk]
    /\ leased = Node
    /\ runs = {} /\ open = {} /\ asked = {} /\ acked = {} /\ gone = {}
    /\ linked = [n \in Node |-> {}] /\ claimed = [n \in Node |-> {}] /\ issued = [n \in Node |-> {}]
    /\ file = [n \in Node |-> {}] /\ durable = [n \in Node |-> {}] /\ marked = [n \in Node |-> Unknown]

All == UNION {issued[n] : n \in Node} \cup UNION {file[n] : n \in Node} \cup acked \cup gone
Works(n) == \A m \in linked[n] : <<n, m>> \in open
Reached(n) == {n} \cup {m \in linked[n] : <<n, m>> \in open}
Excluded(n) == [disk EXCEPT !.inSync = {n}, !.since = disk.since + 1]

ProcessLeaves(n) ==
    /\ runs' = runs \ {n}
    /\ linked' = [linked EXCEPT ![n] = {}]
    /\ claimed' = [claimed EXCEPT ![n] = {}]
    /\ issued' = [issued EXCEPT ![n] = {}]

ProcessEnds(n) == ProcessLeaves(n) /\ marked' = IF n \in runs THEN [marked EXCEPT ![n] = Unknown] ELSE marked

-----------------------------------------------------------------------------
(* Entries of the log.                                                     *)

(* volume-exclude.  The home waits until it has applied the entry.         *)
Exclude(n) ==
    /\ n = disk.home /\ claimed[n] # {}
    /\ disk' = Excluded(n)
    /\ view' = [view EXCEPT ![n] = disk']
    /\ claimed' = [claimed EXCEPT ![n] = {}]
    /\ UNCHANGED <<leased, runs, linked, open, asked, issued, file, durable, acked, gone, marked>>

(* volume-in-sync                                                          *)
Include(m) ==
    /\ \E ask \in asked : ask = <<m, disk.since>>
    /\ m \notin disk.inSync
    /\ disk' = [disk EXCEPT !.inSync = disk.inSync \cup {m}]
    /\ UNCHANGED <<view, leased, runs, linked, open, asked, claimed, issued, file, durable, acked, gone, marked>>

(* vm-reassign                                                             *)
TakeOver(m) ==
    /\ disk.home \notin leased /\ m \in leased \ {disk.home}
    /\ m \in disk.inSync
    /\ disk' = [Excluded(m) EXCEPT !.home = m]
    /\ UNCHANGED <<view, leased, runs, linked, open, asked, claimed, issued, file, durable, acked, gone, marked>>

(* vm-migrate and vm-switch: a user asks for it, or a home whose own disk  *)
(* fails.  Such a disk keeps what is durable, as in PowerCut.  The home    *)
(* has ended its guest, and starts none before it has read the outcome.    *)
MoveToCopy(m) ==
    /\ disk.home \notin runs
    /\ m \in (leased \cap disk.inSync) \ {disk.home}
    /\ disk' = [Excluded(m) EXCEPT !.home = m]
    /\ view' = [view EXCEPT ![disk.home] = disk']
    /\ UNCHANGED <<leased, runs, linked, open, asked, claimed, issued, file, durable, acked, gone, marked>>

Expire(n) ==
    /\ n \in leased
    /\ leased' = leased \ {n}
    /\ IF LeasesHold THEN ProcessEnds(n) /\ open' = {c \in open : c[1] # n}
                     ELSE UNCHANGED <<runs, open, linked, claimed, issued, marked>>
    /\ UNCHANGED <<disk, view, asked, file, durable, acked, gone>>

(* A worker asks for a lease only when nothing runs on it.                 *)
GetLease(n) ==
    /\ n \notin leased /\ n \notin runs
    /\ leased' = leased \cup {n}
    /\ view' = [view EXCEPT ![n] = disk]
    /\ UNCHANGED <<disk, runs, linked, open, asked, claimed, issued, file, durable, acked, gone, marked>>

-----------------------------------------------------------------------------
(* Workers.                                                                *)

Read(n) ==
    /\ view[n] # disk
    /\ view' = [view EXCEPT ![n] = disk]
    /\ UNCHANGED <<disk, leased, runs, linked, open, asked, claimed, issued, file, durable, acked, gone, marked>>

(* The worker ends the server of its copy, and excludes the other copy:    *)
(* the two files may differ in what was not flushed.                       *)
Start(n) ==
    /\ n \in leased /\ n \notin runs /\ n = disk.home
    /\ open' = {c \in open : c[2] # n}
    /\ disk' = Excluded(n) /\ runs' = runs \cup {n}
    /\ view' = [view EXCEPT ![n] = disk']
    /\ gone' = gone \cup (All \ file[n])
    /\ marked' = [marked EXCEPT ![n] = Unknown]
    /\ UNCHANGED <<leased, linked, asked, claimed, issued, file, durable, acked>>

(* After an orderly end the copy stays in sync, and the guest needs it     *)
(* from its first write on.  If m refuses, the link begins broken.         *)
StartLinked(n, m) ==
    /\ n \in leased /\ n \notin runs /\ n = view[n].home /\ (LeasesHold => n = disk.home)
    /\ m # n /\ m \in view[n].inSync /\ marked[n].of = {m}
    /\ open' = IF view[m] = view[n] /\ m \notin runs THEN {c \in open : c[2] \notin {n, m}} \cup {<<n, m>>}
                                                 ELSE {c \in open : c[2] # n}
    /\ runs' = runs \cup {n}
    /\ linked' = [linked EXCEPT ![n] = {m}]
    /\ claimed' = [claimed EXCEPT ![n] = {m}]
    /\ gone' = IF n = disk.home THEN gone \cup (All \ file[n]) ELSE gone
    /\ UNCHANGED <<disk, view, leased, asked, issued, file, durable, acked, marked>>

(* QEMU gives the write to all copies.  Each may get it or not.            *)
Issue(n, w) ==
    /\ n \in runs /\ w \notin All
    /\ \E some \in SUBSET Reached(n) : file' = [x \in Node |-> IF x \in some THEN file[x] \cup {w} ELSE file[x]]
    /\ issued' = [issued EXCEPT ![n] = issued[n] \cup {w}]
    /\ marked' = [marked EXCEPT ![n].writes = @ \cup {w}]
    /\ UNCHANGED <<disk, view, leased, runs, linked, open, asked, claimed, durable, acked, gone>>

Flush(n) ==
    /\ n \in runs /\ ~(issued[n] \cup file[n] \subseteq acked)
    /\ Works(n)
    /\ file'    = [x \in Node |-> IF x \in Reached(n) THEN file[x] \cup issued[n] ELSE file[x]]
    /\ durable' = [x \in Node |-> IF x \in Reached(n) THEN file'[x] ELSE durable[x]]
    /\ acked' = acked \cup issued[n] \cup file[n]
    /\ UNCHANGED <<disk, view, leased, runs, linked, open, asked, claimed, issued, gone, marked>>

(* A connection that has broken never comes back.                          *)
Break(c) ==
    /\ open' = open \ {c}
    /\ UNCHANGED <<disk, view, leased, runs, linked, asked, claimed, issued, file, durable, acked, gone, marked>>

(* The copy is filled, the last part while the guest is stopped.           *)
(* Its worker accepts this only from the home that it has read of itself.  *)
Connect(n, m, content) ==
    /\ n \in runs /\ m # n /\ linked[n] = {} /\ m \notin runs
    /\ view[m].home = n /\ view[m].since = view[n].since /\ m \notin view[m].inSync
    /\ file' = [file EXCEPT ![n] = file[n] \cup issued[n], ![m] = content]
    /\ linked' = [linked EXCEPT ![n] = {m}]
    /\ open' = {c \in open : c[2] # m} \cup {<<n, m>>}
    /\ UNCHANGED <<disk, view, leased, runs, asked, claimed, issued, acked, gone>>

Link(n, m) ==
    /\ Connect(n, m, file[n] \cup issued[n])
    /\ durable' = [durable EXCEPT ![m] = {}]
    /\ marked' = [marked EXCEPT ![n] = Unknown]

(* Only the marked writes are sent.                                        *)
Repair(n, m) ==
    /\ m \in marked[n].of
    /\ Connect(n, m, file[m] \cup marked[n].writes)
    /\ UNCHANGED <<durable, marked>>

(* The copy's worker syncs its file, and QEMU drops the oldest bitmap.     *)
Forget(n, m) ==
    /\ <<n, m>> \in open /\ m \in claimed[n] /\ marked[n].writes \cap file[m] # {}
    /\ durable' = [durable EXCEPT ![m] = @ \cup file[m]]
    /\ marked' = [marked EXCEPT ![n].writes = @ \ file[m]]
    /\ UNCHANGED <<disk, view, leased, runs, linked, open, asked, claimed, issued, file, acked, gone>>

Report(n, m) ==
    /\ <<n, m>> \in open /\ m \in linked[n] \ claimed[n]
    /\ durable' = [durable EXCEPT ![m] = file[m]]
    /\ asked' = asked \cup {<<m, view[n].since>>}
    /\ claimed' = [claimed EXCEPT ![n] = {m}]
    /\ marked' = [marked EXCEPT ![n].of = {m}]
    /\ UNCHANGED <<disk, view, leased, runs, linked, open, issued, file, acked, gone>>

(* The view of n is not enough: a report may be under way.                 *)
Unlink(n, m) ==
    /\ m \in linked[n] /\ m \notin claimed[n]
    /\ linked' = [linked EXCEPT ![n] = {}]
    /\ claimed' = [claimed EXCEPT ![n] = {}]
    /\ open' = open \ {<<n, m>>}
    /\ UNCHANGED <<disk, view, leased, runs, asked, issued, file, durable, acked, gone, marked>>

PowerCut(n) ==
    /\ ProcessEnds(n)
    /\ open' = {c \in open : c[1] # n /\ c[2] # n}
    /\ file' = [file EXCEPT ![n] = durable[n]]
    /\ UNCHANGED <<disk, view, leased, asked, durable, acked, gone>>

(* QEMU ends; the page cache stays.                                        *)
End(n) ==
    /\ n \in runs /\ ProcessEnds(n)
    /\ open' = {c \in open : c[1] # n}
    /\ UNCHANGED <<disk, view, leased, asked, file, durable, acked, gone>>

(* The guest ends QEMU, which flushes both files without an error.  The    *)
(* mark that the copy lacks nothing outlives the process.                  *)
ShutDown(n) ==
    /\ n \in runs /\ linked[n] # {} /\ Works(n)
    /\ ProcessLeaves(n)
    /\ file'    = [x \in Node |-> IF x \in Reached(n) THEN file[x] \cup issued[n] ELSE file[x]]
    /\ durable' = [x \in Node |-> IF x \in Reached(n) THEN file'[x] ELSE durable[x]]
    /\ marked' = [marked EXCEPT ![n] = [of |-> linked[n], writes |-> {}]]
    /\ open' = {c \in open : c[1] # n}
    /\ UNCHANGED <<disk, view, leased, asked, acked, gone>>

ReplicasNext ==
    \/ \E n \in Node :
          \/ Exclude(n) \/ Include(n) \/ TakeOver(n) \/ MoveToCopy(n) \/ Expire(n) \/ GetLease(n) \/ Read(n)
          \/ Start(n) \/ Flush(n) \/ PowerCut(n) \/ End(n) \/ ShutDown(n)
          \/ \E w \in Writes : Issue(n, w)
          \/ \E m \in Node : Link(n, m) \/ Repair(n, m) \/ Report(n, m) \/ Forget(n, m) \/ Unlink(n, m)
          \/ \E m \in Node : StartLinked(n, m)
    \/ \E c \in open : Break(c)

-----------------------------------------------------------------------------
(* Whoever may take over has every flushed write, also after a power cut.  *)
InSyncHasFlushed == \A n \in disk.inSync : acked \subseteq durable[n]

(* What a guest did not find at its start does not come back later.        *)
NothingReturns == \A n \in disk.inSync : file[n] \cap gone = {}

(* Nobody else writes a file on which a guest runs.                        *)
OneWriter == \A c \in open : c[2] \notin runs
=============================================================================
