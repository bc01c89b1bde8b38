/** Runs `verify --follow`, and `verify` with a running cluster: state, verdict and exit status. */

import { once as nextEvent } from "node:events";
import { join } from "node:path";
import { CheckMetrics } from "../work/traces/check-metrics.ts";
import { formatDuration } from "../../client/values/duration.ts";
import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { detailOf } from "../../client/session/user-error.ts";
import { notify, writeLine } from "../terminal/output.ts";
import { UserError, exitStatus } from "../../base/errors.ts";
import { errorOf, somethingChecked } from "../../checker/verify/check.ts";
import { type Checkpoint, latestCheckpoint, writeCheckpoint } from "../../checker/verify/checkpoints/checkpoint.ts";
import { Continuation } from "../../checker/verify/checkpoints/continuation.ts";
import { refuseUnknownInvariants } from "../../checker/verify/required-invariants.ts";
import { type Followed, type FollowState, followTraces } from "../../checker/verify/follow/follow.ts";
import type { SkippingCheckpoint } from "../../checker/verify/follow/skipped-lines.ts";
import { verdictJson } from "../../checker/verify/report/report.ts";
import { referenceTo, type RejectedVerdict, type Verdict } from "../../checker/verify/verdict.ts";
import { ClusterCopies } from "./cluster-copies.ts";
import { keepEvidence } from "./cluster-evidence.ts";
import { ClusterTraces, violatingLine } from "./cluster-traces.ts";
import { attachToDaemon, daemonTimes, mostCopiesBytes, shrinkCopies } from "./daemon-check.ts";
import { Interruption } from "./interruption.ts";
import {
  failureOf,
  formatOf,
  type VerificationOptions,
  statesOnPage,
  textOf,
  writePage,
} from "./trace-verification.ts";
import { workShare } from "./work-share.ts";

export type FollowOptions = Pick<
  VerificationOptions,
  | "paths"
  | "specDirectory"
  | "interpret"
  | "group"
  | "bound"
  | "timeout"
  | "format"
  | "json"
  | "html"
  | "checkpoint"
  | "fromStart"
  | "lost"
  | "details"
  | "required"
> & {
  /** Connects to a daemon, which records violations and checkpoints. Without `paths`, it sends the traces. */
  readonly connect?: (() => DaemonSession) | undefined;
  /** Directory for the traces that the daemon sends. */
  readonly copies?: string | undefined;
  /** Check only the lines that exist at the beginning. */
  readonly once?: boolean;
  /** A daemon has started this process; see `daemon-check.ts`. */
  readonly isOfDaemon?: boolean;
  /** Milliseconds between checkpoints. */
  readonly checkpointEvery?: number | undefined;
  /** Address at which the state is served as metrics. */
  readonly metrics?: string | undefined;
};

/**
 * If a line has waited longer than this and two rounds when the check is stopped, there is no verdict on the last
 * lines.
 */
const mostBehindMs = 1000;

/** What a check uses besides its options. */
interface Parts {
  readonly cluster: ClusterTraces | undefined;
  readonly copies: ClusterCopies | undefined;
  readonly continuation: Continuation | undefined;
  readonly metrics: CheckMetrics;
}

/** Prints the state until a violation or until it is stopped, then the verdict. Resolves to the exit status. */
export async function follow(options: FollowOptions): Promise<number> {
  const { connect, checkpoint, fromStart = false } = options;
  refuseUnknownInvariants(options.required ?? [], options.specDirectory);
  if (options.isOfDaemon === true) attachToDaemon();
  const cluster = connect === undefined ? undefined : new ClusterTraces(connect);
  const continuation =
    checkpoint === undefined ? undefined : new Continuation(fromStart ? undefined : latestCheckpoint(checkpoint));
  const metrics = new CheckMetrics();
  let copies: ClusterCopies | undefined;
  let interruption: Interruption | undefined;
  let isEvidence = false;
  try {
    if (options.metrics !== undefined) await metrics.open(options.metrics);
    copies = await openCopies(options, continuation);
    interruption = new Interruption(options.timeout);
    const parts = { cluster, copies, continuation, metrics };
    const followed = await check(options, parts, interruption.signal);
    // Keep the copies after a finding or a gap: the report refers to them, and lost lines may exist nowhere else.
    isEvidence = followed.verdict.kind !== "accepted" || followed.state.gaps.length > 0;
    if (isEvidence && copies !== undefined) notify(`the copies of the traces are kept in ${copies.directory}`);
    return await conclude(followed, options, parts, interruption);
  } finally {
    interruption?.end();
    copies?.close(isEvidence);
    metrics.close();
  }
}

function openCopies(
  options: FollowOptions,
  continuation: Continuation | undefined,
): Promise<ClusterCopies> | undefined {
  const { paths, connect, checkpoint } = options;
  if (paths.length > 0 || connect === undefined) return undefined;
  const directory = options.copies ?? (checkpoint === undefined ? undefined : join(checkpoint, "traces"));
  const afterSeq = (node: string): number => continuation?.readUpTo(node) ?? 0;
  return ClusterCopies.open({
    connect,
    directory,
    afterSeq,
    findsFailed: options.once !== true,
    ...(options.isOfDaemon === true ? { ...daemonTimes, mostBytes: mostCopiesBytes } : {}),
  });
}

async function check(options: FollowOptions, parts: Parts, signal: AbortSignal): Promise<Followed> {
  const { specDirectory, group, bound, html, checkpoint = "", once = false, isOfDaemon = false } = options;
  const { cluster, copies, metrics } = parts;
  let { continuation } = parts;
  const watch = formatOf(options) === "json" && !once ? new StateLines() : new StateNotes(once);
  let recorded: Promise<void> | undefined;
  let written: Checkpoint | undefined;
  const { verdict, state } = await followTraces({
    specDirectory,
    signal,
    once,
    interpret: options.interpret ?? false,
    ...(copies === undefined ? { paths: options.paths } : { paths: [copies.directory], source: copies }),
    onState: (now) => {
      metrics.state = { ...now, state: "following" };
      watch.see(now);
    },
    ...(group === undefined ? {} : { group }),
    ...(bound === undefined ? {} : { bound }),
    ...(options.lost === undefined ? {} : { lost: options.lost }),
    ...(html === undefined ? {} : { states: statesOnPage }),
    ...(continuation === undefined ? {} : { continuation }),
    ...(options.checkpointEvery === undefined ? {} : { checkpointEveryMs: options.checkpointEvery }),
    ...(isOfDaemon ? { workShare: workShare(), passes: await passesAcknowledged(options, parts) } : {}),
    beginAgain: () => (continuation &&= new Continuation(written ?? continuation.from)),
    onCheckpoint: (skipped) => {
      if (continuation?.next === undefined) return;
      if (isOfDaemon && copies !== undefined && written !== undefined) shrinkCopies(copies, written);
      const content: SkippingCheckpoint = { ...continuation.next, ...(skipped.length > 0 && { skipped }) };
      written = writeCheckpoint(checkpoint, content);
      continuation.wrote(written);
      recorded = cluster?.record(written);
    },
  });
  await recorded;
  watch.end();
  if (verdict.kind !== "accepted" || written === undefined) return { verdict, state };
  return { verdict: { ...verdict, checkpoint: referenceTo(written) }, state };
}

/**
 * Returns the test by which continuous verification skips acknowledged violations. The test also saves the evidence,
 * because the member that found the violation may be gone.
 */
async function passesAcknowledged(
  options: FollowOptions,
  parts: Parts,
): Promise<(verdict: RejectedVerdict, state: FollowState) => boolean> {
  const lines = (await parts.cluster?.acknowledged()) ?? [];
  return (verdict, state) => {
    const isAcknowledged = lines.some(({ node, seq }) => node === verdict.event?.node && seq === verdict.event.seq);
    if (isAcknowledged) evidenceOf(verdict, state, options, parts.copies);
    return isAcknowledged;
  };
}

/** Keeps the evidence if this is continuous verification. Returns its directory, or `""`. */
function evidenceOf(
  verdict: RejectedVerdict,
  { without }: FollowState,
  { isOfDaemon, checkpoint: checkpoints }: FollowOptions,
  copies: ClusterCopies | undefined,
): string {
  if (isOfDaemon !== true || checkpoints === undefined || copies === undefined) return "";
  return keepEvidence(verdict, without, { checkpoints, copies: copies.directory });
}

/** Prints the verdict, and reports a violation. Resolves to the exit status. */
async function conclude(
  followed: Followed,
  options: FollowOptions,
  { cluster, copies, metrics }: Parts,
  interruption: Interruption,
): Promise<number> {
  const { group, html, once = false } = options;
  const { state } = followed;
  const format = formatOf(options);
  const paths = copies === undefined ? options.paths : [copies.directory];
  const root = paths.join(" ");
  const warnings = [...followed.verdict.warnings, ...provisionalText(state)];
  const verdict = somethingChecked({ ...followed.verdict, warnings }, root, group);
  const evidence = verdict.kind === "rejected" ? evidenceOf(verdict, state, options, copies) : "";
  const allowedMs = mostBehindMs + 2 * (copies?.roundMs ?? 0);
  const unchecked = uncheckedError(state, interruption, once ? 0 : allowedMs);
  const error = errorOf(verdict) ?? unchecked ?? failureOf(verdict, options);
  // Do not report required invariants as unexercised while there are unchecked lines, which may exercise them.
  const shown = unchecked === undefined ? options : { ...options, required: [] };
  if (format === "json") await writeLine(jsonOf(verdict, state, error, evidence));
  else await writeLine(textOf({ verdict, runs: [{ run: root, verdict }] }, format, shown));
  if (verdict.kind !== "accepted") {
    if (html !== undefined) writePage(html, { paths }, verdict);
    if (verdict.kind === "rejected") await cluster?.report(verdict, state.cluster, options.isOfDaemon === true);
    if (options.metrics !== undefined) await showVerdict(metrics, verdict, state.lines, interruption.signal);
    return exitStatus.verificationFailed;
  }
  if (unchecked !== undefined) {
    notify(unchecked.message);
    return interruption.signal.aborted ? interruption.exit : unchecked.exit;
  }
  const except = state.gaps.length > 0 ? ", except those in the gaps" : "";
  if (!once) notify(`${interruption.reason}: all lines so far were checked${except}`);
  return error?.exit ?? exitStatus.ok;
}

/** Returns the error of a check that has ended while lines were waiting. */
function uncheckedError(state: FollowState, interruption: Interruption, allowedMs: number): UserError | undefined {
  const what = `no verdict on the last lines: ${stateText(state)}`;
  const isWaiting = state.missing !== null || state.waitingFor.length + state.without.length > 0;
  if (interruption.signal.aborted)
    return isWaiting || state.behindMs > allowedMs ? interruption.error(what) : undefined;
  const next = "Start this node and check again. If it will not return, remove it from the cluster or give --lost.";
  return isWaiting ? new UserError("UNREACHABLE", what, { next }) : undefined;
}

/** Serves the verdict until the program is stopped: otherwise Prometheus would never read it. */
async function showVerdict(
  metrics: CheckMetrics,
  { kind }: Verdict,
  lines: number,
  signal: AbortSignal,
): Promise<void> {
  metrics.state = { state: kind === "rejected" ? "violation" : "failed", lines, behindMs: 0 };
  notify("the metrics show the verdict until this command is stopped");
  if (!signal.aborted) await nextEvent(signal, "abort");
}

function jsonOf(verdict: Verdict, state: FollowState, error: UserError | undefined, evidence: string): string {
  const { behindMs, waitingFor, without, silent } = state;
  const found = JSON.parse(verdictJson(verdict)) as { readonly ok: boolean };
  const detail = error === undefined ? {} : { error: detailOf(error) };
  return JSON.stringify({
    ...found,
    ok: error === undefined,
    behindMs: Math.round(behindMs),
    waitingFor,
    without,
    silent,
    ...(verdict.kind === "rejected" && { violation: violatingLine(verdict) }),
    ...(evidence !== "" && { evidence }),
    ...detail,
  });
}

function stateText(state: FollowState): string {
  const { lines, nodes, behindMs, isCatchingUp } = state;
  const age = `${isCatchingUp ? "at least " : ""}${formatDuration(behindMs)}`;
  const behind = `${lines} lines of ${nodes.length} ${nodes.length === 1 ? "node" : "nodes"}, ${age} behind`;
  return [behind, ...waits(state)].join("; ");
}

function provisionalText({ without }: FollowState): readonly string[] {
  return without.length === 0 ? [] : [`provisionally checked, without the last lines of ${without.join(" and ")}`];
}

function waits(state: FollowState): readonly string[] {
  const { absent, missing, waitingFor, silent } = state;
  return [
    ...provisionalText(state),
    ...(absent.length === 0 ? [] : [`there is no ${absent.join(" and no ")} yet`]),
    ...(missing === null ? [] : [`waiting for the traces of node ${missing}`]),
    ...(waitingFor.length === 0 ? [] : [`waiting for ${waitingFor.join(" and ")}`]),
    ...silent.map(({ name }) => `${name} does not answer`),
  ];
}

const msBetweenStates = 1000;

/** Prints the state as one JSON object a line. */
class StateLines {
  #nextMs = 0;

  see(state: FollowState): void {
    if (performance.now() < this.#nextMs) return;
    this.#nextMs = performance.now() + msBetweenStates;
    void writeLine(JSON.stringify({ kind: "following", ...state, behindMs: Math.round(state.behindMs) }));
  }

  end(): void {}
}

const msBetweenUpdates = 200;

/** Shows the state to people: at a terminal in one line that is overwritten, otherwise one line for each change. */
class StateNotes {
  readonly #live = process.stderr.isTTY === true;
  #nextMs = 0;
  #noted = "";
  readonly #once: boolean;
  readonly #said = new Set<string>();

  /** `once`: the check ends by itself, and its verdict has the gaps. */
  constructor(once: boolean) {
    this.#once = once;
  }

  see(state: FollowState): void {
    const silent = state.silent.map(({ name, reason }) => `${name} cannot be read: ${reason}`);
    const lasting = this.#once ? [] : [...state.reservations, ...state.gaps];
    for (const warning of [...silent, ...lasting].filter((text) => !this.#said.has(text))) {
      this.#said.add(warning);
      this.end();
      notify(`warning: ${warning}`);
    }
    if (this.#live) {
      if (performance.now() < this.#nextMs) return;
      this.#nextMs = performance.now() + msBetweenUpdates;
      process.stderr.write(`\r\u001b[K${stateText(state)}`);
      return;
    }
    const names = state.nodes.map(({ name }) => name).join(", ");
    const news = [names === "" ? "no traces yet" : `following ${names}`, ...waits(state)].join("; ");
    if (news !== this.#noted && !this.#once) notify(news);
    this.#noted = news;
  }

  /** Clears the overwritten line. */
  end(): void {
    if (this.#live) process.stderr.write("\r\u001b[K");
  }
}
