/** `backup test`: restores a VM beside its original, waits until it is up, and deletes it. */

import { randomUUID } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { userErrorOf } from "../session/user-error.ts";
import type { ProgressReport } from "../session/progress.ts";
import type { ArchiveHead } from "./archive-format.ts";
import type { FoundBackup } from "./backup-search.ts";
import { VmArchive } from "./vm-archive.ts";
import { restoreVm } from "./vm-restore.ts";
import { startWaitMs, waitForVm } from "../vms/vm-wait.ts";
import { withoutLogsAdvice } from "../../core/state-machine/texts/former-texts.ts";

export interface TestedBackup {
  readonly vm: string;
  readonly file: string;
  readonly takenMs: number;
  /** Name of the VM that was created and deleted. */
  readonly copy: string;
  readonly upAfterMs: number;
}

/**
 * The settings that a guest needs to boot, and its pool, because the disks may fit into no other one. All others could
 * reach the original, or take something away from it.
 */
const keptFields = [
  "driver",
  "cpus",
  "cpu",
  "memoryMib",
  "diskMib",
  "disks",
  "storage",
  "image",
  "imageDigest",
  "boot",
  "bootDeadlineMs",
  "cloudInit",
  "nvram",
  "firmware",
  "tpm",
  "diskBus",
  "hyperv",
  "clock",
  "machineType",
] as const;

/** Returns the settings of the test VM. Its label keeps it out of schedules that back up all VMs. */
export function isolatedSpec(spec: VmSpec): VmSpec {
  const kept = Object.fromEntries(keptFields.flatMap((field) => (field in spec ? [[field, spec[field]]] : [])));
  return {
    ...kept,
    name: spec.name,
    labels: ["backup-test=yes"],
    ...(spec.driver === "qemu" && { offline: true }),
  } as never;
}

export interface TestSessions {
  readonly daemon: DaemonSession;
  /** Returns a session whose default timeout is `defaultMs`. */
  readonly waiting: (defaultMs: number) => DaemonSession;
  /** Has its own time limit, so that the copy is deleted also after a timeout. */
  readonly cleaning: DaemonSession;
}

export type TestedFile = Pick<FoundBackup, "vm" | "file" | "takenMs" | "store">;

/** For a test that a daemon makes for a user. */
export interface TestForUser {
  /** The projects of the user. The copy is in one of them. */
  readonly team?: readonly string[] | undefined;
  /** Is called before the first change, and throws if the user may not create this copy. */
  readonly permit?: (head: ArchiveHead, wanted: VmSpec) => Promise<void>;
  readonly progress?: ProgressReport;
}

/** The file is damaged, or its copy has not booted. */
export class FailedTest extends UserError {}

export async function testBackup(
  { daemon, waiting, cleaning }: TestSessions,
  found: TestedFile,
  copy = `backup-test-${randomUUID().slice(0, 8)}`,
  { team, permit, progress }: TestForUser = {},
): Promise<TestedBackup> {
  const { vm, file, takenMs, store } = found;
  const archive = await VmArchive.open(file, store);
  const interrupted = (signal: NodeJS.Signals): void =>
    void deleteCopy(cleaning, copy).finally(() => process.kill(process.pid, signal));
  process.once("SIGINT", interrupted).once("SIGTERM", interrupted);
  let isRestored = false;
  try {
    const options = { name: copy, node: "", start: true, adapt: isolatedSpec, isTest: true, team };
    const permitCopy = async (wanted: VmSpec): Promise<void> => permit?.(archive.head, wanted);
    const { created } = await restoreVm(daemon, archive, { ...options, permit: permitCopy }, progress);
    isRestored = true;
    const startMs = performance.now();
    await waitForVm(waiting(startWaitMs(archive.head.spec.bootDeadlineMs)), copy, "running", created);
    return { vm, file, takenMs, copy, upAfterMs: Math.round(performance.now() - startMs) };
  } catch (thrown) {
    const error = userErrorOf(thrown);
    if (error === null) throw thrown;
    // The driver advises `vm logs`, but the copy is deleted next.
    const why = withoutLogsAdvice(error.message);
    const isOfFile = isRestored ? !["NO_LEADER", "UNREACHABLE"].includes(error.code) : error.code === "BACKUP_DAMAGED";
    throw new (isOfFile ? FailedTest : UserError)(error.code, `the test of ${file} has failed: ${why}`, {
      next: `To examine it, restore VM ${vm} under another name with \`blixard vm restore\`.`,
    });
  } finally {
    await deleteCopy(cleaning, copy).finally(() => archive.close());
    process.off("SIGINT", interrupted).off("SIGTERM", interrupted);
  }
}

export async function deleteCopy(daemon: DaemonSession, name: string): Promise<void> {
  try {
    const deleted = await daemon.write((client, request, options) => client.vm.delete({ request, name }, options));
    await waitForVm(daemon, name, "gone", deleted);
  } catch (thrown) {
    const error = userErrorOf(thrown);
    if (error === null) throw thrown;
    if (error.code === "NOT_FOUND") return;
    throw new UserError(error.code, `VM ${name} of the test may still exist: ${error.message}`, {
      next: `See \`blixard vm status ${name}\`.`,
    });
  }
}
