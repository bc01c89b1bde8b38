/** The disks that a running guest has, if a change of them waits for its next start. A live migration keeps them. */

import { type Check, isCount, isShape, shape } from "../check-value.ts";
import { copyOfDisk, isNvram, isVmDisks } from "./vm-disks.ts";
import type { Volume } from "./volume-layout.ts";

/** Disks that a guest gets, loses or gets in another size only at its next start. */
export interface WaitingDisks {
  readonly names: readonly string[];
  /** Human-readable. */
  readonly reason: string;
  /** The disks that the guest has. Without it, the guest cannot migrate live. */
  readonly layout?: Volume | undefined;
}

/** `diskMib` is the size of the file, and 0 for a guest that has no disk yet. */
export const isGuestLayout: Check = isShape(
  shape({ diskMib: isCount(0, 2 ** 40) }, { disks: isVmDisks, nvram: isNvram }),
);

/** Copies a layout with its fields in a fixed order. */
export function copyOfLayout({ diskMib, disks, nvram }: Volume): Volume {
  return {
    diskMib,
    ...(disks && { disks: disks.map(copyOfDisk) }),
    ...(nvram && { nvram: { offsetMib: nvram.offsetMib } }),
  };
}

export function isSameGuestLayout(one: Volume | undefined, other: Volume | undefined): boolean {
  return JSON.stringify(one && copyOfLayout(one)) === JSON.stringify(other && copyOfLayout(other));
}
