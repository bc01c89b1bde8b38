/** `backup schedule --test weekly`: the backup process boots a test VM from the backup that it has written. */

import { createHash } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import { DaemonSession } from "../session/daemon-session.ts";
import { notify } from "./program-output.ts";
import { listWorkloads } from "../vms/workload-list.ts";
import { deleteCopy, testBackup, type TestedBackup, type TestedFile, type TestForUser } from "./backup-test.ts";
import type { ProgressReport } from "../session/progress.ts";

const aliveEveryMs = 10_000;

/** All attempts of a backup use the same name, so a retry finds the test VM that a killed attempt left behind. */
function copyNameOf(key: string): string {
  return `backup-test-${createHash("sha256").update(key).digest("hex").slice(0, 12)}`;
}

export async function deleteFormerCopy(daemon: DaemonSession, key: string): Promise<void> {
  const name = copyNameOf(key);
  const copy = (await listWorkloads(daemon, "vm", true)).vms.find((vm) => vm.name === name);
  if (copy === undefined) return;
  if (copy.settings?.labels.includes("backup-test=yes") === true) return deleteCopy(daemon, name);
  throw new UserError(
    "CONFLICT",
    `the test of the backup needs the name of VM ${name}, which was not created by a backup test`,
    {
      next: "Give that VM another name with `blixard vm rename`.",
    },
  );
}

/** `key` is that of the row of the backup. */
export async function testInSlot(
  daemon: DaemonSession,
  key: string,
  file: TestedFile,
  progress: ProgressReport,
): Promise<void> {
  await testForDaemon(daemon, file, copyNameOf(key), progress);
}

/** Tests a backup, and reports progress regularly, because the daemon uses it as the heartbeat of this process. */
export async function testForDaemon(
  daemon: DaemonSession,
  file: TestedFile,
  copy: string,
  progress: ProgressReport,
  forUser: TestForUser = {},
): Promise<TestedBackup> {
  let session: DaemonSession | undefined;
  let alive: NodeJS.Timeout | undefined;
  const waiting = (timeoutMs: number): DaemonSession => {
    // The boot may take longer than the daemon allows without progress. This wait has its own timeout.
    alive ??= setInterval(() => progress.done("testing", "the copy boots"), aliveEveryMs);
    return (session ??= new DaemonSession({ address: daemon.address, timeoutMs, isDefaultLimit: true, notify }));
  };
  try {
    return await testBackup({ daemon, cleaning: daemon, waiting }, file, copy, forUser);
  } finally {
    clearInterval(alive);
    session?.close();
  }
}
