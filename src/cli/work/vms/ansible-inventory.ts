/**
 * The VMs as a dynamic inventory of Ansible. Ansible evaluates templates in variables on the machine where it runs, so
 * no variable has free text, such as the description of a VM.
 */

import type { VmView } from "../../../transport/messages.generated.ts";
import { settingsIn } from "../../../client/vms/viewed-settings.ts";
import { detailsIn } from "../../../client/vms/vm-details.ts";
import { serverWaitMs, shellWords, type SshOption } from "../consoles/ssh-settings.ts";

export interface Access {
  /** Undefined: Ansible chooses the user. */
  readonly userOf: (vm: VmView) => string | undefined;
  readonly optionsOf: (vm: VmView) => readonly SshOption[];
}

/** `ssh` must wait longer than the tunnel, whose error says more. */
const connectSeconds = serverWaitMs / 1_000 + 30;

/**
 * Ansible has its own meaning for these names. A host `all` or `ungrouped` would hide that group, and a host
 * `localhost` would get the tasks that are meant for the machine where Ansible runs.
 */
const reservedNames: readonly string[] = ["all", "ungrouped", "localhost"];

/** Returns the name of a VM in the inventory. No name of a VM has an underscore, and no group has this prefix. */
function hostNameOf(vm: string): string {
  return reservedNames.includes(vm) ? `vm_${vm}` : vm;
}

/** Returns the name of the VM for a host of the inventory. */
export function vmNameOf(host: string): string {
  return reservedNames.find((name) => hostNameOf(name) === host) ?? host;
}

export function inventoryOf(vms: readonly VmView[], access: Access): Readonly<Record<string, unknown>> {
  const groups = new Map<string, { hosts: string[] }>();
  for (const vm of vms)
    for (const group of groupsOf(vm)) {
      if (!groups.has(group)) groups.set(group, { hosts: [] });
      groups.get(group)?.hosts.push(hostNameOf(vm.name));
    }
  return {
    all: { hosts: vms.map(({ name }) => hostNameOf(name)) },
    ...Object.fromEntries([...groups].sort(([one], [other]) => (one < other ? -1 : 1))),
    _meta: { hostvars: Object.fromEntries(vms.map((vm) => [hostNameOf(vm.name), hostVariables(vm, access)])) },
  };
}

/** The name of a group may have only letters, digits and underscores. */
function groupsOf(vm: VmView): ReadonlySet<string> {
  const { labels = [], project } = settingsIn(vm).present;
  const names = [
    ...labels.map((label) => `label_${label}`),
    ...(project === undefined ? [] : [`project_${project}`]),
    ...(vm.ownerName === "" ? [] : [`worker_${vm.ownerName}`]),
  ];
  return new Set(names.map((name) => name.replaceAll(/\W/g, "_")));
}

export function hostVariables(vm: VmView, { userOf, optionsOf }: Access): Readonly<Record<string, unknown>> {
  const { labels = [], project = null } = settingsIn(vm).present;
  const user = userOf(vm);
  return {
    // Ansible shares open connections by this name, so it differs between clusters and after a VM was created again.
    ansible_host: `${vm.name}.${vm.uuid}`,
    ...(user !== undefined && { ansible_user: user }),
    ansible_ssh_common_args: shellWords(optionsOf(vm).flatMap((option) => ["-o", option.join("=")])),
    ansible_ssh_timeout: connectSeconds,
    blixard_name: vm.name,
    blixard_uuid: vm.uuid,
    blixard_worker: vm.ownerName,
    blixard_state: vm.observed,
    blixard_project: project,
    blixard_labels: Object.fromEntries(labels.map((label) => label.split("="))),
    blixard_addresses: detailsIn<{ addresses?: readonly string[] }>(vm)?.addresses ?? [],
  };
}
