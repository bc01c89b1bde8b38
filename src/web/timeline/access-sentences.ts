/** The sentences of the audit log: requests that cause no other event, and refused ones. */

import type { ClusterEvent } from "../../transport/messages.generated.ts";
import type { Sentence } from "../page-data.ts";
import { bold, say } from "../sentence.ts";
import { inOwnWords, received, says } from "../../machine/texts/phrase-match.ts";

/** By the word of the event. `@` stands for its subject. */
const sentences: Readonly<Record<string, string>> = {
  "vm-read-disk": "The disk of @ is read for a backup or a clone",
  "vm-restore-in-place": "The disk of @ is replaced from a backup",
  "vm-console": "The console of @ gets input",
  "vm-vnc": "The screen of @ is opened",
  "vm-exec": "A command runs in @",
  "vm-ssh": "An SSH connection to @ is opened",
  "vm-migrate": "@ is asked to migrate",
  "vm-carry": "@ is asked to migrate live",
  "user-token": "@ gets a new token for a login",
  "snapshot-create": "A snapshot of @ is taken",
  "snapshot-restore": "A snapshot of @ is restored",
  "snapshot-delete": "A snapshot of @ is deleted",
  "snapshot-move": "A snapshot of @ moves to its worker",
  "backup-read-key": "The key of the backup schedule @ is read",
  "backup-restore": "@ is restored from a backup",
  "backup-run": "The backup schedule @ is started",
  "notify-test": "A test notification goes to @",
  "web-set": "The settings of the web console change",
  "cluster-backup": "The state of the cluster is backed up at @",
  "cluster-remove": "@ is asked to leave the cluster",
  "cluster-promote": "@ is asked to vote",
  "cluster-readdress": "The address of @ changes",
  "cluster-recover": "The recovery of @ is started",
  "cluster-secure": "The connections between the nodes will be encrypted",
  "cluster-rotate-ca": "The certificate authority is being replaced",
  "cluster-upgrade": "The level of the cluster may rise",
  "cluster-hold-level": "The level of the cluster is held",
  "node-reload": "@ reads its settings again",
  "node-stop": "The daemon of @ is asked to stop",
};

export function accessSentence(event: ClusterEvent, nameOf: (node: string) => string): Sentence {
  const { what, subject, text, phrase } = event;
  const name = bold(nameOf(subject));
  if (says(received(text, phrase), "request-refused", "requests-refused")) {
    const outcome = inOwnWords(text, phrase, {
      "request-refused": (_code, why) => `refused: ${why}`,
      "requests-refused": (count, _code, why) => `refused ${count} times: ${why}`,
    });
    if (what === "several") return say`Requests are ${outcome}`;
    const about = subject === "" ? "" : say` about ${name}`;
    return say`The request “${what.replaceAll("-", " ")}”${about} is ${outcome}`;
  }
  const known = Object.hasOwn(sentences, what) ? sentences[what] : undefined;
  if (known === undefined) return say`A request about ${name} is carried out (${what.replaceAll("-", " ")})`;
  const [before = "", after] = known.split("@");
  return after === undefined ? say`${before}` : say`${before}${name}${after}`;
}
