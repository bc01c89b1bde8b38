/**
 * Nodes whose traces are lost, for example with their disks. The specification believes what other nodes received from
 * them after their last known lines, so that the other traces can be checked.
 */

import { UserError } from "../../../base/errors.ts";
import type { TraceLine } from "../../../trace/event.ts";
import type { PlacedLine } from "../../../trace/reading/reader.ts";
import { namesById } from "../../../trace/render.ts";
import type { TracedNode } from "../traced-node.ts";

const idPattern = /^[0-9a-f]{8}-/;

/** The nodes that count as lost at the present line. A node is checked as usual up to its last known line. */
export class LostSoFar {
  readonly ids = new Set<string>();
  readonly #lastSeqs: ReadonlyMap<string, number>;

  /** `lastSeqs` has the number of the last line of each lost node, and `readUpTo` that of the last checked one. */
  constructor(lastSeqs: ReadonlyMap<string, number>, readUpTo: (node: string) => number) {
    this.#lastSeqs = lastSeqs;
    for (const [node, seq] of lastSeqs) if (seq <= readUpTo(node)) this.ids.add(node);
  }

  /** Takes a line that was checked. Returns whether its node counts as lost from here on. */
  add({ node, seq }: TraceLine): boolean {
    if (this.#lastSeqs.get(node) !== seq || this.ids.has(node)) return false;
    this.ids.add(node);
    return true;
  }
}

/** Returns the ids of the nodes that the user named by name or id. `nodes` are those with traces. */
export function lostNodes(named: readonly string[], nodes: readonly TracedNode[]): ReadonlySet<string> {
  return new Set(
    named.map((text) => {
      const known =
        nodes.find(({ node }) => node === text) ??
        onlyOne(
          text,
          nodes.filter(({ name }) => name === text),
        );
      if (known !== undefined || idPattern.test(text)) return known?.node ?? text;
      throw new UserError("NOT_FOUND", `no trace has the name of the lost node ${text}`, {
        next: "Give its id, which `verify` without --lost names in its error.",
      });
    }),
  );
}

/** Returns those of `named` whose ids are known. In a running cluster the traces of the others may appear later. */
export function knownSoFar(named: readonly string[], nodes: readonly TracedNode[]): readonly string[] {
  return named.filter((text) => idPattern.test(text) || nodes.some(({ node, name }) => [node, name].includes(text)));
}

/** Returns the node with this name, if there is one. */
function onlyOne(name: string, nodes: readonly TracedNode[]): TracedNode | undefined {
  if (nodes.length < 2) return nodes[0];
  const ids = nodes.map(({ node }) => node).join(" and ");
  throw new UserError("INVALID_ARGUMENT", `nodes ${ids} have the name ${name}`, { next: "Give the id of one." });
}

/** Omits the lines of lost nodes that have removed their first lines, because the state before the rest is unknown. */
export function* withoutRest(
  lines: Iterable<PlacedLine>,
  nodes: readonly TracedNode[],
  lost: ReadonlySet<string>,
): Generator<PlacedLine> {
  const omitted = new Set(nodes.filter(({ removedLines = 0 }) => removedLines > 0).map(({ node }) => node));
  for (const placed of lines) if (!omitted.has(placed.line.node) || !lost.has(placed.line.node)) yield placed;
}

/** Returns the warning about a lost node. If another node has its name, the warning tells them apart. */
export function lostText(node: string, nodes: readonly TracedNode[]): string {
  const name = namesById(nodes).get(node) ?? node;
  return `the trace of ${name} is lost: messages that other nodes received from it after its last known line are assumed, not checked`;
}
