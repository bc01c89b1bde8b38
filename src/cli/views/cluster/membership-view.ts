/** Changes of membership as answers. */

import type {
  ClusterStatusResponse,
  CreateTokenResponse,
  InitializeResponse,
  JoinClusterResponse,
  PreferLeaderResponse,
  PromoteMemberResponse,
  RemoveMemberResponse,
  ReplaceMembersResponse,
  SecureResponse,
  SetVotersResponse,
  TransferLeadershipResponse,
} from "../../../transport/messages.generated.ts";
import { counted } from "../../../base/counted.ts";
import { UserError } from "../../../base/errors.ts";
import { clockNotes } from "../../../client/logins/clock-difference.ts";
import type { Answer } from "../../terminal/answer.ts";
import type { JoinAdvice } from "../../../client/cluster/cluster-join.ts";

export function initialized({ clusterId, nodeId }: InitializeResponse): Answer {
  return {
    json: { clusterId, nodeId },
    namesNodes: true,
    text: () => `cluster ${clusterId} created; node ${nodeId} is its first member`,
    notes: ["to add a machine, run `blixard cluster token NAME` here, and then `blixard join TOKEN` on that machine"],
  };
}

/** Prints only the token on stdout, so that scripts can read it. */
export function tokenCreated(name: string, made: CreateTokenResponse, advice: JoinAdvice): Answer {
  const { token, expiresAtMs } = made;
  const expiresAt = new Date(expiresAtMs).toISOString();
  const { warning, isComplete } = advice;
  return {
    json: { token, name, expiresAt },
    text: () => token,
    notes: [
      `this token lets a node named ${name} join once, until ${expiresAt}`,
      ...(warning === "" ? [] : [`warning: ${warning}`]),
      ...(warning !== "" || !isComplete ? [] : [`on the new machine, run: blixard join ${token}`]),
    ],
  };
}

export function joined(answer: JoinClusterResponse, isStandby: boolean): Answer {
  const { clusterId, nodeId, seedName, seedAheadMs, isSpare } = answer;
  const spare = "the cluster has enough voters; this node becomes one if a voter fails (`blixard cluster voters`)";
  return {
    notes: [...clockNotes(seedName, seedAheadMs), ...(isSpare ? [spare] : [])],
    json: { clusterId, nodeId },
    namesNodes: true,
    text: () => `node ${nodeId} joined cluster ${clusterId}${isStandby || isSpare ? " as a learner" : ""}`,
  };
}

export function removed(node: string, { nodeId, configurationIndex, credentials }: RemoveMemberResponse): Answer {
  const others = credentials.length === 0 ? "" : `, and replace ${credentials.join(", ")}`;
  return {
    json: { nodeId, configurationIndex, credentials },
    notes: [
      `its data directory keeps the secrets of the cluster and of its VMs. If an outsider may get it, run \`blixard cluster rotate-ca\`${others}`,
    ],
    text: () => `node ${node} removed from the cluster`,
  };
}

export function authorityChanged(isFinished: boolean): Answer {
  return {
    json: { finished: isFinished },
    text: () =>
      isFinished ? "the earlier certificate authority is removed" : "the cluster has another certificate authority",
    notes: isFinished
      ? []
      : [
          "remove the earlier one with `blixard cluster rotate-ca --finish`",
          "tokens for nodes and users that were not used yet stop working; make new ones",
        ],
  };
}

export function secured({ without }: SecureResponse): Answer {
  const names = without.join(", ");
  return {
    json: { without },
    text: () =>
      without.length === 0
        ? "all nodes have keys, and connections between them are encrypted"
        : `connections to ${names} are not encrypted yet`,
    notes:
      without.length === 0 ? [] : [`they will be when ${names} runs, or is removed with \`blixard cluster remove\``],
  };
}

export function replaced(
  { leaving, entering }: { readonly leaving: readonly string[]; readonly entering: readonly string[] },
  { configurationIndex, complete }: ReplaceMembersResponse,
): Answer {
  return {
    json: { leaving, entering, configurationIndex, complete },
    text: () => {
      const what = `${leaving.join(", ")} replaced by ${entering.join(", ")}`;
      return complete ? what : `${what}; the change is decided, and the leader completes it`;
    },
  };
}

export function promoted(node: string, { nodeId, configurationIndex }: PromoteMemberResponse): Answer {
  return {
    json: { nodeId, configurationIndex },
    text: () => `node ${node} is now a voter`,
  };
}

/** Shows how many members vote, and how many should. */
export function votersShown({ group, wantedVoters, votersHeld }: ClusterStatusResponse): Answer {
  const members = group?.members ?? [];
  const voters = members.filter(({ role }) => role.startsWith("voter")).map(({ name }) => name);
  const learners = members.filter(({ role }) => !role.startsWith("voter")).map(({ name }) => name);
  const most = wantedVoters === 0 ? "all should" : `at most ${wantedVoters} should`;
  return {
    json: { wanted: wantedVoters === 0 ? null : wantedVoters, held: votersHeld, voters, learners },
    text: () =>
      `${voters.length} of ${counted(members.length, "member votes", "members vote")}: ${voters.join(", ")}; ${most}`,
    notes: votersHeld ? ["voters that fail are not replaced until `blixard cluster voters` runs without --hold"] : [],
  };
}

export function votersSet({ count }: SetVotersResponse, isHeld: boolean): Answer {
  return {
    json: { wanted: count, held: isHeld },
    text: () =>
      `at most ${counted(count, "member votes", "members vote")}${isHeld ? "; those that fail are not replaced" : ""}`,
    notes: count % 2 === 0 ? [`${count} voters survive no more failures than ${count - 1}`] : [],
  };
}

/** Returns the node of `cluster prefer NODE`, or an empty text for `--none`. */
export function preferredNode(node: string | undefined, none = false): string {
  if (none !== (node === undefined)) {
    throw new UserError("INVALID_ARGUMENT", none ? "a node and --none cannot be combined" : "no voter is named", {
      next: "Give the name of a voter, or --none.",
    });
  }
  return node ?? "";
}

export function preferred({ nodeId, configurationIndex, region }: PreferLeaderResponse): Answer {
  const ofNode = `node ${nodeId} is preferred as leader`;
  const other = region === "" ? "no voter is preferred as leader" : `the voters in ${region} are preferred as leader`;
  return {
    json: { nodeId: nodeId || null, configurationIndex, ...(region === "" ? {} : { region }) },
    namesNodes: true,
    text: () => (nodeId === "" ? other : ofNode),
  };
}

export function transferred({ leaderId }: TransferLeadershipResponse): Answer {
  return { json: { leaderId: leaderId || null }, namesNodes: true, text: () => `the leader is ${leaderId || "none"}` };
}
