/** The driver `process` isolates nothing: commands in its VMs run on the worker, as the user of the daemon. */

import { UserError } from "../../../base/errors.ts";
import { flag, withFlags } from "../../../base/flagged-text.ts";
import type { DriverName, VmSpec } from "../../../core/state-machine/model/records.ts";
import { usesWorker } from "../../../core/state-machine/model/vms/worker-resources.ts";
import type { Caller } from "../../../transport/access/caller.ts";

/** Throws if the caller may not run commands on the machines of the cluster. */
export function requireHostAccess(caller: Caller, driver: DriverName): void {
  if (driver !== "qemu") refuseToken(caller, `VMs of the driver ${driver}, which are programs on a worker`);
  if (driver !== "process" || caller.kind !== "user" || caller.role === "admin") return;
  throw new UserError("FORBIDDEN", `${caller.name} is ${caller.role}; commands with the driver process need admin`, {
    next: "Use a VM of another driver, which runs commands in the guest.",
  });
}

/** Throws if the caller may not create this VM, because it would give access to a worker. */
export function requireResources(caller: Caller, spec: VmSpec): void {
  requireHostAccess(caller, spec.driver);
  if (spec.validation !== undefined && caller.kind === "user" && caller.role !== "admin")
    throw new UserError("FORBIDDEN", `${caller.name} is ${caller.role}; the test guests of a validation need admin`, {
      next: "Ask an admin to run `blixard cluster validate`.",
    });
  if (caller.kind === "user" && caller.byWeb && spec.driver === "process" && spec.health?.probe.kind === "exec")
    throw new UserError("FORBIDDEN", "the web console and its API cannot name a health check that runs on a worker", {
      next: "Use the command line.",
    });
  if (usesWorker(spec)) refuseToken(caller, "folders or devices of a worker");
  if (!usesWorker(spec) || caller.kind !== "user" || caller.role === "admin") return;
  throw new UserError(
    "FORBIDDEN",
    `${caller.name} is ${caller.role}; VMs with folders or devices of a worker need admin`,
    { next: withFlags`Leave out ${flag("share")} and ${flag("device")}.` },
  );
}

/** Whatever its role, an API token gives no access to a worker. */
function refuseToken(caller: Caller, what: string): void {
  if (caller.kind !== "user" || caller.byToken !== true) return;
  throw new UserError("FORBIDDEN", `an API token cannot be used for ${what}`, { next: "Use the command line." });
}
