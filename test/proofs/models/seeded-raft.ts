/**
 * Explores the specification of consensus with a mistake, which is planted by replacing text. The search begins in a
 * state from which the mistake takes effect after a few steps.
 */

import { readFileSync, readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseConfiguration } from "../../../src/checker/tla/parse/configuration.ts";
import { checkModel, type ModelResult } from "../../../src/checker/tla/search/model.ts";
import { loadSpecification } from "../../../src/checker/tla/specification.ts";
import { loadGrammar } from "../../../src/checker/verify/grammar.ts";

const specDirectory = fileURLToPath(new URL("../../../spec", import.meta.url));
const parse = await loadGrammar();

export interface Instance {
  /** The name of the initial predicate, MCInit by default. */
  readonly seed?: string;
  /** The voters at the beginning. Other servers are learners. */
  readonly voters?: string;
  readonly servers?: string;
  readonly bounds: Readonly<Record<string, number>>;
  readonly constraint?: string;
  /** Whether several members change at once. By default, MCRaft's own steps are used. */
  readonly joint?: boolean;
  readonly maxStates?: number;
}

export interface Planted {
  readonly file:
    | "Raft"
    | "MCRaft"
    | "Disks"
    | "Freeze"
    | "Cluster"
    | "MCLease"
    | "MCOutages"
    | "MCRenewals"
    | "Reads"
    | "Volumes"
    | "Replicas"
    | "ReplicaMoves"
    | "ReplicaSwaps"
    | "LeaseTerms"
    | "Recovery"
    | "Resync"
    | "SharedVolumes"
    | "Shards";
  readonly from: string;
  readonly to: string;
}

function modulesOf(directory: string): [string, string][] {
  return readdirSync(directory)
    .filter((file) => file.endsWith(".tla"))
    .map((file) => [basename(file, ".tla"), readFileSync(join(directory, file), "utf8")]);
}

/** Returns the violated invariant or property, `deadlock`, the error, or that there was no violation. */
export function violationOf({ violation, distinct }: ModelResult): string {
  if (violation === undefined) return `nothing in ${distinct} states`;
  if (violation.kind === "error") return violation.error.message;
  return violation.kind === "deadlock" ? "deadlock" : violation.name;
}

/** Explores the instance. The text that `planted` replaces must occur in its module. */
export function exploreRaft(
  {
    seed = "MCInit",
    voters = "{a, b, c}",
    servers = voters,
    bounds,
    constraint,
    joint = false,
    maxStates = 400_000,
  }: Instance,
  planted?: Planted,
): ModelResult {
  let text = readFileSync(join(specDirectory, "MCRaft.cfg"), "utf8")
    .replace("INIT MCInit", `INIT ${seed}`)
    .replace(/Server = .*/, `Server = ${servers}\n a = a b = b c = c d = d e = e`)
    .replace(/FirstVoters = .*/, `FirstVoters = ${voters}`)
    .replace("SYMMETRY Symmetry", "");
  for (const [name, value] of Object.entries(bounds))
    text = text.replace(new RegExp(`${name} = \\d+`), `${name} = ${value}`);
  if (joint)
    text = text
      .replace("NEXT MCNext", "NEXT JointNext")
      .replace("CONSTRAINT Bounded", "CONSTRAINT JointBounded\nVIEW JointView");
  if (constraint !== undefined) text += `\nCONSTRAINT ${constraint}`;
  return explore("SeededRaft", text, maxStates, planted);
}

/** Explores the model of VMs with this number of entries. */
export function exploreCluster(planted?: Planted, entries = 3): ModelResult {
  const text = readFileSync(join(specDirectory, "MCCluster.cfg"), "utf8").replace(
    /MaxEntries = \d+/,
    `MaxEntries = ${entries}`,
  );
  return explore("MCCluster", text, 100_000, planted);
}

/** Explores the model of leases up to this time. */
export function exploreLease(planted?: Planted, maxTime = 4): ModelResult {
  const text = readFileSync(join(specDirectory, "MCLease.cfg"), "utf8").replace(
    /MaxTime = \d+/,
    `MaxTime = ${maxTime}`,
  );
  return explore("MCLease", text, 100_000, planted);
}

/** Explores the model of renewals that share a round. */
export function exploreRenewals(planted?: Planted): ModelResult {
  return explore("MCRenewals", readFileSync(join(specDirectory, "MCRenewals.cfg"), "utf8"), 100_000, planted);
}

/** Explores the model of the disk of a VM that moves between two workers. */
export function exploreVolumes(planted?: Planted): ModelResult {
  return explore("MCVolumes", readFileSync(join(specDirectory, "MCVolumes.cfg"), "utf8"), 100_000, planted);
}

/** Explores the model of a volume with a replica. */
export function exploreReplicas(planted?: Planted, leasesHold = true): ModelResult {
  const text = readFileSync(join(specDirectory, "MCReplicas.cfg"), "utf8");
  return explore("MCReplicas", leasesHold ? text : text.replace("= TRUE", "= FALSE"), 100_000, planted);
}

/** Explores an instance, with other constants where `constants` has them. */
export function exploreInstance(root: string, planted?: Planted, constants: Readonly<Record<string, string>> = {}) {
  let text = readFileSync(join(specDirectory, `${root}.cfg`), "utf8");
  for (const [name, value] of Object.entries(constants))
    text = text.replace(new RegExp(`${name} = .*`), `${name} = ${value}`);
  return explore(root, text, 400_000, planted);
}

/** Explores the model of shards, with other bounds where `bounds` has them. */
export function exploreShards(planted?: Planted, bounds: Readonly<Record<string, number>> = {}): ModelResult {
  let text = readFileSync(join(specDirectory, "MCShards.cfg"), "utf8");
  for (const [name, value] of Object.entries(bounds))
    text = text.replace(new RegExp(`${name} = \\d+`), `${name} = ${value}`);
  return explore("MCShards", text, 100_000, planted);
}

/** Explores the model of reads, from a state in which an outdated read is possible after a few steps. */
export function exploreReads(seed: string, planted?: Planted, maxStates = 100_000, voters = "{a, b, c}"): ModelResult {
  const text = readFileSync(join(specDirectory, "MCReads.cfg"), "utf8")
    .replace("INIT MCReadsInit", `INIT ${seed}`)
    .replace(/Server = .*/, `Server = ${voters}\n a = a b = b c = c d = d`)
    .replace(/FirstVoters = .*/, `FirstVoters = ${voters}`)
    .replace(/MaxRestarts = \d+/, "MaxRestarts = 0")
    .replace(/MaxRounds = \d+/, `MaxRounds = ${seed === "MCReadsInit" ? 1 : 2}`)
    .replace("SYMMETRY Symmetry", "");
  return explore("SeededReads", text, maxStates, planted);
}

function explore(root: string, text: string, maxStates: number, planted: Planted | undefined): ModelResult {
  const modules = new Map([...modulesOf(specDirectory), ...modulesOf(join(import.meta.dirname, "seeds"))]);
  if (planted !== undefined) {
    const original = modules.get(planted.file)!;
    if (!original.includes(planted.from)) throw new Error(`${planted.file} does not hold ${planted.from}`);
    modules.set(
      planted.file,
      original.replace(planted.from, () => planted.to),
    );
  }
  const configuration = parseConfiguration(text);
  const { constants, overrides, moduleOverrides } = configuration;
  const search = checkModel(
    loadSpecification({ root, modules, constants, overrides, moduleOverrides, parse }),
    configuration,
    { maxStates },
  );
  for (;;) {
    const step = search.next();
    if (step.done) return step.value;
  }
}
