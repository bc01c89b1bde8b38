/** Daemons identify nodes by their ids, and people know them by their names. */

import type { NodeStatusResponse } from "../../transport/messages.generated.ts";

/** The names of nodes by their ids. */
export type NodeNames = ReadonlyMap<string, string>;

const uuid = "[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}";
/** Matches node ids, except in paths and parentheses, where they must not be replaced by names. */
const nodeIds = new RegExp(`(?<![\\w/(-])${uuid}(?![\\w/-])`, "g");
/** Daemons write `n1 (ID)`. People need the id only if the member with this name is another node. */
const namesWithIds = new RegExp(`(?<![\\w-])([a-z0-9-]+) \\((${uuid})\\)`, "g");

export function namesIn({ nodeId, name, groups }: NodeStatusResponse): NodeNames {
  const nodes = [...groups.flatMap(({ members }) => members), { id: nodeId, name }];
  return new Map(nodes.filter((node) => node.name !== "").map((node) => [node.id, node.name]));
}

export function mayNameNodes(text: string): boolean {
  return text.search(nodeIds) >= 0 || text.search(namesWithIds) >= 0;
}

/** Replaces the ids of known nodes. */
export function withNodeNames(text: string, names: NodeNames): string {
  return text
    .replaceAll(namesWithIds, (both, name: string, id: string) => (names.get(id) === name ? name : both))
    .replaceAll(nodeIds, (id) => names.get(id) ?? id);
}
