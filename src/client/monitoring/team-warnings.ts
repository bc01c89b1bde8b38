/** The warnings of `cluster health` for a user of projects: only what concerns the VMs of these projects. */

import { blockedNames } from "../../core/state-machine/texts/blocked-failover-text.ts";
import { backupWarnings, unscheduledWarnings } from "../backups/schedule-notes.ts";
import type { ClusterSurvey } from "../cluster/cluster-wait.ts";
import { redundancyWarnings } from "../cluster/redundancy-warnings.ts";
import { expiryWarnings, type OwnCertificate } from "../logins/certificate-expiry.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

/** `survey` must be one `withCopies`. */
export async function teamWarnings(daemon: DaemonSession, survey: ClusterSurvey, own: OwnCertificate | null) {
  const listed = await daemon.read((client, options) => client.cluster.listBackups({ onlyProblems: true }, options));
  return {
    certificates: expiryWarnings([], own, Date.now()),
    redundancy: redundancyWarnings(survey),
    failover: (survey.blockedFailovers?.first ?? []).map(
      ({ worker, vms, count }) =>
        `if ${worker} fails, no other worker can take over ${blockedNames(vms, count)}; ask an admin for capacity`,
    ),
    backups: [...backupWarnings(listed.backups), ...unscheduledWarnings(listed.unscheduled)],
  };
}
