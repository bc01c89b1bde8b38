/** Texts about the limit of the tree, from level 5 on; see `wording.ts`. */

import type { Wording } from "./phrase.ts";

export const treeLimitWordings = {
  "tree-full": (bytes: number, limitMib: number, more: number) =>
    `the keys take ${(bytes / 2 ** 20).toFixed(1)} of ${limitMib} MiB, and this write needs ${more} bytes more; raise the limit with \`blixard kv limit SIZE\``,
} as const satisfies Readonly<Record<string, Wording>>;
