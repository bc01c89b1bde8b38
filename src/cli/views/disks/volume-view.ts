/** Volumes of VMs and their copies, as answers. */

import type { VolumeChangeResponse, VolumeListResponse, VolumeView } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { freshnessJson, freshnessNotes } from "../freshness.ts";
import { type Choice, chosenRows, type Listing, renderListing } from "../listing.ts";

/** The columns of `volume list`. */
export const volumeListing: Listing<VolumeView> = {
  what: "disk",
  columns: {
    vm: { cell: ({ vm }) => vm },
    worker: { cell: ({ nodeName, sharedPool }) => (sharedPool ? `Ceph pool ${sharedPool}` : nodeName) },
    state: { cell: ({ state }) => state },
    size: { cell: ({ diskMib }) => `${diskMib} MiB`, sortBy: ({ diskMib }) => diskMib, right: true },
    uuid: { cell: ({ uuid }) => uuid },
  },
  usual: () => ["vm", "worker", "state", "size"],
  filters: ["vm", "worker", "state"],
};

export function volumeList({ volumes, freshness }: VolumeListResponse, choice: Choice = {}): Answer {
  const shown = chosenRows(volumeListing, volumes, choice);
  const none = volumes.length === 0 ? "no VM has a disk" : "no disk matches the filters";
  return {
    json: { volumes: shown.map(volumeJson), freshness: freshnessJson(freshness) },
    notes: [...freshnessNotes(freshness), ...(shown.length === 0 ? [none] : [])],
    text: (paint) => renderListing(volumeListing, shown, choice, paint),
  };
}

function volumeJson({ sharedPool, ...volume }: VolumeView): object {
  return sharedPool ? { ...volume, sharedPool } : volume;
}

/** The answer of `volume attach`, `detach` and `delete`. */
export function diskChanged(
  vm: string,
  disk: string,
  verb: "attached" | "detached" | "deleted",
  { index, changed, waitsFor }: VolumeChangeResponse,
): Answer {
  return {
    json: { vm, name: disk, changed, waitsFor: waitsFor || null, index },
    notes: waitsFor === "" ? [] : [`the guest does not have this change yet: ${waitsFor}`],
    text: () => `disk ${disk} of VM ${vm} ${changed ? "is" : "was already"} ${verb}`,
  };
}
