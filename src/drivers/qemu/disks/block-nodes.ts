/** The block nodes of a running QEMU (`qemu-arguments.ts` shows how they are connected). */

import { frontNode, rangePrefix } from "../qemu-arguments.ts";
import type { Qmp } from "../qmp-commands.ts";

interface BlockNode {
  readonly "node-name": string;
  readonly image: { readonly "virtual-size": number };
  readonly cache?: { readonly direct: boolean };
}

function listNodes(qmp: Qmp): Promise<readonly BlockNode[]> {
  return qmp.must("query-named-block-nodes", { flat: true });
}

/** Returns whether QEMU bypasses the page cache for the volume. Further nodes for its file should do the same. */
export async function usesDirectIo(qmp: Qmp): Promise<boolean> {
  return (await listNodes(qmp)).some(({ cache }) => cache?.direct === true);
}

/** Returns the sizes of all block nodes in bytes, by name. */
export async function blockNodes(qmp: Qmp): Promise<ReadonlyMap<string, number>> {
  return new Map((await listNodes(qmp)).map((node) => [node["node-name"], node.image["virtual-size"]]));
}

/** Returns the nodes of the disks that are ranges of the volume; null if a single disk is the volume itself. */
export function rangesIn(nodes: ReadonlyMap<string, number>): readonly string[] | null {
  if (!nodes.has(frontNode)) return null;
  return [...nodes.keys()].filter((name) => name.startsWith(rangePrefix)).sort();
}
