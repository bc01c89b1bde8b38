/** Snapshots of VMs as answers. */

import type { SnapshotListResponse, SnapshotView } from "../../../transport/messages.generated.ts";
import { formatBytes } from "../../../client/values/size.ts";
import type { Answer } from "../../terminal/answer.ts";
import { type Choice, chosenRows, type Listing, renderListing } from "../listing.ts";
import { unreachableNote } from "../../../client/snapshots/snapshot-notes.ts";

/** The columns of `snapshot list`. */
export const snapshotListing: Listing<SnapshotView> = {
  what: "snapshot",
  columns: {
    snapshot: { cell: ({ snapshot }) => snapshot },
    created: { cell: ({ createdMs }) => new Date(createdMs).toISOString() },
    size: { cell: ({ bytes }) => formatBytes(bytes), sortBy: ({ bytes }) => bytes, right: true },
    used: { cell: ({ usedBytes }) => formatBytes(usedBytes), sortBy: ({ usedBytes }) => usedBytes, right: true },
    worker: { cell: ({ nodeName }) => nodeName },
  },
  usual: () => ["snapshot", "created", "size", "used", "worker"],
  filters: ["snapshot", "worker"],
};

export function snapshotList(response: SnapshotListResponse, choice: Choice = {}): Answer {
  const { nodeId, nodeName, snapshots, unreachable } = response;
  const shown = chosenRows(snapshotListing, snapshots, choice);
  const none = snapshots.length === 0 ? "the VM has no snapshot" : "no snapshot matches the filters";
  return {
    json: { nodeId, nodeName, snapshots: shown, unreachable },
    notes: shown.length === 0 && unreachable.length === 0 ? [none] : unreachable.map(unreachableNote),
    text: (paint) => renderListing(snapshotListing, shown, choice, paint),
  };
}
