/** The files of the tutorial about the traces of other systems, as its reader saves them. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { blocksIn } from "./manual.ts";

export const lockTutorial = "docs/tutorial/check-your-system.md";
export const mutexTutorial = "docs/tutorial/check-concurrent-programs.md";

function save(page: string, directory: string, languages: Readonly<Record<string, string>>): void {
  for (const [name, language] of Object.entries(languages))
    writeFileSync(join(directory, name), blocksIn(page, language).join(""));
}

export function saveLockFiles(directory: string): void {
  save(lockTutorial, directory, { "Lock.tla": "tla", "Lock.cfg": "cfg", "lock.py": "python" });
}

export function saveMutexFiles(directory: string): void {
  const languages = { "Mutex.tla": "tla", "Mutex.cfg": "cfg", "mutex.py": "python" };
  save(mutexTutorial, directory, { ...languages, "server.log": "log", "server.yaml": "yaml" });
}
