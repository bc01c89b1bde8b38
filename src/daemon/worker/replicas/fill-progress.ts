/** What the owner of a VM shows about the fill of a copy: its progress, or why it has failed. */

import { withAdvice } from "../../../base/errors.ts";
import type { CopyRecord } from "../../../core/state-machine/model/disks/volume-record.ts";
import { isQmpError } from "../../../drivers/qemu/qmp-commands.ts";

export interface FillProgress {
  /** The `sinceIndex` of the copy's row. */
  readonly since: number;
  readonly text: string;
}

/** The text holds only for the copy that was filled, and not after its removal or for a later one. */
export function progressText(progress: FillProgress | undefined, copy: CopyRecord | undefined): string {
  return copy !== undefined && progress?.since === copy.sinceIndex ? progress.text : "";
}

/** Returns null if the fill was cancelled or its VM has ended: nothing is wrong with the copy then. */
export function failureText(error: unknown, signal: AbortSignal): string | null {
  return signal.aborted || isQmpError(error, "ended") ? null : `cannot be filled: ${withAdvice(error)}`;
}
