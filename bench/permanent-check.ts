/** Measures how far continuous verification of three daemons falls behind one client that writes at full speed. */

import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { processorTimes } from "../src/cli/checks/work-share.ts";
import { blixard, type Cluster, startBlixard } from "./clusters.ts";
import { LoadGenerator } from "./measure.ts";

const rounds = 6;
const seconds = 10;
/** The check reads new lines every 2 s, and checks them after the next round. */
const mostBehindMs = 5_000;

interface Progress {
  readonly lines: number;
  readonly behindMs: number;
  readonly nowMs: number;
  /** The idle time of all processors. */
  readonly idleMs: number | undefined;
}

/** Waits until a node checks, and returns its progress. */
async function progressOf({ ports }: Cluster): Promise<Progress> {
  for (let tries = 0; tries < 120; tries++) {
    for (const port of ports) {
      const { traceCheck } = JSON.parse(blixard(`127.0.0.1:${port}`, "node", "status"));
      if (traceCheck?.lines > 0) return { ...traceCheck, ...processorTimes() };
    }
    await pause(1_000);
  }
  throw new Error("no node checks the traces");
}

export async function measurePermanentCheck(directory: string, log: (text: string) => void): Promise<void> {
  const cluster = await startBlixard(directory, []);
  const generator = await LoadGenerator.start(join(directory, "load.log"));
  try {
    const port = await cluster.leader();
    let before = await progressOf(cluster);
    for (let round = 1; round <= rounds; round++) {
      const { operationsPerSecond } = await generator.measure(cluster, {
        target: "blixard-unary",
        port,
        clients: 1,
        connections: 1,
        warmUpSeconds: 0,
        seconds,
        valueBytes: 256,
        keys: 10_000,
        tls: false,
      });
      const after = await progressOf(cluster);
      const elapsedMs = after.nowMs - before.nowMs;
      const linesPerSecond = ((after.lines - before.lines) / elapsedMs) * 1000;
      const idle = ((after.idleMs ?? NaN) - (before.idleMs ?? NaN)) / elapsedMs;
      log(
        `${(after.behindMs / 1000).toFixed(1)} s behind  (continuous verification after ${round * seconds} s: ` +
          `${operationsPerSecond.toFixed(0)} writes/s, ${linesPerSecond.toFixed(0)} lines/s checked, ` +
          `${idle.toFixed(2)} CPUs idle)`,
      );
      before = after;
    }
    log(`continuous verification ${before.behindMs <= mostBehindMs ? "follows" : "does NOT follow"} the client`);
  } finally {
    await generator.stop();
    await cluster.stop();
  }
}
