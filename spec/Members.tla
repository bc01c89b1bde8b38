------------------------------ MODULE Members ------------------------------
(***************************************************************************)
(* The members that a node uses, and what a node may do that is no member  *)
(* or no worker.  Raft and Cluster are safe without these conditions: an   *)
(* operator, though, switches a machine off when it is removed, and counts *)
(* on a lease to end the VMs of a machine that is cut off.                 *)
(***************************************************************************)
EXTENDS Images

VARIABLE removed  \* the nodes whose present daemon has learnt that it was removed

(* After its step, i decides by the configuration `used`.  It may be one   *)
(* that no line has shown, until i has the entries of those who resumed.   *)
UsesLatestConfiguration(i, used) ==
    /\ used.index \in Max(configurationIndex'[i], 1)..Len(log'[i])
    /\ LET entry == log'[i][used.index]
       IN  \/ entry.kind = "assumed" /\ \E j \in Server : MayHaveHad(j, Len(log'[i]) + 1)
           \/ /\ entry.kind = "configuration"
              /\ entry.voters = used.voters /\ entry.learners = used.learners /\ entry.outgoing = used.outgoing

(* Another entry may have replaced the configuration at the same index.    *)
KeepsConfiguration(i) ==
    LET k == configurationIndex[i]
    IN  configurationIndex'[i] = k /\ (k > 0 => log'[i][k] = log[i][k])

IsConfigurationCommitted(i) == configurationIndex[i] \in 1..commitIndex[i]

(* A leader steps down when it has committed a configuration in which it   *)
(* does not vote (Ongaro's dissertation, 4.2.2).                           *)
MayLead(i) == IsConfigurationCommitted(i) => i \in Electorate(i)

IsNotRemoved(i) == i \notin removed /\ (IsConfigurationCommitted(i) => i \in Members(i))

(* After this step, the lines have shown that an entry before index k has  *)
(* removed w.  A node never returns with the same id.                      *)
IsRemovedBefore(k, w) ==
    LET earlier     == {c \in DOMAIN configurations' : c < k}
        IsMember(c) == \E part \in 1..3 : w \in configurations'[c][part]
    IN  earlier # {} /\ ~IsMember(MaxOf(earlier)) /\ \E c \in earlier : IsMember(c)

(* The workers at which a record, or a change of one, has a place.         *)
PlacesOf(vm) == {vm.owner} \cup (IF MoveIn(vm).live THEN {vm.move.to} ELSE {})

(* The places that the VM of changes[m] has had before that change.        *)
FormerPlaces(i, changes, m) ==
    LET change  == changes[m]
        earlier == {n \in 1..(m - 1) : changes[n].uuid = change.uuid}
    IN  IF earlier # {} THEN PlacesOf(changes[MaxOf(earlier)])
        ELSE UNION {PlacesOf(vms[i][vm]) : vm \in {name \in DOMAIN vms[i] : vms[i][name].uuid = change.uuid}}

(* i applies these changes.  A VM may stay on a node that is removed, but  *)
(* no VM is placed there: that node would never start it.  Below level 9,  *)
(* the scheduler does so while the node's worker has a record and a lease. *)
PlacesOnMembers(i, changes) ==
    \A m \in {n \in 1..Len(changes) : HasActions(changes[n].index)} : \A w \in PlacesOf(changes[m]) :
        IsRemovedBefore(changes[m].index, w) => w \in FormerPlaces(i, changes, m)

(* MayRun and HoldsLease ask nothing of a node that never had a lease.     *)
(* Only a simulated cluster `mayLackLeases`, and then no node has one.     *)
HasHadLease(i, mayLackLeases) == IF mayLackLeases THEN DOMAIN leases[i] = {} ELSE Has(leases[i], i)
=============================================================================
