/** Texts of answers, errors and advice that no row stores; see `wording.ts`. */

import { flag, withFlags, withHints } from "../../../base/flagged-text.ts";
import type { Wording } from "./phrase.ts";

const startWithLoss = (vm: string): string => `\`blixard vm start ${vm} --accept-data-loss\``;
const choosesAgain = (why: string, vm: string): string => `${why}; ${startWithLoss(vm)} chooses again`;

export const answerWordings = {
  clauses: (...clauses: string[]) => clauses.filter((clause) => clause !== "").join("; "),
  advised: (message: string, next: string) => `${message}. ${next}`,

  "command-malformed": (problem: string) => `the command is refused: ${problem}`,
  /** The value of "settings-contradict" has this text in rows, so never change it. */
  "field-invalid": (path: string, problem: string) => `field ${path} ${problem}`,
  "flag-invalid": (name: string, problem: string) => withFlags`${flag(name)}: ${problem}`,
  "waits-for": (what: string) => `waits for ${what}`,

  "loss-start": (back: string, vm: string, copy: string | null) =>
    `${back}. To start it elsewhere ${copy === null ? "with an empty disk" : `from the older copy on ${copy}`}: ${startWithLoss(vm)}`,
  "loss-start-refused": (back: string, vm: string, why: string) => `${back}. ${startWithLoss(vm)} is refused: ${why}`,
  "loss-start-here": (wait: string, vm: string, worker: string) =>
    withFlags`${wait}. ${startWithLoss(vm)} starts it now with the disk on ${worker}, or with that of ${flag("from")} WORKER`,
  "loss-start-again": choosesAgain,
  /** At present, the command would be refused unless it names a copy. */
  "loss-start-later": choosesAgain,

  "room-after-preemption": (...vms: string[]) => `would have room when ${vms.join(", ")} made way`,
  "without-failover": (vm: string, why: string) => `VM ${vm} cannot fail over to a replica: ${why}`,
  "copy-worker-unfit": (worker: string, why: string) => `the worker of the copy, ${worker}, ${why}`,
  "round-member-silent": (member: string, why: string) =>
    withHints(`${member} does not answer: ${why}`, withFlags`start it, or leave it out with ${flag("only")}`),
  "round-move-blocked": (why: string, fallback: string) => {
    const restart = fallback === "stop" ? withFlags`${flag("if-not-live")} restart or ` : "";
    return withHints(why, withFlags`stop it, or choose ${restart}${flag("if-not-live")} shutdown`);
  },

  /** `settings` are the names that the front end uses, such as `ssh-key` or `ssh_key`. */
  "copy-has-snapshots": (vm: string, worker: string, snapshots: string) =>
    `these snapshots of VM ${vm} are only on worker ${worker}, and would be deleted with its copy: ${snapshots}`,
  "first-boot-only": (title: string, ...settings: string[]) => {
    const logins = settings.some((name) => /ssh|password/i.test(name)) ? ": until then, the former login works" : "";
    const fact = `the change of ${settings.join(", ")} does not reach the guest of ${title} if it has booted before`;
    return `${fact}; cloud-init reads that only at the first boot, and not after a restart. Make the change in the guest, too${logins}`;
  },

  /** Both end up in the stored failure of a VM, from which `former-texts.ts` removes them. */
  "console-line": (line: string) => `last console line: ${line}`,
  "read-console": (kind: string, name: string) => `Read the whole console with: blixard ${kind} logs ${name}`,

  "check-waits": (what: string) => `waiting for ${what}`,
  /** Trace lines have no timestamps, so a check cannot tell the age of those from before its start. */
  "check-catches-up": () => "catching up with the lines from before its start",

  compacted: (what: string, after: number, first: number) =>
    withHints(
      `the ${what} after index ${after} are not all known here any more`,
      withFlags`the first ${flag("since")} that this node can serve is ${first}`,
    ),
  "daemon-silent": (address: string, connection: "accepted" | "none") =>
    `no daemon can be reached at ${address}: ${connection === "accepted" ? "it has accepted the connection, but " : ""}it does not answer`,
  "joiner-unreachable": (member: string, why: string) => `${member} cannot connect to the joining node: ${why}`,
  "download-refused": (url: string, status: number) =>
    `cannot download ${url}: the server answers with HTTP status ${status}`,
  "not-a-disk": (path: string, kind: string | null) =>
    `${path} is not ${kind === null ? "a disk with a boot loader" : `a disk: it is ${kind}`}`,
} as const satisfies Readonly<Record<string, Wording>>;
