/** Files and directories that operating systems, archivers and editors leave among traces. Readers ignore them. */

import { basename } from "node:path";
import { FileBeginning } from "./file-forms.ts";

/** These contain deleted files or indexes, and often only root may read them. */
const systemDirectory =
  /^(\.Trash(es|-\d+)?|\$RECYCLE\.BIN|System Volume Information|lost\+found|\.Spotlight-V100|\.fseventsd|\.TemporaryItems)$/i;

const systemName = /^(\._|\.#|~\$)|^(\.DS_Store|Thumbs\.db|desktop\.ini)$|:Zone\.Identifier$/i;

/** These contain metadata under the names of the files that it describes. */
const metadataDirectory = /(^|\/)(\.AppleDouble|@eaDir|PaxHeaders?(\.\w+)?)\//;

export function isSystemDirectory(name: string): boolean {
  return systemDirectory.test(name);
}

/** A name alone never hides a trace: the content decides. */
export function isSystemFile(path: string): boolean {
  if (!systemName.test(basename(path)) && !metadataDirectory.test(path)) return false;
  try {
    return !new FileBeginning(path).isTrace;
  } catch (error) {
    // The lock of an editor is a link to nowhere. The reader of the file reports all other errors.
    return (error as NodeJS.ErrnoException).code === "ENOENT";
  }
}
