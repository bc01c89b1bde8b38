/** Fetches all pages of the lists of VMs, services, tasks and disks. */

import type { VmListResponse, VolumeListResponse } from "../../transport/messages.generated.ts";
import type { WorkloadKind } from "../../base/workload-name.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

/** Fetches all pages as one answer. The first release sends everything at once. */
export async function listWorkloads(
  daemon: DaemonSession,
  kind: WorkloadKind,
  consistent: boolean,
  { onlyTroubled = false } = {},
): Promise<VmListResponse> {
  const ask = (after: string): Promise<VmListResponse> =>
    daemon.read((client, options) => client[kind].list({ read: { consistent }, after, onlyTroubled }, options));
  const first = await ask("");
  const vms = [...first.vms];
  for (let page = first; page.truncated && page.vms.length > 0; vms.push(...page.vms))
    page = await ask(vms.at(-1)?.name ?? "");
  return { ...first, vms, truncated: false };
}

/** Does the same for the disks of VMs and their copies. */
export async function listVolumes(daemon: DaemonSession, consistent: boolean): Promise<VolumeListResponse> {
  const ask = (after: string): Promise<VolumeListResponse> =>
    daemon.read((client, options) => client.vm.listVolumes({ read: { consistent }, after }, options));
  const first = await ask("");
  const volumes = [...first.volumes];
  for (let page = first; page.truncated && page.volumes.length > 0; volumes.push(...page.volumes))
    page = await ask(volumes.at(-1)?.vm ?? "");
  return { ...first, volumes, truncated: false };
}
