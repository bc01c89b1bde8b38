/**
 * Ranking of the workers that could take a VM, by placement strategy (row W2). A rank is a list of numbers that are
 * compared one by one; lower is better.
 */

import { unreachable } from "../../../../base/assert.ts";
import type { Affinity } from "./affinity.ts";
import { labelValue } from "../../model/placement/labels.ts";
import type { Name, NodeId, PlacementPolicy, VmSpec, WorkerRecord } from "../../model/records.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";

/** A worker that could take the VM. */
export interface Able {
  readonly node: NodeId;
  readonly name: Name;
  /** Free memory in MiB after placement. */
  readonly score: number;
  readonly vms: number;
  readonly rank: readonly number[];
  /** Explanation of `rank`. The text follows the name of the worker. */
  readonly words: Phrase;
}

type Capacity = Pick<Able, "score" | "vms">;
type Ranked = Pick<Able, "rank" | "words">;

/**
 * Ranks workers by unsatisfied preferences, then by the criteria of the strategy, most of which end with free memory
 * and the number of VMs. The risk for failovers counts after the labels that the user has asked for, and before
 * the rest.
 */
export class Ranking {
  readonly #policy: PlacementPolicy;
  readonly #affinity: Affinity;
  readonly #roundRobinRanks: ReadonlyMap<NodeId, number>;
  readonly #similarByValue: ReadonlyMap<string, number>;

  constructor(state: ReplicatedState, spec: VmSpec, affinity: Affinity) {
    this.#policy = spec.place ?? { strategy: "most-available" };
    this.#affinity = affinity;
    this.#roundRobinRanks = this.#policy.strategy === "round-robin" ? roundRobinRanks(state) : new Map();
    this.#similarByValue =
      this.#policy.strategy === "spread" ? similarByValue(state, affinity, this.#policy.label ?? "") : new Map();
  }

  /** Returns why the strategy excludes `worker`, or null. */
  problem(worker: WorkerRecord): Phrase | null {
    return labelMissing(this.#policy, worker);
  }

  /** `risk`: how many more VMs could not fail over than with the safest worker; see `failover-risk.ts`. */
  rank(worker: WorkerRecord, capacity: Capacity, risk = 0): Ranked {
    const unmet = this.#affinity.unmet(worker.node);
    const { label = 0, rank, words } = this.#ranked(worker, capacity);
    const wished = unmet === 0 ? words : phrase("rank-unmet", words, unmet);
    return { rank: [unmet, label, risk, ...rank], words: risk === 0 ? wished : phrase("rank-risk", wished, risk) };
  }

  #ranked(worker: WorkerRecord, { score, vms }: Capacity): Ranked & { readonly label?: number } {
    const { strategy, label = "" } = this.#policy;
    const capacity = phrase("rank-room", score, vms);
    switch (strategy) {
      case "most-available":
        return { rank: [-score, vms], words: capacity };
      case "bin-pack":
        return { rank: [score, -vms], words: capacity };
      case "round-robin": {
        const rank = this.#roundRobinRanks.get(worker.node) ?? 0;
        return { rank: [rank], words: phrase("rank-turn", rank + 1) };
      }
      case "spread": {
        const value = labelValue(worker.labels, label) ?? "";
        const similar = this.#similarByValue.get(value) ?? 0;
        return { label: similar, rank: [-score, vms], words: phrase("rank-spread", similar, label, value, capacity) };
      }
      case "locality": {
        const has = worker.labels?.includes(label) === true;
        return {
          label: has ? 0 : 1,
          rank: [-score, vms],
          words: phrase(has ? "rank-local" : "rank-remote", label, capacity),
        };
      }
      default:
        return unreachable(strategy);
    }
  }
}

/** Returns why the strategy `spread` excludes the worker, or null. */
export function labelMissing(policy: PlacementPolicy | undefined, worker: WorkerRecord): Phrase | null {
  const { strategy, label = "" } = policy ?? {};
  return strategy === "spread" && labelValue(worker.labels, label) === null ? phrase("without-label", label) : null;
}

/** Sorts the better worker first. Names decide between equal ranks. */
export function compareAble(one: Able, other: Able): number {
  for (const [index, value] of one.rank.entries()) {
    const difference = value - (other.rank[index] ?? 0);
    if (difference !== 0) return difference;
  }
  return one.name < other.name ? -1 : 1;
}

/** Returns each worker's rank in round-robin order. The scalar `turn` is the position, by name, of the next worker. */
function roundRobinRanks(state: ReplicatedState): ReadonlyMap<NodeId, number> {
  const workers = state.workers.keys().map((node) => state.workers.get(node) as WorkerRecord);
  workers.sort((one, other) => (one.name < other.name ? -1 : 1));
  const next = (state.scalars.get("turn") ?? 0) % Math.max(1, workers.length);
  return new Map(workers.map(({ node }, index) => [node, (index - next + workers.length) % workers.length]));
}

/** Returns the number of similar VMs for each value of the label, on all workers that hold their lease. */
function similarByValue(state: ReplicatedState, affinity: Affinity, key: string): ReadonlyMap<string, number> {
  const similar = new Map<string, number>();
  for (const node of state.workers.keys()) {
    const worker = state.workers.get(node) as WorkerRecord;
    const value = labelValue(worker.labels, key);
    if (value !== null && state.leases.get(node)?.held !== false)
      similar.set(value, (similar.get(value) ?? 0) + affinity.similarVms(node));
  }
  return similar;
}

/**
 * Returns the new value of the scalar `turn` after round-robin has chosen the worker `name`: the position, by name, of
 * the next worker.
 */
export function roundRobinCursorAfter(state: ReplicatedState, name: Name): number {
  const names = state.workers
    .keys()
    .map((node) => (state.workers.get(node) as WorkerRecord).name)
    .sort();
  return (names.indexOf(name) + 1) % names.length;
}
