/**
 * The power-cut drill. Two guests write on one machine while the operator cuts its power. The guest with a replica
 * shows the failover. The other one shows whether the disk of the machine keeps what it has confirmed.
 */

import { UserError } from "../../base/errors.ts";
import { briefMs } from "../../base/time-limits.ts";
import type { VmView, WorkerView } from "../../transport/messages.generated.ts";
import { formatDuration } from "../values/duration.ts";
import { BlockWriter } from "./block-writer.ts";
import { findPartner } from "./cluster-checks.ts";
import { requireBlocks } from "./numbered-blocks.ts";
import { hasEnded } from "./observed-guest.ts";
import { decidedVotes, requireExpendable } from "./power-cut-guard.ts";
import { failed, type Finding, passed, skipped, warning } from "./results.ts";
import { attempt, type ValidationRun, type Worker } from "./validation-run.ts";

/** The time for the operator to reach the machine, and for the machine to boot. */
const operatorMs = 2 * 3_600_000;
const leastBlocks = 16;
const repeatAdvice = "Repeat the drill: pull the plug, or force the power off in the management controller.";

interface Drill {
  readonly run: ValidationRun;
  readonly machine: Worker;
  /** Identifies the boot of the machine before the cut. */
  readonly boot: string;
  readonly local: BlockWriter;
  readonly replicated: BlockWriter;
}

export async function drillPowerCut(
  run: ValidationRun,
  workers: readonly WorkerView[],
  machine: Worker,
  checkTraces: () => Promise<Finding>,
): Promise<void> {
  const nodes = [machine.name];
  run.observer.begins({ check: "boot", nodes });
  const partner = await findPartner(run, workers, machine);
  if (partner === undefined)
    throw new UserError("NO_CAPACITY", `no other worker can take over a test guest from ${machine.name}`, {
      next: "See `blixard worker list`.",
    });
  const writers = new AbortController();
  try {
    const drill = await prepare(run, machine, partner, writers.signal);
    run.observer.instruct(
      `Cut the power of ${machine.name} now. Do not shut it down, and leave it off until this command asks for it.`,
    );
    const startedMs = await checkFailover(drill, [machine.name, partner.name]);
    await checkReturn(drill);
    const traces = await run.check({ check: "traces", nodes: [] }, checkTraces);
    run.record(
      { check: "single-instance", nodes },
      singleInstanceFinding(drill.replicated.confirmedMs, startedMs, traces),
    );
  } finally {
    writers.abort();
  }
}

async function prepare(run: ValidationRun, machine: Worker, partner: Worker, signal: AbortSignal): Promise<Drill> {
  const { daemon } = run;
  const withReplica = await run.boot(machine, { replica: partner });
  const plain = await run.boot(machine);
  await withReplica.awaitReplica();
  const replicated = new BlockWriter(withReplica, signal);
  const local = new BlockWriter(plain, signal);
  await plain.until("the first blocks", () => {
    const end = local.end ?? replicated.end;
    if (end !== null)
      throw new UserError("DISK_FAILED", `a test guest cannot write: ${end}`, {
        next: "Run `blixard cluster validate`.",
      });
    return Math.min(local.count, replicated.count) >= leastBlocks || undefined;
  });
  await requireExpendable(daemon, machine, [plain.uuid, withReplica.uuid]);
  const { boot } = await daemon.read((client, options) =>
    client.cluster.probeNode({ nodeId: machine.nodeId }, options),
  );
  return { run, machine, boot, local, replicated };
}

/** Returns null if the machine does not answer. */
async function presentBoot({ run, machine: { nodeId } }: Drill): Promise<string | null> {
  const probe = await attempt(
    run.daemon.once((client, options) => client.cluster.probeNode({ nodeId }, options), briefMs),
  );
  return probe instanceof UserError ? null : probe.boot;
}

/** Waits until the cluster has noticed the loss of the machine, or the machine has reported the end of the guest. */
function awaitCut(drill: Drill): Promise<VmView> {
  const { run, machine, local, replicated } = drill;
  const check = async (vm: VmView): Promise<VmView | undefined> => {
    if (vm.ownerId !== machine.nodeId || hasEnded(vm)) return vm;
    const { workers } = await run.daemon.read((client, options) => client.cluster.getFailover({}, options));
    if (!workers.some(({ name }) => name === machine.name)) return vm;
    // Check again, because the machine may have been promoted to replace a failed voter.
    if ((await decidedVotes(run.daemon, machine)).length > 0)
      throw new UserError("WRONG_STATE", `do not cut the power of ${machine.name}: it has become a voter`, {
        next: "See `blixard cluster members`.",
      });
    const end = local.end ?? replicated.end;
    if (end === null || (await presentBoot(drill)) !== drill.boot) return undefined;
    const message = `the guests have stopped writing while ${machine.name} was on, as in an orderly shutdown, which proves nothing (${end})`;
    throw new UserError("WRONG_STATE", message, { next: repeatAdvice });
  };
  return replicated.guest.until("the power cut", check, operatorMs);
}

/** Returns the time at which the guest was found running on the other worker; null without a failover. */
async function checkFailover(drill: Drill, nodes: readonly string[]): Promise<number | null> {
  const { run, machine, replicated } = drill;
  const { guest } = replicated;
  const vm = await awaitCut(drill);
  let startedMs: number | null = null;
  await run.check({ check: "failover", nodes }, async () => {
    if (vm.ownerId === machine.nodeId && hasEnded(vm))
      return skipped(`${machine.name} has answered before its lease expired`);
    await guest.awaitFailover(machine.name);
    startedMs = performance.now();
    const failoverMs = Math.round(startedMs - replicated.confirmedMs);
    return passed(`the guest is up again ${formatDuration(failoverMs)} after its last write`, { failoverMs });
  });
  await run.check({ check: "replica-data", nodes }, async () => {
    if (startedMs === null) return skipped("there was no failover");
    await requireBlocks(
      guest,
      replicated,
      "the replica has lost data",
      "Check the disk of the replica. If it is sound, report this bug.",
    );
    return passed(`the replica lacks none of ${replicated.count} flushed blocks`, { blocks: replicated.count });
  });
  return startedMs;
}

async function checkReturn(drill: Drill): Promise<void> {
  const { run, machine, local } = drill;
  const nodes = [machine.name];
  run.observer.instruct(
    `Switch ${machine.name} on again. If its daemon then reports damaged or outdated data, its disk has lost writes.`,
  );
  const cut = await run.check({ check: "power-cut", nodes }, () => {
    const check = async (vm: VmView): Promise<Finding | undefined> => {
      const boot = hasEnded(vm) ? await presentBoot(drill) : null;
      return boot === null ? undefined : cutFinding(boot !== drill.boot, vm.ended?.how ?? "unknown");
    };
    return local.guest.until(`${machine.name} to return`, check, operatorMs);
  });
  await run.check({ check: "local-data", nodes }, async () => {
    if (cut.outcome !== "passed") return skipped("only a power cut shows what the disk keeps");
    const next = `Give ${machine.name} no vote and no VM. Turn off the volatile write cache of its disk or RAID controller, remove mount options such as nobarrier, and repeat the drill.`;
    const failure = await attempt(local.guest.start());
    if (failure instanceof UserError) throw new UserError(failure.code, failure.message, { next });
    await requireBlocks(local.guest, local, "its disk confirms writes that it has not stored", next);
    return passed(`its disk has lost none of ${local.count} flushed blocks`, { blocks: local.count });
  });
}

/** `how` is the exit reason that the worker reports. A power cut leaves no record of a request or a signal. */
export function cutFinding(hasRebooted: boolean, how: string): Finding {
  if (!hasRebooted)
    return warning(
      "the machine has not lost its power: it is shutting down, or only its network or its daemon was away",
      repeatAdvice,
    );
  if (how === "unknown" || how === "lease-expired") return passed("the machine has rebooted without a shutdown");
  return warning(`this was an orderly shutdown, which proves nothing: the guest ended by ${how}`, repeatAdvice);
}

/** `lastWriteMs` is the time of the original guest's last write, and `startedMs` the start of its successor. */
export function singleInstanceFinding(lastWriteMs: number, startedMs: number | null, traces: Finding): Finding {
  if (startedMs === null) return skipped("there was no failover");
  if (lastWriteMs > startedMs)
    return failed(
      "the guest still wrote after its successor had started",
      "Check the fence and the clocks with `blixard cluster validate`.",
    );
  if (traces.figures?.["overdueGuests"] !== 0)
    return warning("no verdict: the traces do not confirm it", "See the check of the traces.");
  return passed("the VM never ran twice: its writes ended before the failover, and the traces show no overlap");
}
