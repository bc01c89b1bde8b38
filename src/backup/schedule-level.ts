/** A daemon of a former release ignores the settings of a schedule that it does not know, and would write in clear. */

import { UserError } from "../base/errors.ts";
import { requireProjectIdLevel } from "../client/logins/project-id-level.ts";
import type { DaemonSession } from "../client/session/daemon-session.ts";
import { largeBackupLevel } from "../machine/model/level.ts";
import type { ScheduleView } from "../transport/messages.generated.ts";

type LaterSettings = Partial<Pick<ScheduleView, "encrypt" | "parallel" | "bandwidthMib" | "test" | "project">>;

/** Must be called before `SetSchedule`. */
export async function requireScheduleLevel(daemon: DaemonSession, settings: LaterSettings): Promise<void> {
  const { encrypt, parallel, bandwidthMib, test, project } = settings;
  if (project) return requireProjectIdLevel(daemon, "a schedule can back up a project");
  if (![encrypt, parallel, bandwidthMib, test].some(Boolean)) return;
  // Throws if there is no cluster, and lets the daemon catch up with the leader.
  await daemon.read((asked, options) =>
    asked.cluster.listBackups({ read: { consistent: true }, onlyProblems: true }, options),
  );
  const { program } = await daemon.read((asked, options) => asked.cluster.nodeStatus({}, options));
  const level = program?.level ?? 1;
  if (level >= largeBackupLevel) return;
  const what = "schedules of backups can have encryption, limits and tests";
  throw new UserError("WRONG_STATE", `the cluster is at level ${level}; from level ${largeBackupLevel} on, ${what}`, {
    next: "Upgrade all nodes; see `blixard cluster upgrade`.",
  });
}
