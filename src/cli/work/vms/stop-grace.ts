/** What commands say about a guest that was killed during its shutdown, or will be. */

import type { ImageManifest } from "../../../core/state-machine/model/vms/image-record.ts";
import type { VmView } from "../../../transport/messages.generated.ts";
import type { DaemonSession } from "../../../client/session/daemon-session.ts";
import { importedImages } from "../../../client/disks/imported-images.ts";
import { listWorkloads } from "../../../client/vms/workload-list.ts";
import { detailsOf } from "../../../client/vms/stop-time.ts";

const mostNamed = 10;

/** Adds a note to the warnings about a kill if `--grace` has overridden the stop timeout. */
export function graceNotes(warnings: readonly string[], graceMs: number): readonly string[] {
  return warnings.length === 0 || graceMs === 0
    ? warnings
    : [...warnings, "--grace has set this time instead of the stop timeout"];
}

/** Returns the advice of `cluster upgrade` for operating systems that have only the default time to shut down. */
export async function stopTimeoutAdvice(daemon: DaemonSession): Promise<readonly string[]> {
  const images = await daemon.read(importedImages);
  const booting = images.filter(({ manifest }) => (JSON.parse(manifest || "{}") as ImageManifest).boot !== undefined);
  const isSystem = (vm: VmView): boolean =>
    vm.driver === "qemu" && (detailsOf(vm).boot !== undefined || booting.some(({ name }) => name === vm.image));
  const { vms } = await listWorkloads(daemon, "vm", false);
  const names = vms.filter((vm) => isSystem(vm) && detailsOf(vm).stopTimeoutMs === undefined).map(({ name }) => name);
  if (names.length === 0) return [];
  const more = names.length > mostNamed ? ` and ${names.length - mostNamed} more` : "";
  return [
    `a stop kills these VMs after 10 s, which is too short for most operating systems: ${names.slice(0, mostNamed).join(", ")}${more}. Give each more time: \`blixard vm set ${names[0]} --stop-timeout 3m\``,
  ];
}
