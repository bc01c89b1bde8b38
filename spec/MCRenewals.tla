----------------------------- MODULE MCRenewals -----------------------------
(***************************************************************************)
(* One round of heartbeats confirms the renewals of many leases.  MCLease  *)
(* assumes that no lease counts from a later time than the one from which  *)
(* the real leader counts.  This model shows why that holds, although      *)
(* renewals wait for their round, and the leader may be deposed meanwhile. *)
(*                                                                         *)
(* The leader is one of the voters.  Voters leave it one by one; when a    *)
(* quorum has left, a successor leads, and gives all workers the full time.*)
(* Learners get no rounds from this release, but do from earlier ones.     *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets

CONSTANTS Workers, Followers, Learners, MaxTime

VARIABLES
    now,
    renewal,   \* renewal[w]: the latest request of w: where it is, when it was sent, and when it was received
    acks,      \* the members that have acknowledged the open round
    left,      \* the followers that have voted in a later term
    heard,     \* heard[w]: the time from which the real leader counts the silence of w
    since      \* since[w]: the time from which w counts its lease

None == [at |-> "none", sent |-> 0, received |-> 0]
At(place) == {w \in Workers : renewal[w].at = place}
Moved(some, place) == [w \in Workers |-> IF w \in some THEN [renewal[w] EXCEPT !.at = place] ELSE renewal[w]]

IsMajority(count) == 2 * count > Cardinality(Followers) + 1
IsDeposed == IsMajority(Cardinality(left))

Init ==
    /\ now = 0 /\ acks = {} /\ left = {}
    /\ renewal = [w \in Workers |-> None]
    /\ heard   = [w \in Workers |-> 0]
    /\ since   = [w \in Workers |-> 0]

Tick == now < MaxTime /\ now' = now + 1 /\ UNCHANGED <<renewal, acks, left, heard, since>>

Ask(w) ==
    /\ w \in At("none")
    /\ renewal' = [renewal EXCEPT ![w] = [None EXCEPT !.at = "sent", !.sent = now]]
    /\ UNCHANGED <<now, acks, left, heard, since>>

(* The renewal waits for the next round, also if one is open.              *)
Receive(w) ==
    /\ w \in At("sent")
    /\ renewal' = [renewal EXCEPT ![w].at = "waiting", ![w].received = now]
    /\ UNCHANGED <<now, acks, left, heard, since>>

BeginRound ==
    /\ At("round") = {} /\ At("waiting") # {}
    /\ renewal' = Moved(At("waiting"), "round")
    /\ UNCHANGED <<now, acks, left, heard, since>>

AcknowledgeRound(j) ==
    /\ At("round") # {} /\ j \notin left
    /\ acks' = acks \cup {j}
    /\ UNCHANGED <<now, renewal, left, heard, since>>

(* A successor does not learn what a deposed leader grants.                *)
Confirm ==
    /\ IsMajority(Cardinality(acks \cap Followers) + 1)
    /\ renewal' = Moved(At("round"), "granted")
    /\ heard'   = [w \in Workers |-> IF w \in At("round") /\ ~IsDeposed THEN renewal[w].received ELSE heard[w]]
    /\ acks'    = {}
    /\ UNCHANGED <<now, left, since>>

Renewed(w) ==
    /\ w \in At("granted")
    /\ since'   = [since EXCEPT ![w] = renewal[w].sent]
    /\ renewal' = [renewal EXCEPT ![w] = None]
    /\ UNCHANGED <<now, acks, left, heard>>

Leave(j) ==
    /\ ~IsDeposed
    /\ left'  = left \cup {j}
    /\ heard' = IF IsMajority(Cardinality(left \cup {j})) THEN [w \in Workers |-> now] ELSE heard
    /\ UNCHANGED <<now, renewal, acks, since>>

Next ==
    \/ Tick \/ BeginRound \/ Confirm
    \/ \E w \in Workers : Ask(w) \/ Receive(w) \/ Renewed(w)
    \/ \E j \in Followers \cup Learners : AcknowledgeRound(j)
    \/ \E j \in Followers : Leave(j)

LeaderCountsLater == \A w \in Workers : since[w] <= heard[w]
=============================================================================
