/**
 * Gives running guests the disks that the state has decided. Usually the daemon that has received the request does it
 * at once; this is for what could not be done then, also because a daemon has ended.
 */

import { nextBackoffMs } from "../../../base/backoff.ts";
import { runsAsDesired } from "../../state-machine/model/vms/health.ts";
import type { VmRecord, VmSpec } from "../../state-machine/model/records.ts";
import { rangesOf } from "../../state-machine/model/disks/volume-layout.ts";
import { wantsReplica } from "../../state-machine/model/disks/volume-record.ts";
import { asJob } from "./jobs.ts";
import { log, request, RequestFailed, sleep, workBeside } from "./work.ts";
import type { DiskWatch, Process, Steps, Worker } from "./worker.ts";
import { bootOf } from "../../state-machine/decisions/vms/pc.ts";
import { levelOf } from "../../state-machine/model/level.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";

const pause = { firstMs: 1_000, lastMs: 60_000 };

export function watchDisks(worker: Worker, own: readonly VmRecord[]): void {
  const { state, processes, diskWatches: watches } = worker;
  const current = new Set<string>();
  for (const vm of own) {
    const running = processes.get(vm.uuid);
    if (running === undefined || !runsAsDesired(vm) || !mayLackDisks(state, vm.spec, running)) continue;
    current.add(vm.uuid);
    const disks = JSON.stringify([rangesOf(vm.spec), vm.spec.cdrom && state.images.get(vm.spec.cdrom)?.manifest.iso]);
    const watch = watches.get(vm.uuid);
    // Retry a deferred change when the cluster level rises, because the new level may allow it without a restart.
    const isOutdated = watch?.pending !== undefined && watch.pending.level !== levelOf(state);
    if (watch?.running === running && watch.disks === disks && !isOutdated) continue;
    const next = { running, disks };
    watches.set(vm.uuid, next);
    workBeside(worker, fitDisks(worker, vm, next));
  }
  for (const uuid of watches.keys()) if (!current.has(uuid)) watches.delete(uuid);
}

/** A guest that was launched with its single disk lacks nothing, unless it is a PC, which also has a CD drive. */
function mayLackDisks(state: ReplicatedState, spec: VmSpec, { launchedMib = 0 }: Process): boolean {
  if (spec.disks !== undefined || wantsReplica(spec)) return true;
  if (spec.driver === "qemu" && spec.diskMib > launchedMib) return true;
  return bootOf(state, spec) !== undefined;
}

/** Tries until the guest has its disks, or can get them only at its next start. */
function* fitDisks(worker: Worker, { uuid, spec }: VmRecord, watch: DiskWatch): Steps {
  const isOver = (): boolean => worker.diskWatches.get(uuid) !== watch;
  function* fit(): Steps {
    const waits = yield* request(worker, { kind: "fit-disks", uuid, spec });
    watch.pending = waits === null ? undefined : { ...waits, level: levelOf(worker.state) };
  }
  const job = { uuid, kind: "resize", isOver, isPatient: true } as const;
  for (let pauseMs = pause.firstMs; !isOver(); pauseMs = nextBackoffMs(pause, pauseMs)) {
    try {
      yield* asJob(worker, job, fit());
      if (spec.cdrom === undefined) return;
      yield* request(worker, { kind: "bring-cd", spec }, isOver);
      // After a long download, `spec` may be outdated.
      return isOver() ? undefined : yield* asJob(worker, job, fit());
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      log(worker, "info", "a VM does not have all its disks yet", { vm: spec.name, error: error.message });
    }
    yield* sleep(worker, pauseMs, isOver);
  }
}
