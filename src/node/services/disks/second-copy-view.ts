/** What users see of the second copies of volumes. */

import { isProtected, lastingLack, takeoverLack } from "../../../machine/decisions/failover/takeover.ts";
import { copiesOn, type HeldCopy, lastCopiesOn } from "../../../machine/decisions/disks/copy-guard.ts";
import { mayHaveData } from "../../../machine/decisions/disks/local-volume.ts";
import { placeSecondCopy } from "../../../machine/decisions/placement/placement.ts";
import { levelOf } from "../../../machine/model/level.ts";
import type { VmRecord, WorkerRecord } from "../../../machine/model/records.ts";
import { usedMib } from "../../../machine/model/disks/volume-layout.ts";
import { type CopyRecord, wantsSecondCopy } from "../../../machine/model/disks/volume-record.ts";
import { getVmByUuid, isAlive, listVms, secondCopyOf } from "../../../machine/state/query.ts";
import type { MachineState } from "../../../machine/state/state.ts";
import { textOf } from "../../../machine/texts/wording.ts";
import type { MissingCopies, WorkerView } from "../../../transport/messages.generated.ts";
import { slicesOf } from "../slices.ts";

export interface SecondCopyView {
  readonly worker: string;
  /** `none` while no worker is chosen for the copy. */
  readonly state: string;
  /** Why the state is `none`. */
  readonly reason?: string;
  /** Why the worker could not start the VM. The text follows its name. */
  readonly lacks?: string;
  /** The worker lacks only an image, which it fetches by itself. */
  readonly awaitsImage?: true;
}

const namedLimit = 10;

/** Returns undefined for a VM that needs no second copy. */
export function secondCopyView(machine: MachineState, vm: VmRecord): SecondCopyView | undefined {
  if (!wantsSecondCopy(vm.spec)) return undefined;
  const nameOf = (node: string): string => machine.workers.get(node)?.name ?? node;
  const copy = secondCopyOf(machine, vm.uuid);
  if (copy?.state !== undefined) {
    const lacks = takeoverLack(machine, vm);
    const awaitsImage = lacks !== null && lastingLack(machine, vm, copy.node) === null;
    return {
      worker: nameOf(copy.node),
      state: copy.state,
      ...(lacks !== null && { lacks }),
      ...(awaitsImage && { awaitsImage }),
    };
  }
  const place = placeSecondCopy(machine, vm);
  const reason =
    typeof place === "string"
      ? `${nameOf(place)} has room, but ${nameOf(vm.owner)} has not begun the copy yet`
      : textOf(place.message, levelOf(machine));
  return { worker: "", state: "none", reason };
}

/** A copy in sync grows with the volume. Its row has the size at which it was last filled. */
export function copySizeMib(machine: MachineState, { uuid, state, diskMib }: CopyRecord): number {
  const vm = state === "in-sync" ? getVmByUuid(machine, uuid) : undefined;
  return vm === undefined ? diskMib : usedMib(vm.spec);
}

/** Finds the VMs that could not fail over although they should have a second copy. */
export async function missingCopies(machine: MachineState): Promise<MissingCopies> {
  const isMissing = (vm: VmRecord): boolean =>
    wantsSecondCopy(vm.spec) && vm.desired !== "deleted" && mayHaveData(vm) && !isProtected(machine, vm);
  const missing: VmRecord[] = [];
  for await (const vms of slicesOf(listVms(machine), 1_000)) missing.push(...vms.filter(isMissing));
  const first = missing.slice(0, namedLimit).map((vm) => {
    const { worker, state, reason, lacks } = secondCopyView(machine, vm) ?? {};
    const why =
      state === "in-sync" ? `the worker of the copy, ${worker}, ${lacks}` : `the copy on ${worker} is ${state}`;
    return { vm: vm.spec.name, reason: reason ?? why };
  });
  return { count: missing.length, first };
}

/** Names the VMs that depend on a worker although it has failed, or takes no VMs. */
export function copyWarnings(
  machine: MachineState,
  { node, admin }: WorkerRecord,
): Pick<WorkerView, "lastCopies" | "blockedFailovers"> {
  const names = (held: readonly HeldCopy[]): string[] => held.slice(0, namedLimit).map(({ vm }) => vm.spec.name);
  if (!isAlive(machine, node)) {
    const only = copiesOn(machine, node).filter(({ copy }) => copy.isOnly === true);
    return { lastCopies: [...new Set(names([...lastCopiesOn(machine, node), ...only]))], blockedFailovers: [] };
  }
  const staying = (admin === "active" ? [] : copiesOn(machine, node)).filter(
    ({ vm, copy }) => copy.state === "in-sync" && typeof placeSecondCopy(machine, vm) !== "string",
  );
  return { lastCopies: [], blockedFailovers: names(staying) };
}
