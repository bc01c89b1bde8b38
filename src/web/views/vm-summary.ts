/** Says how the VMs are: the most important group in a headline, and each other group in a sentence. */

import { counted, digits, listed } from "../sentence.ts";
import type { ClusterState } from "./cluster-state.ts";
import { vmCensus } from "./vm-census.ts";
import { vmTroubleTable } from "../../core/state-machine/model/troubles/vm-troubles.ts";

export interface VmSummary {
  readonly headline: string;
  /** The headline says that VMs run, and names no trouble. */
  readonly isWell: boolean;
  readonly rest: readonly string[];
}

const outages = Object.values(vmTroubleTable).filter(({ severity }) => severity === "down");
const troubles = outages.map(({ label }) => label);

/** For one VM and for several, by their heading. The most urgent one is first. */
const predicates = new Map<string, readonly [string, string]>([
  ...outages.map(({ label, predicate }) => [label, predicate] as const),
  ["waiting", ["waits", "wait"]],
  ["running", ["runs", "run"]],
  ["deleting", ["is being deleted", "are being deleted"]],
]);

function predicateOf(word: string, count: number): string {
  const [one, many] = predicates.get(word) ?? [`is ${word}`, `are ${word}`];
  return count === 1 ? one : many;
}

export function vmSummary(state: ClusterState): VmSummary {
  const { all } = state.workloads.vm;
  const { counts, awaited } = vmCensus(state);
  const first = troubles.find((word) => counts.has(word)) ?? "running";
  const count = counts.get(first) ?? 0;
  const others = [...counts].filter(([word]) => word !== first).sort(([a], [b]) => rankOf(a) - rankOf(b));
  const rest = others.map(([word, number]) => `${counted(number, "VM")} ${predicateOf(word, number)}.`);
  const part = `${digits(count)} of ${counted(all.length, "VM")} ${predicateOf(first, count)}`;
  if (first === "waiting" && awaited.length > 0)
    return { headline: `${part} for ${listed(awaited)}`, isWell: false, rest };
  if (first !== "running") return { headline: part, isWell: false, rest };
  if (count === 0) return { headline: all.length === 0 ? "No VM yet" : "No VM runs", isWell: false, rest };
  const isSettled = others.every(([word]) => word === "stopped");
  return { headline: isSettled ? settledHeadline(state, count) : part, isWell: true, rest };
}

/** Stopped VMs come last, because they need no attention. */
function rankOf(word: string): number {
  const rank = [...predicates.keys()].indexOf(word);
  return rank >= 0 ? rank : predicates.size + Number(word === "stopped");
}

/** All VMs run, except those that are stopped. */
function settledHeadline({ workloads: { vm } }: ClusterState, running: number): string {
  if (running === 1) return `${vm.all.find(({ group }) => group === "running")?.name} runs`;
  if (running < vm.all.length) return `${digits(running)} VMs run`;
  return running === 2 ? "Both VMs run" : `All ${digits(running)} VMs run`;
}
