/** The checks of one worker: a guest boots with KVM and confined, and each pool gives back what a guest writes. */

import { UserError } from "../../base/errors.ts";
import type { PoolView } from "../../transport/messages.generated.ts";
import { formatDuration } from "../values/duration.ts";
import { requireBlocks, writeBlocks } from "./numbered-blocks.ts";
import type { ObservedGuest } from "./observed-guest.ts";
import { failed, type Finding, findingOf, passed, skipped, warning } from "./results.ts";
import { attempt, type ValidationRun, type Worker } from "./validation-run.ts";

/** Returns the guest for further checks, or why there is none. */
export async function checkWorker(
  run: ValidationRun,
  worker: Worker,
  hasNetwork: boolean,
): Promise<ObservedGuest | UserError> {
  const nodes = [worker.name];
  const boot = { check: "boot", nodes } as const;
  run.observer.begins(boot);
  const startMs = performance.now();
  const guest = await attempt(run.boot(worker, { hasNetwork }));
  const bootMs = Math.round(performance.now() - startMs);
  run.record(
    boot,
    guest instanceof UserError
      ? findingOf(guest, boot)
      : passed(`a guest is up after ${formatDuration(bootMs)}`, { bootMs }),
  );
  await run.check({ check: "kvm", nodes }, () => withGuest(guest, (up) => checkKvm(run, worker, up)));
  await run.check({ check: "confinement", nodes }, () => withGuest(guest, checkConfinement));
  await run.check({ check: "disk", nodes, pool: "default" }, () => withGuest(guest, checkDisk));
  return guest;
}

/** Skips a check whose guest has not booted, or is stuck. Another check names the cause. */
export async function withGuest(
  guest: ObservedGuest | UserError,
  check: (guest: ObservedGuest) => Promise<Finding>,
): Promise<Finding> {
  return guest instanceof UserError || guest.isStuck ? skipped("there is no test guest that runs") : check(guest);
}

/** For the first check of a guest: if that has not booted, no other check says why. */
export function booted(guest: ObservedGuest | UserError): ObservedGuest {
  if (guest instanceof UserError) throw guest;
  return guest;
}

async function checkKvm({ daemon }: ValidationRun, { nodeId }: Worker, guest: ObservedGuest): Promise<Finding> {
  const machine = await guest.until("its worker to describe the guest", (vm) => vm.status?.guest ?? undefined);
  if (machine.accelerator === "kvm") return passed(`QEMU ${machine.version} runs the guest with KVM`);
  const { drivers } = await daemon.read((client, options) => client.cluster.nodeStatus({ nodeId }, options));
  const { reason = "QEMU does not use KVM", next = "See `blixard node status` there." } =
    drivers.find(({ name }) => name === "qemu")?.withoutKvm ?? {};
  return warning(`guests are emulated, and therefore slow: ${reason}`, next);
}

async function checkConfinement(guest: ObservedGuest): Promise<Finding> {
  // A view without a pid lacks all fields that come from the worker.
  const reason = await guest.until("its worker to describe the guest", (vm) =>
    vm.pid > 0 ? vm.status?.unconfined : undefined,
  );
  if (reason === "") return passed("QEMU runs as a user of its own");
  return warning(
    `QEMU has the rights of the daemon: ${reason}`,
    "See the requirements in docs/reference/confinement.md.",
  );
}

async function checkDisk(guest: ObservedGuest): Promise<Finding> {
  const { latencyMs, ...blocks } = await writeBlocks(guest);
  await requireBlocks(guest, blocks, "the pool returns other data", "Check the disk of this pool, and the kernel log.");
  return passed(`${blocks.count} blocks are read back; a flushed write takes ${latencyMs} ms`, { latencyMs });
}

export async function checkPool(run: ValidationRun, worker: Worker, pool: PoolView): Promise<Finding> {
  if (pool.state === "unconfirmed") return skipped("the pool is not confirmed after the recovery");
  if (pool.state === "unavailable") return unavailablePool(pool);
  const guest = await attempt(run.boot(worker, { pool: pool.name }));
  if (!(guest instanceof UserError)) return checkDisk(guest).finally(() => run.remove(guest));
  throw new UserError(guest.code, guest.message, { next: poolAdvice(pool) });
}

export function unavailablePool(pool: PoolView): Finding {
  return failed(`pool ${pool.name} ${pool.problem}`, poolAdvice(pool));
}

function poolAdvice({ kind, path, worker }: PoolView): string {
  return kind === "ceph"
    ? `Check that Ceph is healthy, and that ${worker} reaches its monitors and OSDs.`
    : `Check on ${worker} that ${path || "the data directory"} is mounted and writable and has free space, and read its kernel log.`;
}
