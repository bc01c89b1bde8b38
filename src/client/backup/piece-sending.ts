/**
 * Sends the pieces of an archive to a worker, several at a time, so that both sides work at once. They travel as they
 * are stored, and the worker unpacks them and checks their hashes. If it refuses one, the command does so itself: that
 * names the damaged file, or else gives the content, which is then sent.
 */

import { returnMemory } from "../../base/chunk-memory.ts";
import { isError } from "../../base/os/expected-errors.ts";
import type { SendPiece } from "../disks/volume-sending.ts";
import { type Clock, realClock } from "../session/clock.ts";
import { type ProgressReport, shareDone } from "../session/progress.ts";
import { pieceBytes } from "./archive-format.ts";
import { PiecePipeline, PieceSends } from "./piece-pipeline.ts";
import type { StoredPiece, VmArchive } from "./vm-archive.ts";

type Archive = Pick<VmArchive, "readStored" | "hashOf" | "fileOf">;

export async function sendPieces(
  archive: Archive,
  chunkIndexes: readonly number[],
  send: SendPiece,
  progress: ProgressReport,
  clock: Pick<Clock, "now"> = realClock,
): Promise<void> {
  const reads = new PiecePipeline();
  const sends = new PieceSends(clock);
  let done = 0;
  try {
    for (const chunkIndex of chunkIndexes)
      await reads.add(archive.readStored("disk", chunkIndex), async (piece) => {
        if (piece === null) return;
        progress.show("sending the disk", shareDone(done++ * pieceBytes, chunkIndexes.length * pieceBytes));
        await sends.send(() => sendStored(archive, chunkIndex, piece, send));
      });
    await reads.drain();
    await sends.drain();
  } finally {
    await reads.cancel();
    await sends.cancel();
    progress.end();
  }
}

async function sendStored(archive: Archive, chunkIndex: number, piece: StoredPiece, send: SendPiece): Promise<void> {
  const sha256 = archive.hashOf("disk", chunkIndex);
  const sendContent = async (): Promise<void> => send(chunkIndex, sha256, await piece.content());
  // A restore in place may have to make the short last piece longer.
  if ((chunkIndex + 1) * pieceBytes > (archive.fileOf("disk")?.bytes ?? 0)) return sendContent();
  try {
    await send(chunkIndex, sha256, piece.data, piece.packing);
    returnMemory(piece.data);
  } catch (error) {
    if (!isError(error, "BACKUP_DAMAGED")) throw error;
    await sendContent();
  }
}
