/** The content of the pages about storage. */

import { groupBy } from "../../base/lists.ts";
import { formatMebibytes } from "../../client/values/size.ts";
import type { PoolView, VolumeView } from "../../transport/messages.generated.ts";
import type { State } from "../page-data.ts";
import { counted, listed } from "../sentence.ts";
import type { PoolPart, PoolRow, StoredRow } from "../storage-data.ts";

const byName = (one: string, other: string): number => one.localeCompare(other, "en", { numeric: true });

export const poolOfVolume = ({ pool, sharedPool }: VolumeView): string => sharedPool || pool || "default";

export function poolRows(pools: readonly PoolView[], volumes: readonly VolumeView[]): readonly PoolRow[] {
  const stored = groupBy(volumes, poolOfVolume);
  return [...groupBy(pools, ({ name }) => name)]
    .sort(([one], [other]) => Number(other === "default") - Number(one === "default") || byName(one, other))
    .map(([name, views]) => {
      const isCeph = views[0].kind === "ceph";
      const sorted = views.toSorted((one, other) => byName(one.worker, other.worker));
      return {
        name,
        kind: isCeph ? "in Ceph, shared by all workers" : "a directory on each of these workers",
        parts: isCeph ? [cephPart(sorted)] : sorted.map(partOf),
        contents: contentsText(stored.get(name) ?? []),
      };
    });
}

function partOf(view: PoolView): PoolPart {
  const { worker, kind, path, sizeMib, unassignedMib, totalMib, freeMib } = view;
  const shareOf = (partMib: number, wholeMib: number) => ({
    text: `${formatMebibytes(partMib)} of ${formatMebibytes(wholeMib)}`,
    share: wholeMib === 0 ? 0 : partMib / wholeMib,
  });
  // The last report of a failed worker may be old.
  const isKnown = totalMib > 0 && !["unknown", "doubtful", "unavailable"].includes(view.state);
  return {
    worker,
    state: stateOf(view),
    path: kind === "ceph" ? `Ceph pool ${path}` : path || "its data directory",
    used: isKnown ? shareOf(totalMib - freeMib, totalMib) : null,
    free: isKnown ? formatMebibytes(freeMib) : "",
    reserved: shareOf(sizeMib - unassignedMib, sizeMib),
  };
}

/** All workers report the same space, but each its own state. */
function cephPart(views: readonly PoolView[]): PoolPart {
  const usable = views.filter(({ state }) => state === "available" || state === "filling");
  const part = partOf((usable[0] ?? views[0]) as PoolView);
  const others = views.filter((view) => !usable.includes(view) && view.worker !== "");
  if (usable.length === 0 || others.length === 0) return { ...part, worker: "" };
  const reasons = others.map((view) => `${view.worker}: ${stateOf(view).reason}`);
  const word = `${part.state.word} on ${usable.length} of ${views.length}`;
  return { ...part, worker: "", state: { word, tone: "wait", reason: reasons.slice(0, 4).join("; ") } };
}

function stateOf({ state, problem }: PoolView): State {
  switch (state) {
    case "available":
      return { word: state, tone: "good", reason: "" };
    case "filling":
      return { word: "nearly full", tone: "wait", reason: "guests pause when it is full" };
    case "unavailable":
      return { word: state, tone: "bad", reason: `it ${problem}` };
    case "unconfirmed":
      return { word: state, tone: "wait", reason: "after a recovery, its VMs wait for `blixard pool confirm`" };
    // The server gives this state to a pool whose last report may be outdated.
    case "doubtful":
      return { word: "unknown", tone: "wait", reason: problem };
    default:
      return { word: "unknown", tone: "wait", reason: "the worker has failed, or has not reported it yet" };
  }
}

type Role = "disk" | "replica" | "older copy" | "other copy";

/** By the state of a volume. */
const meanings: Readonly<Record<string, readonly [Role, State]>> = {
  disk: ["disk", { word: "current", tone: "", reason: "" }],
  "not created": ["disk", { word: "not created yet", tone: "", reason: "its space is reserved" }],
  copying: ["other copy", { word: "arriving", tone: "wait", reason: "the VM moves here" }],
  "in-sync": ["replica", { word: "in sync", tone: "good", reason: "" }],
  behind: ["replica", { word: "behind", tone: "wait", reason: "it cannot take over" }],
  empty: ["replica", { word: "empty", tone: "wait", reason: "it cannot take over" }],
  kept: ["older copy", { word: "kept", tone: "", reason: "" }],
  only: ["older copy", { word: "kept", tone: "wait", reason: "it may have data that the VM lacks" }],
  deleting: ["other copy", { word: "being deleted", tone: "", reason: "" }],
  unknown: ["other copy", { word: "without a VM", tone: "wait", reason: "a former member has brought it" }],
};

const meaningOf = ({ state }: VolumeView): readonly [Role, State] =>
  meanings[state] ?? ["other copy", { word: state, tone: "", reason: "" }];

function contentsText(volumes: readonly VolumeView[]): string {
  const byRole = groupBy(volumes, (volume) => meaningOf(volume)[0]);
  const counts = (["disk", "replica", "older copy", "other copy"] as const).flatMap((role) => {
    const count = byRole.get(role)?.length ?? 0;
    return count === 0 ? [] : [count === 1 ? `1 ${role}` : counted(count, role).replace(/copys$/, "copies")];
  });
  return listed(counts) || "no disks";
}

/** `pools` are the parts of their pool. Nothing is green on a worker that cannot be asked, or has lost the pool. */
export function storedRows(
  volumes: readonly VolumeView[],
  pools: readonly PoolView[],
  hasVm: (name: string, uuid: string) => boolean,
): readonly StoredRow[] {
  return volumes.map((volume) => {
    const { vm, uuid, nodeId, nodeName, diskMib } = volume;
    const [what, usual] = meaningOf(volume);
    // A disk in Ceph is on no node, so it is in doubt only if the views of all workers are.
    const own = pools.filter((pool) => nodeId === "" || pool.nodeId === nodeId);
    const { state: ofPool = "available", problem = "" } =
      (nodeId === "" && !own.every(({ state }) => state === "doubtful") ? undefined : own[0]) ?? {};
    const known: State = ofPool === "doubtful" ? { word: "unknown", tone: "wait", reason: problem } : usual;
    const reason = ofPool === "unknown" ? `${nodeName} has failed` : `${nodeName} cannot use the pool`;
    const isOutOfReach = ofPool === "unknown" || ofPool === "unavailable";
    return {
      key: `${uuid} ${nodeId} ${volume.state}`,
      vm,
      hasVm: hasVm(vm, uuid),
      worker: nodeName,
      what,
      state: isOutOfReach ? { word: "out of reach", tone: "bad", reason } : known,
      size: formatMebibytes(diskMib),
    };
  });
}
