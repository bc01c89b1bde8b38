/** The VMs of a machine with the real worker, which admits their jobs. */

import { timers } from "../../../../src/daemon/host/timers.ts";
import type { ExecutorOptions } from "../../../../src/daemon/worker/executor-options.ts";
import { LocalVms } from "../../../../src/daemon/worker/local-vms.ts";
import { Executor, type ExecutorPorts, type MachineRequest } from "../../../../src/core/loops/executor.ts";
import { emptyState } from "../../../../src/core/state-machine/state/state.ts";
import { intactDisks } from "./intact-disks.ts";

const ignore = (): void => undefined;

/** The worker has not started. It catches up with the log at once, and its reports get no answer. */
export function jobWorker(given: object): { vms: LocalVms; executor: Executor; options: ExecutorOptions } {
  const state = emptyState();
  const log = { debug: ignore, info: ignore, warn: ignore, error: ignore };
  const options = {
    self: "n1",
    state: () => state,
    log,
    mayRun: () => false,
    ...given,
  } as unknown as ExecutorOptions;
  const vms = new LocalVms(options, () => executor);
  const perform = (request: MachineRequest) =>
    request.kind === "bring-image" ? Promise.resolve() : vms.perform(request as never);
  const executor: Executor = new Executor({
    ...options,
    worker: { self: options.self, drivers: new Set(["process"]) },
    vms: { perform, settled: ignore, release: ignore, stop: ignore },
    requests: { linearize: async () => undefined, submit: () => new Promise(ignore) },
    timers: { ...timers, after: (ms: number, work: () => void) => (setTimeout(work, ms).unref(), ignore) },
    sessionId: "session",
    trace: (given as { traceStep?: unknown }).traceStep ?? ignore,
    noteRequest: ignore,
    clock: () => performance.now(),
    fail: (error: unknown) => {
      throw error;
    },
  } as unknown as ExecutorPorts);
  return { vms, executor, options };
}

/** Returns a worker whose disks are intact, and on which the VM with the handle runs, if there is one. */
export async function startedWorker(given: object, running?: { uuid: string; handle: object }) {
  const identity = { uuid: running?.uuid, name: "db" };
  const handle = {
    identity,
    launchedMs: 0,
    renew: async () => undefined,
    sight: async () => null,
    stop: () => new Promise(ignore),
    ...running?.handle,
  };
  const drivers = new Map([["qemu", { adopt: async () => ({ kind: "running", handle }) }]]);
  const { runs } = given as Partial<ExecutorOptions>;
  const of = runs?.of ?? (() => ({ path: "/nonexistent" }));
  // A free process is adopted also without a record.
  const started = jobWorker({ drivers, ...given, runs: { ...runs, of, hasNoDeadline: async () => true } });
  Object.assign(started.vms.disks, intactDisks);
  started.executor.start(running === undefined ? [] : [running.uuid]);
  if (running !== undefined) await started.vms.consoleOf(running.uuid);
  return started;
}
