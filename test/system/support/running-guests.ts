/** Finds the guests that really run, whatever any daemon says. */

import { readFileSync, readdirSync, readlinkSync } from "node:fs";
import { relative } from "node:path";

/** Returns, for each guest of this name in the directory of a run, the name of the data directory that has it. */
export function guestsIn(directory: string, vm: string): readonly string[] {
  const locations = readdirSync("/proc").flatMap((pid) => {
    try {
      const [program = "", ...words] = readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0");
      const isGuest = /(?:node|qemu-system-\w+)$/.test(program) && words.includes("-uuid");
      const name = words[words.indexOf("-name") + 1]?.replace(/^guest=|,.*/g, "");
      return isGuest && name === vm ? [relative(directory, readlinkSync(`/proc/${pid}/cwd`))] : [];
    } catch {
      return [];
    }
  });
  return locations
    .filter((path) => !path.startsWith(".."))
    .map((path) => path.split("/vms/")[0] ?? "")
    .sort();
}
