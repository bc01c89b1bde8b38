/**
 * Decides what a user of projects may change (row Y8). The daemon checks each call when it arrives, but a VM can leave
 * its project before the entry is applied. So the envelope carries the projects, and the log checks them again.
 */

import { includesPort } from "../../model/networks/port-ranges.ts";
import { hostOf } from "../../../../base/ip-address.ts";
import type { Command, Envelope } from "../../model/commands.ts";
import { type Refused, refuse } from "../../model/decision.ts";
import { levelOf, projectIdLevel } from "../../model/level.ts";
import { isOnUserNetwork, nicsOf } from "../../model/networks/nic.ts";
import { commonProjects, isInProjects, type Projects } from "../../model/access/project-rights.ts";
import type { Nic, PublishedPort, VmRecord, VmSpec } from "../../model/records.ts";
import { requesterOf } from "../../model/access/requester.ts";
import type { Role } from "../../model/access/role.ts";
import { patched } from "../../model/vms/vm-settings.ts";
import { reservedSpecs, withNextSettings } from "../../model/vms/vm-size.ts";
import { usesWorker } from "../../model/vms/worker-resources.ts";
import { getVmByUuid, listUsers } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";

/** Returns why a user, a token or a group cannot have this role in these projects, or null. */
export function grantRefusal(state: ReplicatedState, role: Role, projects: Projects | undefined): Refused | null {
  if (projects === undefined) return null;
  if (role === "admin") return refuse("INVALID_ARGUMENT", "admin-of-projects");
  const missing = projects.find((name) => !state.projects.has(name));
  return missing === undefined ? null : refuse("NOT_FOUND", "project-missing", missing);
}

/** Returns why the sender of the envelope may not ask for its command, or null. */
export function rightsRefusal(state: ReplicatedState, { client, command, projects }: Envelope): Refused | null {
  return projects === undefined ? null : commandRefusal(state, command, grantedProjects(state, client, projects));
}

/**
 * Returns those of `projects` that the user still has. While a request is in flight, its user may lose a project, and a
 * new project may reuse the name. A project cannot be deleted while a user has it, so the remaining names are safe.
 */
function grantedProjects(state: ReplicatedState, client: string, projects: Projects): Projects {
  const requester = requesterOf(client);
  if (levelOf(state) < projectIdLevel || requester.kind !== "user") return projects;
  const { user } = listUsers(state).find((one) => one.user.number === requester.number) ?? {};
  return user === undefined ? [] : (commonProjects(projects, user.projects) ?? []);
}

/** A command that is not listed here is refused. */
function commandRefusal(state: ReplicatedState, command: Command, projects: Projects): Refused | null {
  const unlessOwn = (name: string): Refused | null => {
    const vm = state.vms.get(name);
    return vm === undefined || isInProjects(vm.spec, projects) ? null : refuse("FORBIDDEN", "vm-of-others", name);
  };
  const closed = refuse("FORBIDDEN", "closed-to-projects", command.kind);
  switch (command.kind) {
    case "vm-create":
      return settingsRefusal(state, command.spec, projects);
    case "vm-set": {
      const vm = state.vms.get(command.name);
      if (vm === undefined) return null;
      const wanted = patched(withNextSettings(vm).spec, command.settings ?? {});
      return unlessOwn(command.name) ?? settingsRefusal(state, wanted, projects, vm);
    }
    case "vm-start":
    case "vm-stop":
    case "vm-pause":
    case "vm-resume":
    case "vm-restart":
    case "vm-delete":
    case "vm-migrate":
    case "vm-carry":
    case "vm-rename":
    case "volume-add":
    case "volume-grow":
    case "volume-attach":
    case "volume-delete":
    case "volume-give-up":
    case "volume-acknowledge":
      return unlessOwn(command.name);
    case "volume-forget": {
      const vm = getVmByUuid(state, command.uuid);
      return vm !== undefined && isInProjects(vm.spec, projects) ? null : closed;
    }
    case "access":
      return unlessOwn(command.subject);
    case "backup-run":
      return command.vm === undefined ? closed : unlessOwn(command.vm);
    // Only daemons submit these two, to record requests of the user that they have refused or carried out.
    case "access-refused":
    case "access-outcome":
    case "web-logout":
      return null;
    default:
      return closed;
  }
}

/**
 * Returns why a user of `projects` may not give a VM these settings, or null. `before` is the VM, if it exists. A VM
 * may keep the settings that a cluster-wide operator has given it, as long as it stays in its project.
 */
export function settingsRefusal(
  state: ReplicatedState,
  spec: VmSpec,
  projects: Projects,
  before?: VmRecord,
): Refused | null {
  const { name, project = "" } = spec;
  if (!isInProjects(spec, projects)) return refuse("FORBIDDEN", "outside-of-projects", name, projects.join(", "));
  const given = before?.spec.project === project ? reservedSpecs(before) : [];
  if (given.length === 0 && spec.driver !== "qemu") return refuse("FORBIDDEN", "driver-closed", name, spec.driver);
  if (usesWorker(spec) && !given.some(usesWorker)) return refuse("FORBIDDEN", "worker-resources-closed", name);
  if (spec.preempt === true && !given.some(({ preempt }) => preempt))
    return refuse("FORBIDDEN", "preempt-closed", name);
  return interfaceRefusal(state, spec, given) ?? portRefusal(state, spec, given);
}

/** Includes the interfaces of an offline VM, because a later change can bring the VM online. */
const interfacesOf = (spec: VmSpec): readonly Nic[] => nicsOf({ ...spec, offline: false });

function interfaceRefusal(state: ReplicatedState, spec: VmSpec, given: readonly VmSpec[]): Refused | null {
  const { name, project = "" } = spec;
  const unused = given.flatMap(interfacesOf);
  for (const nic of interfacesOf(spec)) {
    const { network, bridge = "" } = nic;
    if (isOnUserNetwork(nic) || (network !== undefined && state.networks.get(network)?.project === project)) continue;
    const kept = unused.findIndex((other) => isKept(nic, other));
    if (kept >= 0) unused.splice(kept, 1);
    else if (network === undefined) return refuse("FORBIDDEN", "bridge-closed", name, bridge, project);
    else return refuse("FORBIDDEN", "network-closed", name, network, project);
  }
  return null;
}

/** An interface in a network may leave out its address, which then stays. */
function isKept(nic: Nic, given: Nic): boolean {
  if (nic.network !== given.network || nic.mac !== given.mac) return false;
  const hostsOf = ({ addresses = [] }: Nic): string => addresses.map(hostOf).join();
  if (nic.network !== undefined) return nic.addresses === undefined || hostsOf(nic) === hostsOf(given);
  return nic.bridge === given.bridge && nic.vlan === given.vlan && hostsOf(nic) === hostsOf(given);
}

function portRefusal(state: ReplicatedState, spec: VmSpec, given: readonly VmSpec[]): Refused | null {
  const { name, project = "", publish = [] } = spec;
  const { ports = "" } = state.projects.get(project) ?? {};
  const kept = given.flatMap((one) => one.publish ?? []);
  const isAllowed = ({ protocol, address, port }: PublishedPort): boolean =>
    includesPort(ports, port) ||
    kept.some((one) => one.protocol === protocol && one.address === address && one.port === port);
  const closed = publish.find((port) => !isAllowed(port));
  return closed === undefined ? null : refuse("FORBIDDEN", "port-closed", name, closed.port, project, ports);
}
