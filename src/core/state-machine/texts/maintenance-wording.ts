/** Texts about drains and rounds of maintenance, from level 6 on; see `wording.ts`. */

import type { Wording } from "./phrase.ts";

export const maintenanceWordings = {
  "not-returned": (worker: string, why: string) => `it does not return to ${worker}: ${why}`,
  "drain-cause": (by: string, moves: string) =>
    `${{ maintenance: "for a round of maintenance, ", shutdown: "because its machine shuts down, " }[by] ?? ""}${moves === "live" ? "with live migrations" : "with restarts"}`,
  "round-running": () =>
    "a round of maintenance is in progress; see `blixard cluster maintain --status`, or end it with `blixard cluster maintain --stop`",
  "round-missing": () =>
    "no round of maintenance is in progress; `blixard cluster maintain --status` shows the last one",
  "round-changed": (round: number) => `the round of maintenance of entry ${round} is not at this step any more`,
  "worker-in-round": (worker: string) =>
    `worker ${worker} is under maintenance; wait for it, or end the round with \`blixard cluster maintain --stop\``,
  "round-begun": (machines: string, run: string | null, reboots: number) =>
    `${[run === null ? "" : `run ${JSON.stringify(run)}`, reboots === 1 ? "reboot" : ""].filter(Boolean).join(" and ")} on ${machines}`,
  "cluster-shut-down": () =>
    "the cluster is shut down, so no guest starts or moves; `blixard cluster startup` ends the shutdown",
  "shutdown-changed": (since: number) =>
    `the shutdown or startup of the cluster that began at entry ${since} is not at this step any more`,
  "vms-return": () => "its VMs return",
} as const satisfies Readonly<Record<string, Wording>>;
