/** Groups nodes into clusters: by the ids of clusters in headers, and by the ids of nodes in each other's lines. */

import { allLinks, type LinkedNode, linksIn } from "./node-links.ts";
import type { PlacedLine } from "./reader.ts";
import type { RunFault } from "./trace-files.ts";

export interface NodeCluster {
  readonly nodes: readonly LinkedNode[];
  /** Set if these are two clusters that share a node. */
  readonly fault?: RunFault;
}

export interface NodeClusters {
  readonly clusters: readonly NodeCluster[];
  /** The nodes that nothing connects with a cluster. */
  readonly outsiders: readonly LinkedNode[];
}

/** Disjoint sets of ids (union-find). */
class IdSets {
  readonly #parents = new Map<string, string>();

  unite(one: string, other: string): void {
    const root = this.rootOf(one);
    if (root !== this.rootOf(other)) this.#parents.set(root, this.rootOf(other));
  }

  rootOf(id: string): string {
    const parent = this.#parents.get(id);
    return parent === undefined ? id : this.rootOf(parent);
  }

  divide(nodes: readonly LinkedNode[]): readonly (readonly LinkedNode[])[] {
    const roots = new Set(nodes.map(({ node }) => this.rootOf(node)));
    return [...roots].map((root) => nodes.filter(({ node }) => this.rootOf(node) === root));
  }
}

/**
 * The first step of a member names itself or a node that was a member before. So these steps alone show a single
 * cluster, and the rest of the traces is read only if they do not.
 */
export function clustersOf(nodes: readonly LinkedNode[]): NodeClusters {
  const sets = new IdSets();
  for (const { node, cluster, firstLink } of nodes) {
    if (cluster !== "") sets.unite(node, `cluster ${cluster}`);
    for (const other of firstLink === undefined ? [] : linksIn(firstLink.line)) sets.unite(node, other);
  }
  const origins = sets.divide(nodes);
  if (!areSeveral(origins)) return asOneCluster(origins);

  const links = new Map(nodes.map((one) => [one.node, allLinks(one)]));
  for (const [node, named] of links) for (const other of named.keys()) sets.unite(node, other);
  const connected = sets.divide(nodes);
  const { clusters, outsiders } = areSeveral(connected)
    ? { clusters: connected.filter(isCluster).map((members) => ({ nodes: members })), outsiders: outside(connected) }
    : asOneCluster(connected);
  const checked = clusters.map((cluster): NodeCluster => {
    const own = origins.filter((origin) => origin.some((one) => cluster.nodes.includes(one)));
    const fault = sharedNode(own, links);
    return fault === undefined ? cluster : { ...cluster, fault };
  });
  return { clusters: checked, outsiders };
}

type Nodes = readonly LinkedNode[];

function isCluster(nodes: Nodes): boolean {
  return nodes.some(({ cluster, firstLink }) => cluster !== "" || firstLink !== undefined);
}

function outside(sets: readonly Nodes[]): Nodes {
  return sets.filter((nodes) => !isCluster(nodes)).flat();
}

function asOneCluster(sets: readonly Nodes[]): NodeClusters {
  const nodes = sets.filter(isCluster).flat();
  return { clusters: nodes.length === 0 ? [] : [{ nodes }], outsiders: outside(sets) };
}

/**
 * Returns whether unconnected sets cannot be one run, because two have ids of clusters, or steps in the same group. A
 * cluster that was restored from a backup has new nodes and a new group, and continues the run of the former ones.
 */
function areSeveral(sets: readonly Nodes[]): boolean {
  const groups = sets.flatMap((nodes) => [...new Set(nodes.flatMap(({ firstLink }) => firstLink?.line.group ?? []))]);
  return sets.filter(hasClusterId).length > 1 || new Set(groups).size < groups.length;
}

function hasClusterId(nodes: Nodes): boolean {
  return nodes.some(({ cluster }) => cluster !== "");
}

function isFounded(nodes: Nodes): boolean {
  return nodes.some(({ firstLink }) => firstLink?.line.event === "Bootstrap");
}

/** Returns the error for the earliest line that names a node which began in another cluster than its own node. */
function sharedNode(
  origins: readonly Nodes[],
  links: ReadonlyMap<string, ReadonlyMap<string, PlacedLine>>,
): RunFault | undefined {
  const differ = (one: Nodes, other: Nodes): boolean =>
    one !== other && ([one, other].every(isFounded) || [one, other].every(hasClusterId));
  const crossings = origins.flatMap((origin) => {
    const strangers = origins.filter((other) => differ(origin, other)).flat();
    return origin.flatMap((writer) =>
      strangers.flatMap((named) => {
        const placed = links.get(writer.node)?.get(named.node);
        return placed === undefined ? [] : [{ named, placed }];
      }),
    );
  });
  const [first] = crossings.sort((a, b) => a.placed.line.clock - b.placed.line.clock);
  if (first === undefined) return undefined;
  const { named, placed } = first;
  return {
    file: placed.file,
    line: placed.number,
    what: `node ${named.node} appears in two clusters: this ${placed.line.event} names it, and its trace ${named.files[0]?.path} is of another cluster`,
    next: "A node belongs to one cluster. Look for a data directory that was copied, or a file that was changed.",
  };
}
