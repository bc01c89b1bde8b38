/** Commands and waits for tests in which real daemons freeze guests. */

import { expect } from "vitest";
import { steadyLeader } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import { isFrozen } from "./freezer-here.ts";
import type { Json } from "./program.ts";
import type { TestNode } from "./test-node.ts";

export const waitMs = 120_000;
export const leaseMs = 5_000;
/** The kill budget is long, so that a busy machine confirms each freeze in time. */
export const flags = [
  ...steadyLeader.flags!,
  "--worker-lease",
  `${leaseMs}ms`,
  "--kill-budget",
  "4s",
  "--failover-after",
  "10s",
];

export const give = (node: TestNode, line: string): Promise<Json> =>
  node.json([...line.split(" "), "--timeout", `${waitMs}ms`]);
export const frozen = (pid: number): Promise<boolean> => eventually(() => isFrozen(pid), waitMs, "the guest is frozen");

export async function shows(node: TestNode, vm: string, fields: object): Promise<Json> {
  const status = async (): Promise<Json> => {
    const shown = await node.json(["vm", "status", vm]);
    expect(shown).toMatchObject(fields);
    return shown;
  };
  return eventually(status, waitMs, `${vm} has ${JSON.stringify(fields)}`);
}

/** Creates a VM, and waits until it may be frozen. */
export async function create(node: TestNode, vm: string, more = "--driver process"): Promise<Json> {
  await give(node, `vm create ${vm} --node ${node.name} ${more} --wait`);
  return shows(node, vm, { observed: "running", onLeaseLoss: "freeze" });
}
