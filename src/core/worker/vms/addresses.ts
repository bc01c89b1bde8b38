/** Reports the network addresses of the guests that run here, when they change. */

import { nextBackoffMs } from "../../../base/backoff.ts";
import { runsAsDesired } from "../../state-machine/model/vms/health.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import { addressesOf } from "../../state-machine/model/networks/vm-network.ts";
import { getVm } from "../../state-machine/state/query.ts";
import { isSuperseded } from "../../state-machine/state/vm-mismatch.ts";
import { submitReport } from "./vm-report.ts";
import { request, sleep, workBeside } from "./work.ts";
import type { ProcessWatch, Steps, Worker } from "./worker.ts";

/** A guest gets its addresses soon after its start. Later they rarely change. */
const pause = { firstMs: 1_000, lastMs: 60_000 };

export function watchAddresses(worker: Worker, own: readonly VmRecord[]): void {
  const { processes, addressWatches: watches } = worker;
  const current = new Set<string>();
  for (const vm of own) {
    const { uuid, generation, spec } = vm;
    const running = processes.get(uuid);
    if (spec.driver !== "qemu" || running === undefined || !runsAsDesired(vm)) continue;
    current.add(uuid);
    const watch = watches.get(uuid);
    if (watch?.running === running && watch.generation === generation) continue;
    const next = { running, generation };
    watches.set(uuid, next);
    workBeside(worker, askAgain(worker, vm, next));
  }
  for (const uuid of watches.keys()) if (!current.has(uuid)) watches.delete(uuid);
}

/** Asks the guest until it ends. A guest without an agent that knows its addresses is asked once. */
function* askAgain(worker: Worker, vm: VmRecord, watch: ProcessWatch): Steps {
  const { uuid, spec } = vm;
  const isOver = (): boolean => worker.addressWatches.get(uuid) !== watch;
  for (let pauseMs = pause.firstMs; !isOver(); pauseMs = nextBackoffMs(pause, pauseMs)) {
    const found = yield* request(worker, { kind: "find-addresses", uuid, spec });
    if (found === null || isOver()) return;
    if (found.length > 0) yield* report(worker, vm, found);
    yield* sleep(worker, pauseMs, isOver);
  }
}

function* report(worker: Worker, read: VmRecord, found: readonly string[]): Steps {
  const vm = getVm(worker.state, read.spec.name);
  if (vm === undefined || isSuperseded(worker.state, read) || !worker.mayRun) return;
  if (addressesOf(vm).join() === found.join()) return;
  const { uuid, generation, spec } = vm;
  const { self: node } = worker.options;
  yield* submitReport(worker, {
    kind: "address-report",
    name: spec.name,
    uuid,
    node,
    generation,
    addresses: found,
  });
}
