/**
 * Gathers the traces of a period from a running cluster: those of its members, and what they keep of former members and
 * of members that do not answer. It says where the traces begin and end, and which lines are missing.
 */

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { UserError } from "../../base/errors.ts";
import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { type Copies, type StoredCheckpoint, traceCopies } from "../../trace/archive/stored-file.ts";
import type { StoredFileSurvey } from "../../trace/archive/stored-file-survey.ts";
import { checkpointsBefore, clockAfter, gapsOf } from "../../trace/archive/period-bounds.ts";
import { checkpointOf, type CheckpointPositions } from "../../trace/checkpoint-files.ts";
import { type TraceGap, writeTracePeriod } from "../../trace/transfer/trace-period.ts";
import type { MemberCopy } from "../../checker/verify/follow/trace-source.ts";
import { ClusterCopies } from "./cluster-copies.ts";
import { surveyThrough } from "./stored-file-calls.ts";
import { copyMembers } from "./member-traces.ts";
import { PeriodFiles } from "./period-files.ts";

export interface PeriodOptions {
  /** Connects to a daemon of the cluster. */
  readonly connect: () => DaemonSession;
  readonly timeoutMs: number | undefined;
  /** The period in wall-clock time. Undefined or 0: open. The traces may begin days earlier and end days later. */
  readonly fromMs?: number | undefined;
  readonly toMs?: number | undefined;
  /** For a reader that cannot use a checkpoint. The traces begin with the same files; the lines before are gaps. */
  readonly withoutCheckpoint?: boolean;
  /** Readers of the directory get the lines after `lastClock`, too. */
  readonly withLastLines?: boolean;
}

export interface PeriodCheckpoint {
  /** The content of its file. */
  readonly text: string;
  readonly hash: string;
  /** All lines that it covers were written before this time. */
  readonly timeMs: number;
}

export interface PeriodTraces {
  /** One directory. It has the file of the period, which `openRun` and `verify` follow. */
  readonly paths: readonly string[];
  /** Undefined: the traces begin with their first lines. */
  readonly checkpoint: PeriodCheckpoint | undefined;
  /** The lines after this clock are after the period, or may depend on lines that were not copied. May be infinite. */
  readonly lastClock: number;
  readonly gaps: readonly TraceGap[];
  /** The present members, and all other nodes with lines or gaps. `name` is empty if it is not known. */
  readonly nodes: readonly { readonly node: string; readonly name: string; readonly isMember: boolean }[];
  /** Sentences for the user about members that could not be read. */
  readonly warnings: readonly string[];
}

interface Bounds {
  readonly checkpoint?: (PeriodCheckpoint & { readonly places: CheckpointPositions }) | undefined;
  readonly endClock: number;
}

const whyUnfinished = {
  silent: "the node does not answer",
  damaged: "its last file is damaged",
  former: "the node has left the cluster, and may have written more lines than were copied",
  lost: "the check had counted the trace of the node as lost before the period",
};
const beforePeriod = "they are before the period, and there is no checkpoint in their place";
/** The time limit of a session may end this much earlier than that of the whole work. */
const timerErrorMs = 50;

/** Calls `use` with the traces, which are removed afterwards. It blocks the thread for one file at a time. */
export async function withPeriodTraces<T>(
  options: PeriodOptions,
  use: (traces: PeriodTraces) => T | Promise<T>,
): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), "blixard-traces-"));
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  // A command whose reader has ended, as in `| head`, exits at once.
  process.once("exit", remove);
  try {
    return await use(await withinLimit(options.timeoutMs, (signal) => gather(options, directory, signal)));
  } finally {
    process.off("exit", remove);
    remove();
  }
}

/** Throws `TIMEOUT` at the time limit. All members seem silent then, which must not be reported as gaps. */
async function withinLimit<T>(timeoutMs: number | undefined, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  if (timeoutMs === undefined) return work(new AbortController().signal);
  const endMs = performance.now() + timeoutMs;
  const signal = AbortSignal.timeout(Math.ceil(timeoutMs));
  try {
    const result = await work(signal);
    if (performance.now() < endMs - timerErrorMs) return result;
  } catch (error) {
    if (!signal.aborted || error !== signal.reason) throw error;
  }
  const next = "Give more time with --timeout.";
  throw new UserError("TIMEOUT", "the traces of the cluster were not copied within the time limit", { next });
}

async function gather(options: PeriodOptions, directory: string, signal: AbortSignal): Promise<PeriodTraces> {
  const session = options.connect();
  let copies: ClusterCopies | undefined;
  try {
    const survey = surveyThrough(session, signal);
    const bounds = await boundsOf(options, session, survey);
    const positions = bounds.checkpoint?.places;
    const afterSeq = (node: string): number => positionOf(node, positions).seq;
    copies = await ClusterCopies.open({ connect: options.connect, directory: join(directory, "copies"), afterSeq });
    const { members, lastClock } = await copyMembers(copies, bounds.endClock, signal);
    const run = join(directory, "traces");
    mkdirSync(run);
    const files = new PeriodFiles(run, afterSeq, bounds.endClock);
    for (const [node, copy] of copies.copies)
      if (!isLost(node, positions)) await files.takeCopy(node, copy.directory, signal);
    const warnings = await fetchStored(files, members, survey, positions);
    const { nodes, gaps } = finish(files, members, bounds, options);
    const found = options.withoutCheckpoint === true ? undefined : bounds.checkpoint;
    const checkpoint = found && { text: found.text, hash: found.hash, timeMs: found.timeMs };
    const end = options.withLastLines === true ? undefined : lastClock;
    writeTracePeriod(run, { checkpoint: checkpoint?.text, lastClock: end, gaps });
    return { paths: [run], checkpoint, lastClock, gaps, nodes, warnings };
  } finally {
    copies?.close();
    session.close();
  }
}

async function boundsOf(
  { fromMs, toMs }: PeriodOptions,
  session: DaemonSession,
  survey: StoredFileSurvey,
): Promise<Bounds> {
  if (!fromMs && !toMs) return { endClock: Infinity };
  const status = await session.read((daemon, call) => daemon.cluster.nodeStatus({}, call));
  const members = [...new Set([status.nodeId, ...(status.groups[0]?.members ?? []).map(({ id }) => id)])];
  const offers = await survey.list(members, []);
  const answering = members.filter((node) => !offers.silent.has(node));
  const endClock = toMs && answering.length > 0 ? clockAfter(offers, toMs, answering) : Infinity;
  for (const copies of checkpointsBefore(offers, fromMs ?? 0)) {
    const checkpoint = await fetchCheckpoint(copies, survey);
    if (checkpoint !== undefined) return { checkpoint, endClock };
  }
  return { endClock };
}

/** Returns undefined if no member has an undamaged copy. */
function fetchCheckpoint(copies: Copies<StoredCheckpoint>, survey: StoredFileSurvey): Promise<Bounds["checkpoint"]> {
  const [{ hash, timeMs }] = copies;
  return survey.fetch(copies, async (copy) => {
    const pieces: Buffer[] = [];
    for await (const { data } of survey.read(copy)) pieces.push(gunzipSync(data));
    const text = Buffer.concat(pieces).toString();
    const positions = checkpointOf(text);
    return positions?.hash === hash ? { text, hash, timeMs, places: positions } : undefined;
  });
}

/** Adds the files that the nodes themselves have not sent. Returns the warnings. */
async function fetchStored(
  files: PeriodFiles,
  members: readonly MemberCopy[],
  survey: StoredFileSurvey,
  positions: CheckpointPositions | undefined,
): Promise<readonly string[]> {
  const answering = members.filter(({ state }) => state === "complete").map(({ node }) => node);
  const offers = await survey.list(answering, answering);
  for (const copies of traceCopies(offers.traces)) {
    const [{ node }] = copies;
    if (!isLost(node, positions)) await files.fetch(copies, survey, answering.includes(node));
  }
  return members.flatMap(({ node, name, state, reason }) => {
    if (state === "silent") return `the last lines of ${name} are missing, because it does not answer: ${reason}`;
    const why = offers.silent.get(node);
    return why === undefined ? [] : `the copies that ${name} keeps of other traces cannot be read: ${why}`;
  });
}

function finish(
  files: PeriodFiles,
  members: readonly MemberCopy[],
  { checkpoint, endClock }: Bounds,
  { withoutCheckpoint = false }: PeriodOptions,
): Pick<PeriodTraces, "nodes" | "gaps"> {
  const positions = checkpoint?.places;
  const present = new Map(members.map((member) => [member.node, member]));
  const names = new Map([...(positions?.nodes ?? []), ...members].map(({ node, name }) => [node, name]));
  // A new member receives old entries, which name nodes that had left before the checkpoint.
  const joined = [...files.named].filter((node) => positionOf(node, positions).seq === 0 && !isLost(node, positions));
  const ids = new Set([...(positions?.members ?? []), ...joined, ...files.names.keys()]);
  // The first files may name nodes that had left before the checkpoint, which only the checkpoint explains.
  if (withoutCheckpoint) for (const node of [...names.keys(), ...(positions?.lost ?? [])]) ids.add(node);
  if (endClock === Infinity) for (const node of present.keys()) ids.add(node);
  const gaps = [...ids].flatMap((node) => {
    const state = isLost(node, positions) ? "lost" : (present.get(node)?.state ?? "former");
    const damage = files.withDamagedEnd.has(node) ? whyUnfinished.damaged : undefined;
    const why = state === "complete" || state === "partial" ? damage : whyUnfinished[state];
    const extent = { node, before: positionOf(node, positions), ...files.finish(node), whyUnfinished: why };
    const toSeq = Math.min(extent.before.seq, (extent.files[0]?.firstSeq ?? Infinity) - 1);
    const missing = gapsOf(extent, endClock);
    return withoutCheckpoint && toSeq > 0 ? withLinesBefore(missing, node, toSeq) : missing;
  });
  const nodes = [...new Set([...present.keys(), ...ids])].map((node) => ({
    node,
    name: names.get(node) ?? files.names.get(node) ?? "",
    isMember: present.has(node),
  }));
  return { nodes, gaps };
}

/** Adds the gap of the lines up to `toSeq`. A reader passes only one gap between two files. */
function withLinesBefore(gaps: readonly TraceGap[], node: string, toSeq: number): readonly TraceGap[] {
  const [first, ...others] = gaps;
  if (first?.fromSeq !== toSeq + 1 || first.toSeq === null)
    return [{ node, fromSeq: 1, toSeq, reason: beforePeriod }, ...gaps];
  const reason = `up to line ${toSeq}, ${beforePeriod}; of the others, ${first.reason}`;
  return [{ ...first, fromSeq: 1, reason }, ...others];
}

function positionOf(
  id: string,
  positions: CheckpointPositions | undefined,
): { readonly seq: number; readonly clock: number } {
  return positions?.nodes.find(({ node }) => node === id) ?? { seq: 0, clock: 0 };
}

/** Whether the checkpoint treats the node as lost. The node's later lines would not fit the checkpoint's state. */
function isLost(node: string, positions: CheckpointPositions | undefined): boolean {
  return positions?.lost.includes(node) === true;
}
