/**
 * Asks every member for its status in parallel: directly, and if that fails or is slow, through the daemon of the
 * command. So a member counts as reached also if a firewall keeps the command from it.
 */

import { UserError } from "../../base/errors.ts";
import { within } from "../../base/time-limits.ts";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";
import type { CallOptions, Connection } from "../../transport/client.ts";
import type { GroupStatus, NodeStatusResponse } from "../../transport/messages.generated.ts";
import { requireUserError } from "../session/user-error.ts";
import { received, says } from "../../core/state-machine/texts/phrase-match.ts";

export interface ReachedNode {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  /** `voter` or `learner` in the committed configuration; `none` without a cluster. */
  readonly memberRole: string;
  /** Null: the node did not answer. */
  readonly status: NodeStatusResponse | null;
  readonly failure: string | null;
  /** The time was over before the node answered or refused the connection. So it may be busy, and not down. */
  readonly isLate?: boolean;
}

export interface SurveyOptions {
  /** Also ask what the machines and their VMs use. */
  readonly withUse?: boolean;
  /** Selects members by id. */
  readonly isWanted?: (id: string) => boolean;
  /** Limits the time of each member, for a survey that is repeated. */
  readonly mostMs?: number;
}

/** Timeout per member in a survey that must be quick. */
export const quickSurveyMs = 1_000;
/** A busy member may need this time, so it gets up to two thirds of a short time limit. */
const busyMemberMs = 7_000;
/** After this time without an answer, the daemon is asked, too. */
const headStartMs = 300;

/**
 * Returns the status of all members that the daemon knows. Without a cluster, returns only that of the daemon itself.
 */
export async function surveyNodes(
  client: Connection,
  options: CallOptions,
  { withUse = false, isWanted = () => true, mostMs = Infinity }: SurveyOptions = {},
): Promise<readonly ReachedNode[]> {
  const timeoutMs = Math.ceil(Math.min(mostMs, surveyTimeOf(options.timeoutMs ?? 0)));
  const own = await client.cluster.nodeStatus({ withUse }, options);
  const { nodeId: id, name, address } = own;
  const members = membersOf(own.groups[0]);
  if (members.length === 0) return [{ id, name, address, memberRole: "none", status: own, failure: null }];
  return Promise.all(
    members
      .filter((member) => isWanted(member.id))
      .map((member) =>
        member.id === id ? { ...member, status: own, failure: null } : reach(client, member, withUse, timeoutMs),
      ),
  );
}

/** Returns the timeout per member. The command needs the rest of `requestMs` for its other requests. */
export function surveyTimeOf(requestMs: number): number {
  const thirdMs = requestMs / 3;
  return Math.max(quickSurveyMs, thirdMs, Math.min(busyMemberMs, 2 * thirdMs));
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

async function reach(client: Connection, member: Member, withUse: boolean, timeoutMs: number): Promise<ReachedNode> {
  let connection: Connection | undefined;
  const askDirectly = async (): Promise<NodeStatusResponse> => {
    connection = client.connectTo(member.address, timeoutMs);
    const status = await connection.cluster.nodeStatus({ withUse });
    if (status.nodeId === member.id) return status;
    throw new UserError("CONFLICT", `another node answers there: ${status.name} (${status.nodeId})`);
  };
  const direct = askDirectly();
  const askDaemon = async (): Promise<NodeStatusResponse> => {
    const answered = await within(headStartMs, direct.catch(reportedElsewhere), null);
    const status = answered ?? (await client.cluster.nodeStatus({ nodeId: member.id, withUse }, { timeoutMs }));
    // A daemon of the first release answers with its own status.
    return status.nodeId === member.id ? status : direct;
  };
  try {
    return { ...member, status: await Promise.any([direct, askDaemon()]), failure: null };
  } catch (thrown) {
    return { ...member, status: null, ...failureOf((thrown as AggregateError).errors) };
  } finally {
    connection?.close();
  }
}

function failureOf(thrown: readonly unknown[]): Pick<ReachedNode, "failure" | "isLate"> {
  const errors = thrown.map(requireUserError);
  // From another machine, a daemon accepts only users and nodes. That says nothing about its health.
  const [first] = errors.filter(({ code }) => code !== "UNAUTHENTICATED");
  return {
    failure: (first ?? errors[0])?.message ?? null,
    isLate: errors.some(
      ({ code, message, phrase }) => code === "TIMEOUT" || says(received(message, phrase), "daemon-silent"),
    ),
  };
}
