/**
 * `node stop --safely`: checks whether the cluster can work without the node, by asking each voter.
 *
 * Several nodes may be asked to stop at the same time. Each announces its stop before it asks the others, and does not
 * count on nodes that have announced theirs. So of two such nodes, the later one does not count on the earlier one.
 */

import { UserError } from "../../base/errors.ts";
import type { GroupStatus } from "../../transport/messages.generated.ts";
import { realClock } from "../session/clock.ts";
import { commitIndices } from "./cluster-wait.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { userErrorOf } from "../session/failure.ts";
import { type ReachedNode, surveyNodes } from "./node-survey.ts";
import { isShard } from "../views/shard-health.ts";

/** Why the node must not stop at present. `passing`: the reason may soon disappear, for example a short lag. */
export interface StopRefusal {
  readonly passing: boolean;
  readonly message: string;
  readonly next: string;
}

/**
 * Time for a voter to apply what was committed at the first look. Under load, a voter is always a few entries behind.
 */
const catchUpMs = 3_000;
const pauseMs = 100;

/**
 * Resolves when the node may stop and no longer leads. Throws `UserError WRONG_STATE` if the cluster needs the node.
 */
export async function prepareStop(daemon: DaemonSession, nodeId: string): Promise<void> {
  await announce(daemon, false);
  try {
    await awaitPermission(daemon, nodeId);
    await transferLeadership(daemon);
  } catch (error) {
    // If the withdrawal fails, too, the announcement expires.
    await announce(daemon, true).catch(() => undefined);
    throw error;
  }
}

/**
 * The first release does not support announcements. There, two nodes that stop at the same time may cost the quorum.
 */
async function announce(daemon: DaemonSession, withdraw: boolean): Promise<void> {
  await daemon
    .once((asked, options) => asked.cluster.announceStop({ withdraw }, options))
    .catch((thrown: unknown) => {
      if (userErrorOf(thrown)?.code !== "NOT_IMPLEMENTED") throw thrown;
    });
}

async function awaitPermission(daemon: DaemonSession, nodeId: string): Promise<void> {
  let endMs: number | undefined;
  let targets: ReadonlyMap<string, number> | undefined;
  for (;;) {
    const nodes = await daemon.read(surveyNodes);
    endMs ??= realClock.now() + catchUpMs;
    targets ??= commitIndices(nodes);
    const refusal = stopRefusal(nodes, nodeId, targets);
    if (refusal === null) break;
    if (!refusal.passing || realClock.now() >= endMs)
      throw new UserError("WRONG_STATE", refusal.message, { node: nodeId, next: refusal.next });
    await realClock.sleep(pauseMs);
  }
}

async function transferLeadership(daemon: DaemonSession): Promise<void> {
  const { groups } = await daemon.read((asked, options) => asked.cluster.nodeStatus({}, options));
  const led = groups.filter(({ role, members }) => role === "leader" && members.length > 1);
  const transfers = led.map(async (own) => {
    const place = isShard(own) ? { group: own.group } : {};
    const request = { node: "", ...place };
    const { leaderId } = await daemon.once((asked, options) => asked.cluster.transferLeadership(request, options));
    if (leaderId === "")
      throw new UserError("NO_LEADER", "leadership was given up, but no new leader is known yet; the node still runs", {
        ...place,
        next: "See `blixard cluster health`, then try again.",
      });
  });
  await Promise.all(transfers);
}

/**
 * Returns null if the other voters have a quorum in every group, those that answer have applied `targets`, and no VM
 * with a second copy depends on this node alone.
 */
export function stopRefusal(
  nodes: readonly ReachedNode[],
  nodeId: string,
  targets: ReadonlyMap<string, number>,
): StopRefusal | null {
  const asked = nodes.find(({ id }) => id === nodeId)?.status;
  const reports = nodes.flatMap(({ status }) => status?.groups ?? []);
  // A node that has just started may vote in a shard that it has not loaded yet.
  const needing = reports.filter((own) => isShard(own) && own.members.some(({ id }) => id === nodeId));
  for (const { group, id } of new Map([...(asked?.groups ?? []), ...needing].map((own) => [own.id, own])).values()) {
    const known = reports.filter((own) => own.group === group && own.id === id);
    const latest = known.reduce((one, other) => (other.configurationIndex > one.configurationIndex ? other : one));
    const refusal = refusalOfGroup(latest, known, nodes, nodeId, targets.get(group) ?? 0);
    if (refusal !== null) return refusal;
  }
  return refusalOfCopies(nodes, nodeId);
}

function refusalOfCopies(nodes: readonly ReachedNode[], nodeId: string): StopRefusal | null {
  const nodeOf = (id: string): ReachedNode | undefined => nodes.find((node) => node.id === id);
  const nameOf = (id: string): string => nodeOf(id)?.name || id;
  for (const { vm, ownerId, nodeId: keeper, inSync, lacks } of nodeOf(nodeId)?.status?.secondCopies ?? []) {
    const other = ownerId === nodeId ? keeper : ownerId;
    const status = nodeOf(other)?.status ?? null;
    if (ownerId === nodeId && lacks)
      return {
        passing: true,
        message: `without ${nameOf(nodeId)} no worker could run VM ${vm} with its data: ${nameOf(keeper)} ${lacks}`,
        next: `Give ${nameOf(keeper)} what it lacks, or stop the VM or the node without --safely. See \`blixard vm status ${vm}\`.`,
      };
    const isBehind = ownerId === nodeId && !inSync;
    // A copy that is behind takes over no VM, so its worker is not needed.
    if (!isBehind && (!inSync || status?.stopping === false)) continue;
    const why = status === null ? "does not answer" : isBehind ? "has no copy in sync yet" : "is about to stop, too";
    return {
      passing: status !== null && (isBehind || nodeId < other),
      message: `without ${nameOf(nodeId)} no worker could run VM ${vm} with its data: ${nameOf(other)} ${why}`,
      next: `When ${nameOf(other)} runs, \`blixard cluster wait --caught-up\` waits for the copy; then try again.`,
    };
  }
  return null;
}

function refusalOfGroup(
  { group, id: groupId, joint, members }: GroupStatus,
  known: readonly GroupStatus[],
  nodes: readonly ReachedNode[],
  nodeId: string,
  target: number,
): StopRefusal | null {
  const voters = members.filter(({ role }) => role === "voter");
  const name = members.find(({ id }) => id === nodeId)?.name ?? nodeId;
  const { whole, where, noVoter } = wordsFor(group);
  if (joint)
    return {
      passing: true,
      message: `several members of the cluster are being replaced, which may need ${name}`,
      next: "Try again when `blixard cluster members` shows that it is complete.",
    };
  if (voters.every(({ id }) => id !== nodeId)) return null;
  if (voters.length === 1) {
    return {
      passing: false,
      message: `${name} is the only voter${where}: without it ${whole} answers nothing`,
      next: noVoter,
    };
  }
  const term = Math.max(...known.map((own) => own.term));
  const states = voters
    .filter(({ id }) => id !== nodeId)
    .map(({ id, name: voter, address }) => {
      const reached = nodes.find((node) => node.id === id);
      const own = reached?.status?.groups.find((one) => one.group === group && one.id === groupId);
      const stops = reached?.status?.stopping === true;
      const follows = own !== undefined && own.term === term && own.leaderId !== "" && !stops;
      const trouble =
        own === undefined
          ? `does not answer: ${reached?.failure ?? "it is not in the group yet"}`
          : stops
            ? "is about to stop, too"
            : "has no contact with the leader";
      // If two nodes are about to stop, the one with the smaller id may stop, and the other must wait.
      const mayFollow = own !== undefined && (!stops || nodeId < id);
      return { voter, address, follows, stops, mayFollow, trouble, appliedIndex: own?.appliedIndex ?? 0 };
    });
  const needed = Math.floor(voters.length / 2) + 1;
  const missing = states.filter(({ follows }) => !follows);
  if (states.length - missing.length < needed) {
    const why =
      missing.map(({ voter, trouble }) => `${voter} ${trouble}`).join(", ") || `all ${voters.length} voters are needed`;
    return {
      passing: missing.some(({ mayFollow }) => mayFollow),
      message: `without ${name} ${whole} would have no quorum: ${states.length - missing.length} of ${voters.length} voters would be left, and it needs ${needed}; ${why}`,
      next: adviceFor(missing) ?? noVoter,
    };
  }
  const behind = states.find(({ follows, appliedIndex }) => follows && appliedIndex < target);
  if (behind === undefined) return null;
  return {
    passing: true,
    message: `${behind.voter} at ${behind.address} has not caught up${where}: it has applied ${behind.appliedIndex} of ${target} entries`,
    next: "Run `blixard cluster wait --caught-up`, then try again.",
  };
}

function wordsFor(group: string): { readonly whole: string; readonly where: string; readonly noVoter: string } {
  if (!isShard({ group }))
    return { whole: "the cluster", where: "", noVoter: "Let another node join first, or stop it without --safely." };
  const noVoter = "Give the shards three voters with `blixard cluster shards --voters 3`, or stop it without --safely.";
  return { whole: group, where: ` in ${group}`, noVoter };
}

function adviceFor(missing: readonly { readonly voter: string; readonly stops: boolean }[]): string | null {
  const gone = missing.find(({ stops }) => !stops);
  if (gone !== undefined)
    return `Start ${gone.voter} and wait until it has caught up, or remove it with \`blixard cluster remove ${gone.voter}\`.`;
  const [stopping] = missing;
  return stopping === undefined ? null : `Try again when ${stopping.voter} has stopped and is back.`;
}
