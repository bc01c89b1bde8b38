/**
 * Checks what leases assume: that the clocks of all nodes run at about the same speed. Each node is read at the start
 * and at the end of the run. A reading lies between a request and its answer, so a speed is an interval. A slow machine
 * widens that interval, and so cannot cause a failure.
 */

import { UserError } from "../../base/errors.ts";
import type { ProbeNodeResponse } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { type CheckResult, failed, type Finding, passed, skipped, warning } from "./results.ts";
import { attempt, type Worker } from "./validation-run.ts";

export interface ClockReading extends Pick<
  ProbeNodeResponse,
  "boot" | "timeMs" | "leaseClockMs" | "monotonicMs" | "driftPermille"
> {
  /** By the clock of the command. */
  readonly askedMs: number;
  readonly answeredMs: number;
}

/** By the name of the node. Null: it has not answered. */
export type ClockReadings = ReadonlyMap<string, ClockReading | null>;

/** Relative to the clock of the command. */
interface Speed {
  readonly node: string;
  readonly least: number;
  readonly most: number;
}

/** The clock of leases has steps of this size. */
const resolutionMs = 10;
const readingsOfNode = 3;
const answerMs = 20_000;

export async function readClocks(daemon: DaemonSession, nodes: readonly Worker[]): Promise<ClockReadings> {
  return new Map(
    await Promise.all(nodes.map(async ({ name, nodeId }) => [name, await readClock(daemon, nodeId)] as const)),
  );
}

/** Returns the reading with the shortest round trip. */
async function readClock(daemon: DaemonSession, nodeId: string): Promise<ClockReading | null> {
  const readings: ClockReading[] = [];
  while (readings.length < readingsOfNode) {
    const askedMs = performance.now();
    const probe = await attempt(
      daemon.once((client, options) => client.cluster.probeNode({ nodeId }, options), answerMs),
    );
    if (probe instanceof UserError) break;
    readings.push({ ...probe, askedMs, answeredMs: performance.now() });
  }
  return readings.sort((one, other) => one.answeredMs - one.askedMs - (other.answeredMs - other.askedMs))[0] ?? null;
}

export function clockResults(first: ClockReadings, last: ClockReadings): readonly CheckResult[] {
  const speeds = [...first].flatMap(([node, reading]) => speedsOf(node, reading, last.get(node) ?? null));
  // Any node can be the leader that waits for a lease, so the strictest setting counts.
  const drift = Math.min(...[...last.values()].flatMap((reading) => reading?.driftPermille ?? [])) / 1000;
  return [...first.keys()].map((node) => ({ check: "clock", nodes: [node], ...clockFinding(node, speeds, drift) }));
}

function speedsOf(node: string, first: ClockReading | null, last: ClockReading | null): readonly Speed[] {
  if (first === null || last?.boot !== first.boot) return [];
  return [last.leaseClockMs - first.leaseClockMs, last.monotonicMs - first.monotonicMs].map((passedMs) => ({
    node,
    least: Math.max(0, passedMs - resolutionMs) / (last.answeredMs - first.askedMs),
    most: (passedMs + resolutionMs) / Math.max(1e-3, last.askedMs - first.answeredMs),
  }));
}

const middleOf = ({ least, most }: Speed): number => (least + most) / 2;
const percent = (share: number): string => `${Number((100 * share).toPrecision(2))} %`;

function clockFinding(node: string, speeds: readonly Speed[], drift: number): Finding {
  const own = speeds.filter((speed) => speed.node === node);
  if (own.length === 0) return skipped("the node has not answered, or has rebooted");
  const differ = (one: Speed, other: Speed): boolean =>
    one.least > other.most * (1 + drift) || other.least > one.most * (1 + drift);
  // Of two clocks that differ, the one farther from the median is wrong. The clock of the command breaks a tie.
  const median = [1, ...speeds.map(middleOf)].sort((one, other) => one - other)[speeds.length / 2] ?? 1;
  const error = (speed: Speed): number => Math.abs(middleOf(speed) - median);
  const isWrong = (speed: Speed): boolean =>
    speeds.some((other) => differ(speed, other) && error(speed) >= error(other));
  const allowed = `leases allow for ${percent(drift)}`;
  const wrong = own.find(isWrong);
  if (wrong !== undefined)
    return failed(
      `its clock runs at ${(middleOf(wrong) / median).toFixed(3)} times the speed of the others, but ${allowed}, so a failover could run a VM twice`,
      "Check its time service, and its clock source in /sys/devices/system/clocksource. If the machine is a VM, check its host.",
    );
  const others = speeds.filter((speed) => speed.node !== node && !isWrong(speed));
  if (others.length === 0) return skipped("there is no other sound clock to compare with");
  const ratios = own.flatMap((one) => others.flatMap((other) => [one.most / other.least, other.most / one.least]));
  const most = Math.max(...ratios) - 1;
  if (most <= drift) return passed(`its speed differs from the others by at most ${percent(most)}; ${allowed}`);
  return warning(
    `no verdict: the readings are not precise enough, and ${allowed}`,
    "Validate again when the machines are less busy.",
  );
}
