/** Commands that change settings of the whole cluster. */

import type { NodeId } from "../names.ts";

/** Sets how many members vote. `isHeld`: voters that fail are not replaced. */
export interface VoterCommand {
  readonly kind: "voters-set";
  readonly count: number;
  readonly isHeld: boolean;
}

/** Sets the limit for the size of the tree. 0: none. */
export interface TreeLimitCommand {
  readonly kind: "tree-limit";
  readonly limitMib: number;
}

/** Sets the region that should have the leader. Absent: any. */
export interface RegionCommand {
  readonly kind: "region-prefer";
  readonly region?: string;
}

/** Sets after how long the VMs of a silent worker start elsewhere. 0: as the settings of each node say. */
export interface FailoverCommand {
  readonly kind: "failover-set";
  readonly afterMs: number;
}

/** What happens to a guest at the end of its lease. */
export const leaseLossActions = ["freeze", "kill"] as const;
export type LeaseLossAction = (typeof leaseLossActions)[number];

export interface LeaseLossCommand {
  readonly kind: "freeze-set";
  readonly action: LeaseLossAction;
}

export const failoverLimits = { leastMs: 5_000, mostMs: 3_600_000 } as const;

/** A worker changes the durations of this `version` of its lease. See `LeaseRecord.changed`. */
export interface TermsCommand {
  readonly kind: "terms-set";
  readonly node: NodeId;
  readonly version: number;
  readonly leaseMs: number;
  readonly killBudgetMs: number;
  readonly usualMs: number;
  readonly by: string;
}

export type SettingCommand =
  | VoterCommand
  | TreeLimitCommand
  | RegionCommand
  | FailoverCommand
  | LeaseLossCommand
  | TermsCommand;
