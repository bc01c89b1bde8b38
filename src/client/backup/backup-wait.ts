/** `backup run --wait`. */

import { setTimeout as delay } from "node:timers/promises";
import { UserError } from "../../base/errors.ts";
import type { BackupView, ListBackupsResponse } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { formatBytes } from "../values/size.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { noSchedule } from "./backup-search.ts";
import { listBackups } from "../backups/backup-list.ts";

const pauseMs = 300;
const mostShown = 3;

/** Waits neither for a worker that does not answer, nor for further attempts after a failure. */
export async function waitForRun(daemon: DaemonSession, name: string, vm?: string): Promise<ListBackupsResponse> {
  const progress = daemon.newProgress();
  const isOpen = ({ state, isBlocked }: BackupView): boolean =>
    state === "running" || (state === "waiting" && !isBlocked);
  let state = "no answer has come";
  for (; ; await delay(pauseMs)) {
    const listed = await listBackups(daemon, { read: { consistent: true }, prefix: `${name}/` }).catch(
      (error: unknown) => {
        progress.end();
        throw error instanceof UserError && error.code === "TIMEOUT" ? timedOut(name, state) : error;
      },
    );
    const { schedules } = listed;
    const backups = listed.backups.filter((backup) => backup.vm === (vm ?? backup.vm));
    if (schedules.every((schedule) => schedule.name !== name)) throw noSchedule(name);
    const open = backups.filter(isOpen).length;
    state = [`${backups.length - open} of ${backups.length} have ended`, ...(await bytesOf(daemon, backups))].join(
      "; ",
    );
    if (open > 0) progress.show(`schedule ${name}`, state);
    else {
      progress.end();
      return { ...listed, backups };
    }
  }
}

/** Returns how far the first running backups are. The wait must not fail for the sake of its progress. */
async function bytesOf(daemon: DaemonSession, backups: readonly BackupView[]): Promise<readonly string[]> {
  const running = backups.filter(({ state, vm }) => state === "running" && vm !== "").slice(0, mostShown);
  const texts = running.map(async ({ vm: name }) => {
    const { vm } = await daemon
      .once((client, options) => client.vm.get({ name, read: { consistent: false } }, options))
      .catch(fallBack({ vm: null }, "UserError"));
    const job = vm?.jobs.find(({ kind, totalBytes }) => ["backup", "read"].includes(kind) && totalBytes > 0);
    return job === undefined ? [] : `${name}: ${formatBytes(job.bytes)} of ${formatBytes(job.totalBytes)}`;
  });
  return (await Promise.all(texts)).flat();
}

function timedOut(name: string, state: string): UserError {
  const message = `the wait for the run of schedule ${name} has timed out; the last known state: ${state}`;
  return new UserError("TIMEOUT", message, { next: "The run continues; see `blixard backup list`." });
}
