/** Asks the other members of a stopped node whether they run, before a recovery gives them up. */

import { UserError } from "../../base/errors.ts";
import { hungDaemonMs, machineSilenceMs } from "../../base/time-limits.ts";
import type { PlacedMember } from "../../core/state-machine/state/group-events.ts";
import { parseAddress } from "../../transport/address.ts";
import { NoAnswer } from "../../transport/client.ts";
import { insecure } from "../../transport/access/credentials.ts";
import { knock } from "../../transport/knock.ts";
import type { IdentifyResponse } from "../../transport/messages.generated.ts";
import type { Security } from "../../transport/access/security.ts";
import { dial } from "./connections.ts";

export interface OtherMember {
  readonly name: string;
  readonly address: string;
  readonly role: string;
  /**
   * `unasked`: a program listens at the address, but TLS has failed or the key is missing. `retired` and `recovered`:
   * the member runs, but is no part of a quorum of this epoch.
   */
  readonly state: "answers" | "silent" | "unasked" | "retired" | "recovered";
  /** Why it could not be asked. */
  readonly reason: string | null;
}

export interface AskingNode {
  readonly clusterId: string;
  readonly epoch: number;
  /** Null if the directory has no key. */
  readonly security: Security | null;
  /** A member without a key is asked without TLS. */
  readonly hasKey: (member: string) => boolean;
}

export async function askMember(member: PlacedMember, own: AskingNode): Promise<OtherMember> {
  const { name, address, role } = member;
  const { host, port } = parseAddress(address);
  const silent = { name, address, role, state: "silent", reason: null } as const;
  if ((await knock(host, port, machineSilenceMs)) !== "accepted") return silent;
  const security = own.hasKey(member.id) ? own.security : insecure;
  if (security === null) return { ...silent, state: "unasked", reason: "this directory has no TLS key" };
  const answer = await identifyAt(address, security);
  if (!(answer instanceof UserError)) return { ...silent, state: stateOf(answer, member, own) };
  if (answer instanceof NoAnswer || answer.code === "TIMEOUT") return silent;
  return { ...silent, state: "unasked", reason: answer.message };
}

async function identifyAt(address: string, security: Security): Promise<IdentifyResponse | UserError> {
  // Use a long timeout: if a busy member were taken for dead, the recovery could split the cluster.
  const client = dial(address, hungDaemonMs, security);
  try {
    return await client.cluster.identify({});
  } catch (error) {
    if (error instanceof UserError) return error;
    throw error;
  } finally {
    client.close();
  }
}

function stateOf(answer: IdentifyResponse, { id }: PlacedMember, own: AskingNode): OtherMember["state"] {
  if (answer.nodeId !== id || answer.clusterId !== own.clusterId) return "silent";
  if (answer.isRetired) return "retired";
  return answer.epoch > own.epoch ? "recovered" : "answers";
}
