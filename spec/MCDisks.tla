------------------------------ MODULE MCDisks ------------------------------
(***************************************************************************)
(* Shows that the conditions of Disks, by which traces are checked, keep   *)
(* the invariants of Volumes and Replicas.  Two workers and the log take   *)
(* every step that Disks allows for one disk, whether the program would or *)
(* not.  The variables below say what these steps do to the files.         *)
(*                                                                         *)
(* The model assumes what no line shows:                                   *)
(*   - A line tells the truth about its own step.                          *)
(*   - A VM that is created with its disk has it from a backup.            *)
(*   - A failover comes after the lease has ended the guest (MCLease).     *)
(*   - A worker sends its file only as the home, and lets only the home    *)
(*     fill it, both by its own view.                                      *)
(*   - A guest that continues after a move writes the copy that may count. *)
(*   - A linked guest that is not killed leaves both files equal.          *)
(* It has no entry by which an operator gives up or deletes the data.      *)
(***************************************************************************)
EXTENDS Disks

VARIABLES
    whole,   \* workers whose file has all that was flushed.  A guest that runs flushes new writes all the time
    links,   \* the copies that the running guest writes besides its own
    differs  \* copies that may have a write which the file of the killed guest lacks

otherVars == <<raftVars, taskVars, vms, ready, doubtful, standing, reports, finished, outcomes, digests,
               configurations, leases, holding, grants, ownLease, offers, rooms, free>>

(* The third server, "log", is the first to apply each entry.              *)
Workers  == {"a", "b"}
Other(w) == IF w = "a" THEN "b" ELSE "a"
Id       == "disk"

NoDisk  == [home |-> "", state |-> "none", target |-> "", arrived |-> FALSE, copies |-> <<>>]
Present == IF disks = <<>> THEN NoDisk ELSE Latest(Id)
IsMade  == Present.state = "made"
Guests  == {p.server : p \in running}
Row(disk) == IF SecondOf(disk) = {} THEN 0 ELSE disk.copies[1].since

MCInit ==
    /\ RaftInit /\ ClusterInit /\ TasksInit /\ DisksInit
    /\ whole = {} /\ links = {} /\ differs = {}

(* The model has no records of VMs, so it does without their conditions.   *)
Always(x, y) == TRUE

-----------------------------------------------------------------------------
(* Entries.  The changes that IsDiskChange allows are computed once, with  *)
(* three indices: that of the copy, a later one, and that of the entry.    *)

DisksWith(indices) ==
    UNION {{[home |-> h, state |-> state, target |-> move[1], arrived |-> move[2], copies |-> copies] :
               state  \in {"absent", "made"},
               move   \in {<<"", FALSE>>, <<Other(h), FALSE>>, <<Other(h), TRUE>>},
               copies \in {<<>>} \cup {<<Copy(Other(h), s, k)>> : s \in {"empty", "behind", "in-sync"}, k \in indices}
                                 \cup {<<Copy(Other(h), s, k)>> : s \in {"kept", "forgotten"}, k \in indices \ {2}}} :
           h \in Workers}

Commands ==
    ({"volume-made", "volume-copied"} \X Workers \X {0}) \cup ({"volume-in-sync"} \X Workers \X {1, 2})
    \cup ({"volume-place", "volume-exclude", "volume-forget", "volume-dropped"} \X Workers \X {0})
    \cup ({"vm-create", "vm-set", "vm-switch", "vm-reassign"} \X {""} \X {0}) \cup ({"vm-hand-over"} \X {""} \X {0, 2})

Afters == DisksWith(1..3)

Changes ==
    [before \in DisksWith({1}) \cup {NoDisk} |->
        {s \in {[index |-> 3, uuid |-> Id, op |-> c[1], node |-> c[2], since |-> c[3], before |-> before, after |-> after] :
                   c \in Commands, after \in Afters} : IsDiskChange(s)}]

WithIndices(disk, Index(_)) == IF disk.copies = <<>> THEN disk ELSE [disk EXCEPT !.copies[1].since = Index(@)]

(* A report of a file names no entry, or one for which a file was filled.  *)
Commit ==
    LET n        == applied["log"] + 2
        Index(k) == CASE k = 0 -> 0 [] k = 1 -> Present.copies[1].since [] OTHER -> n - 3 + k
    IN  \E change \in Changes[WithIndices(Present, LAMBDA k : 1)] :
        \E since \in IF change.op \in {"volume-made", "volume-copied"} THEN {0} \cup {filled[key] : key \in DOMAIN filled}
                     ELSE IF Present.copies = <<>> /\ change.since = 1 THEN {} ELSE {Index(change.since)} :
            LET s    == [change EXCEPT !.index = n, !.since = since, !.before = Present, !.after = WithIndices(@, Index)]
                lost == IF s.op = "vm-reassign" /\ s.after.home # s.before.home THEN {s.before.home} ELSE {}
                made == IF s.before = NoDisk THEN {s.after.home} ELSE whole \cap {s.after.home}
            IN  /\ ApplyToDisks("log", n, <<s>>, <<>>)
                /\ applied' = [applied EXCEPT !["log"] = n]
                /\ lapsed'  = lapsed \cup lost
                /\ running' = {p \in running : p.server \notin lost}
                /\ links'   = IF running' = {} THEN {} ELSE links
                /\ whole'   = IF s.after.state = "made" /\ ~IsMade THEN made ELSE whole
                /\ UNCHANGED differs

-----------------------------------------------------------------------------
(* Workers.                                                                *)

(* With the log, a worker also gets a new lease.                           *)
Read(w) ==
    /\ applied[w] < applied["log"]
    /\ applied' = [applied EXCEPT ![w] = applied["log"]]
    /\ lapsed'  = lapsed \ {w}
    /\ UNCHANGED <<fileVars, running, whole, links, differs>>

(* The guests flush a write, which only their files and the linked get.    *)
Flushed(files) == whole' = IF running' = {} THEN files ELSE files \cap ({p.server : p \in running'} \cup links')

Copied(from, to) == IF from \in whole THEN whole \cup {to} ELSE whole \ {to}

(* An existing file stays as it is.  A new one has no data.                *)
Make(w) ==
    /\ \E since \in {1, Row(Present)} \ {0} : MakeDisk(w, Id, since)
    /\ whole' = IF IsMade THEN whole ELSE whole \cup {w}
    /\ UNCHANGED <<running, lapsed, links, differs>>

Receive(w) ==
    /\ ReceiveDisk(w, Id, 1)
    /\ Knows(Other(w), Id) /\ View(Other(w), Id).home = Other(w)
    /\ differs' = differs \ {w}
    /\ UNCHANGED <<running, lapsed, links>>
    /\ Flushed(Copied(Other(w), w))

(* By its view, w has nothing to do.  It might as well have read the log.  *)
IsIdle(w) ==
    ~Knows(w, Id) \/ LET disk == View(w, Id) IN w \notin {disk.home, disk.target} /\ CopyAt(disk, w).state # "forgotten"

Accepts(w, since) == w \notin Guests /\ (IsIdle(w) \/ (View(w, Id).home # w /\ applied[w] >= since))

Sync(w) ==
    LET to == Other(w)
    IN  /\ \E since \in {Row(View(w, Id)), Row(Present)} : SyncCopy(w, Id, to, since) /\ Accepts(to, since)
        /\ differs' = {}
        /\ links' = IF w \in Guests THEN {to} ELSE links
        /\ UNCHANGED <<running, lapsed>>
        /\ Flushed(Copied(w, to))

Run(w, linked) ==
    /\ w \notin Guests \cup lapsed
    /\ running' = running \cup {Process(w, Id)} /\ links' = linked
    /\ differs' = IF w \in differs THEN {} ELSE differs
    /\ UNCHANGED lapsed
    /\ Flushed(whole)

Start(w) ==
    \E since \in {0, Row(View(w, Id)), Row(Present)} :
        /\ ENABLED OpenDisk(w, Id, since)
        /\ RunGuest(w, Id, since)
        /\ Run(w, IF since = 0 THEN {} ELSE {Other(w)})

(* A suspended guest was not killed, and ContinueVm needs the owner.       *)
Continue(w) ==
    /\ differs = {} /\ View(w, Id).home = w /\ View(w, Id).state = "made"
    /\ ContinueGuest(w, Id)
    /\ Run(w, IF MayWriteAlone(w, Id) THEN {} ELSE {Other(w)})

(* An orderly end, a suspension, or a kill.                                *)
End(w) ==
    /\ w \in Guests
    /\ \/ UNCHANGED <<fileVars, differs>>
       \/ links # {} /\ GuestIsKilled(w, Id) /\ differs' = differs \cup links
    /\ running' = running \ {Process(w, Id)} /\ links' = {}
    /\ UNCHANGED <<lapsed, whole>>

Unlink(w) ==
    /\ w \in Guests /\ links # {}
    /\ UnlinkCopy(w, Id)
    /\ links' = {}
    /\ UNCHANGED <<running, lapsed, differs>>
    /\ Flushed(whole)

(* Before the disk is made, no file has data.                              *)
Delete(w) ==
    /\ IsMade
    /\ DeleteDisk(w, "", Id)
    /\ whole' = whole \ {w} /\ differs' = differs \ {w}
    /\ UNCHANGED <<running, lapsed, links>>

MCNext ==
    /\ \/ Commit
       \/ \E w \in Workers :
             \/ Read(w)
             \/ /\ Knows(w, Id) /\ UNCHANGED applied
                /\ Make(w) \/ Receive(w) \/ Sync(w) \/ Start(w) \/ Continue(w) \/ End(w) \/ Unlink(w) \/ Delete(w)
    /\ UNCHANGED otherVars

-----------------------------------------------------------------------------
(* States count as one if they differ only in the names of the workers, in *)
(* the history, in indices that compare alike, and in parts of a view that *)
(* no condition reads.  So the model needs no bound on the entries.        *)
Shape ==
    LET order == IF Present.home = "b" THEN <<"b", "a">> ELSE <<"a", "b">>
        Known(w) == IF Knows(w, Id) THEN View(w, Id) ELSE NoDisk
        OwnRow(w) == IF Known(w).home = w THEN Row(Known(w)) ELSE 0
        rows  == <<Row(Present), OwnRow(order[1]), OwnRow(order[2])>>
        Like(k) == {n \in 1..3 : rows[n] = k}
        Role(w, disk) ==
            IF disk.home = w THEN <<"home", disk.state = "made", InSync(disk) # {}, Like(Row(disk))>>
            ELSE <<"other", disk.target = w /\ disk.state = "made", disk.target = w /\ MoveLasts(w, Id),
                   CopyAt(disk, w).state = "forgotten", {n \in 1..3 : rows[n] # 0 /\ Accepts(w, rows[n])}>>
        At(w) == <<Role(w, Known(w)), w \in whole, w \in Guests, w \in links, w \in differs, w \in lapsed,
                   IF Has(filled, <<Id, w>>) THEN Like(filled[<<Id, w>>]) ELSE IF IsMade THEN {} ELSE {0},
                   Has(filled, MoveKey(Id, w)), Has(filled, KillKey(Id, w))>>
    IN  <<Present.state, Present.target # "", Present.arrived, CopyAt(Present, order[2]).state, At(order[1]), At(order[2])>>

-----------------------------------------------------------------------------
(* The invariants are those of the two models.  Write 1 stands for all     *)
(* flushed writes, write 2 for one that only the copy got before a kill.   *)
Places ==
    [home   |-> Present.home,
     inSync |-> (IF IsMade THEN {Present.home} ELSE {}) \cup InSync(Present)
                    \cup (IF Present.arrived THEN {Present.target} ELSE {})]
Durable == [w \in Workers |-> IF IsMade /\ w \in whole THEN {1} ELSE {}]
Files   == [w \in Workers |-> Durable[w] \cup (IF w \in differs THEN {2} ELSE {})]
Acked   == IF IsMade THEN {1} ELSE {}

V == INSTANCE Volumes WITH
        Node <- Workers, Nobody <- "", Writes <- {1, 2}, disk <- Places, runs <- Guests, file <- Files,
        durable <- Durable, acked <- Acked, view <- applied, leased <- Workers \ lapsed, has <- IF IsMade THEN whole ELSE {},
        suspended <- {}, received <- filled

R == INSTANCE Replicas WITH
        Node <- Workers, Writes <- {1, 2}, LeasesHold <- TRUE, disk <- Places, runs <- Guests, file <- Files,
        durable <- Durable, acked <- Acked, view <- applied, leased <- Workers \ lapsed, open <- Guests \X links,
        gone <- IF Guests = {} THEN {} ELSE {2}, linked <- links, asked <- filled, claimed <- {}, issued <- {}, marked <- {}

NoStaleStart     == V!NoStaleStart
InSyncMeansAll   == V!InSyncMeansAll
NeverDeleteLast  == V!NeverDeleteLast
InSyncHasFlushed == R!InSyncHasFlushed
NothingReturns   == R!NothingReturns
OneWriter        == R!OneWriter
=============================================================================
