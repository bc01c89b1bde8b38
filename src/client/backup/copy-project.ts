/** Decides the project of a VM that is cloned, restored or imported, and leaves out what it cannot have there. */

import { includesPort } from "../../core/state-machine/model/networks/port-ranges.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { nullIfUnavailable } from "../session/user-error.ts";
import { formatPublishedPort } from "../values/published-port.ts";
import { isOnUserNetwork, isOverlay, listedNics } from "../../core/state-machine/model/networks/nic.ts";
import type { Nic, VmSpec } from "../../core/state-machine/model/records.ts";
import { patched, type SettingName } from "../../core/state-machine/model/vms/vm-settings.ts";
import { isOfProject, type PresentProject } from "../../core/retention/backup-owner.ts";
import type { ArchiveHead } from "./archive-format.ts";
import type { Copy } from "./copy-settings.ts";

export interface ProjectWishes {
  /** "": none. Default: that of the original. */
  readonly project?: string | undefined;
  /** True: keep the published ports, or fail. */
  readonly publish?: boolean | undefined;
  /** The projects of the user for whom a daemon does this. Default: those of the caller. */
  readonly team?: readonly string[] | undefined;
  /** The copy gets no network interface. */
  readonly offline?: boolean | undefined;
  /** The copy exists only for a test, so any project of the user will do. */
  readonly isTest?: boolean;
}

export interface ProjectFacts {
  readonly clusterId: string;
  /** The projects to which the user is limited; empty for a user of the whole cluster. */
  readonly team: readonly string[];
  readonly projects: readonly (PresentProject & { readonly name: string; readonly ports: string })[];
  /** By name. `project` is "" for none. */
  readonly networks: ReadonlyMap<string, { readonly project: string; readonly internal: boolean }>;
}

type Source = Pick<ArchiveHead, "spec" | "takenMs" | "owner" | "schedule">;

const consistent = { read: { consistent: true } };

/** `source` is the backup from which the VM is restored. */
export async function copyInProject(
  daemon: DaemonSession,
  spec: VmSpec,
  wishes: ProjectWishes,
  source?: Source,
): Promise<Copy> {
  const { clusterId, caller } = await daemon.read((client, options) => client.cluster.nodeStatus({}, options));
  const team = wishes.team ?? caller?.projects ?? [];
  const hasNetworks = interfacesOf(spec).some(({ network }) => network !== undefined);
  if (team.length === 0 && !hasNetworks && (wishes.project ?? spec.project) === undefined)
    return fitToProject(spec, wishes, { clusterId, team, projects: [], networks: new Map() });
  const [listed, joinable] = await Promise.all([
    daemon.read((client, options) => nullIfUnavailable(client.cluster.listProjects(consistent, options))),
    daemon.read((client, options) => nullIfUnavailable(client.cluster.listNetworks(consistent, options))),
  ]);
  const networks = new Map(
    joinable?.networks.map(({ name, settings }) => [
      name,
      { project: settings?.project ?? "", internal: settings?.internal === true },
    ]),
  );
  return fitToProject(spec, wishes, { clusterId, team, projects: listed?.projects ?? [], networks }, source);
}

export function fitToProject(original: VmSpec, wishes: ProjectWishes, facts: ProjectFacts, source?: Source): Copy {
  const { team } = facts;
  const placed = withProject(original, wishes, facts, source);
  const { project = "" } = placed.spec;
  // The cluster refuses such a VM, and says why.
  if (team.length > 0 && !team.includes(project)) return placed;
  const connected =
    wishes.offline === true
      ? asOffline(placed)
      : withJoinableNetworks(placed, facts, project !== (original.project ?? ""));
  if (team.length === 0) return connected;
  const { ports = "" } = facts.projects.find(({ name }) => name === project) ?? {};
  const own = withoutGrants(connected);
  return wishes.publish === true ? own : withPorts(own, (port) => includesPort(ports, port), "the project lacks them");
}

function without(
  { spec, leftOut }: Copy,
  patch: Parameters<typeof patched>[1],
  setting: SettingName,
  text: string,
): Copy {
  return { spec: patched(spec, patch), leftOut: [...leftOut, { setting, text }] };
}

function withProject(spec: VmSpec, wishes: ProjectWishes, facts: ProjectFacts, source?: Source): Copy {
  const { team } = facts;
  const inProject = (name = ""): Copy => ({ spec: patched(spec, { project: name || null }), leftOut: [] });
  if (wishes.project !== undefined) return inProject(wishes.project);
  if (team.length > 0) {
    const only = team.length === 1 || wishes.isTest === true ? team[0] : undefined;
    return inProject(spec.project ?? team.find((name) => name === source?.spec.project) ?? only);
  }
  const why = spec.project === undefined || source === undefined ? null : whyNotItsProject(spec.project, source, facts);
  if (why === null) return { spec, leftOut: [] };
  const text = `the project ${spec.project}: ${why}; \`vm set --project\` gives the VM a project`;
  return without({ spec, leftOut: [] }, { project: null }, "project", text);
}

/**
 * Returns why the project `name` is not that of the backup, or null. Ids are compared only within one cluster, because
 * an admin must create the projects again in another one.
 */
function whyNotItsProject(name: string, { owner, schedule, takenMs }: Source, facts: ProjectFacts): string | null {
  const present = facts.projects.find((project) => project.name === name);
  if (present === undefined) return "the cluster does not have it";
  if ((owner?.clusterId ?? schedule?.clusterId) !== facts.clusterId || present.id === "") return null;
  const isSame = isOfProject({ projectId: owner?.projectId, takenMs }, present);
  return isSame ? null : "it was deleted, and the present one has only its name";
}

/** Includes the interfaces of an offline VM, because a later change can bring the VM online. */
const interfacesOf = (spec: VmSpec): readonly Nic[] => listedNics({ ...spec, offline: false });

/** The copy never gets an interface on the user network that the original lacks, because that has outbound NAT. */
function withJoinableNetworks(copy: Copy, { team, networks }: ProjectFacts, hasOtherProject: boolean): Copy {
  const { project = "" } = copy.spec;
  const mayJoin = (nic: Nic): boolean => {
    const owner = networks.get(nic.network ?? "")?.project;
    if (isOnUserNetwork(nic) || owner === project) return true;
    if (team.length > 0) return false;
    // Keep an interface in a missing network, which the user can create, unless the copy changes its project.
    return nic.network === undefined || owner === "" || (owner === undefined && !hasOtherProject);
  };
  const all = interfacesOf(copy.spec);
  const kept = all.filter(mayJoin);
  const closed = all.filter((nic) => !mayJoin(nic));
  const open = kept.every(isOverlay)
    ? kept.filter(({ network = "" }) => networks.get(network)?.internal === false)
    : [];
  const reasons = [
    ...(closed.length === 0 ? [] : [`${named(closed)}: the new VM cannot join ${closed.length === 1 ? "it" : "them"}`]),
    ...(open.length === 0 ? [] : [`${named(open)}: the new VM would get outbound NAT, which the original lacks`]),
  ].join("; ");
  if (reasons === "") return copy;
  if (kept.length === 0 || open.length > 0)
    return asOffline(without(copy, {}, "network", `${reasons}. It is offline; \`vm set --no-offline\` connects it`));
  const isPlain = kept.every((nic) => Object.keys(nic).length === 0);
  const rest = without(copy, { network: null, nicSlots: null, nics: isPlain ? null : kept }, "network", reasons);
  const isReachable = kept.some((nic) => isOnUserNetwork(nic) || isOverlay(nic));
  return withoutNetworkConfig(withPorts(rest, () => isReachable, noInterface));
}

function named(nics: readonly Nic[]): string {
  return nics.map(({ network, bridge }) => (network ? `the network ${network}` : `the bridge ${bridge}`)).join(", ");
}

const noInterface = "no interface is left for them";

function asOffline(copy: Copy): Copy {
  const { spec, leftOut } = withoutNetworkConfig(withPorts(copy, () => false, noInterface));
  return { spec: patched(spec, { network: null, nics: null, nicSlots: null, offline: true }), leftOut };
}

function withoutNetworkConfig(copy: Copy): Copy {
  const { networkConfig, ...cloudInit } = copy.spec.cloudInit ?? {};
  const text = "the network configuration for cloud-init: it is for other interfaces";
  return networkConfig === undefined ? copy : without(copy, { cloudInit }, "network-config", text);
}

/** Removes what only a user of the whole cluster can give to a VM. */
function withoutGrants(copy: Copy): Copy {
  const grants = [
    { setting: "preempt", field: "preempt", part: "the right to preempt other VMs" },
    { setting: "share", field: "folders", part: "the shared folders" },
    { setting: "device", field: "devices", part: "the devices" },
  ] as const;
  const why = "a user of projects cannot give that to a new VM";
  return grants
    .filter(({ field }) => copy.spec[field])
    .reduce((rest, { setting, field, part }) => without(rest, { [field]: null }, setting, `${part}: ${why}`), copy);
}

function withPorts(copy: Copy, isAllowed: (port: number) => boolean, why: string): Copy {
  const { publish = [], health } = copy.spec;
  const kept = publish.filter(({ port }) => isAllowed(port));
  if (kept.length === publish.length) return copy;
  const closed = publish.filter((port) => !kept.includes(port)).map(formatPublishedPort);
  const text = `the published ports ${closed.join(", ")}: ${why}`;
  const rest = without(copy, { publish: kept.length === 0 ? null : kept }, "publish", text);
  const checked = health !== undefined && "port" in health.probe ? health.probe.port : undefined;
  if (checked === undefined || kept.some(({ protocol, guestPort }) => protocol === "tcp" && guestPort === checked))
    return rest;
  return without(rest, { health: null }, "health", `the health check of port ${checked}: it needs a published port`);
}
