/** Checks that a data directory belongs to this node. */

import { assert } from "../base/assert.ts";
import { UserError } from "../base/errors.ts";
import type { StoredIdentity } from "./storage.ts";

/** The node that the caller wants to start. */
export interface ExpectedIdentity {
  readonly nodeId?: string;
  readonly name?: string;
  readonly clusterId?: string | null;
}

/**
 * Refuses the data directory of another node or cluster: with the log and vote of another node, this one could vote
 * twice in a term. Fields that `expected` lacks are not compared. A node that has no cluster yet may join any.
 */
export function refuseForeign(directory: string, stored: StoredIdentity, expected: ExpectedIdentity): void {
  const differs = (what: string, found: string, wanted: string): never => {
    throw new UserError(
      "DATA_DIR_FOREIGN",
      `the data directory ${directory} belongs to ${what} ${found}, not to ${wanted}`,
      {
        node: stored.name,
        next: "Name the data directory of this node, or an empty one for a new node.",
      },
    );
  };
  if (expected.name !== undefined && expected.name !== stored.name) differs("node", stored.name, expected.name);
  if (expected.nodeId !== undefined && expected.nodeId !== stored.nodeId)
    differs("node", stored.nodeId, expected.nodeId);
  if (expected.clusterId === undefined || stored.clusterId === null || expected.clusterId === stored.clusterId) return;
  differs("cluster", stored.clusterId, expected.clusterId ?? "no cluster");
}

/**
 * Checks a change of the identity. Its node id never changes, its cluster is set once, its name may change, and the
 * number of starts never decreases.
 */
export function checkIdentityChange(directory: string, stored: StoredIdentity | null, next: StoredIdentity): void {
  if (stored === null) return;
  refuseForeign(directory, stored, { nodeId: next.nodeId, clusterId: next.clusterId });
  assert(next.incarnation >= stored.incarnation, "the count of starts never goes back");
}
