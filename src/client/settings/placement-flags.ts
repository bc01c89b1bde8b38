/** Flags for the placement of a VM. */

import { Flags } from "@oclif/core";
import { flag, withFlags } from "../../base/flagged-text.ts";
import type { Phrase } from "../../base/phrase.ts";
import { UserError } from "../../base/errors.ts";
import type { PlacementPolicy } from "../../core/state-machine/model/records.ts";
import { labelFlag } from "./value-flags.ts";
import { listOptions } from "./list-flag.ts";

const strategies = ["most-available", "bin-pack", "round-robin", "spread", "locality", "manual"] as const;

export const placementFlags = {
  strategy: Flags.option({ options: strategies })({
    description:
      "Strategy for the choice of a worker, also for later moves. [default: most-available; manual with --node]",
  }),
  spread: Flags.string({
    description: "For the strategy spread: distribute the VMs evenly over the values of this worker label.",
    helpValue: "LABEL",
    exclusive: ["prefer"],
  }),
  prefer: Flags.string({
    description: "For the strategy locality: prefer workers with this label.",
    helpValue: "LABEL=VALUE",
  }),
  label: labelFlag({ ...listOptions("Label of the VM, for --near and --apart of other VMs.") }),
  near: labelFlag({ description: "Use only workers that have a VM with this label." }),
  apart: labelFlag({ description: "Use only workers that have no VM with this label." }),
  "prefer-near": labelFlag({ description: "Prefer workers that have a VM with this label." }),
  "prefer-apart": labelFlag({ description: "Prefer workers that have no VM with this label." }),
};

export interface PlacementFlags {
  readonly strategy?: (typeof strategies)[number] | undefined;
  readonly spread?: string | undefined;
  readonly prefer?: string | undefined;
  readonly node?: string | undefined;
  readonly label: readonly string[];
  readonly near: readonly string[];
  readonly apart: readonly string[];
  readonly "prefer-near": readonly string[];
  readonly "prefer-apart": readonly string[];
}

/**
 * Returns the fields of a request to create. Throws `UserError INVALID_ARGUMENT` for flags that contradict each other.
 */
export function placementOf(flags: PlacementFlags): {
  readonly labels: readonly string[];
  readonly place?: PlacementPolicy;
} {
  const {
    strategy,
    spread,
    prefer,
    node,
    label: labels,
    near,
    apart,
    "prefer-near": preferNear,
    "prefer-apart": preferApart,
  } = flags;
  const implied = spread !== undefined ? "spread" : prefer !== undefined ? "locality" : strategy;
  if (strategy !== undefined && strategy !== implied)
    throw contradiction(
      withFlags`${flag("strategy")} ${strategy} cannot be combined with ${flag(spread === undefined ? "prefer" : "spread")}`,
      withFlags`Leave ${flag("strategy")} out.`,
    );
  if (implied === "spread" && spread === undefined)
    throw contradiction(
      "the strategy spread needs a label",
      withFlags`Add ${flag("spread")} LABEL, for example ${flag("spread")} zone.`,
    );
  if (implied === "locality" && prefer === undefined)
    throw contradiction(
      "the strategy locality needs a label",
      withFlags`Add ${flag("prefer")} LABEL=VALUE, for example ${flag("prefer")} zone=a.`,
    );
  if (implied === "manual" && node === undefined)
    throw contradiction("the strategy manual needs a worker", withFlags`Add ${flag("node")} NODE.`);
  const affinity = { near, apart, preferNear, preferApart };
  if ((implied === undefined || implied === "manual") && Object.values(affinity).every((list) => list.length === 0))
    return { labels };
  const label = spread ?? prefer;
  const requested = implied === undefined || implied === "manual" ? "most-available" : implied;
  return { labels, place: { strategy: requested, ...(label === undefined ? {} : { label }), ...affinity } };
}

function contradiction(message: string | Phrase, next: string | Phrase): UserError {
  return new UserError("INVALID_ARGUMENT", message, { next });
}
