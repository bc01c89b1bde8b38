----------------------------- MODULE Processes -----------------------------
(***************************************************************************)
(* What a worker does to the process of a guest that runs.                 *)
(*                                                                         *)
(* A process may serve several generations: it outlives a pause, and a     *)
(* stop that a start has overtaken.  But it does not outlive a restart.    *)
(* After that entry, only a process that was launched for its generation,  *)
(* or for a later one, may count as the running VM.                        *)
(***************************************************************************)
EXTENDS Deadlines

VARIABLES
    launchedFor,  \* launchedFor[p]: the generation for which p was started, if the present daemon has said so
    restartedAt   \* history: by uuid, the generation that the latest committed restart of a VM has begun

processVars == <<launchedFor, restartedAt>>

ProcessesInit == launchedFor = <<>> /\ restartedAt = <<>>

(* i applies these changes of VMs.  Another node may be further ahead.     *)
NoteRestarts(i, changes) ==
    LET new   == {changes[m] : m \in {n \in 1..Len(changes) : log[i][changes[n].index].command.op = "vm-restart"}}
        Begun(uuid) == {change.generation : change \in {one \in new : one.uuid = uuid}}
                          \cup (IF Has(restartedAt, uuid) THEN {restartedAt[uuid]} ELSE {})
    IN  /\ restartedAt' = IF new = {} THEN restartedAt
                          ELSE [uuid \in {change.uuid : change \in new} |-> MaxOf(Begun(uuid))] @@ restartedAt
        /\ UNCHANGED launchedFor

NoteProcess(p, generation) == launchedFor' = Put(launchedFor, p, generation) /\ UNCHANGED restartedAt

ForgetProcess(p) == launchedFor' = Without(launchedFor, p) /\ UNCHANGED restartedAt

(* The daemon of i restarts, or its last lines are not known.              *)
ForgetProcesses(i) ==
    /\ launchedFor' = [p \in {q \in DOMAIN launchedFor : q.server # i} |-> launchedFor[p]]
    /\ UNCHANGED restartedAt

(* The worker takes p for the running VM of this generation.               *)
IsNewAfterRestart(p, generation) ==
    Has(launchedFor, p) /\ Has(restartedAt, p.uuid) /\ restartedAt[p.uuid] <= generation =>
        launchedFor[p] >= restartedAt[p.uuid]

(* Only the VMs with these uuids can be named again.                       *)
DropRestarts(named) == restartedAt' = [uuid \in DOMAIN restartedAt \cap named |-> restartedAt[uuid]]
=============================================================================
