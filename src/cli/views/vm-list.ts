/** `vm list`: a table of VMs. The user can choose its columns and rows. */

import type { VmListResponse, VmView } from "../../transport/messages.generated.ts";
import type { Answer } from "../terminal/answer.ts";
import { freshnessJson, freshnessNotes } from "./freshness.ts";
import { type Choice, chosenRows, type Listing, renderListing } from "./listing.ts";
import { userAddress } from "../../machine/model/nic.ts";
import { formatMebibytes } from "../flags/size.ts";
import { addressesCell, exitText, healthCell, observedCell, vmJson, waitingCell } from "./vm-view.ts";

const usual = ["name", "observed", "desired", "owner", "driver", "cpus", "memory", "image", "pid"];

/** The columns of `vm list`. */
export const vmListing: Listing<VmView> = {
  what: "VM",
  columns: {
    name: { cell: ({ name }) => name },
    observed: { cell: ({ observed }) => observedCell(observed) },
    health: { cell: (vm) => healthCell(vm, true) },
    desired: { cell: ({ desired }) => desired },
    owner: { cell: ({ ownerName, ownerId }) => ownerName || ownerId },
    driver: { cell: ({ driver }) => driver },
    cpus: { cell: ({ cpus }) => cpus, right: true },
    memory: { cell: ({ memoryMib }) => formatMebibytes(memoryMib), sortBy: ({ memoryMib }) => memoryMib, right: true },
    disk: {
      cell: ({ diskMib }) => (diskMib === 0 ? null : formatMebibytes(diskMib)),
      sortBy: ({ diskMib }) => diskMib || null,
      right: true,
    },
    image: { cell: ({ image }) => image },
    addresses: { cell: addressesCell },
    pid: { cell: ({ pid }) => pid || null, right: true },
    ended: { cell: ({ exit }) => exitText(exit) },
    reason: { cell: waitingCell },
    failure: { cell: ({ failure }) => failure || null },
    generation: { cell: ({ generation }) => generation, right: true },
    uuid: { cell: ({ uuid }) => uuid },
  },
  // Some columns are shown only if a VM has such a value.
  usual: (vms) => [
    ...(vms.some((vm) => healthCell(vm) !== null) ? usual.toSpliced(2, 0, "health") : usual),
    ...(vms.some((vm) => ![null, userAddress].includes(addressesCell(vm))) ? ["addresses"] : []),
    ...(vms.some((vm) => waitingCell(vm) !== null) ? ["reason"] : []),
  ],
  filters: ["name", "observed", "health", "desired", "owner", "driver", "image"],
};

/** Rows must match every filter. JSON contains all fields, whatever columns were chosen. */
export function vmList({ vms, freshness }: VmListResponse, choice: Choice = {}): Answer {
  const shown = chosenRows(vmListing, vms, choice);
  const none = vms.length === 0 ? "there is no VM yet: `blixard vm create NAME`" : "no VM matches the filters";
  return {
    json: { vms: shown.map(vmJson), freshness: freshnessJson(freshness) },
    notes: [...freshnessNotes(freshness), ...(shown.length === 0 ? [none] : [])],
    text: (paint) => renderListing(vmListing, shown, choice, paint),
  };
}
