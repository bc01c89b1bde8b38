/** Flags of the commands that create a VM from an archive. */

import { Flags } from "@oclif/core";
import { nodeFlag, waitFlag } from "./arguments.ts";
import { parseName } from "../../client/values/name.ts";
import { storageFlag } from "./pool-arguments.ts";

export const restoreFlags = {
  name: Flags.custom<string>({ parse: async (text) => parseName(text, "VM") })({
    description: "Name of the new VM. [default: the name in the archive]",
    helpValue: "NAME",
  }),
  node: nodeFlag({ description: "Worker to place it on, by name or id." }),
  storage: storageFlag("Pool for its disks. [default: that of the original, if the cluster has it]"),
  project: Flags.custom<string>({ parse: async (text) => (text === "" ? text : parseName(text, "project")) })({
    description: 'Project of the new VM; "" for none. [default: that of the original, or your only one]',
    helpValue: "NAME",
  }),
  publish: Flags.boolean({
    description:
      "Publish the same ports as before, or fail. [default: if the original exists, only those that are free]",
    allowNo: true,
  }),
  address: Flags.boolean({
    description:
      "Keep the fixed addresses on bridges and in networks, or fail. [default: if the original exists, only those that are free]",
    allowNo: true,
  }),
  offline: Flags.boolean({
    description: "Give the new VM no network interface, so that it stays away from other machines.",
    exclusive: ["publish"],
  }),
  "keep-shares": Flags.boolean({
    description: "Keep the shared folders, which both VMs can then change. [default: only if the original is gone]",
  }),
  start: Flags.boolean({ description: "Start the VM." }),
  wait: waitFlag,
};
