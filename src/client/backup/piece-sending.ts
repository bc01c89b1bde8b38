/** Sends the pieces of an archive to a worker, several at a time, so that both sides work at once. */

import type { SendPiece } from "../disks/volume-sending.ts";
import { type Clock, realClock } from "../session/clock.ts";
import { type ProgressReport, shareDone } from "../session/progress.ts";
import { pieceBytes } from "./archive-format.ts";
import { PiecePipeline } from "./piece-pipeline.ts";
import type { VmArchive } from "./vm-archive.ts";

const sendsAtOnce = 4;
/** Each request has a time limit, which a slow link would exceed with several. So it gets one piece at a time. */
const slowSendMs = 1_000;

export async function sendPieces(
  archive: Pick<VmArchive, "readEach" | "hashOf">,
  chunkIndexes: readonly number[],
  send: SendPiece,
  progress: ProgressReport,
  clock: Pick<Clock, "now"> = realClock,
): Promise<void> {
  const sends = new PiecePipeline(sendsAtOnce);
  let done = 0;
  let isSlow = true;
  try {
    await archive.readEach("disk", chunkIndexes, async (chunkIndex, data) => {
      progress.show("sending the disk", shareDone(done++ * pieceBytes, chunkIndexes.length * pieceBytes));
      const startMs = clock.now();
      await sends.add(send(chunkIndex, archive.hashOf("disk", chunkIndex), data), () => {
        isSlow = clock.now() - startMs > slowSendMs;
      });
      if (isSlow) await sends.drain();
    });
    await sends.drain();
  } finally {
    await sends.cancel();
    progress.end();
  }
}
