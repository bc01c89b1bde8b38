/** Finds the VM of a state, and compares it with values. */

import { UserError } from "../../base/errors.ts";
import { listWorkloads } from "../../client/vms/workload-list.ts";
import type { SettingName } from "../../core/state-machine/model/vms/vm-settings.ts";
import type { PlannedChange, PlannedCreate } from "../../daemon/services/vms/vm-plan.ts";
import type { VmCreateRequest, VmView } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { consistent, type Operation } from "./operation.ts";
import { nullIfAbsent } from "./resource.ts";
import { textIn, type Values } from "./values.ts";
import { derivedUuid } from "../../base/os/derived-uuid.ts";

export async function vmNamed(operation: Operation, name: string): Promise<VmView | null> {
  const found = await operation
    .read((client, options) => client.vm.get({ name, ...consistent }, options))
    .catch(nullIfAbsent);
  return found?.vm ?? null;
}

/** Finds the VM by uuid, because it may have been renamed and its name reused. An import knows only the name. */
export async function findVm(operation: Operation, state: Values): Promise<VmView | null> {
  const id = textIn(state, "id");
  const named = await vmNamed(operation, textIn(state, "name"));
  // If the response to the creation was lost, `id` is the request id.
  if (named !== null && (id === "" || [id, derivedUuid(id)].includes(named.uuid))) return named;
  const { vms } = await listWorkloads(operation.daemon, "vm", true);
  return vms.find(({ uuid }) => uuid === (id || textIn(state, "name"))) ?? null;
}

export async function requireVm(operation: Operation, state: Values): Promise<VmView> {
  const view = await findVm(operation, state);
  if (view !== null) return view;
  throw new UserError("NOT_FOUND", `VM ${textIn(state, "name")} was deleted meanwhile`, { next: "Plan again." });
}

export async function askPlan(operation: Operation, request: Init<VmCreateRequest>): Promise<PlannedCreate> {
  const { plan } = await operation.read((client, options) => client.vm.plan(request, options));
  return JSON.parse(plan) as PlannedCreate;
}

export interface Comparison extends PlannedChange {
  readonly differing: readonly SettingName[];
}

/** The cluster compares, because it knows the defaults, the addresses that it has assigned, and the secrets. */
export async function compare(operation: Operation, view: VmView, request: Init<VmCreateRequest>): Promise<Comparison> {
  const { differences, change } = await askPlan(operation, { ...request, name: view.name, node: "" });
  if (differences === null || change === undefined)
    throw new UserError("CONFLICT", `VM ${view.name} was deleted or renamed meanwhile`, { next: "Plan again." });
  return { ...change, differing: [...differences, ...change.further].map(({ setting }) => setting) };
}
