/** `vm restore --in-place`: gives the disks of a stopped VM the content that they have in an archive. */

import { UserError } from "../../base/errors.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { shareDone } from "../session/progress.ts";
import { type SendPiece, withSentVolume } from "../disks/volume-sending.ts";
import { listWorkloads } from "../vms/workload-list.ts";
import { disksOf, nvramMib, type Volume } from "../../core/state-machine/model/disks/volume-layout.ts";
import { type ArchiveHead, pieceBytes, sha256Of } from "./archive-format.ts";
import type { VmArchive } from "./vm-archive.ts";
import { sendPieces } from "./piece-sending.ts";
import { savedRanges, savedVolume } from "./saved-volume.ts";

/** A worker may sync the last pieces, and write up to three entries, before it answers. */
const replaceMs = 60_000;

/** Returns the present name of the VM of an archive. */
export async function presentName(daemon: DaemonSession, { uuid, spec }: ArchiveHead): Promise<string> {
  const { vms } = await listWorkloads(daemon, "vm", true);
  return vms.find((vm) => vm.uuid === uuid)?.name ?? spec.name;
}

export interface ReplacedDisks {
  /** The snapshot that has the former content; "" if the file was missing. */
  readonly former: string;
  readonly notes: readonly string[];
}

/** `confirm` is called when the cluster has accepted the plan, and before anything is sent. */
export async function restoreInPlace(
  daemon: DaemonSession,
  archive: VmArchive,
  name: string,
  confirm: () => Promise<void>,
  progress = daemon.newProgress(),
  isForTeam = false,
  expectedUuid = "",
): Promise<ReplacedDisks> {
  const { uuid: savedUuid } = archive.head;
  const { spec, bytes: savedBytes } = savedVolume(archive);
  if (savedBytes === 0)
    throw new UserError("INVALID_ARGUMENT", `${archive.path} has no disk: its VM had none, or had never started`, {
      next: "Use another backup.",
    });
  const asked = { name, spec: JSON.stringify(spec), savedUuid, expectedUuid };
  const { nodeId, layout } = await daemon.read((worker, options) => worker.vm.replaceDisk(asked, options));
  const wanted = JSON.parse(layout) as Volume;
  await confirm();
  const chunkIndexOf = chunkMapping(spec, savedBytes / pieceBytes, wanted);
  const chunkIndexes = [...archive.dataChunks("disk")].filter((chunkIndex) => chunkIndexOf(chunkIndex) !== null);
  const dataBytes = chunkIndexes.length * pieceBytes;
  const { former, warning } = await withSentVolume(
    daemon,
    { node: nodeId, bytes: wanted.diskMib * pieceBytes, dataBytes, replaces: true, replacedVm: name, isForTeam },
    (send) => sendPieces(archive, chunkIndexes, relocated(send, chunkIndexOf), progress),
    async ({ uuid, chunks }) => {
      const request = { ...asked, layout, uuid, chunks, polls: true };
      for (;;) {
        const answer = await daemon.once((worker, options) => worker.vm.replaceDisk(request, options), replaceMs);
        if (!answer.isRunning) return answer;
        progress.show("replacing the disk", shareDone(answer.copied, wanted.diskMib * pieceBytes));
      }
    },
  ).finally(() => progress.end());
  return { former, notes: [...diskNotes(spec, wanted), ...(warning === "" ? [] : [`warning: ${warning}`])] };
}

/**
 * Returns a function that maps a MiB of the saved volume to its index in the layout `wanted`, or to null if no disk has
 * it.
 */
function chunkMapping(saved: Volume, savedMib: number, wanted: Volume): (chunkIndex: number) => number | null {
  const ranges = savedRanges(saved, savedMib).flatMap(({ name, offsetMib, diskMib }) => {
    const target = disksOf(wanted).find((disk) => disk.name === name);
    return target === undefined ? [] : [{ offsetMib, diskMib, toMib: target.offsetMib }];
  });
  if (saved.nvram !== undefined && wanted.nvram !== undefined)
    ranges.push({ offsetMib: saved.nvram.offsetMib, diskMib: nvramMib, toMib: wanted.nvram.offsetMib });
  return (chunkIndex) => {
    const range = ranges.find(({ offsetMib, diskMib }) => offsetMib <= chunkIndex && chunkIndex < offsetMib + diskMib);
    return range === undefined ? null : range.toMib + chunkIndex - range.offsetMib;
  };
}

/** Sends each piece to its place in the new layout, where the last one of a file may have to be longer. */
function relocated(send: SendPiece, chunkIndexOf: (chunkIndex: number) => number | null): SendPiece {
  return async (chunkIndex, sha256, data, packing) => {
    const to = chunkIndexOf(chunkIndex);
    if (to === null) return;
    if (packing !== undefined || data.length === pieceBytes) return send(to, sha256, data, packing);
    const padded = Buffer.concat([data], pieceBytes);
    await send(to, sha256Of(padded), padded);
  };
}

/** Says how the disks of the VM differ from those of the backup. */
function diskNotes(saved: Volume, wanted: Volume): readonly string[] {
  return disksOf(wanted).flatMap(({ name, diskMib, isDetached }) => {
    const was = disksOf(saved).find((disk) => disk.name === name);
    if (was === undefined) return [`disk ${name} is not in the backup, and keeps its content`];
    return [
      ...(was.diskMib < diskMib ? [`disk ${name} keeps its ${diskMib} MiB; the backup has ${was.diskMib} MiB`] : []),
      ...(isDetached === true && was.isDetached !== true ? [`disk ${name} stays detached`] : []),
    ];
  });
}
