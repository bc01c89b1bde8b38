/** The sentences of events about users, backups, notifications, maintenance and settings of the cluster. */

import type { ClusterEvent } from "../../transport/messages.generated.ts";
import type { Sentence } from "../page-data.ts";
import { bold, say } from "../sentence.ts";

/** By the kind and the word of the event. `@` stands for its subject. */
const sentences: Readonly<Record<string, string>> = {
  "user added": "The user @ is added",
  "user removed": "The user @ is removed",
  "user role-changed": "@ gets another role",
  "user logged-in": "@ logs in on the command line",
  "user password-set": "@ sets a password",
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
  "backup failed": "The backup of @ has failed",
  "backup missing": "A backup of @ is missing",
  "member traces-filling": "@ has little room for traces",
  "member traces-removed": "@ has no room for traces",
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

/** Returns the sentence without the details of the event, or null for an event of another topic. */
export function clusterSentence({ kind, what, subject }: ClusterEvent): Sentence | null {
  if (kind === "cluster" && what === "wanted" && /^\d+ shards?$/.test(subject))
    return say`The keys are to be in ${bold(subject)}`;
  const [before, after] = sentences[`${kind} ${what}`]?.split("@") ?? [];
  if (before === undefined) return null;
  return after === undefined ? say`${before}` : say`${before}${bold(subject)}${after}`;
}
