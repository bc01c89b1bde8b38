/** `cluster validate`: tries with real guests what the cluster promises (row O13). */

import { UserError } from "../../base/errors.ts";
import type { WorkerView } from "../../transport/messages.generated.ts";
import { clockResults, readClocks } from "./clock-check.ts";
import { checkWorkers } from "./cluster-checks.ts";
import { MemberWatch } from "./member-watch.ts";
import { requireExpendable } from "./power-cut-guard.ts";
import { drillPowerCut } from "./power-cut.ts";
import type { TemporaryBackup } from "./restore-checks.ts";
import type { Finding } from "./results.ts";
import type { ValidationRun, Worker } from "./validation-run.ts";
import { withWallClocks } from "./wall-clock-check.ts";

export interface ValidationOptions {
  /** The name or id of the only worker to try. */
  readonly worker: string | undefined;
  /** Run the power-cut drill on `worker` in place of the other checks. */
  readonly cutsPower: boolean;
  readonly backup: TemporaryBackup;
  readonly checkTraces: () => Promise<Finding>;
}

/** The results are in `run`, also after an error. */
export async function validate(run: ValidationRun, options: ValidationOptions): Promise<void> {
  const { daemon } = run;
  const { cutsPower, worker = "" } = options;
  // This needs no quorum, which the cluster may have lost with the silent members.
  const own = await daemon.read((client, call) => client.cluster.nodeStatus({}, call));
  const members = (own.groups[0]?.members ?? []).map(({ id, name }) => ({ nodeId: id, name })).sort(byName);
  const watched = members.filter(({ nodeId, name }) => !cutsPower || ![nodeId, name].includes(worker));
  const watch = new MemberWatch(daemon.connection, watched, own.nodeId, (silent) => run.halt(silent));
  try {
    await performChecks(run, options, members, watch);
  } catch (error) {
    if (run.silent.length === 0) throw error;
    if (cutsPower) run.observer.instruct(`The drill has ended. Keep the power of ${worker} on, or switch it on again.`);
  } finally {
    watch.stop();
  }
}

async function performChecks(
  run: ValidationRun,
  options: ValidationOptions,
  members: readonly Worker[],
  watch: MemberWatch,
): Promise<void> {
  const { daemon } = run;
  const { cutsPower, backup, checkTraces } = options;
  const listWorkers = async (): Promise<readonly WorkerView[]> => {
    const { workers } = await daemon.read((client, call) => client.worker.list({ read: { consistent: true } }, call));
    return workers.toSorted(byName);
  };
  const listed = await run.unlessHalted(listWorkers());
  const worker = options.worker === undefined ? undefined : workerNamed(listed, options.worker);
  const perform = (checks: (workers: readonly WorkerView[]) => Promise<void>): Promise<void> =>
    run.perform({ worker, cutsPower }, async () => {
      run.observer.begins({ check: "member", nodes: [] });
      await watch.allAnswer();
      run.signal.throwIfAborted();
      // A worker that was restarting is healthy by now.
      await checks(await listWorkers());
      await watch.allAnswer();
      run.signal.throwIfAborted();
    });
  if (cutsPower && worker !== undefined) {
    await run.unlessHalted(requireExpendable(daemon, worker));
    return perform((workers) => drillPowerCut(run, workers, worker, checkTraces));
  }
  return perform(async (workers) => {
    const firstReadings = await readClocks(daemon, members);
    await checkWorkers(run, workers, worker && workerNamed(workers, worker.nodeId), backup);
    const lastReadings = await readClocks(daemon, members);
    for (const result of withWallClocks(clockResults(firstReadings, lastReadings), lastReadings))
      run.record(result, result);
    await run.check({ check: "traces", nodes: [] }, checkTraces);
  });
}

function byName(one: { readonly name: string }, other: { readonly name: string }): number {
  return one.name.localeCompare(other.name, "en", { numeric: true });
}

function workerNamed(workers: readonly WorkerView[], wanted: string): WorkerView {
  const worker = workers.find(({ name, nodeId }) => name === wanted || nodeId === wanted);
  if (worker !== undefined) return worker;
  throw new UserError("NOT_FOUND", `there is no worker ${wanted}`, { next: "See `blixard worker list`." });
}
