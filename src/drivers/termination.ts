/** Many programs take a second SIGTERM for "end at once", and lose what they are saving. So each run gets only one. */

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { fallBack, ignore } from "../base/os/expected-errors.ts";
import type { RunDir, VmIdentity } from "./driver.ts";
import { signalKnown } from "./vm-process.ts";

/** Prevents a second signal if stops run concurrently, or if the disk is too full for the marker file. */
const terminated = new WeakSet<VmIdentity>();

/**
 * Sends SIGTERM, unless this daemon or a former one has sent it. The marker file is written after the signal. If the
 * daemon dies in between, the next one repeats the signal, which `program-runner.ts` does not forward.
 */
export async function terminateOnce(identity: VmIdentity, dir: RunDir): Promise<void> {
  if (terminated.has(identity)) return;
  terminated.add(identity);
  const path = join(dir.path, "terminated");
  const marker = `${identity.pid} ${identity.startTime}\n`;
  if ((await readFile(path, "utf8").catch(fallBack("", "absent"))) === marker) return;
  if (signalKnown(identity, "SIGTERM")) await writeFile(path, marker, { mode: 0o600 }).catch(ignore("disk-full"));
}
