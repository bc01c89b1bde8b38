/**
 * Decides which file a name and a time stand for. Names of VMs are reused, and several clusters may share a target, so
 * the identities of VM and cluster decide. All functions are pure, and get their files with the newest first.
 */

import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";
import { type FileName, type Origin, stampOf } from "./schedule-folder.ts";

export interface Candidate extends FileName {
  /** Null: the head cannot be read. */
  readonly origin: Origin | null;
}

/** The cluster in which the command runs. */
export interface ClusterIdentity {
  readonly clusterId: string;
  readonly epoch: number;
  readonly scheduleIds: ReadonlySet<string>;
  /** The names of its VMs by their tags. */
  readonly names: ReadonlyMap<string, string>;
}

export interface Choice<File> {
  readonly file: File;
  /** Why the file may be another one than the user expects. */
  readonly note?: string;
}

export function tagNamed({ names }: ClusterIdentity, vm: string): string | undefined {
  return [...names].find(([, name]) => name === vm)?.[0];
}

/**
 * `files` have the name `vm`, or are of the VM that has this name today; there is at least one. `isTargetNamed`: the
 * user has named the target, and so asks for the files of other clusters, too. Throws if the choice is ambiguous.
 */
export function chooseVmBackup<File extends Candidate>(
  files: readonly File[],
  vm: string,
  cluster: ClusterIdentity,
  isTargetNamed: boolean,
): Choice<File> {
  const tag = tagNamed(cluster, vm);
  const present = files.find((file) => file.tag === tag);
  const readable = files.filter((file) => file.tag !== tag && file.origin !== null);
  const own = readable.find((file) => writerOf(file, cluster) === "cluster");
  if (present !== undefined) {
    if (own !== undefined && (present.vm !== vm || files.indexOf(own) < files.indexOf(present)))
      throw ambiguous(vm, [present, own]);
    return { file: present, ...(present.vm !== vm && { note: `VM ${vm} had the name ${present.vm} then` }) };
  }
  const unknown = readable.filter((file) => writerOf(file, cluster) === "unknown");
  if (own !== undefined) {
    const newer = files.slice(0, files.indexOf(own));
    const rivals = newer.filter((file) => file.tag !== own.tag && writerOf(file, cluster) === "unknown");
    if (rivals.length > 0) throw ambiguous(vm, [...rivals, own]);
    if (tag === undefined) return { file: own };
    if (cluster.names.has(own.tag)) throw notOwn(vm, `is called ${cluster.names.get(own.tag)} today`, [own]);
    return { file: own, note: `it is of a deleted VM that had the name ${vm}, not of the present one` };
  }
  const others = isTargetNamed ? readable : tag === undefined ? unknown : [];
  const [newest = readable.length === 0 ? files[0] : undefined] = others;
  if (newest === undefined) throw notOwn(vm, "is of another cluster or of a removed schedule", readable);
  if (!haveOneWriter(others)) throw ambiguous(vm, others);
  return { file: newest, note: "no schedule of this cluster is known to have written it" };
}

/** A cluster that was restored from this one has a higher epoch, and is another cluster. */
function writerOf({ tag, origin }: Candidate, cluster: ClusterIdentity): "cluster" | "other" | "unknown" {
  if (origin === null) return "unknown";
  const { clusterId, scheduleId = "", epoch } = origin;
  if (clusterId !== undefined && clusterId !== cluster.clusterId) return "other";
  if (clusterId === undefined && !cluster.scheduleIds.has(scheduleId) && !cluster.names.has(tag)) return "unknown";
  return epoch > cluster.epoch ? "other" : "cluster";
}

/** Files have the same writer if they share a VM, a schedule or a cluster, also through other files. */
function haveOneWriter(files: readonly Candidate[]): boolean {
  const idsOf = ({ tag, origin }: Candidate) => [tag, origin?.scheduleId ?? tag, origin?.clusterId ?? tag];
  const related = new Set(files.slice(0, 1));
  for (const known of related)
    for (const file of files) if (idsOf(file).some((id) => idsOf(known).includes(id))) related.add(file);
  return related.size === files.length;
}

/** `files` are backups of the state of clusters; there is at least one. Throws if the choice is ambiguous. */
export function chooseStateBackup<File extends Candidate>(files: readonly File[]): Choice<File> {
  const readable = files.filter(({ origin }) => origin !== null);
  const [newest] = files as [File];
  const [latest] = readable;
  const firstOfEpoch = readable.findLastIndex(({ origin }) => origin?.epoch === latest?.origin?.epoch);
  // The original cluster may have kept running, and writing backups, after a copy of it was restored.
  const isRival = ({ origin }: File, at: number): boolean =>
    origin?.clusterId !== latest?.origin?.clusterId ||
    ((origin?.epoch ?? 0) < (latest?.origin?.epoch ?? 0) && at < firstOfEpoch);
  if (readable.some(isRival)) throw ambiguous("", readable);
  return { file: newest };
}

/** The value of `--source` that selects the files of this VM, or of this epoch of a cluster. */
export function sourceOf({ vm, tag, origin }: Candidate): string {
  return vm !== "" || origin === null ? tag : `${origin.clusterId?.slice(0, 8)}-${origin.epoch}`;
}

export function subjectText(vm: string): string {
  return vm === "" ? "the state of the cluster" : `VM ${vm}`;
}

function ambiguous(vm: string, files: readonly Candidate[]): UserError {
  const what = vm === "" ? "the target has the state of several clusters" : `several VMs have backups as ${vm}`;
  return new UserError("CONFLICT", `${what}: ${sourcesIn(files)}`, {
    next: withFlags`Choose one with ${flag("source")}.`,
  });
}

function notOwn(vm: string, why: string, files: readonly Candidate[]): UserError {
  const message = `VM ${vm} has no such backup; the VM whose files have this name ${why}: ${sourcesIn(files)}`;
  return new UserError("NOT_FOUND", message, { next: withFlags`To take such a file, give ${flag("source")}.` });
}

function sourcesIn(files: readonly Candidate[]): string {
  const lines = new Map<string, string>();
  for (const file of files) {
    const { vm, takenMs, origin } = file;
    const cluster = vm === "" || origin?.clusterId === undefined ? "" : `, cluster ${origin.clusterId.slice(0, 8)}`;
    const source = sourceOf(file);
    if (!lines.has(source)) lines.set(source, `--source ${source} (${vm || "state"} of ${stampOf(takenMs)}${cluster})`);
  }
  return [...lines.values()].join(", ");
}
