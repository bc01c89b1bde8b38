/** The flags of a command as its help shows them: in order, in groups if they are many, and without empty defaults. */

import type { Command } from "@oclif/core";
import { type HelpGroup, plainSettings } from "../../core/state-machine/model/vms/vm-settings.ts";

type Flags = Command.Class["flags"];

/** The flags that are not those of plain settings, in the order of the help. */
const otherVmFlags: Readonly<Record<HelpGroup, readonly string[]>> = {
  BASIC: ["image", "os", "eject", "cpus", "memory", "start", "wait", "unset"],
  DISK: ["disk", "volume"],
  NETWORK: ["network", "publish"],
  "CLOUD-INIT": ["ssh-key", "password-file", "hostname", "user-data", "meta-data", "network-config"],
  "RESTART AND FAILOVER": ["restart", "restart-limit", "restart-backoff"],
  "SHUTDOWN AND STARTUP": [],
  "HEALTH CHECK": ["health", "health-interval", "health-timeout", "health-threshold"],
  PLACEMENT: [
    "node",
    "strategy",
    "spread",
    "prefer",
    "label",
    "no-labels",
    "near",
    "apart",
    "prefer-near",
    "prefer-apart",
  ],
  HARDWARE: ["driver", "share", "device"],
};

export const vmFlagGroups: Readonly<Record<string, readonly string[]>> = Object.fromEntries(
  Object.entries(otherVmFlags).map(([group, flags]) => [
    group,
    [...flags, ...plainSettings.filter(({ helpGroup }) => helpGroup === group).map(({ name }) => name)],
  ]),
);

/** The commands whose help shows the flags in groups, and omits them from the usage line. */
export const commandsWithFlagGroups: readonly string[] = ["vm:create", "vm:plan", "vm:set"];

export function flagsForHelp(id: string, flags: Flags): object {
  const groups = commandsWithFlagGroups.includes(id) ? Object.entries(vmFlagGroups) : [];
  const grouped = groups.flatMap(([, names]) => names).filter((name) => name in flags);
  const others = Object.keys(flags).filter((name) => !grouped.includes(name));
  const shown = [...grouped, ...others.sort()].map((name) => {
    const { default: value, helpGroup, ...flag } = flags[name] as Flags[string];
    const [group = helpGroup] = groups.find(([, names]) => names.includes(name)) ?? [];
    const isEmpty = Array.isArray(value) && value.length === 0;
    return [name, { ...flag, name, helpGroup: group, default: isEmpty ? undefined : value }];
  });
  return Object.fromEntries(shown);
}
