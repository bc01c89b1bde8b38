/**
 * Pages for monitoring: metrics, and checks for supervisors and load balancers.
 *
 * A supervisor restarts a daemon whose `/livez` fails. So it must not depend on a leader or a quorum: a restart cannot
 * repair their absence, and would delay the next election.
 */

import { UserError } from "../../../base/errors.ts";
import { type Registry, contentType } from "../../../monitoring/metrics/registry.ts";
import type { Page } from "../../../transport/serving/pages.ts";
import type { PageAnswer } from "../../../transport/access/permissions.ts";
import type { Clock } from "../../../core/loops/ports.ts";

export interface MonitoringParts {
  readonly registry: Registry;
  readonly clock: Clock;
  /** Milliseconds since the write of the log that is in progress began; 0: there is none. */
  readonly writingMs: () => number;
  /** False before the daemon has started, and from the moment when it begins to stop. */
  readonly isRunning: () => boolean;
  /** Returns when this node can serve a consistent read. */
  readonly linearize: (timeoutMs: number) => Promise<void>;
}

/** A log write that takes this long counts as stalled. A leader would have stepped down much earlier. */
const stalledMs = 30_000;
const readyWithinMs = 2_000;
/** How long a result of `/readyz` is cached: anyone may request it, and a consistent read involves other nodes. */
const readyForMs = 1_000;

/** Returns why the check fails, or null. */
type Check = () => string | null | Promise<string | null>;

export function monitoringPages(parts: MonitoringParts): readonly Page[] {
  const { registry, writingMs, isRunning } = parts;
  const disk: Check = () => {
    const ms = writingMs();
    return ms < stalledMs ? null : `the disk has not completed a write for ${Math.round(ms / 1000)} s`;
  };
  const reads = readCheck(parts);
  const running: Check = () => (isRunning() ? null : "the daemon is starting or stopping");
  return [
    { path: "/metrics", may: ["viewer"], answer: () => ({ status: 200, type: contentType, text: registry.text() }) },
    // The event loop needs no check: any response proves that it runs.
    { path: "/livez", may: ["stranger"], answer: (query) => answerOf({ disk }, query) },
    { path: "/readyz", may: ["stranger"], answer: (query) => answerOf({ running, reads }, query) },
  ];
}

function readCheck({ clock, linearize, isRunning }: MonitoringParts): Check {
  let latest: { readonly ms: number; readonly result: Promise<string | null> } | undefined;
  const read = (): Promise<string | null> =>
    linearize(readyWithinMs).then(
      () => null,
      (error: unknown) => {
        if (!(error instanceof UserError)) throw error;
        return `the node cannot serve consistent reads: ${error.message}`;
      },
    );
  return () => {
    if (!isRunning()) return "not checked";
    if (latest === undefined || clock() - latest.ms > readyForMs) latest = { ms: clock(), result: read() };
    return latest.result;
  };
}

/** Answers with the first reason for a failure, or with all checks if the query is `verbose`. */
async function answerOf(checks: Readonly<Record<string, Check>>, query: string): Promise<PageAnswer> {
  const results = await Promise.all(
    Object.entries(checks).map(async ([name, check]) => ({ name, failure: await check() })),
  );
  const failed = results.find(({ failure }) => failure !== null);
  const text =
    query === "verbose"
      ? results.map(({ name, failure }) => `${name}: ${failure ?? "ok"}\n`).join("")
      : `${failed?.failure ?? "ok"}\n`;
  return { status: failed === undefined ? 200 : 503, text };
}
