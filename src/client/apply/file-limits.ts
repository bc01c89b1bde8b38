/** The size of the file of `apply`. A cluster has no limit of its own, so a larger export lifts these limits. */

import { hasMoreTokens } from "../settings/yaml-document.ts";
import { smallFileMib } from "../../base/os/bounded-file.ts";
import { encodingOf } from "../../base/os/text-file.ts";

export const mostObjects = 50_000;
export const mostTokens = 2_000_000;
/** V8 does not support much longer strings. */
const longestTextMib = 500;
/**
 * Only larger exports get `x-limits: off`, so that programs find no extra section in smaller ones. The margin below the
 * file limit allows for a shell that saves the export with CRLF line ends.
 */
const mostExportBytes = 14 * 1024 * 1024;

/** The first setting of a file without these limits. All releases ignore sections that begin with `x-`. */
export const unlimited = { "x-limits": "off" } as const;
export const unlimitedLine = "x-limits: off";
export const sizeAdvice = `Split the file. If it is meant to be so large, make \`${unlimitedLine}\` its first line.`;

/** `beginning` is YAML or JSON, in any encoding. */
export function isUnlimited(beginning: Buffer): boolean {
  const text = beginning.toString("latin1", 0, 200).replaceAll(/[^!-~]/g, "");
  return /^(?:x-limits:off|\{"x-limits":"off")/.test(text);
}

/** A shell may save an export as UTF-16, which doubles its size. */
export function mostFileMib(beginning: Buffer): number {
  if (isUnlimited(beginning)) return longestTextMib;
  return encodingOf(beginning) === "utf-8" ? smallFileMib : 2 * smallFileMib;
}

/** Whether the file of this export must lift the limits. */
export function exceedsLimits(cluster: object, text: string): boolean {
  const objects = Object.values(cluster).reduce((sum: number, section: object) => sum + Object.keys(section).length, 0);
  return objects > mostObjects || Buffer.byteLength(text) > mostExportBytes || hasMoreTokens(text, mostTokens);
}
