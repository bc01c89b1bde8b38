------------------------------- MODULE Calls -------------------------------
(***************************************************************************)
(* The requests of users.  A node computes an entry from a request, and    *)
(* all other rules begin at that entry.  So from level 10 on, the node     *)
(* states the request as it came, and the entry must be that request.      *)
(*                                                                         *)
(* A request r has a `call`, and those arguments that the user has named.  *)
(* `workers` are the nodes that had the name which the user has given.     *)
(***************************************************************************)
EXTENDS Disks

CommandsFor(r) ==
    CASE r.call = "run"             -> {"vm-create", "vm-start"}
      [] r.call = "start-with-loss" -> {"vm-start"}
      \* On its own worker, a VM changes its pool by a setting and a restart.
      [] r.call = "migrate"         -> {"vm-migrate"} \cup IF Has(r, "namesPool") THEN {"vm-set", "vm-restart"} ELSE {}
      [] r.call = "migrate-live"    -> {"vm-carry"} \cup IF Has(r, "namesPool") THEN {"vm-set"} ELSE {}
      [] r.call = "register"        -> {"worker-register"}
      [] r.call = "remove-worker"   -> {"worker-remove"}
      [] r.call = "declare-dead"    -> {"lease-expire", "lease-off"}
      [] r.call = "forget-copy"     -> {}
      [] OTHER                      -> {"vm-" \o r.call}

IsNamedWorker(r, w) == IF Has(r, "workers") THEN \E n \in 1..Len(r.workers) : r.workers[n] = w ELSE w = ""

CommandsWithWorker == {"vm-create", "vm-migrate", "vm-carry", "worker-register", "worker-remove", "lease-expire", "lease-off"}

IsAskedCommand(r, c) ==
    /\ c.op \in CommandsFor(r)
    /\ Has(r, "workload") => c.vm = r.workload
    /\ c.op \in CommandsWithWorker => IsNamedWorker(r, c.node)
    /\ c.op = "vm-create" => Has(r, "start") /\ c.start = r.start
    /\ c.op = "vm-rename" => Has(r, "newName") /\ c.newName = r.newName
    /\ Has(c, "size") /\ Has(r, "cpus") => c.size.cpus = r.cpus
    /\ Has(c, "size") /\ Has(r, "memoryMib") => c.size.memoryMib = r.memoryMib

(* Lines do not list the commands about disks alone, only what they did.   *)
DiskChangesAt(k) ==
    IF k \notin diskSteps THEN {}
    ELSE {s \in UNION {{disks[uuid].changes[n] : n \in 1..Len(disks[uuid].changes)} : uuid \in DOMAIN disks} : s.index = k}

(* A copy can outlast its VM, and a VM can get another name after entry k. *)
IsOfNamedVm(i, r, k, uuid) ==
    Has(r, "workload") /\ \A vm \in DOMAIN vms[i] :
        vms[i][vm].uuid = uuid =>
            \/ vm = r.workload
            \/ \E n \in (k + 1)..applied[i] : log[i][n].kind = "vm" /\ log[i][n].command.op = "vm-rename"

ChangesAskedDisk(i, r, k) ==
    /\ r.call \in {"forget-copy", "start-with-loss", "declare-dead"}
    /\ \A s \in DiskChangesAt(k) :
          /\ IsOfNamedVm(i, r, k, s.uuid)
          /\ IF r.call = "forget-copy" THEN s.op = "volume-forget" /\ IsNamedWorker(r, s.node) ELSE s.op = "volume-give-up"

(* i has proposed entry k for request r, and has applied it.  Nothing is   *)
(* known of an entry that is assumed, or that all members have removed.    *)
ServeCall(i, r, k) ==
    /\ k \in 1..applied[i]
    /\ CASE log[i][k].kind = "vm"      -> IsAskedCommand(r, log[i][k].command)
         [] log[i][k].kind = "command" -> ChangesAskedDisk(i, r, k) = TRUE
         [] OTHER                      -> log[i][k].kind \in {"assumed", "trimmed"}
=============================================================================
