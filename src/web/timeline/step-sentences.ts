/** Says in a sentence what a line of a trace means. */

import { endingText } from "../../client/vms/vm-words.ts";
import type { TracedEntries, TraceLine } from "../../trace/event.ts";
import type { KillReason } from "../../trace/lines/traced-cause.ts";
import { kindOf, shortName } from "../../base/workload-name.ts";
import type { Sentence } from "../page-data.ts";
import { bold, say, seconds } from "../sentence.ts";

type NameOf = (node: string) => string;

const killReasons: Readonly<Record<KillReason, string>> = {
  requested: "that was requested",
  "lease-ended": "the lease of its worker has ended",
  "start-failed": "its start has failed",
  unhealthy: "it is unhealthy",
  "time-limit": "its time limit has passed",
  "fence-test": "a validation tests the fence with it",
  "move-over": "its live migration is over",
  "reported-ended": "it was reported as ended",
  "not-owner": "it belongs to another worker",
  survivor: "it is not pinned to this worker",
  frozen: "it is frozen, and cannot continue",
};

/** Returns null for a line that is not about a workload or a lease. */
export function workloadSentence(line: TraceLine, nameOf: NameOf): Sentence | null {
  const node = nameOf(line.node);
  if (line.event === "ExpireLease")
    return say`${node} has not heard ${bold(nameOf(line.worker))} for ${seconds(line.silentMs)}`;
  if (line.event === "LoseLease") return say`${bold(node)} has lost its lease`;
  if (line.event === "Restart") return say`${bold(node)} ${line.incarnation > 1 ? "is back" : "starts"}`;
  if (!("vm" in line)) return null;
  const vm = bold(shortName(line.vm));
  if (line.event === "VmEnded")
    return line.how === "lease-expired"
      ? say`${vm} had ended on ${node} with its lease`
      : say`${vm} has ended on ${node}: ${endingText(line.how) ?? line.how}`;
  if (line.event === "KillVm") return say`${node} ends the process of ${vm}: ${killReasons[line.reason]}`;
  if (line.event === "AskDriver") return say`${node} sends the request ${line.request} to the driver of ${vm}`;
  if (line.event === "DriverDone") return say`the driver of ${vm} on ${node} has carried out ${line.request}`;
  if (line.event === "ObserveGuest") return say`QEMU on ${node} says that ${vm} has the state ${line.status}`;
  if (line.event === "FindOverdueVm")
    return say`${node} finds ${vm} alive ${seconds(line.overdueMs)} after its deadline`;
  if (line.event === "ReportVm") return say`${node} submits that ${vm} is ${line.observed}`;
  if (line.event === "SyncCopy") return say`${nameOf(line.to)} has a copy of the disk of ${vm} that is in sync`;
  const sentences: Readonly<Record<typeof line.event, Sentence>> = {
    LaunchVm: say`${node} starts the process of ${vm}`,
    VmReady: say`The ${kindOf(line.vm) === "vm" ? "guest" : "program"} of ${vm} is up`,
    AdoptVm: say`${node} finds ${vm} still running`,
    FreeVm: say`${vm} is pinned to ${node}, and runs on without a lease`,
    EndSurvivor: say`${node} still runs ${vm}, although its machine was said to be off`,
    FreezeVm: say`${vm} is frozen on ${node}`,
    ThawVm: say`${node} has its lease again, and thaws ${vm}`,
    PauseVm: say`${node} has paused ${vm}`,
    StopVm: say`${node} stops ${vm}`,
    TimeOutTask: say`${vm} has exceeded its time limit on ${node}`,
    AwaitVm: say`${node} waits for the memory of ${vm}`,
    SuspendVm: say`${node} pauses ${vm} and has sent its memory`,
    ReceiveVm: say`${node} has all memory of ${vm}`,
    AskHandOver: say`${node} asks to own ${vm}`,
    ContinueVm: say`${vm} continues on ${node}`,
    LapseReservation: say`${node} takes back the start of ${vm}, which was not confirmed in time`,
    MakeDisk: say`${node} creates the disk of ${vm}`,
    ReceiveDisk: say`${node} has all of the disk of ${vm}`,
    OpenDisk: say`${node} gives ${vm} its disk`,
    DestroyData: say`${node} overwrites or frees data in a file of ${vm}`,
    DestroyFile: say`${node} changes or deletes a file of ${vm}`,
    ObserveLink: say`${node} reads from QEMU which files ${vm} writes`,
    ObserveFirewall: say`${node} reads the firewall rules of ${vm} back`,
    UnlinkCopy: say`${node} lets ${vm} write without its replica`,
    ReplaceDisk: say`${node} replaces the disk of ${vm}`,
    DeleteDisk: say`${node} deletes its copy of the disk of ${vm}`,
    MakeImage: say`${node} creates the disk of ${vm} in Ceph`,
    FenceWriters: say`${node} asks Ceph to block the former writers of ${vm}`,
    WritersFenced: say`Ceph has blocked the former writers of ${vm} for ${node}`,
    OpenImage: say`${node} opens the disk of ${vm} in Ceph`,
    AdmitWriter: say`${node} lets a process write the disk of ${vm} in Ceph`,
    WriterEnded: say`A process that could write the disk of ${vm} has ended on ${node}`,
    DeleteImage: say`${node} deletes the disk of ${vm} in Ceph`,
  };
  return sentences[line.event] ?? say`${node}: ${line.event} of ${vm}`;
}

export function lineSentence(line: TraceLine, nameOf: NameOf): Sentence {
  const rest = replicationText(line, nameOf) ?? otherText(line, nameOf);
  if (line.event === "AdvanceCommitIndex") return say`${bold("Decided")}: a majority has entry ${line.commitIndex}`;
  return workloadSentence(line, nameOf) ?? say`${bold(nameOf(line.node))} ${rest}`;
}

function replicationText(line: TraceLine, nameOf: NameOf): string | null {
  switch (line.event) {
    case "ClientRequest":
      return `proposes ${numbered(line.lastLogIndex, line.entries)}: ${contentOf(line.entries, nameOf)}`;
    case "AppendEntries": {
      if (line.entries.length === 0) return `tells ${nameOf(line.to)} what is decided up to ${line.leaderCommit}`;
      const entries = numbered(line.prevLogIndex + countOf(line.entries), line.entries);
      return `sends ${nameOf(line.to)} ${entries}: ${contentOf(line.entries, nameOf)}`;
    }
    case "HandleAppendEntriesRequest":
      if (!line.success) return `refuses what ${nameOf(line.from)} has sent`;
      return line.entries.length === 0 ? "takes note" : `stores ${numbered(line.matchIndex, line.entries)}`;
    case "HandleAppendEntriesResponse":
      return `learns that ${nameOf(line.from)} ${line.success ? `has all up to ${line.matchIndex}` : "lacks entries"}`;
    case "Persist":
      return "has written it to its disk";
    case "Apply":
      return `applies the entries up to ${line.index}`;
    default:
      return null;
  }
}

function otherText(line: TraceLine, nameOf: NameOf): string {
  switch (line.event) {
    case "BecomePreCandidate":
      return "asks whether it could be elected";
    case "Timeout":
      return `asks for votes in term ${line.term}`;
    case "HandlePreVoteRequest":
      return `${line.granted ? "would" : "would not"} vote for ${nameOf(line.from)}`;
    case "HandleRequestVoteRequest":
      return `${line.granted ? "votes" : "does not vote"} for ${nameOf(line.from)}`;
    case "HandlePreVoteResponse":
    case "HandleRequestVoteResponse":
      return `gets ${line.granted ? "yes" : "no"} from ${nameOf(line.from)}`;
    case "BecomeLeader":
      return `leads, elected for term ${line.term}`;
    case "StepDown":
      return `steps down: ${line.reason}`;
    case "ReadIndex":
      return "asks whether it still leads, for a read";
    case "AcknowledgeRound":
      return `confirms that ${nameOf(line.from)} leads`;
    case "AskReadIndex":
      return `asks ${nameOf(line.to)} what is decided, for a read`;
    case "ServeRead":
    case "ServeLeaseRead":
    case "ServeForwardedRead":
      return "answers a read";
    case "AskLease":
      return "asks for a lease";
    case "HoldLease":
      return "holds its lease";
    default:
      return `takes the step ${line.event}`;
  }
}

const countOf = (entries: readonly TracedEntries[]): number => entries.reduce((sum, { count }) => sum + count, 0);

function numbered(last: number, entries: readonly TracedEntries[]): string {
  const count = countOf(entries);
  return count === 1 ? `entry ${last}` : `entries ${last - count + 1} ${count === 2 ? "and" : "to"} ${last}`;
}

function contentOf(entries: readonly TracedEntries[], nameOf: NameOf): string {
  const kinds = { command: "other changes", noop: "its term begins", configuration: "the members change" };
  const texts = entries.slice(0, 3).map((entry) => {
    if (entry.kind !== "vm") return kinds[entry.kind];
    const { op, vm, node, observed } = entry.command;
    if (op === "lease-expire") return `the lease of ${nameOf(node)} ends`;
    if (op === "vm-report") return `${shortName(vm)} is ${observed}`;
    return op === "vm-reassign" ? `${shortName(vm)} moves` : `${op} of ${shortName(vm) || nameOf(node)}`;
  });
  return [...new Set(texts), ...(entries.length > 3 ? ["…"] : [])].join(", ");
}
