/** Checks the lines of a running cluster, to which nodes may be added. */

import { fromJson, type Value } from "../../tla/values/values.ts";
import type { State } from "../../tla/search/state.ts";
import type { PlacedLine } from "../../trace/reader.ts";
import type { Frontiers } from "../continuation.ts";
import type { Examination } from "../examination.ts";
import type { Stop } from "../finding.ts";
import { GroupChecker } from "../group-checker.ts";
import { Laws } from "../laws.ts";
import { loadTraceSpecification } from "../load-specification.ts";
import { knownSoFar, lostNodes } from "../lost-nodes.ts";
import { CutTraces } from "../removed-lines.ts";
import { constantsFor } from "../run-check.ts";
import { SharedNames } from "../shared-names.ts";
import type { TraceSpecification } from "../trace-specification.ts";
import { withMoreServers } from "../more-servers.ts";
import type { RunCheckOptions } from "../check-options.ts";
import type { TracedNode } from "../traced-node.ts";

const defaultBound = 64;

export class StreamChecker {
  readonly #options: RunCheckOptions;
  readonly #examination: Examination;
  readonly #groups = new Map<string, GroupChecker>();
  #names = new SharedNames([]);
  #servers: ReadonlySet<string> = new Set();
  #lost: ReadonlySet<string> = new Set();
  /** Nodes that have removed lines which were not checked. */
  cut = new CutTraces([]);
  #specification: TraceSpecification | undefined;
  #laws: Laws | undefined;
  /** Evaluations for the specifications with fewer servers. */
  #formerEvaluations = 0;

  constructor(options: RunCheckOptions, examination: Examination) {
    this.#options = options;
    this.#examination = examination;
  }

  /** The constants of the specification. */
  constants: ReadonlyMap<string, Value> = new Map();

  /** Undefined before the first call of `include`. */
  get specification(): TraceSpecification | undefined {
    return this.#specification;
  }

  has(node: string): boolean {
    return this.#servers.has(node);
  }

  /** Adds those of `nodes` that are new. This must happen before a line names them. */
  async include(nodes: readonly TracedNode[]): Promise<void> {
    const { continuation } = this.#options;
    const checked = [...(continuation?.nodes ?? [])];
    for (const { node, name } of nodes) {
      this.#examination.addNode(node, name);
      continuation?.addNode(node, name);
    }
    const known = [...checked, ...nodes];
    const named = lostNodes(knownSoFar([...(continuation?.lost ?? []), ...(this.#options.lost ?? [])], known), known);
    this.cut = new CutTraces(nodes.filter(({ node }) => !named.has(node)));
    const lost = named;
    const servers = new Set([...this.#servers, ...known.map(({ node }) => node), ...lost]);
    if (servers.size === this.#servers.size && lost.size === this.#lost.size) return;
    this.#lost = lost;
    this.#names = new SharedNames(nodes, continuation?.members);
    const former = this.#servers;
    const { specDirectory, module = "BlixardTrace" } = this.#options;
    const constants = (this.constants = constantsFor(servers, lost, this.cut.ids));
    const specification = await loadTraceSpecification(specDirectory, module, constants);
    this.#specification = specification;
    this.#servers = servers;
    this.#formerEvaluations += this.#laws?.evaluations ?? 0;
    const laws = (this.#laws = new Laws(specification, specification.invariants, specification.properties));
    this.#examination.invariants = laws.invariants;
    this.#examination.properties = laws.properties;
    if (former.size === 0) {
      for (const [group, states] of continuation?.begin(specification) ?? [])
        this.#groups.set(group, this.#newChecker(specification, laws, states));
      return;
    }
    const [initial] = specification.initialStates();
    for (const [group, { frontier }] of this.#groups) {
      const states = frontier.map((state) => withMoreServers(state, initial as State, former));
      this.#groups.set(group, this.#newChecker(specification, laws, states));
    }
  }

  /** The states of all groups, without history that no line can refer to. */
  compactFrontiers(): Frontiers {
    for (const checker of this.#groups.values()) checker.dropHistory();
    return new Map([...this.#groups].map(([group, { frontier }]) => [group, frontier]));
  }

  /** Checks the next line. Returns the reason if it is not allowed. */
  check(placed: PlacedLine): Omit<Stop, "after"> | undefined {
    const examination = this.#examination;
    const { line } = placed;
    const { group } = this.#options;
    examination.read(line);
    this.#names.check(placed);
    if (line.event === "Header" || (group !== undefined && line.group !== group)) {
      examination.remember(placed, undefined);
      return undefined;
    }
    const checker = this.#checkerOf(line.group);
    const [before] = checker.frontier;
    const value = fromJson(line);
    const objection = checker.check(value);
    examination.widest = Math.max(examination.widest, checker.widest);
    examination.evaluations = this.#formerEvaluations + (this.#laws?.evaluations ?? 0);
    if (objection !== undefined) return { objection, placed, value };
    examination.remember(placed, before);
    examination.accepted(placed);
    return undefined;
  }

  #checkerOf(group: string): GroupChecker {
    let checker = this.#groups.get(group);
    if (checker === undefined) {
      if (this.#specification === undefined || this.#laws === undefined)
        throw new Error("a line is checked after its node was included");
      this.#groups.set(group, (checker = this.#newChecker(this.#specification, this.#laws)));
    }
    return checker;
  }

  #newChecker(specification: TraceSpecification, laws: Laws, from?: readonly State[]): GroupChecker {
    return new GroupChecker(specification, laws, this.#options.bound ?? defaultBound, from);
  }
}
