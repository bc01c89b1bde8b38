/** Texts about damaged and replaced disks, from level 7 on; see `wording.ts`. */

import type { Wording } from "./phrase.ts";

export const damageWordings = {
  "disk-damaged": (worker: string, detail: string) => `on ${worker}, ${detail}`,
  "disk-not-replaced": (vm: string) =>
    `VM ${vm} moves, or was moved or deleted meanwhile, so its disk is not replaced. Run the command again when \`blixard vm status ${vm}\` shows no move`,
  "vm-protected": (vm: string) =>
    `VM ${vm} is protected, so neither it nor its disks can be deleted. \`blixard vm set ${vm} --unset protect\` removes the protection`,
} as const satisfies Readonly<Record<string, Wording>>;
