/** The size of the tree of keys, and its limit. */

import { UserError } from "../../errors.ts";
import type { TreeSize } from "../../transport/messages.generated.ts";
import { formatBytes } from "../flags/size.ts";
import type { Answer } from "../terminal/answer.ts";

const warnFromShare = 0.8;

export function treeSize(tree: TreeSize | null): Answer {
  if (tree === null)
    throw new UserError("WRONG_STATE", "this daemon does not report the size of its keys", { next: "Upgrade it." });
  const { keys, bytes, limitBytes } = tree;
  return {
    json: { keys, bytes, limitBytes: limitBytes || null },
    text: () => `${keys === 1 ? "1 key takes" : `${keys} keys take`} ${useText(tree)}`,
    notes: limitBytes > 0 && bytes > limitBytes ? ["writes that make the keys larger are refused"] : [],
  };
}

export function treeWarnings(tree: TreeSize | null | undefined): readonly string[] {
  if (tree == null || tree.limitBytes === 0 || tree.bytes < tree.limitBytes * warnFromShare) return [];
  return [`the keys take ${useText(tree)}; raise the limit with \`blixard kv limit SIZE\``];
}

function useText({ bytes, limitBytes }: TreeSize): string {
  return `${formatBytes(bytes)}${limitBytes === 0 ? ", without a limit" : ` of ${formatBytes(limitBytes)}`}`;
}
