/** The warnings of `cluster health` for a user of projects: only what concerns the VMs of these projects. */

import { blockedNames } from "../../machine/texts/blocked-failover-text.ts";
import { backupWarnings, unscheduledWarnings } from "../backups/schedule-notes.ts";
import type { ClusterSurvey } from "../cluster/cluster-wait.ts";
import { redundancyWarnings } from "../cluster/redundancy-warnings.ts";
import { expiryWarnings, type OwnCertificate } from "../logins/certificate-expiry.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { listWorkloads } from "../vms/workload-list.ts";

const mostVms = 10;

/** `survey` must be one `withCopies`. */
export async function teamWarnings(daemon: DaemonSession, survey: ClusterSurvey, own: OwnCertificate | null) {
  const listed = await daemon.read((asked, options) => asked.cluster.listBackups({ onlyProblems: true }, options));
  return {
    vms: await vmWarnings(daemon),
    certificates: expiryWarnings([], own, Date.now()),
    redundancy: redundancyWarnings(survey),
    failover: (survey.blockedFailovers?.first ?? []).map(
      ({ worker, vms, count }) =>
        `if ${worker} fails, no other worker can take over ${blockedNames(vms, count)}; ask an admin for capacity`,
    ),
    backups: [...backupWarnings(listed.backups), ...unscheduledWarnings(listed.unscheduled)],
  };
}

async function vmWarnings(daemon: DaemonSession): Promise<readonly string[]> {
  const { vms } = await listWorkloads(daemon, "vm", false);
  const down = vms.filter(({ desired, observed }) => desired === "running" && ["failed", "unknown"].includes(observed));
  const lines = down.slice(0, mostVms).map(({ name, observed, ownerName }) => {
    const fact = observed === "failed" ? "has failed" : `may be down, because worker ${ownerName} does not answer`;
    return `VM ${name} ${fact}; see \`blixard vm status ${name}\``;
  });
  return down.length > mostVms ? [...lines, "further VMs are down; see `blixard vm list`"] : lines;
}
