/**
 * The edits of a trace that the verifier accepts, each with the reason why it is harmless or cannot be seen. In
 * general, the edited trace is a behaviour that the specification allows, so all invariants hold for it. The reasons
 * explain which facts about the real run may be lost. `damage.test.ts` and `blind-spots` make the edits.
 *
 * `field` changes a field and `omit` leaves it out. `hidden` drops, repeats or swaps lines, and numbers them anew.
 * `all` makes the edit in all lines that say the same; for an item of a list, the name then has no event.
 *
 * A reason that says what the check refuses needs a lie in `harmless-limits.ts`.
 */

import type { AcceptedDamage } from "../../unit/checker/verify/damage.ts";

const sentAndLost =
  "the message differs from the one that was sent, or is missing, and no line says that it was received: the network may lose, delay and repeat anything, so that a message which nobody receives does nothing";
const receivedLater =
  "a message need not be received; what follows from it is a line of its own, and is refused when the answer or the quorum that it rests on is missing";
const otherMessage =
  "there was such a message: it was sent before with exactly this content, and a message may be received late and twice; one that nobody sent is refused";
const lastLine =
  "nothing follows from the line: a run may end at any line, and the next step of the node is held to the state without it";
const nothingBefore = "the node starts for the first time, with nothing on disk: not to have started is the same";
const confirmedByOthers =
  "a round needs a quorum, and others acknowledged it; a leader that answered without one is refused, and so is one that has a lease without the promises";
const askedElsewhen =
  "the question, or the answer, stands between other steps of its node or of others: what was committed before the question is then held against the answer in this order, and the answer's round must have begun behind the question";
const waitedEnough =
  "the waiting is still long enough by the inequality of `MCLease`, which is all that the lines about the worker rest on; a value with which it is not is refused";
const inTime =
  "by this time, too, the attempt was called too late only after its limit had passed, or never: a launch or a call by which the limit had not passed is refused";
const heardThen =
  "by this time, too, the node had waited as long as it said for every leader that it is known to have heard before it helped another; a time by which it had not is refused, and so is one that runs backwards";
const repeated =
  "the line repeats the state that follows from earlier lines, so without it the check knows the same; another term, vote, log, commit index or digest is refused";
const forPeople = "for people only: no step, no law and no order depends on it";
const unusedField = "this command does not use the field, or the entry changes nothing with either value";
const askedFor =
  "cannot be seen: the command is the only record of what a client has asked for, and the effect fits this request, too";
const ownChoice =
  "cannot be seen: the state chooses the value, no command has it, and all nodes agree; a value that breaks a law is refused";
const foundingState =
  "cannot be seen in a shard, which no line precedes, or in a value that the former epoch does not compare; later lines are held to this state";
const ofProjects =
  "cannot be seen: no line has the commands about projects, so the limits and shares on which all nodes agree are believed; a share beyond the limit that it names is refused";
const onlyForbids =
  "cannot be seen: the line announces what a worker does with a file, and no later line rests on it; the check can only refuse such a line";
const unknownDisk =
  "cannot be seen: a disk that has not changed since the history began may have any uuid, and its steps are believed";
const waitedForStart = "the leader has still waited for the whole time of the start; a shorter time is refused";
const withinPromises = "the read still lies within the promises of a quorum; one that does not is refused";

/** Gives several edits the same reason. */
function because(reason: string, ...names: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(names.map((name) => [name, reason]));
}

/** Returns the names of an edit for these fields of an item. */
function each(edit: string, ...fields: readonly string[]): readonly string[] {
  return fields.map((field) => `${edit}.${field}`);
}

const amounts = ["cpus", "memoryMib", "diskMib", "vms"];

/** Reasons by kind, event and field. Damages with `same` lead to exactly the same state as the original trace. */
export const reasons: Readonly<Record<string, string>> = {
  "hidden drop AppendEntries": sentAndLost,
  "field AppendEntries.to": sentAndLost,
  "field AppendEntries.prevLogIndex": `${sentAndLost}; the entries are still those of the leader's log`,
  "field AppendEntries.entries.length": `${sentAndLost}; the entries are still those of the leader's log`,
  "field AppendEntries.entries[].count": `${sentAndLost}; the entries are still those of the leader's log`,
  "field TransferLeadership.to": sentAndLost,
  "hidden drop TransferLeadership": sentAndLost,
  "drop TransferLeadership": `${lastLine}; ${sentAndLost}`,
  "field OfferSnapshot.to": sentAndLost,
  "hidden drop OfferSnapshot": sentAndLost,

  "hidden drop HandleAppendEntriesRequest": `${receivedLater}; the entries are received with a later message, and acknowledged then`,
  "hidden drop HandleAppendEntriesResponse": receivedLater,
  "hidden drop HandlePreVoteRequest": receivedLater,
  "hidden drop HandlePreVoteResponse": receivedLater,
  "hidden drop HandleRequestVoteRequest": receivedLater,
  "hidden drop HandleRequestVoteResponse": receivedLater,
  "hidden drop HandleInstallSnapshotRequest": receivedLater,
  "field HandleAppendEntriesRequest.leaderCommit": otherMessage,
  "field HandleAppendEntriesResponse.from": otherMessage,
  "field HandleAppendEntriesResponse.matchIndex": otherMessage,
  "field HandleAppendEntriesResponse.success": otherMessage,
  "field HandlePreVoteRequest.from": otherMessage,
  "field HandlePreVoteRequest.messageTerm": otherMessage,
  "field HandlePreVoteResponse.from": otherMessage,
  "field HandleRequestVoteResponse.from": otherMessage,

  "field HandleAppendEntriesRequest.matchIndex":
    "of a refusal it is a hint where to try next; the leader probes from there, and any index below `prevLogIndex` will do",
  "field HandlePreVoteRequest.granted":
    "a pre-vote may be refused at any time, for a leader may be heard; it promises nothing. To grant one that must be refused is refused",

  "hidden drop Apply":
    "entries are applied in any portions: the next Apply covers these too, with every change of a VM and every configuration among them, and tells the digest of the whole state, which is then held against the other nodes'",
  "drop Apply": `${lastLine}; an executor and a client are held to what was applied by then`,
  "hidden drop BecomePreCandidate": `${lastLine}; without it, Timeout is refused`,
  "drop BecomePreCandidate": lastLine,
  "hidden drop Timeout":
    "the campaign was over before anybody heard of it: its write was lost by a crash, so that its requests never left",
  "hidden drop Restart": `${nothingBefore}; of a later one: all that follows is then held to the state before the stop, vote and log in full, so nothing may have been forgotten`,
  "hidden drop RestoreRows": nothingBefore,
  "field Restart.group": `${nothingBefore}; in a group of another name it is the only step`,
  "field RestoreRows.group": `${nothingBefore}; in a group of another name it is the only step`,
  "hidden swap Restart and RestoreRows":
    "the rows are told before the stop, when the node had them applied anyway, and nothing is applied after it: all that is applied later is held to the records and digests in full",
  "field StepDown.reason": forPeople,
  "hidden drop Persist":
    "what it made durable becomes so with the next one, or is found by the next Restart; an answer that rested on it meanwhile would be refused where it is received",
  "hidden drop Removed":
    "a node may learn that it was removed, or not; a leader that goes on, and a VM that starts on a removed node, are refused at their own lines",
  "drop Removed": lastLine,
  "drop HandleRequestVoteRequest": `${lastLine}; ${receivedLater}`,
  "field Removed.configurationIndex":
    "another committed configuration that has the node no more says the same; one that has it is refused",
  "field HandleAppendEntriesRequest.entries.length": otherMessage,

  "field ReadIndex.sentMs":
    "no lease read rests on the round, or the promises hold from this moment, too; it stands between the rounds before and after, and a lease is refused when the time from here is longer than what was promised",
  "field Restart.localMs": heardThen,
  "field Restart.electionTimeoutMs": `${heardThen}; a node that promises more than it waits is refused`,
  "field AcknowledgeRound.localMs": heardThen,
  "field HandlePreVoteRequest.localMs": heardThen,
  "field HandlePreVoteRequest.heardMs": heardThen,
  "field HandleRequestVoteRequest.localMs": heardThen,
  "field HandleRequestVoteRequest.heardMs": heardThen,
  "hidden swap AppendEntries and ReadIndex": askedElsewhen,
  "hidden drop ReadIndex":
    "the last round of a term, of which no line says that somebody acknowledged it or that it was confirmed: such a line is refused",
  "hidden drop ServeRead":
    "the round that was under way when the leader lost its term: whether it was confirmed before that or not, both are behaviours. Elsewhere the next round of the term is refused, or the read that a follower serves with the index of this round",
  "hidden drop AcknowledgeRound": confirmedByOthers,
  "field AcknowledgeRound.round": `it acknowledges another round that was under way by then, above the last one that it acknowledged and below the next; ${confirmedByOthers}`,
  "hidden drop AskReadIndex": "the question was put again, and only the last one counts: an answer to none is refused",
  "hidden drop ServeForwardedRead": "the question stays without an answer, and is put again for the next readers",
  "field ServeForwardedRead.round":
    "the leader gave out the same index in this round, too, which began behind the question: another is refused",
  "hidden swap AskReadIndex and HandleAppendEntriesRequest": askedElsewhen,
  "hidden swap AcknowledgeRound and AskReadIndex": askedElsewhen,
  "hidden swap Apply and ServeRead":
    "the leader answers a step earlier, with what it had applied by then: no less than the index of the round, or the line is refused",
  "field AskReadIndex.clock": askedElsewhen,
  "field ReadIndex.clock": askedElsewhen,
  "field ServeRead.clock": askedElsewhen,

  "drop ServeForwardedRead": lastLine,
  "field Persist.count": `${lastLine}; a next Restart, or an answer that rests on more than was made durable, is refused`,
  "hidden drop Resume": repeated,
  "field Resume.promisedMs": `${repeated}; it may name a longer promise, to which the node is held only after removed lines`,
  "field Resume.heardMs": heardThen,
  "field Resume.vms[].size.ttlMs":
    "a leader is held to the longer time before it takes a start back; a shorter one than the create has told is refused",
  "field Resume.round": `${repeated}; only a leader has a round`,
  "field Trim.index":
    "it says which entries the node no longer needs: when all nodes say so, the check forgets them; a restart with older rows is refused",

  "drop AcknowledgeRound": lastLine,
  "drop StepDown": lastLine,
  "hidden drop StepDown": `${lastLine}; who leads no more does nothing that only a leader may`,
  "hidden drop HoldLease":
    "no line follows for which the worker must hold its lease, or which says that it does: to launch or resume a VM, to report of one, or to lose the lease is refused without the line",
  "field HoldLease.event":
    "cannot be seen: a restarted worker may ask for a new lease instead, the request may be lost, and no line follows for which it must hold one",
  "hidden drop LoseLease":
    "no process was left under the lease, and none is launched before the worker holds it again: a worker that asks for another lease while one runs is refused",
  "field ExpireLease.silentMs": waitedEnough,
  "field ExpireLease.failoverAfterMs": waitedEnough,
  ...because(waitedEnough, ...each("field ExpireLease", "ledMs", "renewedMs", "localMs")),
  "omit ExpireLease.renewedMs": "cannot be seen: a leader writes no line for a renewal, so it may have granted none",
  ...because(
    "the deadline still lies within one lease after the request for the renewal; a later one is refused",
    ...each("field SetDeadline", "askedMs", "untilMs"),
  ),
  ...because(
    "the thaw still lies within one lease after the request for the renewal; a thaw by an outdated one is refused",
    ...each("field ThawVm", "askedMs", "localMs"),
  ),
  "hidden drop AskDriver":
    "cannot be seen if no later line rests on the request; a guest that runs or pauses without its request is refused",
  ...because(
    "the worker has a reason for this request, too, or it is one of those that need none",
    ...each("field AskDriver", "request", "uuid"),
  ),
  "field AskDriver.force": "a guest that is not suspended may be stopped in either way",
  "field AskDriver.hasRun": "the log has no file of this VM, which is in Ceph or has not been made",
  "field AskDriver.image": "cannot be seen after a recovery, until an entry changes the row of an image",
  "omit AskDriver.addresses[]": "the request is then about fewer clients, and a claim rests on those in `DriverDone`",
  ...because(
    "no claim rests on this result, such as a fence that only renews former ones",
    "hidden drop DriverDone",
    "field DriverDone.uuid",
  ),
  "field ObserveLink.since": "the guest is held, and gets another link before it runs again",
  ...because(
    "cannot be seen: the line only shows what QEMU has done, and no later line rests on this one",
    "hidden drop ObserveGuest",
    "hidden drop ObserveLink",
    "field ObserveGuest.uuid",
    "field ObserveLink.uuid",
  ),
  ...because(
    "cannot be seen: only the driver knows why it has paused the guest, and a pause only forbids later lines",
    "omit ObserveGuest.pauses",
    "omit ObserveGuest.pauses[]",
  ),
  "field ObserveGuest.status": "the guest stands still in this state, too, and it may stop at any time",
  ...because(
    "cannot be seen: only the owner has read the stamp, and the file is still as new as the log has it",
    ...each("field DestroyData.stays", "run", "tick"),
  ),
  "omit AskDriver.image": "the request is then one about files of the worker, and the VM has none",
  "hidden drop SetDeadline": "cannot be seen: most deadlines have no line, and no later line rests on one",
  "field ExpireLease.leaseMs": waitedEnough,
  "field ExpireLease.killBudgetMs": waitedEnough,
  "field ExpireLease.driftPermille": waitedEnough,
  "field ExpireLease.asserted": `${waitedEnough}; that a machine is off is said by an operator, outside of every run`,

  "field LaunchVm.atMs": inTime,
  "field TimeOutTask.atMs": inTime,

  "hidden drop StopVm":
    "cannot be seen below level 7, where an end needs no reason, or if the guest ends by itself before the request reaches it",
  "hidden drop AdoptVm": "the process was certain to run: no report may follow of one that is in doubt",
  "field AdoptVm.generation": "which wish a process serves is said by VmReady and ReportVm, and checked there",
  "hidden drop FreeVm":
    "the process then counts as one under the lease, which asks more of it: to lose the lease while it runs is refused",
  "field FreeVm.generation": "which wish a process serves is said by VmReady and ReportVm, and checked there",
  ...because(
    "cannot be seen: only the worker's clock knows that a process was overdue, and no later line rests on it; the check can only refuse such a line, or make a reservation",
    ...["hidden drop", "all drop"].map((edit) => `${edit} FindOverdueVm`),
    ...each("field FindOverdueVm", "uuid", "overdueMs", "mayRunMs", "runs"),
    "omit FindOverdueVm.mayRunMs",
  ),
  "field VmEnded.how":
    "cannot be seen: only the driver knows it. From level 7 on, an end that it was asked for needs a reason, and no failure may be reported as a stop",

  ...because(
    sentAndLost,
    "omit AppendEntries.entries[]",
    "field TransferLeadership.event",
    "field OfferSnapshot.event",
  ),
  ...because(otherMessage, "omit HandleAppendEntriesRequest.entries[]"),
  "field InstallSnapshot.leader": `it names who gets the answer; ${sentAndLost}`,
  ...because(
    "the node had waited for the whole election timeout anyway; if it had not, the line is refused",
    "omit HandlePreVoteRequest.leaderGone",
    "omit HandleRequestVoteRequest.leaderGone",
  ),
  ...because(
    withinPromises,
    ...each("field ServeLeaseRead", "localMs", "driftPpm"),
    "field AcknowledgeRound.promiseMs",
  ),
  "hidden drop ServeLeaseRead": "a read changes nothing, and no line rests on it",
  "hidden drop Trim": "the check then keeps the history that it could have dropped",
  "field Resume.leader": "the node did not know the leader yet, and this one leads the term; any other node is refused",
  ...because(
    `${repeated}; the number of a shard counts only after removed lines`,
    "field Resume.shard",
    "omit Resume.shard",
  ),
  ...because(
    "both events give the node the rows of an index, which are checked in the same way",
    "field RestoreRows.event",
    "field ApplySnapshot.event",
  ),
  ...because(
    "cannot be seen: the check does not compute digests, it compares those of the nodes at the same index; each change of a VM has one",
    ...each("field Apply.digests[]", "digest", "index"),
    "omit Apply.digests[]",
  ),

  ...because(
    unusedField,
    ...each("all field entries[].command", "vm", "uuid", "node", "start", "generation", "observed"),
  ),
  ...because(
    askedFor,
    ...each("all field entries[].command", "op", "timeoutMs"),
    ...each("all field entries[].command.size", "cpus", "memoryMib", "priority", "ttlMs"),
    "all omit entries[].command.timeoutMs",
  ),
  "all omit entries[].command.size":
    "cannot be seen below level 7: the first clusters had no reservations, so a VM may have no size",
  ...because(forPeople, "all field entries[].command.asserted", "all omit entries[].command.asserted"),
  ...because(
    ownChoice,
    ...each("all field vmChanges[].size", "cpus", "memoryMib", "ttlMs"),
    "all omit vmChanges[].size.ttlMs",
    ...each("all field vmChanges[].ranges[]", "first[]", "last[]"),
  ),
  ...because(
    "cannot be seen: no command has the ports that a client asks for; a port that two VMs have is refused",
    "all omit vmChanges[].claims.ports[]",
    ...each("all field vmChanges[].claims.ports[]", "port", "protocol"),
  ),
  ...because(
    "the next line with the whole state shows the level and the terms, and the rules of level 7 hold from there on",
    "all omit Apply.causesSince",
    "omit Recover.leaseTerms",
  ),
  ...because(
    "cannot be seen until a line with the whole state shows the level; the rules of that level hold from there on",
    "all omit Apply.evidenceSince",
    "all omit Apply.actionsSince",
    "all omit Apply.argumentsSince",
    "omit Recover.level",
    "field Recover.level",
  ),
  "hidden drop SuspendVm":
    "the migration has failed, and the guest then counts as running all the time; without the line, no target has its memory",
  "all omit vmChanges[].ranges": "a redacted trace has no ranges, and must be accepted",
  "all omit Apply.diskChanges":
    "cannot be seen: no line has the commands about disks alone; a step of a worker that needs the change is refused",
  "all omit diskChanges[]": "cannot be seen, like a line without any changes of disks",
  ...because(unusedField, ...each("all field diskChanges[]", "node", "since")),
  "all field diskChanges[].op": askedFor,
  ...because(
    "cannot be seen: a worker chooses the stamp, no line has its command, and no later start or resync rests on it",
    ...each("all field diskChanges[].after.stamps[]", "node", "run", "tick", "last"),
    ...each("all field diskChanges[].before.stamps[]", "node", "run", "tick", "last"),
    ...["after", "before"].flatMap((side) => each(`all omit diskChanges[].${side}`, "stamps", "stamps[]")),
  ),
  ...because(
    "cannot be seen: the line says what a worker has found in a file, and the record allows this, too; a copy may be missing, and a start uses a run again that the log did not get",
    ...each("field OpenDisk.runs", "found", "next"),
    ...each("field SyncCopy.found", "run", "tick", "whole", "kept"),
    "omit SyncCopy.found",
  ),
  ...because(
    ofProjects,
    "all omit Apply.quotaChanges",
    "all omit quotaChanges[]",
    ...each("all field quotaChanges[]", "project", "vm", "uuid"),
    ...each("all omit quotaChanges[]", "uuid", "joins"),
    ...each("all field quotaChanges[].limits", ...amounts),
    ...each("all omit quotaChanges[].limits", ...amounts),
    ...each("all field quotaChanges[].share", "diskMib", "vms"),
  ),
  ...because(
    "the entry is not due, so it needs no refusal; or the other refusal is one that its command allows, too",
    "all omit Apply.refusals",
    "all omit refusals[]",
    ...each("all field refusals[]", "code", "uuid"),
  ),
  ...because(
    "cannot be seen: no command in a line has the terms that a worker asks for; a leader that waits by other terms than the listed ones is refused",
    ...each("all field leaseTerms[]", "leaseMs", "killBudgetMs"),
    "all omit leaseTerms[]",
    "all omit Apply.leaseTerms",
  ),
  ...because(
    foundingState,
    ...each("field Recover", "epoch", "formerTerm", "share.parted", "vms[].size.ttlMs"),
    ...each("all field vms[].size", "cpus", "memoryMib", "priority", "ttlMs"),
    ...each("all field offers[]", "node", "cpus", "memoryMib"),
    ...each("all field Recover", "vms[].seen", "vms[].room", "leaseTerms[].since"),
    "all field RestoreRows.leaseTerms[].since",
    ...each("all omit Recover", "vms[].size", "vms[].room", "offers[]"),
  ),

  "omit LaunchVm.once":
    "cannot be seen below level 7, where the line may be of a cluster that starts a generation again",
  "omit ReportVm.holdsLease":
    "cannot be seen: only the worker's clock says whether it holds its lease; `starting` and `running` need one in any case",
  "omit ReportVm.timedOut": "the attempt then counts as failed for another reason, which has the same effect",
  "hidden drop ReportVm":
    "no entry has this report, or it was made again; an entry that nobody has reported is refused",
  ...because(
    "the process then counts as one that has not ended, which asks more of its worker: a report, a start or a new lease is refused while it runs",
    "hidden drop VmEnded",
    "field VmEnded.uuid",
  ),
  ...because(
    "the watchdog or the guest itself has ended the process first, so no end rests on the request; a reason that does not hold is refused",
    "hidden drop KillVm",
    "field KillVm.reason",
  ),
  ...because(
    "the other step is allowed there, too, and no line rests on the step that is missing then",
    ...["AdoptVm", "FreeVm", "StopVm", "OpenDisk", "UnlinkCopy", "DeleteDisk"].map((event) => `field ${event}.event`),
  ),
  ...because(waitedForStart, ...each("field LapseReservation", "waitedMs", "ttlMs")),
  ...because(
    onlyForbids,
    ...["OpenDisk", "UnlinkCopy", "ReplaceDisk", "DeleteDisk", "DestroyData", "DestroyFile"].map(
      (event) => `hidden drop ${event}`,
    ),
  ),
  ...because(
    unknownDisk,
    ...["OpenDisk", "UnlinkCopy", "DeleteDisk", "DestroyData", "DestroyFile"].map((event) => `field ${event}.uuid`),
  ),

  ...because(
    "cannot be seen: the line announces what a worker does in Ceph, and no line rests on it; a guest that runs without an admission is refused",
    ...["MakeImage", "DeleteImage", "AdmitWriter"].map((event) => `hidden drop ${event}`),
    ...["MakeImage", "DeleteImage"].map((event) => `field ${event}.event`),
  ),
  ...because(
    "another line has fenced the writer; an entry that stops counting a writer without a fence or an orderly end is refused",
    ...["FenceWriters", "WritersFenced", "WriterEnded"].map((event) => `hidden drop ${event}`),
    ...["FenceWriters", "WritersFenced"].flatMap((event) => [`field ${event}.event`, `omit ${event}.addresses[]`]),
    ...each("field WritersFenced", "image", "addresses[]"),
    ...each("field WriterEnded", "image", "address", "orderly"),
  ),
  ...because(
    `the VM is deleted, so its name is ${forPeople}`,
    ...["DeleteImage", "DestroyData", "DestroyFile"].map((event) => `field ${event}.vm`),
  ),
  ...because(
    "cannot be seen: no line has the commands about images, and the row fits this command, too; a guest that starts during a replacement is refused at its own line",
    ...each("field Apply.imageChanges[]", "op", "node"),
    "omit Apply.imageChanges[].guest",
  ),
  "all omit imageChanges[].writers[]": "Ceph has blocked this writer, so the row need not keep it",

  ...because(
    "cannot be seen: only the first write to a slot since a start has a line, and no line rests on it",
    "hidden drop WriteKeys",
    "omit WriteKeys.slots[]",
  ),
  ...because(
    "cannot be seen: the step cleans up, and the check does not require that anything ever happens",
    "all drop DropKeys",
    "all drop EndBatch",
  ),
  ...because(
    "the shard still has at least as many sessions as its parent had when the keys left; fewer are refused",
    "all field PartKeys.sessions",
    "field Recover.share.sessions",
  ),
  "all field DropKeys.shard":
    "the group then drops only the keys of an earlier shard, which is open; keys of a shard that is not open are refused",
  "hidden drop CommitBatch": "the node applies the entry again after a restart, and its earlier line has said the same",
  "hidden drop FinishBatch":
    "cannot be seen in a recovered shard with one member: what it has of the batches before its recovery is believed",

  "field WriteKeys.slots[]": "the group has this slot, too; one that it has given away, or never had, is refused",
  "field Recover.share.batchesUpTo":
    "what is left of a lost shard is believed, and no batch has an id in between; a batch that never began is refused",

  "field Header.schema":
    "schema 2 allows one more field in `ReportVm`, which may be absent: no line of the file is read otherwise",
  "field Header.name": forPeople,
  "field Header.version": forPeople,
  "field Header.timeMs": forPeople,
  "field Header.cluster": "the other files of the run say no cluster; two that do must agree",
};

/** Returns the reason why the damage is harmless, or undefined if there is none. */
export function argumentFor({ kind, hidden, name, same, isRepeated }: AcceptedDamage): string | undefined {
  if (isRepeated)
    return "the first line about an entry is its step; that the other members apply the same entry is checked by their digests";
  if (same && hidden && kind === "swap")
    return "the two steps of the node do not touch each other: the other order is a behaviour too, and ends in the same state";
  if (same && name.endsWith(".clock"))
    return "clocks put the lines of nodes in an order; in this order, too, each line is a step, and the state is the same in the end";
  return reasonFor({ name, same });
}

/** Returns the reason for an edit by its name. An edit that is harmless in each line is harmless in all of them. */
export function reasonFor({ name, same }: { readonly name: string; readonly same: boolean }): string | undefined {
  if (same && /^(hidden|all) duplicate /.test(name))
    return "the step changes nothing when it is done again: the state is the same, and so is all that follows";
  if (!name.startsWith("all ")) return reasons[name];
  const ofItem = name.replace(/ [A-Z]\w+\.(?=\w+\[\])/, " ");
  const ofOneLine = name.replace(/^all (?=field|omit)/, "").replace(/^all /, "hidden ");
  return reasons[name] ?? reasons[ofItem] ?? reasons[ofOneLine];
}
