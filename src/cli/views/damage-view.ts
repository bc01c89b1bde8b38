/** Damaged disks, for people. */

import type { DamagedDisks, DiskDamage } from "../../transport/messages.generated.ts";

export function damageText({ worker, detail, timeMs }: DiskDamage): string {
  return `${new Date(timeMs).toISOString()} on ${worker}: ${detail}`;
}

/** Returns the warnings of `cluster health`. */
export function damageWarnings(damaged: DamagedDisks | null | undefined): readonly string[] {
  const { count = 0, first = [] } = damaged ?? {};
  const more = count - new Set(first.map(({ vm }) => vm)).size;
  return [
    ...first.map(
      (one) =>
        `VM ${one.vm} has a damaged disk; ${damageText(one)}. Check its data and that worker, then run \`blixard volume acknowledge ${one.vm}\``,
    ),
    ...(more > 0 ? [`${more} more of the VMs have a damaged disk; see \`blixard events --kind vm\``] : []),
  ];
}
