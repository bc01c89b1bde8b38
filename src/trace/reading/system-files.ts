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

/** Returns whether the file has the name of a system file, and its content is not a trace. */
export function isSystemFile(path: string): boolean {
  if (!systemName.test(basename(path)) && !metadataDirectory.test(path)) return false;
  try {
    return !new FileBeginning(path).isTrace;
  } catch (error) {
    // An editor's lock file is a dangling symlink. The reader of the file reports all other errors.
    return (error as NodeJS.ErrnoException).code === "ENOENT";
  }
}
