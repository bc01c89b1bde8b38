/** Checks the lines of a real run in a cluster that has many other VMs, of which no line says anything. */

import { State } from "../../../../src/checker/tla/search/state.ts";
import type { FiniteSet } from "../../../../src/checker/tla/values/finite-set.ts";
import { merge } from "../../../../src/checker/tla/values/mapping.ts";
import {
  fromJson,
  functionFrom,
  type FunctionValue,
  record,
  setOf,
  type Value,
} from "../../../../src/checker/tla/values/values.ts";
import type { TraceLine } from "../../../../src/trace/event.ts";
import { openRun } from "../../../../src/trace/reading/merge.ts";
import { findRuns } from "../../../../src/trace/reading/trace-files.ts";
import { GroupChecker } from "../../../../src/checker/verify/group-checker.ts";
import { Invariants } from "../../../../src/checker/verify/invariants.ts";
import { loadTraceSpecification, ownSpecDirectory } from "../../../../src/checker/verify/load-specification.ts";

export interface Stretch {
  readonly servers: readonly string[];
  /** The state before the lines. */
  readonly state: State;
  readonly lines: readonly TraceLine[];
  checkerFrom(state: State): GroupChecker;
}

/** Returns the lines of the group `meta`, in the order in which they are checked. */
export function linesOf(directory: string): readonly TraceLine[] {
  const { lines } = openRun(findRuns([directory])[0]!, { schema: false, allowTorn: false, warn: () => {} });
  return [...lines].map(({ line }) => line).filter(({ group }) => group === "meta");
}

export const changesVm = (line: TraceLine): boolean => line.event === "Apply" && line.vmChanges.length > 0;

/** Returns the part of a run with the most changes of VMs in which no line lists all VMs of a node. */
export async function stretchOf(directory: string, specDirectory = ownSpecDirectory()): Promise<Stretch> {
  const all = linesOf(directory).filter(({ event }) => event !== "Resume");
  const servers = [...new Set(all.map(({ node }) => node))];
  const specification = await loadTraceSpecification(
    specDirectory,
    "BlixardTrace",
    new Map([["Server", setOf(servers)]]),
  );
  const invariants = new Invariants(specification, specification.invariants, specification.properties);
  const parts: TraceLine[][] = [[]];
  for (const line of all) {
    if (line.event === "Restart" || "vms" in line) parts.push([]);
    else parts.at(-1)!.push(line);
  }
  const [lines = []] = parts.sort((a, b) => b.filter(changesVm).length - a.filter(changesVm).length);
  const checker = new GroupChecker(specification, invariants, 1);
  for (const line of all.slice(0, all.indexOf(lines[0]!))) checker.check(fromJson(line));
  const checkerFrom = (state: State): GroupChecker => new GroupChecker(specification, invariants, 1, [state]);
  return { servers, state: checker.frontier[0]!, lines, checkerFrom };
}

/** A running VM with an address. It reserves nothing, so that the offers of the workers stay right. */
function otherVm(number: number, owner: string): Record<string, unknown> {
  return {
    uuid: `uuid-of-other-${number}`,
    owner,
    desired: "running",
    observed: "running",
    generation: 1,
    seen: 1,
    move: { index: 0, to: "", restart: false, live: false },
    carried: 0,
    room: "confirmed",
    bond: "never",
    size: { cpus: 0, memoryMib: 0, priority: 0, ttlMs: 1 },
    claims: { addresses: [{ network: "other", address: `10.1.${number >> 8}.${number & 255}` }], ports: [] },
  };
}

/** Returns the state before the lines with these VMs, their processes and their disks. */
export function withVms({ servers, state }: Stretch, others: readonly Record<string, unknown>[]): State {
  const processes = others.map((vm) => ({ uuid: vm["uuid"], server: vm["owner"] }));
  const guests = processes.map((process) => fromJson({ ...process, generation: 1 }));
  const before = (name: string): FunctionValue => state.get(name) as FunctionValue;
  const added = (name: string, elements: readonly Value[]): Value =>
    elements.reduce((all: FiniteSet, one) => all.add(one), state.get(name) as FiniteSet);
  const table = (): FunctionValue => functionFrom(others.map((vm, number) => [`other-${number}`, fromJson(vm)]));
  const disk = record({ first: 1, changes: fromJson([]) });
  const changed: Readonly<Record<string, Value>> = {
    vms: servers.reduce((all, node) => all.with(node, merge(all.get(node) as FunctionValue, table())), before("vms")),
    running: added("running", processes.map(fromJson)),
    ready: added("ready", guests),
    free: merge(before("free"), functionFrom(processes.map((process) => [fromJson(process), "bound"]))),
    disks: merge(before("disks"), functionFrom(others.map((_, number) => [`uuid-of-other-${number}`, disk]))),
  };
  return new State(
    state.table,
    state.variables.map((name) => changed[name] ?? state.get(name)),
  );
}

export function otherVms({ servers }: Stretch, count: number): Record<string, unknown>[] {
  return Array.from({ length: count }, (_, number) => otherVm(number, servers[number % servers.length]!));
}

/** Returns the lines with other VMs in them, so that a check cannot use the results of an earlier pass. */
export function withNewVms({ lines }: Stretch, suffix: string): readonly TraceLine[] {
  return JSON.parse(JSON.stringify(lines).replace(/("uuid":"[^"]+)/g, `$1${suffix}`));
}
