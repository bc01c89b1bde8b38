/** Texts about former workers and the disks that they bring, from level 7 on; see `wording.ts`. */

import type { Wording } from "./phrase.ts";

export const formerWordings = {
  "former-is-member": (node: string) =>
    `node ${node} is still a member, so no other node can bring its disks. Remove it with \`blixard cluster remove ${node} --keep-disks\``,
  "former-has-successor": (node: string, successor: string) =>
    `node ${successor} has brought the disks of node ${node} already`,
  "disks-brought": (name: string, node: string) => `it has the disks of the former member ${name}, ${node}`,
  "disk-brought": (worker: string) => `it goes on with its disk, which ${worker} has brought`,
  "copy-brought": (worker: string) =>
    `it goes on with its second copy, which ${worker} has brought. No remaining log says that this copy was behind`,
  "brought-disk-differs": (vm: string, worker: string) =>
    `the disk of VM ${vm} on ${worker} is not known to be the newest`,
} as const satisfies Readonly<Record<string, Wording>>;
