import { strict as assert } from "node:assert";
import type { GroupStatus } from "../../../src/transport/messages.generated.ts";
import { always } from "./eventually.ts";

/** Asserts that the members of a group with the same applied index have the same digest (row P1). */
export function assertEqualDigests(members: readonly GroupStatus[]): void {
  const states = members.map(({ appliedIndex, digest }) => `${digest} at ${appliedIndex}`);
  const indexes = new Set(members.map(({ appliedIndex }) => appliedIndex));
  always(() => assert.equal(new Set(states).size, indexes.size, `digests differ at one index: ${states.join(", ")}`));
}
