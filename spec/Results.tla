------------------------------- MODULE Results -------------------------------
(***************************************************************************)
(* Some lines of a worker say that its driver has achieved something: a    *)
(* guest is suspended, a copy is complete, a writer is blocked.  Other     *)
(* nodes rely on that.  From level 9 on, the code that receives the answer *)
(* of the driver writes a line if such a request has succeeded             *)
(* (DriverDone).  So a worker cannot claim a result for which it has not   *)
(* asked, or whose request has failed.                                     *)
(*                                                                         *)
(*   AskDriver            DriverDone             SuspendVm, SyncCopy, ...  *)
(*   ---------> "asked" -----------> "achieved" ------------------------>  *)
(***************************************************************************)
EXTENDS Levels

VARIABLE results  \* results[<<i, uuid, result>>]: see above

ResultsInit == results = <<>>

ResultsOf(request) ==
    CASE request = "send-memory"                     -> {"memory-sent"}
      [] request = "fetch-memory"                    -> {"memory-received"}
      [] request = "fetch-memory-and-disk"           -> {"memory-received", "disk-received"}
      [] request \in {"copy-volume", "sync-replica"} -> {"disk-received"}
      [] request \in {"link-copy", "fill-copy"}      -> {"replica-filled"}
      [] request = "complete-successor"              -> {"replica-filled"}
      [] request = "fence-writers"                   -> {"writers-blocked"}
      [] request = "failed-probe"                    -> {"unhealthy"}
      [] OTHER                                       -> {}

WithResults(i, uuid, request, state) ==
    [key \in {<<i, uuid, result>> : result \in ResultsOf(request)} |-> state] @@ results

ResultsWhere(Holds(_)) == [key \in {k \in DOMAIN results : Holds(k)} |-> results[key]]

AskForResult(i, uuid, request) ==
    IF request \in {"delete-copy", "remove-directory", "delete-image"}
    THEN results' = ResultsWhere(LAMBDA k : k[1] # i \/ k[2] # uuid)
    ELSE IF request \in {"launch", "launch-waiting"} THEN results' = Without(results, <<i, uuid, "unhealthy">>)
    ELSE IF ResultsOf(request) = {} THEN UNCHANGED results ELSE results' = WithResults(i, uuid, request, "asked")

(* The request itself may be older than the level, or lie in a gap.        *)
(* From level 10 on, `subjects` has what the request was about: the copy   *)
(* that it has filled, or the addresses that it has blocked.               *)
DriverDone(i, uuid, request, subjects) ==
    LET achieved == WithResults(i, uuid, request, "achieved")
        key      == <<i, uuid, IF request = "fence-writers" THEN "blocked-addresses" ELSE "filled-copy">>
    IN  /\ HasActions(applied[i]) /\ ResultsOf(request) # {}
        /\ results' = IF HasArguments(applied[i]) /\ ResultsOf(request) \subseteq {"replica-filled", "writers-blocked"}
                      THEN Put(achieved, key, subjects) ELSE achieved

(* The driver has answered after i had applied entry `since`.              *)
IsAchieved(i, uuid, result, since) ==
    IF Has(results, <<i, uuid, result>>) /\ HasActions(since) THEN results[<<i, uuid, result>>] = "achieved"
    ELSE ~HasActions(since) \/ UnseenAt(i).isSameDaemon

UseResult(i, uuid, result) == results' = Without(results, <<i, uuid, result>>)

ClaimResult(i, uuid, result) == IsAchieved(i, uuid, result, applied[i]) /\ UseResult(i, uuid, result)

(* The claim is about the same copy, or the same addresses, as the request. *)
IsAboutSame(i, uuid, name, subjects) == Has(results, <<i, uuid, name>>) => subjects \subseteq results[<<i, uuid, name>>]

(* A live migration to the replica sends no disk.  The replica may have    *)
(* fallen behind meanwhile; the log then refuses the hand-over.            *)
ClaimDisk(i, uuid, since) ==
    /\ \/ IsAchieved(i, uuid, "disk-received", since)
       \/ StandingAt(i, uuid) # {} /\ (Knows(i, uuid) => CopyAt(View(i, uuid), i).state \in {"in-sync", "behind"})
    /\ UseResult(i, uuid, "disk-received")

(* Only the first failed health check of a process has a line.  That check *)
(* may be older than the level, unless a request of that level has let the *)
(* guest run.                                                              *)
HasFailedProbe(i, uuid, hasRequests) == hasRequests => IsAchieved(i, uuid, "unhealthy", applied[i])

ForgetResults(i) == results' = ResultsWhere(LAMBDA k : k[1] # i)
=============================================================================
