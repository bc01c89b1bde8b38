/** Checks that a guest ends at its deadline without help from the daemon (`core/worker/vms/fence-test.ts`). */

import { UserError } from "../../base/errors.ts";
import type { FenceMeasurement } from "../../core/state-machine/model/cluster/validation-record.ts";
import { formatDuration } from "../values/duration.ts";
import { isRunning, type ObservedGuest, stepMs } from "./observed-guest.ts";
import { failed, type Finding, passed, skipped, warning } from "./results.ts";
import { attempt, type ValidationRun, type Worker } from "./validation-run.ts";

/** A watchdog ends within a second after its guest. */
const watchdogEndMs = 30_000;

export async function checkFence(
  { daemon, id }: ValidationRun,
  worker: Worker,
  guest: ObservedGuest,
): Promise<Finding> {
  const { workers } = await daemon.read((client, options) => client.cluster.getFailover({}, options));
  const { leaseMs = 0, killBudgetMs = 0 } = workers.find(({ name }) => name === worker.name) ?? {};
  // Nothing can shorten a deadline, so the check lasts as long as a lease.
  if (leaseMs > stepMs) return skipped(`it would take a whole lease of ${formatDuration(leaseMs)}`);
  const hadWatchdog = await guest.until("its worker to describe the guest", async (vm) =>
    isRunning(vm) ? (await guest.inspect()).hasWatchdog : undefined,
  );
  await daemon.read((client, options) =>
    client.cluster.continueValidation({ run: id, fencedUuid: guest.uuid }, options),
  );
  const measured = async () => (await guest.inspect()).trial.fence;
  const fence = await guest.until("the deadline of the guest", measured, leaseMs + killBudgetMs + stepMs);
  return fenceFinding(fence, hadWatchdog && fence.outcome === "killed" && !(await watchdogHangs(guest)));
}

async function watchdogHangs(guest: ObservedGuest): Promise<boolean> {
  const hasEnded = async () => (await guest.inspect()).hasWatchdog === false || undefined;
  const ended = await attempt(guest.until("the watchdog to end", hasEnded, watchdogEndMs));
  if (!(ended instanceof UserError)) return false;
  const { hasWatchdog } = await guest.inspect();
  if (hasWatchdog === undefined) throw ended;
  return hasWatchdog;
}

/**
 * `watchdogWorks` is checked separately: the guard process also kills the guest, which would hide a broken watchdog.
 */
export function fenceFinding({ outcome, lateMs, killBudgetMs }: FenceMeasurement, watchdogWorks: boolean): Finding {
  const late = `still alive ${formatDuration(lateMs)} after its deadline`;
  const budget = `the kill budget of ${formatDuration(killBudgetMs)}`;
  const next =
    "Check that Perl works there, and that no security module or frozen cgroup keeps the processes of blixard from running or sending signals.";
  if (outcome === "survived")
    return failed(`the watchdog does not kill: the guest was ${late}, so a failover could run a VM twice`, next);
  if (outcome === "disturbed") return warning("no verdict: something else has ended the guest", "Validate again.");
  if (!watchdogWorks)
    return failed("the watchdog hangs or has crashed; only its backup, the guard, has ended the guest", next);
  if (lateMs <= killBudgetMs) return passed(`the guest was killed at its deadline, within ${budget}`, { lateMs });
  return warning(
    `the guest was killed, but was ${late}, which exceeds ${budget}; the machine is probably overloaded`,
    "Reduce its load, or raise the failover time with `blixard cluster failover`.",
  );
}
