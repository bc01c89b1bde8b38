import { Flags } from "@oclif/core";

export const keepDisksFlag = Flags.boolean({
  description:
    "For a former member, after a recovery, a restore or a removal: shut down its VMs, and join as a new node that has its disks, snapshots and images.",
});
