/** Commands that change settings of the whole cluster. */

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

export type SettingCommand = VoterCommand | TreeLimitCommand | RegionCommand;
