/**
 * Some wordings of `wording.ts` cannot change, although they lack the terms of the glossary. Refusals and events keep
 * them on the wire, and users read the wordings here.
 */

import { flag, withFlags, withHints } from "../../../base/flagged-text.ts";
import { counted } from "../../../base/counted.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { type Cause, causeTexts } from "./event-wording.ts";
import type { Wording } from "./phrase.ts";
import { stateText } from "./state-text.ts";

const withoutTarget = (why: string): string => `its migration has found no target: ${why}`;

export const standardWordings = {
  // Former releases or `former-texts.ts` parse these.
  "no-room": (vm: string, more: number, ...workers: string[]) =>
    `no worker has capacity for ${titleOf(vm)}: ${workers.join("; ")}${more > 0 ? `; and ${more} more` : ""}`,
  "no-room-for-copy": (vm: string, ...reasons: string[]) =>
    `no worker can keep a replica of the disk of ${titleOf(vm)}: ${reasons.join("; ")}`,
  "lacks-room": (...resources: string[]) => `has capacity for only ${resources.join(", ")}`,
  "room-after-preemption": (...vms: string[]) => `would have capacity after preempting ${vms.join(", ")}`,
  "moved-without-place": withoutTarget,
  "moved-without-return": (why: string, whyNotHere: string) => `${withoutTarget(why)}; and ${whyNotHere}`,
  "disk-not-moved": (worker: string, why: string) => `the migration to worker ${worker} failed: ${why}`,
  "guest-not-continued": (vm: string, worker: string, why: string) =>
    withHints(
      `${titleOf(vm)} cannot migrate live: worker ${worker} ${why}`,
      withFlags`move it without ${flag("live")}, which restarts it`,
    ),

  // Rows of level 1 store these.
  "no-room-to-start": (vm: string, worker: string, node: string, why: string) =>
    `${titleOf(vm)} cannot be started on worker ${worker} (${node}): it ${why}; a stopped VM reserves no CPUs or memory; migrate it to another worker`,
  "no-worker": (vm: string) => `no worker is registered, so ${titleOf(vm)} cannot be placed`,
  "preempted-without-place": (by: string, why: string) => `was preempted by ${by} and fits on no other worker: ${why}`,
  "start-unconfirmed-without-place": (unconfirmed: string, why: string) =>
    `${unconfirmed}, and it fits on no other worker: ${why}`,
  "rank-turn": (turn: number) => `position ${turn} in the round-robin`,
  "rank-unmet": (rank: string, unmet: number) => `${rank}, with ${counted(unmet, "unmet preference")}`,
  "vm-moving-live": (vm: string) => `${titleOf(vm)} cannot be paused during its live migration`,
  "vm-without-room": (vm: string, action: string, why: string) =>
    `${titleOf(vm)} waits for capacity and cannot be ${action}: it ${why}`,
  "vm-not-waiting": (vm: string) => `${titleOf(vm)} does not wait for capacity`,
  "vm-without-place": (vm: string) => `${titleOf(vm)} waits for capacity, so there is nothing to move`,
  "driver-without-live-move": (driver: string) =>
    `is run by the driver ${driver}, which does not support live migration`,
  "disk-without-live-move": () => "has a disk on its worker, which prevents a live migration",
  "bridge-without-live-move": (bridge: string) =>
    `is on the bridge ${bridge} of its worker, which prevents a live migration`,
  "vm-without-health": (vm: string, observed: string, desired: string) =>
    `${stateText(vm, observed, desired)}; its health is not checked now`,
  "vm-not-steady": (vm: string, observed: string, desired: string) =>
    `${stateText(vm, observed, desired)}; its count of restarts cannot be reset now`,
  "vm-keeps-owner": (vm: string, observed: string, desired: string) =>
    `${stateText(vm, observed, desired)}; it cannot move to another worker now`,
  "report-impossible": (vm: string, observed: string, desired: string, generation: number, given: string) =>
    `${stateText(vm, observed, desired)}; at generation ${generation}, it cannot become ${given}`,
  "task-without-attempt": (task: string, observed: string, desired: string) =>
    `${stateText(task, observed, desired)}; it cannot be retried now`,

  // The event log and exports store these as the texts of events.
  "asked-for": (cause: Cause) => (cause === "preemption" ? "to free capacity for another workload" : causeTexts[cause]),
  "copy-placed": (worker: string) => `worker ${worker} gets the replica of its disk`,
  "disk-failed": (fault: string, worker: string) =>
    `its disk ${fault === "full" ? "stays full" : "fails"}, so it restarts from its replica on worker ${worker}`,
  "disk-brought": (worker: string) => `it continues with its disk, which ${worker} has adopted`,
  "copy-brought": (worker: string) =>
    `it continues with its replica on ${worker}. No remaining log says that this replica was out of sync`,
} as const satisfies Readonly<Record<string, Wording>>;
