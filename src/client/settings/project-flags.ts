/** Arguments and flags of the commands about projects. */

import { Args, Flags } from "@oclif/core";
import { parsePortRanges } from "../../core/state-machine/model/networks/port-ranges.ts";
import type { ProjectRequest, ProjectResource } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { parseName, parseWholeNumber } from "../values/name.ts";
import { sizeText, withoutEmpty, type Words } from "./setting-forms.ts";
import { parseMebibytes } from "../values/size.ts";

const none = "none";
const most = 2 ** 40;
type Limit = number | typeof none;

export const projectArgument = Args.custom<string>({ parse: async (text) => parseName(text, "project") })({
  required: true,
  description: "Name of the project.",
});

/** For commands that do not take all settings of VMs. */
export const projectFlag = Flags.custom<string>({ parse: async (text) => parseName(text, "project") })({
  description: "Project against whose limits it counts.",
  helpValue: "NAME",
});

const count = Flags.custom<Limit>({
  helpValue: `N|${none}`,
  parse: async (text) => (text === none ? none : parseWholeNumber(text, "a limit", 0, most)),
});
const size = Flags.custom<Limit>({
  helpValue: `SIZE|${none}`,
  parse: async (text) => (text === none ? none : parseMebibytes(text, { least: 0, most })),
});

const limitFlags = {
  cpus: count({ description: "Limit of the virtual CPUs." }),
  memory: size({ description: "Limit of the memory." }),
  disk: size({ description: "Limit of the disks. One with a replica counts twice." }),
  vms: count({ description: "Limit of the number of VMs, services and unfinished tasks." }),
};

export const projectFlags = {
  ...limitFlags,
  ports: Flags.custom<string>({ parse: async (text) => (text === none ? none : parsePortRanges(text)) })({
    description: "Ports that the users of the project may publish, such as 8000-8099,9000. Replaces the former ones.",
    helpValue: `PORTS|${none}`,
  }),
  snapshots: size({ description: "Limit of the snapshots." }),
  pools: Flags.custom<string>({ parse: async (text) => parsePools(text) })({
    description: "Pools that the disks may be in, such as default,fast. Replaces the former ones; none: no limit.",
    helpValue: `POOLS|${none}`,
  }),
};

/** The flags that remove all limits and ports. */
export const noLimits = {
  cpus: none,
  memory: none,
  disk: none,
  vms: none,
  ports: none,
  snapshots: none,
  pools: none,
} as const satisfies Record<keyof typeof projectFlags, typeof none>;

function parsePools(text: string): string {
  return [...new Set(text.split(",").map((pool) => parseName(pool.trim(), "pool")))].sort().join();
}

type Limits = Record<keyof typeof limitFlags, Limit | undefined>;

/** What a request changes of a project, or what a project has. */
export type ProjectSettings = Pick<Init<ProjectRequest>, "limits" | "ports" | "snapshots" | "pools">;

interface ProjectFlags extends Limits {
  readonly ports?: string | undefined;
  readonly snapshots?: Limit | undefined;
  readonly pools?: string | undefined;
}

export function projectSettingsOf(flags: ProjectFlags): ProjectSettings {
  const { ports, snapshots, pools } = flags;
  return {
    limits: limitsOf(flags),
    ports: ports === none ? "" : ports,
    ...(snapshots !== undefined && { snapshots: snapshots === none ? {} : { isLimited: true, limit: snapshots } }),
    pools: pools === none ? "" : pools,
  };
}

function limitsOf(flags: Limits): Init<ProjectResource>[] {
  const { cpus, memory: memoryMib, disk: diskMib, vms } = flags;
  return Object.entries({ cpus, memoryMib, diskMib, vms }).flatMap(([resource, limit]) =>
    limit === undefined ? [] : [limit === none ? { resource } : { resource, isLimited: true, limit }],
  );
}

/** Returns the flags that give a project these settings. */
export function projectWords({ limits = [], ports, snapshots, pools }: ProjectSettings): Words {
  const limitOf = (name: string) => limits.find(({ resource, isLimited }) => resource === name && isLimited)?.limit;
  const sizeOf = (name: string) => (limitOf(name) === undefined ? undefined : sizeText(limitOf(name) as number));
  return withoutEmpty({
    cpus: limitOf("cpus"),
    memory: sizeOf("memoryMib"),
    disk: sizeOf("diskMib"),
    vms: limitOf("vms"),
    ports: ports || undefined,
    snapshots: snapshots?.isLimited === true ? sizeText(snapshots.limit ?? 0) : undefined,
    pools: pools || undefined,
  });
}
