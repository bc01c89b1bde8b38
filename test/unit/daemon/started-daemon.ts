/** A daemon in the process of a test. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { type Daemon, startDaemon } from "../../../src/daemon/daemon.ts";

/** Starts a daemon that belongs to no cluster. It is stopped, and its data deleted, at the end of the test. */
export async function startedDaemon(): Promise<Daemon> {
  const root = mkdtempSync(join(tmpdir(), "blixard-daemon-"));
  const daemon = await startDaemon({ name: "n1", listen: "127.0.0.1:0", dataDir: join(root, "n1"), logLevel: "error" });
  onTestFinished(async () => {
    await daemon.stop();
    rmSync(root, { recursive: true });
  });
  return daemon;
}
