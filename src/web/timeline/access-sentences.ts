/** The sentences of the audit log. Only the event of an outcome says that a request was carried out. */

import type { ClusterEvent } from "../../transport/messages.generated.ts";
import type { Sentence } from "../page-data.ts";
import { bold, say } from "../sentence.ts";
import { requestIn } from "../../core/state-machine/texts/former-texts.ts";
import { standardDetails } from "../../client/vms/vm-words.ts";

/** What follows "a request to", by the word of the event. `@` stands for its subject, and `#` for its snapshot. */
const actions: Readonly<Record<string, string>> = {
  "vm-read-disk": "read the disk of @ for a backup or a clone",
  "vm-restore-in-place": "replace the disks of @ from a backup",
  "vm-console": "type at the console of @",
  "vm-vnc": "open the screen of @",
  "vm-exec": "run a command in @",
  "vm-ssh": "open an SSH connection to @",
  "snapshot-create": "take # of @",
  "snapshot-restore": "restore # of @",
  "snapshot-delete": "delete # of @",
  "snapshot-move": "move # of @ to its worker",
  "backup-read-key": "read the key of the backup schedule @",
  "backup-restore": "restore @ from a backup",
  "notify-test": "send a test notification to @",
  "cluster-backup": "back up the state of the cluster",
  "cluster-remove": "remove @ from the cluster",
  "cluster-replace": "replace the member @",
  "cluster-promote": "make @ a voter",
  "cluster-readdress": "change the address of @",
  "cluster-recover": "recover @",
  "cluster-secure": "encrypt the connections between the nodes",
  "cluster-rotate-ca": "replace the certificate authority",
  "cluster-upgrade": "raise the level of the cluster",
  "cluster-hold-level": "hold the level of the cluster",
  "cluster-transfer": "transfer the leadership (@)",
  "cluster-prefer": "change the preferred leader (@)",
  "node-reload": "reload the settings of @",
  "node-stop": "stop the daemon of @",
};

/** The requests that the log has applied, and that cause no other event. */
const applied: Readonly<Record<string, string>> = {
  "vm-migrate": "@ is asked to migrate",
  "vm-carry": "@ is asked to migrate live",
  "user-token": "@ gets a new token for a login",
  "backup-run": "The backup schedule @ is started",
  "web-set": "The settings of the web console change",
};

export function accessSentence(event: ClusterEvent, nameOf: (node: string) => string): Sentence {
  const { what, subject, nodeId } = event;
  const { outcome, part, reason, count } = requestIn(standardDetails(event), nodeId);
  const name = bold(nameOf(subject));
  const filled = (template: string): Sentence => {
    const [before = "", after] = template.split("@").map((text) => text.replace("#", () => part || "a snapshot"));
    return after === undefined ? say`${before}` : say`${before}${name}${after}`;
  };
  const words = what.replaceAll("-", " ");
  const about = subject === "" ? "" : say` about ${name}`;
  const request = Object.hasOwn(actions, what)
    ? say`request to ${filled(actions[what] ?? "")}`
    : say`request “${words}”${about}`;
  switch (outcome) {
    case "applied":
      return Object.hasOwn(applied, what)
        ? filled(applied[what] ?? "")
        : say`A request about ${name} is carried out (${words})`;
    case "requested":
      return say`A ${request} is received`;
    case "done":
      return say`The ${request} has succeeded`;
    case "refused": {
      const refused = `refused${count === 1 ? "" : ` ${count} times`}: ${reason}`;
      return what === "several" ? say`Requests are ${refused}` : say`The ${request} is ${refused}`;
    }
    case "failed":
      return say`The ${request} has failed: ${reason}`;
    case "unknown":
      return say`The outcome of the ${request} is unknown: ${reason}`;
  }
}

export function isFailedRequest({ kind, text, nodeId }: ClusterEvent): boolean {
  return kind === "access" && requestIn(text, nodeId).outcome === "failed";
}
