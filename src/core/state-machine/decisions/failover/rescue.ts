/**
 * Moves a VM whose own disk fails, or stays full, to its replica (row D5, `MoveToCopy` in `spec/Replicas.tla`). It is a
 * cold migration with a forced stop, because the guest stands still and cannot shut down. QEMU has answered no flush
 * that the copy lacks, so the guest loses as much as in a power cut.
 */

import type { VmCommand } from "../../model/commands.ts";
import { accept, refuse, type Decision, type Write } from "../../model/decision.ts";
import type { VmRecord } from "../../model/records.ts";
import type { DiskFault, Rescue } from "../../model/disks/volume-record.ts";
import { recordVmEvent } from "../../state/events.ts";
import { copyInSync } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";
import { decideMigrate } from "../migrations/migration.ts";
import { takeoverProblem } from "./takeover.ts";
import { noSuchVm } from "../vms/vm-answer.ts";
import { strayReport } from "../vms/vm-report.ts";

export type RescueCommand = Extract<VmCommand, { kind: "vm-migrate" }> & { readonly rescue: Rescue };

export function rescueOf(state: ReplicatedState, vm: VmRecord, fault: DiskFault): RescueCommand {
  const { spec, uuid, owner: node, generation } = vm;
  const to = state.replicaHolders.get(uuid) ?? node;
  return { kind: "vm-migrate", name: spec.name, to, rescue: { uuid, node, generation, fault } };
}

export function decideRescue(state: ReplicatedState, { rescue, ...move }: RescueCommand, index: number): Decision {
  const { name, to } = move;
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  const stray = strayReport(vm, rescue);
  if (stray !== null) return stray;
  if (vm.desired !== "running") return refuse("WRONG_STATE", "vm-not-running", name, "moved to its second copy");
  const copy = copyInSync(state, vm);
  if (copy === undefined || copy.node !== to) return refuse("WRONG_STATE", "no-copy-in-sync", name);
  const worker = state.workers.get(to)?.name ?? to;
  const lack = takeoverProblem(state, vm);
  if (lack !== null) return refuse("NO_CAPACITY", "no-room-there", name, worker, to, lack);
  const decision = decideMigrate(state, move, index);
  if (!decision.accepted) return decision;
  const event = recordVmEvent(state, vm, "disk-failed", phrase("disk-failed", rescue.fault, worker));
  return accept(decision.value, event, ...decision.writes.map(forced));
}

function forced(write: Write): Write {
  return write.table === "vm" && write.record !== null
    ? { ...write, record: { ...write.record, forceStop: true } }
    : write;
}
