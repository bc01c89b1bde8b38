/** The sentences of events that are about no workload. */

import type { ClusterEvent } from "../../transport/messages.generated.ts";
import type { Sentence } from "../page-data.ts";
import { bold, say } from "../sentence.ts";
import { subjectValue } from "../../core/state-machine/texts/former-texts.ts";

/** By the kind and the word of the event. `@` stands for its subject, and `#` for its node. */
const sentences: Readonly<Record<string, string>> = {
  "user added": "The user @ is added",
  "user removed": "The user @ is removed",
  "user role-changed": "@ gets another role",
  "user logged-in": "@ logs in on the command line",
  "user password-set": "@ sets a password",
  "user factor-set": "@ sets up a second factor",
  "user factor-reset": "The second factor of @ is removed",
  "user recovery-code-used": "@ uses a recovery code",
  "user web-login": "@ logs in to the console",
  "user web-moved": "@ continues at the console of another node",
  "user web-logout": "@ logs out of the console",
  "user api-token-created": "@ gets an API token",
  "user api-token-revoked": "An API token of @ is revoked",
  "backup scheduled": "The backup schedule @ is created",
  "backup changed": "The backup schedule @ is changed",
  "backup removed": "The backup schedule @ is removed",
  "backup run-begun": "The backup of @ begins",
  "backup written": "The backup of @ is written",
  "backup tested": "A copy of @ has booted from its backup",
  "backup locked": "The backup of @ is locked",
  "backup lock-changed": "The lock of the backup schedule @ is changed",
  "backup lock-not-renewed": "The lock of the last backup of @ is no longer renewed",
  "backup failed": "The backup of @ has failed",
  "backup missing": "A backup of @ is missing",
  "worker registered": "@ becomes a worker",
  "worker changed": "@ changes what it offers",
  "worker removed": "@ ceases to be a worker",
  "worker failed": "@ has failed",
  "worker returned": "@ is back",
  "worker active": "@ takes VMs again",
  "worker draining": "@ is being drained",
  "worker drained": "@ is drained",
  "worker asserted-off": "@ is said to be off",
  "worker declared-dead": "@ is declared dead",
  "worker pool-added": "@ offers a pool",
  "worker pool-removed": "@ gives up a pool",
  "worker pool-unavailable": "@ cannot use a pool",
  "worker pool-available": "@ can use a pool again",
  "member joined": "@ joins the cluster",
  "member promoted": "@ votes",
  "member demoted": "@ loses its vote",
  "member moved": "@ gets another address",
  "member data-address-changed": "The data address of @ is changed",
  "member removed": "@ leaves the cluster",
  "member brought-disks": "@ adopts the disks of a former member",
  "member traces-filling": "@ has little free space for traces",
  "member traces-removed": "@ has no free space for traces",
  "token created": "A join token for @ is created",
  "token used": "The join token for @ is used",
  "image imported": "The image @ is imported",
  "image removed": "The image @ is removed",
  "image held": "# gets a copy of the image @",
  "image lost": "# loses its copy of the image @",
  "project created": "The project @ is created",
  "project changed": "The project @ is changed",
  "project deleted": "The project @ is deleted",
  "network created": "The network @ is created",
  "network deleted": "The network @ is deleted",
  "trace violation": "@ is violated",
  "trace acknowledged": "@ was violated, which is acknowledged",
  "cluster switched-on": "The @ is switched on",
  "cluster switched-off": "The @ is switched off",
  "cluster planned": "@ will be founded by #",
  "cluster opened": "@ is open",
  "cluster recovered": "@ is recovered",
  "cluster pool-added": "The Ceph pool @ is added",
  "cluster pool-changed": "The Ceph pool @ is changed",
  "cluster pool-removed": "The Ceph pool @ is removed",
  "cluster pool-unconfirmed": "The Ceph pool @ must be confirmed after the recovery",
  "cluster pool-confirmed": "The Ceph pool @ is confirmed",
  "cluster pool-image-left": "An image is left in the Ceph pool @",
  "cluster initialized": "The cluster is created",
  "cluster wanted": "The cluster is set to @",
  "cluster held": "The cluster is held at @",
  "cluster level-raised": "The cluster reaches @",
  "cluster notify-added": "Notifications go to @",
  "cluster notify-changed": "The notification target @ is changed",
  "cluster notify-removed": "The notification target @ is removed",
  "cluster shutdown-begun": "The cluster shuts its guests down",
  "cluster shutdown-done": "The machines can be switched off",
  "cluster startup-begun": "The cluster starts its guests",
  "cluster startup-done": "The startup of the cluster is complete",
  "cluster validation-begun": "The validation of @ begins",
  "cluster validation-passed": "The validation of @ has passed",
  "cluster validation-warning": "The validation of @ has ended with warnings",
  "cluster validation-incomplete": "The validation of @ is incomplete",
  "cluster validation-failed": "The validation of @ has failed",
  "cluster validation-interrupted": "The validation of @ was interrupted",
  "cluster validation-abandoned": "The validation of @ was abandoned",
  "cluster maintenance-begun": "A round of maintenance begins",
  "cluster maintenance-turn": "The maintenance of @ begins",
  "cluster maintenance-run": "The maintenance command runs on @",
  "cluster maintenance-reboot": "@ is rebooted",
  "cluster maintenance-machine-done": "The maintenance of @ is complete",
  "cluster maintenance-done": "The round of maintenance is complete",
  "cluster maintenance-failed": "The round of maintenance has failed",
  "cluster maintenance-stopped": "The round of maintenance is stopped",
  "cluster maintenance-cancelled": "The round of maintenance is cancelled",
};

/** Returns the sentence without the details of the event, or null for an unknown event. */
export function clusterSentence({ kind, what, subject }: ClusterEvent, node: string): Sentence | null {
  if (kind === "cluster" && what === "wanted" && subjectValue(subject, "shards"))
    return say`The keys will be in ${bold(subject)}`;
  if (kind === "cluster" && what === "wanted" && subjectValue(subject, "region"))
    return say`The cluster prefers a ${bold(subject)}`;
  if (kind === "cluster" && what === "wanted" && subjectValue(subject, "keyLimit"))
    return say`The cluster is limited to ${bold(subject)}`;
  if (kind === "cluster" && what === "recovered" && subjectValue(subject, "epoch"))
    return say`The cluster is recovered, and begins ${bold(subject)}`;
  const [before, after] = sentences[`${kind} ${what}`]?.split("@").map((part) => part.replace("#", () => node)) ?? [];
  if (before === undefined) return null;
  return after === undefined ? say`${before}` : say`${before}${bold(subject)}${after}`;
}
