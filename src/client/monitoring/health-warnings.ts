/** The warnings of `cluster health`. The overview of the web page shows the same ones. */

import { blockedNames } from "../../core/state-machine/texts/blocked-failover-text.ts";
import { backupProblems } from "../backups/backup-list.ts";
import { backupWarnings } from "../backups/schedule-notes.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { slowDisks, waitingGuests } from "../disks/disk-warnings.ts";
import { failureWarnings } from "./notify-warnings.ts";
import { teamWarnings } from "./team-warnings.ts";
import { keyWarnings } from "../kv/size-warnings.ts";
import { webProblems } from "../logins/web-change.ts";
import { expiryWarnings, type OwnCertificate, signingWarnings } from "../logins/certificate-expiry.ts";
import type { ClusterSurvey } from "../cluster/cluster-wait.ts";
import { importedImages, imageWarnings } from "../disks/imported-images.ts";
import { lastRound, maintenanceWarnings } from "../workers/maintenance-round.ts";
import { redundancyWarnings } from "../cluster/redundancy-warnings.ts";
import { regionWarnings } from "../cluster/region-warnings.ts";
import { presentShutdown, shutdownWarnings } from "../cluster/cluster-shutdown.ts";
import { listedPools, poolWarnings } from "../disks/pool-warnings.ts";
import type { Phrase, Text } from "../../core/state-machine/texts/phrase.ts";
import { textOf } from "../../core/state-machine/texts/wording.ts";
import { retentionWarnings } from "../traces/retention-warnings.ts";
import { nodeWarnings, type Troubled, workloadWarnings } from "./trouble-warnings.ts";

export type WarningTopic =
  | "vms"
  | "nodes"
  | "certificates"
  | "credentials"
  | "redundancy"
  | "failover"
  | "disks"
  | "keys"
  | "traces"
  | "regions"
  | "notifications"
  | "backups"
  | "console"
  | "images"
  | "maintenance";

export interface HealthWarning {
  readonly topic: WarningTopic;
  readonly text: string;
  readonly phrase?: Phrase;
}

const unchosenCheck =
  "nobody verifies the traces since an upgrade; choose with `blixard cluster verify --on`, which also lets nodes delete old traces, or with `blixard cluster verify --off`";

/** `survey` must be one `withCopies`. Without `troubled`, the general warnings about single VMs are left out. */
export async function healthWarnings(
  daemon: DaemonSession,
  survey: ClusterSurvey,
  own: OwnCertificate | null,
  troubled?: Troubled,
): Promise<readonly HealthWarning[]> {
  const isTeam = survey.nodes.some(({ status }) => (status?.caller?.projects.length ?? 0) > 0);
  const others = await (isTeam ? teamWarnings : clusterWarnings)(daemon, survey, own);
  const vms = troubled === undefined ? [] : [...survey.nodes.flatMap(waitingGuests), ...workloadWarnings(troubled)];
  const texts = { vms, ...others };
  return Object.entries(texts).flatMap(([topic, all]) =>
    all.map((said) => ({
      topic: topic as WarningTopic,
      text: textOf(said),
      ...(typeof said === "object" && { phrase: said }),
    })),
  );
}

async function clusterWarnings(
  daemon: DaemonSession,
  survey: ClusterSurvey,
  own: OwnCertificate | null,
): Promise<Readonly<Record<Exclude<WarningTopic, "vms">, readonly Text[]>>> {
  const { nodes } = survey;
  const leader = nodes.find(({ status }) => status?.groups[0]?.role === "leader")?.status;
  return {
    nodes: nodeWarnings(nodes),
    certificates: [...signingWarnings(nodes), ...expiryWarnings(nodes, own, Date.now())],
    credentials: (survey.lackingCredentials ?? []).map(
      ({ what, command }) => `the cluster lacks ${what} since its restore; ${command}`,
    ),
    redundancy: redundancyWarnings(survey),
    failover: failoverWarnings(survey),
    disks: [...slowDisks(nodes), ...poolWarnings((await daemon.read(listedPools)) ?? [])],
    keys: keyWarnings(survey),
    traces: [...(survey.isCheckUnchosen === true ? [unchosenCheck] : []), ...retentionWarnings(nodes)],
    regions: regionWarnings(leader?.groups[0]),
    notifications: failureWarnings(survey.failingTargets ?? []),
    console: webProblems(nodes.flatMap(({ status }) => status?.web ?? [])),
    backups: backupWarnings(await daemon.read(backupProblems)),
    images: imageWarnings(await daemon.read(importedImages), nodes.length),
    maintenance: [
      ...shutdownWarnings(await daemon.read(presentShutdown)),
      ...maintenanceWarnings(await daemon.read(lastRound)),
    ],
  };
}

/** Warnings about workers whose loss would leave VMs down that are meant to fail over. */
export function failoverWarnings({ blockedFailovers }: Pick<ClusterSurvey, "blockedFailovers">): readonly string[] {
  const { first = [], hasMore = false, isPending = false } = blockedFailovers ?? {};
  if (isPending) return ["the check whether all VMs could fail over is still running; ask again in a few seconds"];
  const warnings = first.map(
    ({ worker, vms, count }) =>
      `if ${worker} fails, no other worker can take over ${blockedNames(vms, count)}; free capacity or add a worker. \`blixard cluster failover --what-if ${worker}\` says what is missing`,
  );
  const more =
    "the failure of further workers would leave VMs down too; see `blixard cluster failover --what-if WORKER`";
  return hasMore ? [...warnings, more] : warnings;
}
