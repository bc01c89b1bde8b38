/** The calls with which voters and commands collect the traces of former members, and the checkpoints. */

import type { ServiceHandlers } from "../../../transport/service.ts";
import type { CheckDuty } from "../../traces/check-duty.ts";
import { asParts, type TraceReading } from "./trace-reading.ts";

interface StoredFileParts {
  readonly self: { readonly id: string };
  readonly traceReading: TraceReading;
  readonly checkDuty: Pick<CheckDuty, "archive">;
}

export function storedFileHandlers(
  parts: StoredFileParts,
): Pick<ServiceHandlers["cluster"], "listHeldFiles" | "readHeldFile" | "keepTraces" | "awaitTraceEnd"> {
  const { self, traceReading, checkDuty } = parts;
  return {
    async *listHeldFiles({ holder, closedOnly }, { signal }) {
      // Wait for the last trace lines of removed members, because a reader asks for them only once.
      await checkDuty.archive.lastLinesSettled();
      yield* traceReading.storedFiles.list({ holder: holder || self.id, closedOnly: [...closedOnly] }, signal);
    },
    async *readHeldFile({ holder, path, offset }, { signal }) {
      yield* asParts(traceReading.storedFiles.read({ holder: holder || self.id, path, offset }, signal));
    },
    async keepTraces({ leaving }) {
      await checkDuty.archive.keep(leaving);
      return {};
    },
    async *awaitTraceEnd({ node }, { signal }) {
      if (node === self.id) yield* checkDuty.archive.closing.answer(signal);
    },
  };
}
