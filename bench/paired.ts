/**
 * Compares two clusters, or one cluster in two states, by driving them alternately for a second each. Each pair of
 * seconds gives a ratio, so that other work on the machine affects both sides equally.
 */

import { join } from "node:path";
import { type Cluster, startBlixard } from "./clusters.ts";
import type { LoadOrder, Target } from "./load-order.ts";
import { LoadGenerator, type Measurement } from "./measure.ts";
import { median, medians } from "./medians.ts";

/** One side of the comparison: a cluster with its load generator, and a function to call before each measurement. */
export interface Side {
  readonly cluster: Cluster;
  readonly generator: LoadGenerator;
  /** Whether the load generator connects by TLS, after `logIn`. */
  readonly tls?: boolean;
  readonly prepare?: () => Promise<void>;
}

export interface PairOptions {
  readonly target: Target;
  readonly clients: number;
  readonly pairs: number;
  readonly seconds: number;
  readonly warmUpSeconds: number;
}

export interface PairResult {
  readonly clients: number;
  /** Throughput of the first side divided by that of the second: the median and the quartiles of all pairs. */
  readonly ratio: number;
  readonly lowerQuarter: number;
  readonly upperQuarter: number;
  readonly one: Measurement;
  readonly other: Measurement;
}

/** Starts three daemons in `directory`. `root` is the root directory of the program, by default of this one. */
export async function startSide(directory: string, name: string, root?: string): Promise<Side> {
  const cluster = await startBlixard(join(directory, name), [], root === undefined ? {} : { root });
  return { cluster, generator: await LoadGenerator.start(join(directory, `load-${name}.log`)) };
}

export async function stopSide({ cluster, generator }: Side): Promise<void> {
  await generator.stop();
  await cluster.stop();
}

async function drive(
  { cluster, generator, prepare, tls = false }: Side,
  { target, clients, seconds, warmUpSeconds }: PairOptions,
): Promise<Measurement> {
  await prepare?.();
  const order: LoadOrder = {
    target,
    port: await cluster.leader(),
    clients,
    connections: target === "blixard-unary" ? Math.min(clients, 4) : 1,
    warmUpSeconds,
    seconds,
    valueBytes: 256,
    keys: 10_000,
    tls,
  };
  return await generator.measure(cluster, order);
}

/** Drives both sides alternately. The first measurement of each side is a warm-up and does not count. */
export async function compare(one: Side, other: Side, options: PairOptions): Promise<PairResult> {
  const measured = new Map<Side, Measurement[]>([
    [one, []],
    [other, []],
  ]);
  for (const side of [one, other]) await drive(side, options);
  const ratios: number[] = [];
  for (let pair = 0; pair < options.pairs; pair++) {
    // The order alternates, because the first side may affect the disk for the second.
    for (const side of pair % 2 === 0 ? [one, other] : [other, one])
      measured.get(side)?.push(await drive(side, options));
    const [a, b] = [one, other].map((side) => measured.get(side)?.at(-1)?.operationsPerSecond ?? 0);
    ratios.push((a as number) / (b as number));
  }
  const sorted = [...ratios].sort((a, b) => a - b);
  const quarter = Math.floor(sorted.length / 4);
  return {
    clients: options.clients,
    ratio: median(ratios),
    lowerQuarter: sorted[quarter] as number,
    upperQuarter: sorted[sorted.length - 1 - quarter] as number,
    one: medians(measured.get(one) ?? []),
    other: medians(measured.get(other) ?? []),
  };
}
