/** Lets the cluster list, restore and test the files of schedules, for users who have no access to the targets. */

import { basename } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { isErrorCode, UserError } from "../../base/errors.ts";
import { requireClusterLevel } from "../cluster/cluster-level.ts";
import { copyAccessLevel, copyAccessText } from "../../core/state-machine/model/level.ts";
import { listBackups } from "../backups/backup-list.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { requireUserError, userErrorOf } from "../session/user-error.ts";
import type { DatedFile } from "../../core/retention/backup-order.ts";
import type {
  ListBackupFilesRequest,
  RestoreBackupRequest,
  RestoreView,
  ScheduleView,
} from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { type ListedBackup, noSchedule, type Search, type SearchFlags } from "./backup-search.ts";
import { notify } from "./program-output.ts";

/** `base` and `position` are known only in a search for one VM. */
export interface ClusterBackup extends ListedBackup, Pick<DatedFile, "base" | "position"> {
  readonly schedule: string;
  /** The worker that has listed the file. */
  readonly worker: string;
  /** The name of its VM today; "" if that is deleted. */
  readonly presentName: string;
}

/** Up to three workers are asked for a target, and each waits 20 s for it. */
const targetMs = 75_000;
const pauseMs = 500;
/** How long a restore may be missing before it counts as lost in a daemon restart. Its worker may only be slow. */
const missingMs = 60_000;

/**
 * Returns whether workers must read the targets for this user. Project users get neither the keys nor the shares of
 * schedules, so this holds unless they name their own target or key.
 */
export async function usesCluster(daemon: DaemonSession, flags: SearchFlags): Promise<boolean> {
  if ((flags.from ?? flags.endpoint ?? flags["key-file"]) !== undefined) return false;
  const { caller } = await daemon.read((client, options) => client.cluster.nodeStatus({}, options));
  return caller !== null && caller.projects.length > 0;
}

/** Continues with the other targets if one cannot be read. `vm` is the VM whose files are wanted. */
export async function searchByCluster(
  daemon: DaemonSession,
  { schedule: only }: SearchFlags,
  vm = "",
): Promise<Search<ClusterBackup>> {
  // This prefix matches no backup, so only the schedules are returned.
  const { schedules } = await listBackups(daemon, { read: { consistent: true }, prefix: "/" });
  const chosen = schedules.filter(({ name }) => name === (only ?? name));
  if (chosen.length === 0) throw noSchedule(only);
  const files: ClusterBackup[] = [];
  const failures: unknown[] = [];
  // A worker reads only a few targets at a time.
  for (const schedule of chosen)
    try {
      files.push(...(await filesOf(daemon, schedule, vm)));
    } catch (thrown) {
      const error = requireUserError(thrown);
      notify(`the target of schedule ${schedule.name} was not searched: ${error.message}`);
      failures.push(error);
    }
  return { files, failures };
}

async function filesOf(daemon: DaemonSession, { name: schedule, to, zone }: ScheduleView, vm: string) {
  const found: ClusterBackup[] = [];
  for (let after: string | undefined = ""; after !== undefined;) {
    const request: Init<ListBackupFilesRequest> = { schedule, vm, after, withOrder: vm !== "" };
    const page = await daemon.once((client, options) => client.cluster.listBackupFiles(request, options), targetMs);
    for (const failure of page.failures) notify(failure);
    for (const { key: _, source: tag, file, base, epoch, logIndex: index, ...rest } of page.files) {
      // All files that the workers list for a user of projects are of this cluster.
      const position = index === 0 ? undefined : { clusterId: "", epoch, index };
      found.push({ ...rest, tag, file: `${to}/${schedule}/${file}`, base: base || null, position, schedule, zone });
    }
    after = page.truncated ? page.files.at(-1)?.key : undefined;
  }
  return found;
}

/** Returns when the restore is done, and throws if it has failed. */
export async function restoreByCluster(
  daemon: DaemonSession,
  { schedule, file, worker }: ClusterBackup,
  wanted: Init<RestoreBackupRequest>,
): Promise<RestoreView> {
  if (wanted.offline === true || wanted.keepShares === true)
    await requireClusterLevel(daemon, copyAccessLevel, copyAccessText);
  const fields = { ...wanted, schedule, worker, file: basename(file) };
  const begun = await daemon.write(
    (client, request, options) => client.cluster.restoreBackup({ ...fields, request }, options),
    { defaultMs: targetMs },
  );
  const progress = daemon.newProgress();
  const ended = await endOf(daemon, begun, (text) => progress.show(`worker ${worker}`, text)).finally(() =>
    progress.end(),
  );
  if (ended.state === "done") return ended;
  throw new UserError(isErrorCode(ended.code) ? ended.code : "FAILED", ended.text);
}

async function endOf(daemon: DaemonSession, begun: RestoreView, show: (text: string) => void): Promise<RestoreView> {
  const { id, worker, name } = begun;
  const next = `It may go on without this command. See \`blixard vm status ${name}\`.`;
  for (let seenMs = performance.now(); performance.now() - seenMs < missingMs; await delay(pauseMs)) {
    const { restores } = await daemon
      .read((client, options) => client.cluster.listRestores({}, options))
      .catch((thrown: unknown) => {
        const error = userErrorOf(thrown);
        throw error === null
          ? thrown
          : new UserError(error.code, `the restore has begun, but ${error.message}`, { next });
      });
    const restore = restores.find((one) => one.id === id);
    if (restore === undefined) continue;
    if (restore.state !== "running") return restore;
    seenMs = performance.now();
    if (restore.text !== "") show(restore.text);
  }
  throw new UserError("OUTCOME_UNKNOWN", `worker ${worker} does not report the restore of VM ${name} any more`, {
    next,
  });
}
