/** Runs `trace check-export`. */

import { existsSync, statSync } from "node:fs";
import { readExport } from "../audit/export-reader.ts";
import { ExportUnpacking } from "../audit/export-unpacking.ts";
import { parseFingerprint } from "../audit/signature.ts";
import { UserError } from "../base/errors.ts";
import type { Answer } from "../cli/terminal/answer.ts";
import { compressedSuffix } from "../trace/reading/trace-bytes.ts";
import { checkedAnswer } from "./export-answers.ts";

export interface ExportCheckOptions {
  /** Fingerprints of the authorities that the user trusts. */
  readonly signer?: readonly string[] | undefined;
  readonly unpack?: string | undefined;
}

export async function checkExport(path: string, { signer = [], unpack }: ExportCheckOptions): Promise<Answer> {
  const signers = signer.map(parseFingerprint);
  requireFile(path);
  const compress = path.endsWith(compressedSuffix);
  const unpacking = unpack === undefined ? undefined : new ExportUnpacking(unpack, { compress });
  try {
    const checked = readExport(path, { signers, onRecord: (record) => unpacking?.add(record) });
    unpacking?.finish();
    return checkedAnswer(checked, unpack);
  } catch (error) {
    // Remove the unpacked lines, so that `verify` cannot accept the lines of a refused export.
    unpacking?.discard();
    throw error;
  }
}

export function requireFile(path: string): void {
  if (!existsSync(path))
    throw new UserError("NOT_FOUND", `there is no file ${path}`, {
      next: "Name a file that `trace export --audit` wrote.",
    });
  if (statSync(path).isDirectory())
    throw new UserError("INVALID_ARGUMENT", `${path} is a directory, not an export`, {
      next: "Name a file that `trace export --audit` wrote. `blixard verify` checks directories of traces.",
    });
}
