/** What the QEMUs of the workers lack for a VM, or will lack after an upgrade. The records of the workers tell it. */

import { shortName } from "../../../base/workload-name.ts";
import { machineTypeOf } from "../../../core/state-machine/decisions/vms/pc.ts";
import { replicaSupportMissing } from "../../../core/state-machine/decisions/vms/processor.ts";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { machineTypes } from "../../../core/state-machine/model/vms/pc-settings.ts";
import type { WorkerQemu } from "../../../core/state-machine/model/vms/qemu-record.ts";
import { withNextSettings } from "../../../core/state-machine/model/vms/vm-size.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { textOf } from "../../../core/state-machine/texts/wording.ts";

type NamedQemu = WorkerQemu & { readonly worker: string };

const mostNames = 3;

export function qemuWarnings(state: ReplicatedState, vm: VmRecord): readonly string[] {
  const { spec } = withNextSettings(vm);
  const type = machineTypeOf(state, spec);
  const owner = state.workers.get(vm.owner);
  const lack = owner === undefined ? null : replicaSupportMissing(owner, spec);
  return [
    ...(type === undefined ? [] : machineTypeWarnings(qemusOf(state), shortName(spec.name), type)),
    ...(lack === null ? [] : [`worker ${owner?.name} ${textOf(lack, levelOf(state))}`]),
  ];
}

function qemusOf({ workers }: ReplicatedState): readonly NamedQemu[] {
  return workers.keys().flatMap((node) => {
    const worker = workers.get(node);
    return worker?.qemu === undefined ? [] : [{ ...worker.qemu, worker: worker.name }];
  });
}

function machineTypeWarnings(qemus: readonly NamedQemu[], vm: string, type: string): readonly string[] {
  const lacking = qemus.filter(({ machines }) => !machines.includes(type));
  const deprecating = qemus.filter(({ deprecatedMachines = [] }) => deprecatedMachines.includes(type));
  const findings = [
    ...(lacking.length === 0 ? [] : [`missing on ${namesOf(lacking)}`]),
    ...(deprecating.length === 0 ? [] : [`deprecated on ${namesOf(deprecating)}`]),
  ];
  if (findings.length === 0) return [];
  const better = bestType(qemus);
  const condition = better === undefined ? "when all workers have a newer one, " : "";
  const command = `blixard vm set ${vm} --machine-type ${better ?? "TYPE"}`;
  return [`the machine type ${type} is ${findings.join(", and ")}; ${condition}change it with \`${command}\``];
}

/** Returns the newest type that all workers have, and that none deprecates. */
function bestType(qemus: readonly NamedQemu[]): string | undefined {
  const isLasting = (type: string): boolean =>
    qemus.every(
      ({ machines, deprecatedMachines = [] }) => machines.includes(type) && !deprecatedMachines.includes(type),
    );
  const types = qemus[0]?.machines.filter((type) => machineTypes.pattern.test(type) && isLasting(type));
  return types?.sort((one, other) => one.localeCompare(other, "en", { numeric: true })).at(-1);
}

function namesOf(qemus: readonly NamedQemu[]): string {
  const names = qemus.map(({ worker }) => worker).sort();
  const more = names.length > mostNames ? ` and ${names.length - mostNames} more` : "";
  return names.slice(0, mostNames).join(", ") + more;
}
