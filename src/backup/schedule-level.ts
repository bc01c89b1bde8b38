/** Checks the cluster's level: an older daemon ignores unknown schedule settings, and would not encrypt or lock. */

import { requireClusterLevel } from "../client/cluster/cluster-level.ts";
import type { DaemonSession } from "../client/session/daemon-session.ts";
import { backupLockLevel, largeBackupLevel, levelTooLow, projectIdLevel } from "../machine/model/level.ts";
import type { ScheduleView } from "../transport/messages.generated.ts";

type LaterSettings = Partial<
  Pick<ScheduleView, "encrypt" | "parallel" | "bandwidthMib" | "test" | "project" | "lockDays">
>;

/** Must be called before `SetSchedule`. */
export async function requireScheduleLevel(daemon: DaemonSession, settings: LaterSettings): Promise<void> {
  const { encrypt, parallel, bandwidthMib, test, project, lockDays } = settings;
  if (lockDays) return requireClusterLevel(daemon, backupLockLevel, "a schedule can lock its backups");
  if (project) return requireClusterLevel(daemon, projectIdLevel, "a schedule can back up a project");
  if (![encrypt, parallel, bandwidthMib, test].some(Boolean)) return;
  // Throws if there is no cluster, and lets the daemon catch up with the leader.
  await daemon.read((client, options) =>
    client.cluster.listBackups({ read: { consistent: true }, onlyProblems: true }, options),
  );
  const { program } = await daemon.read((client, options) => client.cluster.nodeStatus({}, options));
  const level = program?.level ?? 1;
  const what = "schedules of backups can have encryption, limits and tests";
  if (level < largeBackupLevel) throw levelTooLow(level, largeBackupLevel, what);
}
