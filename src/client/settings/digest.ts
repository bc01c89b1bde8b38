/** SHA-256 digests as publishers write them. */

import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";

/** Returns the hexadecimal digits in lower case. Throws `UserError INVALID_ARGUMENT`. */
export function parseDigest(text: string): string {
  const digest = text
    .trim()
    .toLowerCase()
    .replace(/^sha256:/, "");
  if (/^[0-9a-f]{64}$/.test(digest)) return digest;
  throw new UserError("INVALID_ARGUMENT", `"${text}" is not a SHA-256 digest: it must have 64 hexadecimal digits`, {
    next: withFlags`For a file with checksums, use ${flag("checksums")} FILE.`,
  });
}
