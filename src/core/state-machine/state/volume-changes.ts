/** The effects of an entry on volumes and their copies, for the trace (`spec/Disks.tla`). */

import type { Command } from "../model/commands.ts";
import type { Write } from "../model/decision.ts";
import { levelOf, volumeTraceLevel } from "../model/level.ts";
import type { NodeId, VolumeState } from "../model/records.ts";
import { type CopyRecord, hasVolume, type CopyState } from "../model/disks/volume-record.ts";
import { getVmByUuid, listCopies } from "./query.ts";
import type { ReplicatedState } from "./state.ts";

/** See `TracedDisk`. */
interface VolumeLocations {
  readonly home: NodeId;
  readonly state: Exclude<VolumeState, "shared"> | "unknown" | "none";
  readonly target: NodeId;
  readonly arrived: boolean;
  readonly copies: readonly {
    readonly node: NodeId;
    readonly state: CopyState | "next-empty" | "next-behind" | "kept" | "only" | "forgotten";
    readonly since: number;
  }[];
  readonly synced?: readonly { readonly node: NodeId; readonly index: number }[];
  readonly stamps?: readonly {
    readonly node: NodeId;
    readonly run: number;
    readonly tick: number;
    readonly last: boolean;
  }[];
}

/** See `TracedDiskChange`. */
export interface VolumeChange {
  readonly uuid: string;
  readonly op: Command["kind"];
  readonly node: NodeId;
  readonly since: number;
  readonly before: VolumeLocations;
  readonly after: VolumeLocations;
}

/** Call this function before the writes are carried out, and the returned callback afterwards. */
export function watchVolumes(
  state: ReplicatedState,
  command: Command,
  writes: readonly Write[],
): () => readonly VolumeChange[] {
  // A replacement is listed also if it changes no row, because the worker's line refers to it.
  const isReplacement = command.kind === "volume-replace" && writes.length > 0;
  const changed = isReplacement ? [command.uuid] : writes.flatMap((it) => volumesOf(state, it));
  const uuids = levelOf(state) < volumeTraceLevel ? [] : [...new Set(changed)];
  const former = uuids.map((uuid) => ({ uuid, ...causeOf(state, command), before: locationsOf(state, uuid) }));
  return () =>
    former
      .map((change) => ({ ...change, after: locationsOf(state, change.uuid) }))
      .filter(({ before, after }) => isReplacement || JSON.stringify(before) !== JSON.stringify(after));
}

function volumesOf(state: ReplicatedState, write: Write): readonly string[] {
  if (write.table === "copy") return [(write.record ?? state.copies.get(write.key))?.uuid ?? []].flat();
  const vm = write.table === "vm" ? (write.record ?? state.vms.get(write.key)) : undefined;
  return vm !== undefined && hasVolume(vm.spec) ? [vm.uuid] : [];
}

function causeOf(state: ReplicatedState, command: Command): Pick<VolumeChange, "op" | "node" | "since"> {
  const { kind: op } = command;
  const namesNode = op.startsWith("volume-") || op.startsWith("shared-") || op === "worker-remove";
  const node = namesNode && "node" in command ? (command.node ?? "") : "";
  if (command.kind === "volume-made") return { op, node, since: getVmByUuid(state, command.uuid)?.createdIndex ?? 0 };
  if (command.kind === "volume-copied") return { op, node, since: command.move };
  if (command.kind === "vm-hand-over" && state.vms.get(command.name)?.migration?.copy !== undefined)
    return { op, node, since: command.move };
  const isReport = command.kind === "volume-in-sync" || command.kind === "volume-swap";
  return { op, node, since: isReport ? command.since : 0 };
}

function locationsOf(state: ReplicatedState, uuid: string): VolumeLocations {
  const found = getVmByUuid(state, uuid);
  const disk = found !== undefined && hasVolume(found.spec) ? (found.disk ?? "unknown") : "none";
  // A volume in Ceph is on no worker. `spec/SharedVolumes.tla` follows it.
  const vm = disk === "none" || disk === "shared" ? undefined : found;
  const move = vm?.migration?.disk;
  const copies = listCopies(state, uuid);
  const synced = copies.flatMap(({ node, syncedIndex: index }) => (index === undefined ? [] : [{ node, index }]));
  const stamps = vm?.stamps?.map(({ node, run, tick, isLast }) => ({ node, run, tick, last: isLast === true }));
  return {
    home: vm?.owner ?? "",
    state: disk === "shared" ? "none" : disk,
    target: move?.to ?? "",
    arrived: move?.state === "complete",
    copies: copies.map((copy) => ({ node: copy.node, state: stateOf(copy), since: copy.sinceIndex })),
    ...(synced.length === 0 ? {} : { synced }),
    ...(stamps && { stamps }),
  };
}

function stateOf({ isForgotten, isOnly, isSuccessor, state }: CopyRecord): VolumeLocations["copies"][number]["state"] {
  if (isSuccessor === true) return state === "empty" ? "next-empty" : "next-behind";
  return isForgotten === true ? "forgotten" : isOnly === true ? "only" : (state ?? "kept");
}
