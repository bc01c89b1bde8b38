/** The flags of a command as its help shows them: in order, in groups if they are many, and without empty defaults. */

import type { Command } from "@oclif/core";

type Flags = Command.Class["flags"];

/** The groups of the flags for the settings of a VM, in the order of the help. */
export const vmFlagGroups: Readonly<Record<string, readonly string[]>> = {
  BASIC: ["image", "os", "eject", "cpus", "memory", "start", "wait", "description", "project", "protect", "unset"],
  DISK: ["disk", "volume", "replicas", "disk-bus", "cdrom"],
  NETWORK: ["network", "publish", "offline", "nic-model"],
  "CLOUD-INIT": ["ssh-key", "password-file", "hostname", "user-data", "meta-data", "network-config"],
  "RESTART AND FAILOVER": ["restart", "restart-limit", "restart-backoff", "failover", "boot-deadline", "start-within"],
  "SHUTDOWN AND STARTUP": ["stop-timeout", "start-order"],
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
    "priority",
    "preempt",
  ],
  HARDWARE: ["driver", "cpu", "firmware", "tpm", "hyperv", "clock", "share", "device"],
};

/** Their usage line does not list the flags. */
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
