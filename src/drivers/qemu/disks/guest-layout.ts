/**
 * The disks that a running QEMU has while a change of them waits for the next start. The target of a live migration
 * starts its QEMU with this layout, and not with that of the log. Its file gets the size of the source's file, because
 * the size shows which disks must still be relocated (`relocationsOf`).
 */

import { isGuestLayout } from "../../../core/state-machine/model/disks/guest-layout.ts";
import { disksOf, type Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import type { VmDisk } from "../../../core/state-machine/model/records.ts";
import { devicePrefix, nvramRanges, rangeNode, rangePrefix } from "../qemu-arguments.ts";
import { rangesIn } from "./block-nodes.ts";

const mebibyte = 2 ** 20;

export interface GuestBlocks {
  /** Size of the volume; 0 if the guest has none. */
  readonly bytes: number;
  /** Sizes of the block nodes, by name. */
  readonly nodes: ReadonlyMap<string, number>;
  readonly devices: ReadonlySet<string>;
}

/** Returns undefined if the guest has a device that no disk of `volume` explains. */
export function guestLayout(volume: Volume, { bytes, nodes, devices }: GuestBlocks): Volume | undefined {
  const diskMib = bytes / mebibyte;
  const ranges = rangesIn(nodes);
  if (ranges === null) return checked({ diskMib });
  const rangeAt = (offsetMib: number) => ({
    offsetMib,
    diskMib: (nodes.get(rangeNode({ offsetMib })) ?? 0) / mebibyte,
  });
  const disks = disksOf(volume).flatMap(({ name, port, offsetMib, former = [] }): VmDisk[] => {
    const range = [{ offsetMib }, ...former].find((one) => nodes.has(rangeNode(one)));
    const isDetached = !devices.has(devicePrefix + name);
    return range === undefined ? [] : [{ name, port, ...rangeAt(range.offsetMib), ...(isDetached && { isDetached }) }];
  });
  const explained = new Set(disks.map(({ name }) => devicePrefix + name));
  if (devices.values().some((id) => id.startsWith(devicePrefix) && !explained.has(id))) return undefined;
  const nvram = volume.nvram !== undefined && nodes.has(rangeNode(volume.nvram)) ? volume.nvram : undefined;
  const known = new Set([...disks, ...(nvram === undefined ? [] : Object.values(nvramRanges(nvram)))].map(rangeNode));
  // A migration sends all nodes, and that of a deleted disk stays while another disk awaits its removal.
  const deleted = ranges
    .filter((node) => !known.has(node))
    .map((node): VmDisk => ({
      name: node,
      port: 0,
      ...rangeAt(Number(node.slice(rangePrefix.length))),
      isDetached: true,
    }));
  return checked({ diskMib, disks: [...disks, ...deleted], ...(nvram && { nvram }) });
}

function checked(layout: Volume): Volume | undefined {
  return isGuestLayout(layout) === null ? layout : undefined;
}
