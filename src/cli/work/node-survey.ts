/**
 * Asks every member for its status in parallel, with a short time limit, so that a dead node does not delay the list.
 */

import type { CallOptions, Connection } from "../../transport/client.ts";
import type { GroupStatus, NodeStatusResponse } from "../../transport/messages.generated.ts";
import { userErrorOf } from "../session/failure.ts";

export interface ReachedNode {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  /** `voter` or `learner` in the committed configuration; `none` without a cluster. */
  readonly memberRole: string;
  /** Null: the node did not answer. */
  readonly status: NodeStatusResponse | null;
  readonly failure: string | null;
}

const askedForMs = 1000;

/**
 * Returns the status of all members that the daemon knows. Without a cluster, returns only that of the daemon itself.
 * `withUse`: also what their machines and VMs use. `isWanted` selects members by id.
 */
export async function surveyNodes(
  asked: Connection,
  options: CallOptions,
  withUse = false,
  isWanted = (_id: string): boolean => true,
): Promise<readonly ReachedNode[]> {
  const own = await asked.cluster.nodeStatus({ withUse }, options);
  const { nodeId: id, name, address } = own;
  const members = membersOf(own.groups[0]);
  if (members.length === 0) return [{ id, name, address, memberRole: "none", status: own, failure: null }];
  return Promise.all(
    members
      .filter((member) => isWanted(member.id))
      .map((member) => (member.id === id ? { ...member, status: own, failure: null } : reach(asked, member, withUse))),
  );
}

type Member = Pick<ReachedNode, "id" | "name" | "address" | "memberRole">;

function membersOf(group: GroupStatus | undefined): readonly Member[] {
  return (group?.members ?? []).map(({ id, name, address, role }) => ({
    id,
    name,
    address,
    memberRole: role || "unknown",
  }));
}

async function reach(asked: Connection, member: Member, withUse: boolean): Promise<ReachedNode> {
  let connection: Connection | undefined;
  try {
    connection = asked.connectTo(member.address, askedForMs);
    const status = await connection.cluster.nodeStatus({ withUse }).catch((error: unknown) => {
      // From another machine, a daemon accepts only users and nodes.
      if (userErrorOf(error)?.code !== "UNAUTHENTICATED") throw error;
      return asked.cluster.nodeStatus({ nodeId: member.id, withUse }, { timeoutMs: askedForMs });
    });
    if (status.nodeId === member.id) return { ...member, status, failure: null };
    return { ...member, status: null, failure: `another node answers there: ${status.name} (${status.nodeId})` };
  } catch (thrown) {
    const error = userErrorOf(thrown);
    if (error === null) throw thrown;
    return { ...member, status: null, failure: error.message };
  } finally {
    connection?.close();
  }
}
