/** The chunks of a volume that another worker sends. */

import { pieceOf, type VolumePiece } from "../../../base/os/disk-section.ts";
import { withSilenceLimit } from "../../../base/os/silence-limit.ts";
import type { VmDiskPiece } from "../../../transport/messages.generated.ts";

/**
 * Guards against a source whose disk hangs; the pings of the connection detect one that is gone. The source is silent
 * while it syncs the volume, reads a section that does not differ, or shares its bandwidth among many transfers.
 */
const silenceMs = 600_000;

/** Converts the answer to a request for a section. Ends with an error if `signal` aborts or the source is silent. */
export async function* volumePieces(
  answer: AsyncIterable<VmDiskPiece>,
  signal: AbortSignal,
): AsyncGenerator<VolumePiece> {
  for await (const piece of withSilenceLimit(() => answer, silenceMs, signal)) yield pieceOf(piece);
}
