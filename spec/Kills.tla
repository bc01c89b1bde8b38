------------------------------- MODULE Kills -------------------------------
(***************************************************************************)
(* A worker ends a guest only for a reason.  The usual one is an entry of  *)
(* the log.  A guest that ends by itself needs none.                       *)
(***************************************************************************)
EXTENDS Quotas

VARIABLE killed  \* processes that did not end by themselves, until their worker reports the end

KillsInit == killed = {}

IsWanted(vm) == vm.desired \in {"running", "paused"}

Owns(i, vm, uuid) == Has(vms[i], vm) /\ vms[i][vm].uuid = uuid /\ vms[i][vm].owner = i

NoteEnd(i, vm, uuid, how) ==
    killed' = IF Owns(i, vm, uuid) /\ how \notin {"guest-shutdown", "exited", "unknown"} THEN killed \cup {Process(i, uuid)}
              ELSE killed \ {Process(i, uuid)}

(* "stopped" is the answer to an entry, or the report of a guest that has  *)
(* shut down.  Every other end of a VM that should run is a failure.       *)
StopWasAskedFor(i, vm, uuid, generation) ==
    IsOwn(i, vm, uuid, generation) /\ IsWanted(vms[i][vm]) => Process(i, uuid) \notin killed
=============================================================================
