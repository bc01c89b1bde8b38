import { readSync, statSync } from "node:fs";
import { UserError } from "../../base/errors.ts";
import { withFileSync } from "../../system/open-file.ts";
import { writeWholeSync } from "../../system/whole-file.ts";
import { pageBeginning } from "./report-page.ts";

/** Replaces a former page, but no other file: a typo must not destroy an export. */
export function writePageFile(path: string, page: string): void {
  if (!isReplaceable(path))
    throw new UserError("ALREADY_EXISTS", `${path} exists already, and is no HTML page`, {
      next: "Name a new file with --html.",
    });
  writeWholeSync(path, page);
}

function isReplaceable(path: string): boolean {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return true;
  if (!stats.isFile()) return false;
  const beginning = Buffer.alloc(pageBeginning.length);
  return withFileSync(
    path,
    "r",
    (descriptor) => readSync(descriptor, beginning) === 0 || beginning.toString().toLowerCase() === pageBeginning,
  );
}
