/** Communication of the daemon with its peers: handlers for their messages and requests, and requests to them. */

import { randomUUID } from "node:crypto";
import { type ErrorCode, UserError } from "../base/errors.ts";
import type { Command } from "../core/state-machine/model/commands.ts";
import type { GuestMachine } from "../core/state-machine/model/vms/qemu-record.ts";
import { StateLoader } from "../core/state-machine/state/state.ts";
import type { GroupId, NodeId, RaftMessage } from "../core/raft/message.ts";
import type { Storage } from "../log-store/storage.ts";
import { fallBack, reportedElsewhere } from "../base/os/expected-errors.ts";
import type { TraceWriter } from "../trace/writing/writer-contract.ts";
import type { PeerHandlers, PeerTransport, SnapshotPage } from "../transport/peers/transport.ts";
import type { KeyQuestion } from "./membership/certificates.ts";
import type { RollbackCheck, RollbackQuestion } from "./membership/rollback-check.ts";
import type { LevelTask } from "../core/loops/level-raise.ts";
import type { Log } from "./host/log.ts";
import type { Loop } from "../core/loops/loop.ts";
import type { Attempt } from "../core/loops/attempts.ts";
import type { Question } from "./requests/requests.ts";
import { SnapshotSender } from "./host/snapshot-sender.ts";
import { groupName } from "../core/state-machine/model/kv/shard-layout.ts";
import type { ShardQuestion, Shards } from "./shards/shards.ts";
import type { ScrubProgress } from "../drivers/disks/copies/scrub-progress.ts";
import { cephVolumeShapes, writerShapes } from "../core/state-machine/model/disks/ceph-volume-record.ts";
import type { DiskFault } from "../core/state-machine/model/disks/volume-record.ts";
import type { OwnFile } from "../core/state-machine/model/disks/destruction.ts";
import type { MemberReports, ReportAnswer, ReportQuestion } from "./membership/member-reports.ts";
import type { FirewallHere } from "./worker/networks/firewall-status.ts";
import type { Stamp } from "../core/state-machine/model/disks/stamp-record.ts";
import type { LeaseLoss } from "../core/worker/vms/freezer-state.ts";

/** Data about a VM that only its worker has. */
export interface VmHere {
  /** Process id; 0: the VM does not run. */
  readonly pid: number;
  /** Work in progress before the VM starts, for display; empty: none. */
  readonly doing: string;
  /** The worker has data that the VM has written. Absent: not known. */
  readonly hasData?: boolean;
  /** What the worker has just found in the file of a VM that has other copies. */
  readonly ownFile?: OwnFile;
  /** The stamp of that file. Release 0.6.0 does not say. */
  readonly ownStamp?: Stamp;
  /** The uuid of another VM, if the files that this worker has of the VM have its stamp. */
  readonly stampedFor?: string;
  /** That check has not ended in time. */
  readonly isChecking?: true;
  /** Why its disks have not moved to its pool. */
  readonly storageFailure?: string;
  /** Why its start waits for Ceph. */
  readonly poolWait?: string;
  /** The process runs, and the guest has reported that it is up. Absent: not known. */
  readonly isUp?: boolean;
  /** The worker has neither a process of the VM nor a lease, so the state may still say that the VM runs. */
  readonly isGone?: boolean;
  /** The daemon has restarted, and does not know yet whether the VM has a process. */
  readonly isAdopting?: boolean;
  /** Why the guest is paused although it should run. Absent: it is not. */
  readonly blocked?: string;
  readonly isFrozen?: true | undefined;
  /** What happens to its process at the end of the lease. Absent: it has none, or no deadline. */
  readonly leaseLoss?: LeaseLoss;
  /** Set if the cause of `blocked` will probably not clear by itself. */
  readonly diskFault?: DiskFault;
  /** Set if disk requests of the guest have hung for a minute; for people. */
  readonly diskStall?: string;
  /** Why the guest gets its changed disks only at its next start. */
  readonly diskWaitsFor?: string;
  /** See `VmHandle`. */
  readonly lateBoot?: string;
  /** See `VmHandle`. */
  readonly reachedNodes?: string;
  /** See `VmHandle`. */
  readonly wrongClock?: string;
  /** Why the worker cannot confirm a change of the access. */
  readonly accessProblem?: string;
  /** Why the guest reaches no other machine through QEMU's user network or a bridge. Absent: nothing is known. */
  readonly isolated?: string;
  /** The same reason, or a missing VLAN. Absent if the operator has asked for the isolation. */
  readonly cutOff?: string;
  /** The settings of its bridges that cut the running guest off. Absent: none is known. */
  readonly bridgeWarnings?: readonly string[];
  /** Absent if the guest does not run, or has no firewall rules. */
  readonly firewall?: FirewallHere;
  /** Why its firewall rules could not be set. */
  readonly firewallProblem?: string;
  /** The commands that its QEMU keeps refusing. Absent: there is none. */
  readonly qemuWarnings?: readonly string[];
  /** Why the running VM has the rights of the daemon. Absent: it is confined, or nothing is known. */
  readonly unconfined?: string;
  /** The machine that QEMU runs for the guest. Absent: it runs none, or has not answered yet. */
  readonly guest?: GuestMachine;
  /** Absent if the VM has no replica. */
  readonly scrub?: ScrubProgress;
}

export interface PeerParts {
  readonly loop: Loop;
  readonly trace: TraceWriter;
  readonly storage: Storage;
  readonly log: Log;
  readonly shards: Shards;
  /** Returns what this node knows about a VM. */
  readonly vmHere: (uuid: string) => Promise<VmHere>;
  /** Returns false for a message that must not be processed yet. The sender repeats it. */
  readonly mayReceive: (message: RaftMessage) => boolean;
  /** Carries out a task from the leader for a change of the level. */
  readonly carryOut: (task: LevelTask) => Promise<void>;
  /** Answers a question about keys. */
  readonly answerKeys: (from: NodeId, question: KeyQuestion) => Promise<unknown>;
  readonly rollbackCheck: Pick<RollbackCheck, "noteConnected" | "answer">;
  readonly reports: Pick<MemberReports, "answer">;
}

/**
 * Request between daemons. Like Raft messages it has the sender's logical clock, so that traces can be merged in causal
 * order.
 */
type Asked = { readonly clock: number } & (
  | { readonly question: Question }
  | { readonly vmHere: string }
  | { readonly reportQuestion: ReportQuestion }
  | { readonly levelTask: LevelTask }
  | { readonly keyQuestion: KeyQuestion }
  | { readonly shardQuestion: ShardQuestion }
  | { readonly rollbackQuestion: RollbackQuestion }
);

function encode(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

function decode<T>(body: Uint8Array): T {
  return JSON.parse(Buffer.from(body).toString()) as T;
}

/** Creates the handlers for messages and requests from peers. */
export function peerHandlers(parts: PeerParts): PeerHandlers {
  const { loop, trace, storage, log } = parts;
  const snapshots = new SnapshotSender(
    { storage, writeRowsNow: (group) => loop.writeRowsNow(group) },
    () => trace.clock,
  );
  return {
    message(message, clock) {
      trace.observe(clock);
      if (parts.mayReceive(message)) loop.handle(message.group, { kind: "receive", message });
    },
    async forward(group, body, peer, timeoutMs) {
      const asked = decode<Asked>(body);
      trace.observe(asked.clock);
      if ("reportQuestion" in asked) return encode(parts.reports.answer(peer, asked.reportQuestion));
      if ("vmHere" in asked) return encode({ ...(await parts.vmHere(asked.vmHere)), clock: trace.clock });
      if ("rollbackQuestion" in asked)
        return encode({ answer: parts.rollbackCheck.answer(peer, group, asked.rollbackQuestion) });
      if ("levelTask" in asked) {
        await parts.carryOut(asked.levelTask);
        return encode({ clock: trace.clock });
      }
      if ("keyQuestion" in asked) {
        const answer = await parts.answerKeys(peer, asked.keyQuestion);
        trace.flush();
        return encode({ clock: trace.clock, answer });
      }
      if ("shardQuestion" in asked) {
        const answer = await parts.shards.answer(group, asked.shardQuestion, timeoutMs);
        trace.flush();
        return encode({ clock: trace.clock, answer });
      }
      checkReporter(asked.question, peer);
      const requests = parts.shards.groups.get(group)?.requests;
      if (requests === undefined)
        throw new UserError("UNREACHABLE", "the node does not have this group", { group: groupName(group) });
      const attempt = await requests.attemptHere(asked.question, timeoutMs);
      // The client of the forwarding node gets its reply when that node has applied the entry, too. So the core sends
      // it the commit index at once.
      loop.handle(group, { kind: "awaited", peer });
      trace.flush();
      return encode({ clock: trace.clock, attempt });
    },
    snapshot: (group, atLeastIndex, resume) => snapshots.send(group, atLeastIndex, resume),
    peerChanged(peer, connected) {
      log.info(connected ? "peer connected" : "peer disconnected", { peer });
      if (connected) parts.rollbackCheck.noteConnected(peer);
      else for (const group of loop.groupMembers.keys()) loop.handle(group, { kind: "disconnected", peer });
    },
    peerGone(peer) {
      for (const group of loop.groupMembers.keys()) loop.handle(group, { kind: "gone", peer });
    },
  };
}

/** Throws if a node sends a worker's report or lease request in the name of another node. */
function checkReporter(question: Question, from: NodeId): void {
  const about = question.kind === "submit" ? question.envelope.command : question;
  if (!ownCommands.has(about.kind) || !("node" in about) || about.node === from) return;
  throw new UserError("CONFLICT", `node ${from} sends ${about.kind} in the name of node ${about.node}`);
}

const ownCommands: ReadonlySet<string> = new Set<Command["kind"] | Question["kind"]>([
  "renew-lease",
  "lease-acquire",
  "vm-report",
  "vm-hand-over",
  "health-report",
  "steady-report",
  "stop-report",
  "access-report",
  "node-addresses",
  "data-report",
  "boot-report",
  "address-report",
  "survivor-report",
  "freeze-report",
  "volume-made",
  "volume-copied",
  "volume-found",
  "volume-dropped",
  "volume-place",
  "volume-in-sync",
  "volume-exclude",
  "volume-swap",
  "volume-withdraw",
  "volume-replace",
  "volume-damage",
  "volume-stamp",
  "volume-layout",
  ...[...cephVolumeShapes, ...writerShapes].map(([kind]) => kind),
  "former-disks",
  "former-joined",
  "image-hold",
  "return-give-up",
  "worker-shutdown",
  "trace-use",
  "worker-report",
  "shard-found",
]);

/**
 * After these errors the other node has certainly not executed the request. After any other error, for example a full
 * disk or a crash, the request may be in its log.
 */
const withoutEffect: ReadonlySet<ErrorCode> = new Set(["UNREACHABLE", "OVERLOADED"]);

/**
 * Sends a request to the leader. Network errors and errors of that node are returned as refused attempts, with a code
 * that says whether the request may have been executed.
 */
export async function askPeer(
  transport: PeerTransport,
  trace: TraceWriter,
  leader: NodeId,
  group: GroupId,
  question: Question,
  timeoutMs: number,
): Promise<Attempt> {
  try {
    trace.flush();
    const body = await transport.forward(leader, group, encode({ clock: trace.clock, question }), Math.ceil(timeoutMs));
    const answer = decode<{ clock: number; attempt: Attempt }>(body);
    trace.observe(answer.clock);
    return answer.attempt;
  } catch (error) {
    const claimed = error instanceof UserError ? error.code : "OUTCOME_UNKNOWN";
    if (claimed === "TIMEOUT") return { kind: "late" };
    const code = withoutEffect.has(claimed) ? claimed : "OUTCOME_UNKNOWN";
    return {
      kind: "refused",
      refusal: { code, message: error instanceof Error ? error.message : String(error), leader },
    };
  }
}

/** Asks a member about a shard. Errors of the network and of that member name the shard. */
export async function askAboutShard(
  transport: PeerTransport,
  trace: TraceWriter,
  member: NodeId,
  group: GroupId,
  shardQuestion: ShardQuestion,
  timeoutMs: number,
): Promise<unknown> {
  trace.flush();
  const asked = encode({ clock: trace.clock, shardQuestion });
  const body = await transport
    .forward(member, group, asked, Math.max(1, Math.ceil(timeoutMs)))
    .catch((error: unknown) => {
      if (!(error instanceof UserError)) throw error;
      const code = error.code === "FAILED" || error.code.startsWith("DISK") ? "OUTCOME_UNKNOWN" : error.code;
      throw new UserError(code, error.message, { ...error.place, group: groupName(group) });
    });
  const { clock, answer } = decode<{ clock: number; answer: unknown }>(body);
  trace.observe(clock);
  return answer;
}

/** Longer than the timeout of a peer connection, so that a worker that answers pings does not count as silent. */
const vmHereMs = 3_000;

/** Asks the worker of a VM for data about it. Returns empty data if it does not answer in time. */
export async function askVmHere(
  transport: PeerTransport,
  trace: TraceWriter,
  owner: NodeId,
  uuid: string,
  mostMs = Infinity,
): Promise<VmHere> {
  try {
    const question = encode({ clock: trace.clock, vmHere: uuid });
    const body = await transport.forward(owner, "meta", question, Math.min(vmHereMs, mostMs));
    const { clock: _, ...here } = decode<VmHere & { clock: number }>(body);
    return here;
  } catch {
    // The owner does not answer in time, so the VM is shown without these details.
    return { pid: 0, doing: "" };
  }
}

/** See `ReportParts.ask`. A daemon without reports takes this for a question about a VM that it does not have. */
export async function askAboutReports(
  transport: PeerTransport,
  trace: TraceWriter,
  leader: NodeId,
  reportQuestion: ReportQuestion,
  timeoutMs: number,
): Promise<ReportAnswer> {
  const asked = encode({ clock: trace.clock, reportQuestion, vmHere: randomUUID() });
  const body = await transport.forward(leader, "meta", asked, Math.ceil(timeoutMs)).catch(fallBack(null, "UserError"));
  return body === null ? {} : decode<ReportAnswer>(body);
}

/** Resolves when a peer has answered. The question is about no VM, and daemons of all releases answer it at once. */
export function pingPeer(transport: PeerTransport, trace: TraceWriter, peer: NodeId): Promise<unknown> {
  return transport.forward(peer, "meta", encode({ clock: trace.clock, vmHere: randomUUID() }), 2_000);
}

/**
 * Gives a member its task in a change of the level. Rejects if the member does not confirm it. The member's program
 * must support such tasks.
 */
export async function askLevelTask(
  transport: PeerTransport,
  trace: TraceWriter,
  member: NodeId,
  levelTask: LevelTask,
  timeoutMs: number,
): Promise<void> {
  trace.flush();
  const body = await transport.forward(member, "meta", encode({ clock: trace.clock, levelTask }), Math.ceil(timeoutMs));
  trace.observe(decode<{ clock: number }>(body).clock);
}

/**
 * Fetches a snapshot of a group, stages its rows on disk, and passes it to the core. `fence` is called to keep programs
 * that do not support its level from the data.
 */
export async function fetchSnapshot(
  transport: PeerTransport,
  storage: Storage,
  loop: Loop,
  trace: TraceWriter,
  log: Log,
  group: GroupId,
  from: NodeId,
  atLeastIndex: number,
  fence: (level: number) => Promise<void>,
): Promise<void> {
  const token = randomUUID();
  let loader = new StateLoader();
  let count = 0;
  let staged = Promise.resolve();
  try {
    let applied: SnapshotPage["applied"] = null;
    let first = true;
    for await (const page of transport.pullSnapshot(from, group, atLeastIndex)) {
      // A page with `applied` begins a snapshot, or a new one after the first was lost.
      if (page.applied !== null) {
        applied = page.applied;
        first = true;
        loader = new StateLoader();
        count = 0;
      }
      trace.observe(page.clock ?? 0);
      const packed = page.packed === undefined ? null : storage.openPacked(group, page.packed, page.checksum);
      // The previous page is written to disk while this one is received and loaded.
      await staged;
      staged = storage.stageSnapshot(group, token, packed ?? page.rows, first);
      staged.catch(reportedElsewhere);
      if (packed === null) loader.add(page.rows);
      else loader.addPacked(packed);
      count += (packed ?? page.rows).length;
      first = false;
      if (page.last) break;
    }
    await staged;
    if (applied === null) throw new UserError("UNREACHABLE", "the snapshot came without its index", { group });
    await fence(loader.level);
    log.info("snapshot fetched", { group: groupName(group), from, index: applied.index, rows: count });
    const { index, term, configuration, configurationIndex } = applied;
    loop.install(group, {
      snapshot: { index, term, configuration, configurationIndex },
      state: () => loader.finish(),
      token,
    });
  } catch (error) {
    log.warn("the snapshot could not be fetched; the leader will offer it again", {
      group: groupName(group),
      from,
      error: String(error),
    });
    loop.handle(group, { kind: "snapshot-failed" });
  }
}
