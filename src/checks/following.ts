/** Runs `verify --follow`: state, verdict and exit status. */

import { once } from "node:events";
import { formatDuration } from "../cli/flags/duration.ts";
import { detailOf } from "../cli/session/failure.ts";
import { notify, writeLine } from "../cli/terminal/output.ts";
import { CheckMetrics } from "../cli/work/check-metrics.ts";
import { type UserError, exitStatus } from "../errors.ts";
import { errorOf, somethingChecked } from "../verify/check.ts";
import { latestCheckpoint, writeCheckpoint } from "../verify/checkpoint.ts";
import { Continuation } from "../verify/continuation.ts";
import { type FollowState, followTraces } from "../verify/follow/follow.ts";
import { verdictJson } from "../verify/report/report.ts";
import type { Verdict } from "../verify/verdict.ts";
import { ClusterTraces } from "./cluster-traces.ts";
import { Interruption } from "./interruption.ts";
import { formatOf, type VerificationOptions, statesOnPage, textOf, writePage } from "./trace-verification.ts";

export type FollowOptions = Pick<
  VerificationOptions,
  | "paths"
  | "specDirectory"
  | "group"
  | "bound"
  | "timeout"
  | "format"
  | "json"
  | "html"
  | "checkpoint"
  | "fromStart"
  | "lost"
> & {
  /** Address of a daemon of the cluster. It knows where the traces are, and records violations and checkpoints. */
  readonly addr?: string | undefined;
  /** Milliseconds between checkpoints. */
  readonly checkpointEvery?: number | undefined;
  /** Address at which the state is served as metrics. */
  readonly metrics?: string | undefined;
};

/** If a line has waited longer than this when the check is stopped, there is no verdict on the last lines. */
const mostBehindMs = 1000;

/** Prints the state until a violation or until it is stopped, then the verdict. Resolves to the exit status. */
export async function follow(options: FollowOptions): Promise<number> {
  const { paths, addr } = options;
  const cluster = addr === undefined ? undefined : new ClusterTraces(addr);
  const metrics = new CheckMetrics();
  try {
    if (options.metrics !== undefined) await metrics.open(options.metrics);
    if (paths.length === 0) await cluster?.start();
    return await followWith(options, cluster, metrics);
  } finally {
    cluster?.close();
    metrics.close();
  }
}

async function followWith(
  options: FollowOptions,
  cluster: ClusterTraces | undefined,
  metrics: CheckMetrics,
): Promise<number> {
  const { specDirectory, group, bound, timeout, html, checkpoint = "", fromStart = false } = options;
  const continuation =
    checkpoint === "" ? undefined : new Continuation(fromStart ? undefined : latestCheckpoint(checkpoint));
  const paths = options.paths.length === 0 ? (cluster?.directories ?? []) : options.paths;
  const format = formatOf(options);
  const interruption = new Interruption(timeout);
  const watch = format === "json" ? new StateLines() : new StateNotes();
  let recorded: Promise<void> | undefined;
  const followed = await followTraces({
    paths,
    specDirectory,
    signal: interruption.signal,
    onState: (state) => {
      metrics.state = { state: "following", lines: state.lines, behindMs: state.behindMs };
      watch.see(state);
    },
    ...(group === undefined ? {} : { group }),
    ...(bound === undefined ? {} : { bound }),
    ...(options.lost === undefined ? {} : { lost: options.lost }),
    ...(html === undefined ? {} : { states: statesOnPage }),
    ...(continuation === undefined ? {} : { continuation }),
    ...(options.checkpointEvery === undefined ? {} : { checkpointEveryMs: options.checkpointEvery }),
    onCheckpoint: () => {
      if (continuation?.next === undefined) return;
      const written = writeCheckpoint(checkpoint, continuation.next);
      continuation.wrote(written);
      recorded = cluster?.record(written);
    },
  });
  await recorded;
  watch.end();
  const { state } = followed;
  const root = [...paths].join(" ");
  const verdict = somethingChecked(followed.verdict, root, group);
  const isBehind = verdict.kind === "accepted" && (state.behindMs > mostBehindMs || state.missing !== null);
  const error = isBehind ? interruption.error(`no verdict on the last lines: ${stateText(state)}`) : errorOf(verdict);
  if (format === "json") await writeLine(jsonOf(verdict, state, error));
  else await writeLine(textOf({ verdict, runs: [{ run: root, verdict }] }, format));
  if (verdict.kind !== "accepted") {
    if (html !== undefined) writePage(html, { paths: [...paths] }, verdict);
    if (verdict.kind === "rejected") await cluster?.report(verdict, state.cluster);
    if (options.metrics !== undefined) await showVerdict(metrics, verdict, state.lines, interruption.signal);
    interruption.end();
    return exitStatus.verificationFailed;
  }
  interruption.end();
  notify(error?.message ?? `${interruption.reason}: all lines so far were checked`);
  return error === undefined ? exitStatus.ok : interruption.exit;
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
  if (!signal.aborted) await once(signal, "abort");
}

function jsonOf(verdict: Verdict, { behindMs }: FollowState, error: UserError | undefined): string {
  const found = JSON.parse(verdictJson(verdict)) as { readonly ok: boolean };
  const detail = error === undefined ? {} : { error: detailOf(error) };
  return JSON.stringify({ ...found, ok: error === undefined, behindMs: Math.round(behindMs), ...detail });
}

function stateText({ lines, nodes, behindMs, absent, missing }: FollowState): string {
  const behind = `${lines} lines of ${nodes.length} ${nodes.length === 1 ? "node" : "nodes"}, ${formatDuration(behindMs)} behind`;
  return [behind, ...waits({ absent, missing })].join("; ");
}

function waits({ absent, missing }: Pick<FollowState, "absent" | "missing">): readonly string[] {
  return [
    ...(absent.length === 0 ? [] : [`there is no ${absent.join(" and no ")} yet`]),
    ...(missing === null ? [] : [`waiting for the traces of node ${missing}`]),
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

  see(state: FollowState): void {
    if (this.#live) {
      if (performance.now() < this.#nextMs) return;
      this.#nextMs = performance.now() + msBetweenUpdates;
      process.stderr.write(`\r\u001b[K${stateText(state)}`);
      return;
    }
    const names = state.nodes.map(({ name }) => name).join(", ");
    const news = [names === "" ? "no traces yet" : `following ${names}`, ...waits(state)].join("; ");
    if (news !== this.#noted) notify(news);
    this.#noted = news;
  }

  /** Clears the overwritten line. */
  end(): void {
    if (this.#live) process.stderr.write("\r\u001b[K");
  }
}
