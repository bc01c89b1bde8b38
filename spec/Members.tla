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

(* MayRun and HoldsLease ask nothing of a node that never had a lease.     *)
(* Only a simulated cluster `mayLackLeases`, and then no node has one.     *)
HasHadLease(i, mayLackLeases) == IF mayLackLeases THEN DOMAIN leases[i] = {} ELSE Has(leases[i], i)
=============================================================================
