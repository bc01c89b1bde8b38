/** Checks that a guest is frozen at its deadline, and continues after the thaw (`core/worker/vms/freeze-test.ts`). */

import type { LeaseLossAction } from "../../core/state-machine/model/cluster/cluster-settings.ts";
import type { FreezeOutcome } from "../../core/state-machine/model/cluster/validation-record.ts";
import { formatDuration } from "../values/duration.ts";
import { hasEnded, type ObservedGuest, stepMs } from "./observed-guest.ts";
import { type Finding, passed, skipped, warning } from "./results.ts";
import type { ValidationRun, Worker } from "./validation-run.ts";

export async function checkFreeze(
  { daemon, id }: ValidationRun,
  worker: Worker,
  guest: ObservedGuest,
): Promise<Finding> {
  const { workers, onLeaseLoss } = await daemon.read((client, options) => client.cluster.getFailover({}, options));
  const { leaseMs = 0 } = workers.find(({ name }) => name === worker.name) ?? {};
  if (leaseMs > stepMs) return skipped(`it would take a whole lease of ${formatDuration(leaseMs)}`);
  await daemon.read((client, options) =>
    client.cluster.continueValidation({ run: id, fencedUuid: guest.uuid, freezes: true }, options),
  );
  const measured = async () => (await guest.inspect()).trial.freeze;
  const outcome = await guest.until("the deadline of the guest", measured, leaseMs + stepMs);
  // Nothing restarts a test guest, so the one that answers is the one that was frozen.
  if (outcome === "thawed") await guest.run("true");
  if (outcome === "killed") {
    // The check of the fence needs it.
    await guest.until("the end of the guest", (vm) => hasEnded(vm) || undefined);
    await guest.start();
  }
  return freezeFinding(outcome, onLeaseLoss as LeaseLossAction);
}

/** No outcome is a failure: a guest that is not frozen is killed, which the check of the fence tests. */
function freezeFinding(outcome: FreezeOutcome, setting: LeaseLossAction): Finding {
  const effect = "so a network outage reboots the VMs of this worker";
  switch (outcome) {
    case "thawed":
      return passed("the guest was frozen at its deadline, and has continued after the thaw");
    case "unavailable":
      return setting === "kill"
        ? skipped("the worker has no freezer, and the cluster does not use one")
        : warning(
            `the worker has no freezer, ${effect}`,
            "It needs Linux 5.2 or newer, util-linux, and the right to write to its cgroup of version 2.",
          );
    case "killed":
      return warning(
        `the guest was killed, because its freeze or its thaw was not confirmed in time, ${effect}`,
        "Reduce the load of the machine, or raise the failover time with `blixard cluster failover`.",
      );
    case "missed":
      return warning("no verdict: the deadline of the guest has not passed", "Validate again.");
  }
}
