/** The block nodes of a running QEMU (`qemu-arguments.ts` shows how they are connected). */

import { frontNode, rangePrefix } from "./qemu-arguments.ts";
import type { AskQemu } from "./qmp-client.ts";

interface BlockNode {
  readonly "node-name": string;
  readonly image: { readonly "virtual-size": number };
  readonly cache?: { readonly direct: boolean };
}

const answerMs = 5_000;

async function listNodes(ask: AskQemu): Promise<readonly BlockNode[]> {
  const found = await ask("query-named-block-nodes", { flat: true }, answerMs);
  return Array.isArray(found) ? (found as readonly BlockNode[]) : [];
}

/** Returns whether QEMU bypasses the page cache for the volume. Further nodes for its file should do the same. */
export async function usesDirectIo(ask: AskQemu): Promise<boolean> {
  return (await listNodes(ask)).some(({ cache }) => cache?.direct === true);
}

/** Returns the sizes of all block nodes in bytes, by name. Empty if QEMU does not answer. */
export async function blockNodes(ask: AskQemu): Promise<ReadonlyMap<string, number>> {
  return new Map((await listNodes(ask)).map((node) => [node["node-name"], node.image["virtual-size"]]));
}

/** Returns the nodes of the disks that are ranges of the volume; null if a single disk is the volume itself. */
export function rangesIn(nodes: ReadonlyMap<string, number>): readonly string[] | null {
  if (!nodes.has(frontNode)) return null;
  return [...nodes.keys()].filter((name) => name.startsWith(rangePrefix)).sort();
}
