/**
 * Detects guests that reboot. QEMU exits when a guest reboots, and also when its kernel panics. The worker then starts
 * the VM again, like a physical machine.
 */

import type { VmRecord } from "../../machine/model/records.ts";
import { isTask } from "../../machine/model/vms/task-state.ts";
import { startsOnce } from "./single-start.ts";
import type { EndedProcess, Worker } from "./worker.ts";

/**
 * Whether the VM ended because its guest rebooted. If a guest reboots repeatedly without reporting that it is up, it
 * counts as failed after its boot deadline.
 */
export function hasRebooted(worker: Worker, vm: VmRecord, { exit, wasUp }: EndedProcess): boolean {
  const { uuid, generation, desired, spec } = vm;
  if (exit.how !== "guest-reset" || desired !== "running" || isTask(vm)) return false;
  const { booting, nowMs, options } = worker;
  if (wasUp) {
    booting.delete(uuid);
    return true;
  }
  const known = booting.get(uuid);
  const sinceMs = known !== undefined && known.generation >= generation ? known.sinceMs : nowMs;
  const bootsAgain = nowMs - sinceMs < (spec.bootDeadlineMs ?? options.bootDeadlineMs);
  booting.set(uuid, { generation: bootsAgain && startsOnce(worker, vm) ? generation + 1 : generation, sinceMs });
  return bootsAgain;
}
