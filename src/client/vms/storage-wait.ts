/** Waits until the disks of a VM are in its pool. */

import { UserError } from "../../base/errors.ts";
import type { VmResponse } from "../../transport/messages.generated.ts";
import { isUserOfProjects } from "../logins/project-user.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { awaitRestarted, watchVm } from "./vm-wait.ts";

interface StorageDetails {
  readonly storedIn?: string;
  readonly storageFailure?: string;
}

/** Throws if the daemon lacks `ListPools`. Such a daemon would ignore the target pool, and choose another worker. */
export async function requirePools(daemon: DaemonSession): Promise<void> {
  // A daemon that has users of projects has pools, too.
  if (await isUserOfProjects(daemon)) return;
  await daemon.read((client, options) => client.worker.listPools({}, options));
}

/** Also waits until the VM runs, if it should. Throws if its disks remain in the old pool. */
export async function awaitStored(daemon: DaemonSession, name: string, pool: string): Promise<VmResponse> {
  const stored = await watchVm(daemon, name, "moved", (seen) => {
    const { vm } = seen;
    const { storedIn, storageFailure } = JSON.parse(vm?.details || "{}") as StorageDetails;
    if (vm === null || storedIn === undefined) return { done: true, value: seen };
    if (storageFailure !== undefined || vm.observed === "running" || vm.observed === "paused")
      throw new UserError(
        "DRIVER_FAILED",
        `the disks of VM ${name} are still in pool ${storedIn}: ${storageFailure ?? "another job was using them"}`,
        {
          node: vm.ownerId,
          next: `They move to ${pool} when the VM is stopped or restarted, if that is possible then.`,
        },
      );
    return { done: false, state: `VM ${name} is ${vm.doing || vm.observed}`, showsProgress: vm.doing !== "" };
  });
  return stored.vm?.desired === "running" ? awaitRestarted(daemon, name) : stored;
}
