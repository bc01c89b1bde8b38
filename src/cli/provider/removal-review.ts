/**
 * Finds in a plan what would fail in the middle of its apply. By then, the client has destroyed the resources that
 * depend on the object.
 */

import { UserError } from "../../base/errors.ts";
import type { Operation } from "./operation.ts";
import type { Plan, Resource } from "./resource.ts";
import { textIn, type Values } from "./values.ts";

export async function reviewRemoval(operation: Operation, resource: Resource, state: Values): Promise<void> {
  const obstacle = (await resource.obstacle?.(operation, state)) ?? null;
  if (obstacle?.prevents === "removal") throw new UserError("WRONG_STATE", obstacle.why, { next: obstacle.next });
  if (obstacle !== null) operation.warn(obstacle.why, "The apply fails unless this plan destroys these first.");
  resource.reviewRemoval?.(operation, state);
}

export async function reviewReplacement(operation: Operation, resource: Resource, plan: Plan): Promise<void> {
  const { prior, planned, replacing } = plan;
  if (prior === null || replacing.length === 0) return;
  const obstacle = (await resource.obstacle?.(operation, prior)) ?? null;
  if (obstacle !== null) {
    const summary = `${obstacle.why}, and a change of ${replacing.join(" and ")} replaces it`;
    if (obstacle.prevents !== undefined) throw new UserError("WRONG_STATE", summary, { next: obstacle.next });
    operation.warn(summary, `The apply fails unless this plan replaces or destroys these, too. ${obstacle.next}`);
  }
  const id = resource.attributes[0]?.name ?? "";
  const name = textIn(planned, id);
  if (replacing.includes(id) && name !== "" && (await resource.read(operation, { [id]: name })) !== null)
    operation.warn(
      `the new ${id} ${name} is taken`,
      `Unless this plan frees it, the apply destroys ${textIn(prior, id)}, and then fails.`,
    );
}
