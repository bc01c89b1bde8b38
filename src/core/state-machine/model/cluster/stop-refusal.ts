/** Decides from the status of all members whether the cluster can spare one: for a safe stop, and for maintenance. */

/** The fields of the message `GroupStatus` that the decision reads. */
interface GroupStatus {
  readonly group: string;
  readonly id: string;
  readonly term: number;
  readonly leaderId: string;
  readonly joint: boolean;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly configurationIndex: number;
  readonly members: readonly Readonly<Record<"id" | "name" | "address" | "role", string>>[];
}

export interface SurveyedNode {
  readonly id: string;
  readonly name: string;
  /** Null: the node did not answer, and `failure` says why. */
  readonly status: {
    readonly groups: readonly GroupStatus[];
    readonly stopping: boolean;
    readonly secondCopies: readonly (Readonly<Record<"vm" | "ownerId" | "nodeId" | "lacks", string>> & {
      readonly inSync: boolean;
    })[];
  } | null;
  readonly failure: string | null;
}

/** Why the node must not stop at present. `passing`: the reason may soon disappear, for example a short lag. */
export interface StopRefusal {
  readonly passing: boolean;
  readonly message: string;
  readonly next: string;
}

const isShard = ({ group }: Pick<GroupStatus, "group">): boolean => group.startsWith("shard-");

/** Returns the highest commit index of each group. */
export function commitIndices(nodes: readonly SurveyedNode[]): ReadonlyMap<string, number> {
  const indices = new Map<string, number>();
  for (const { group, commitIndex } of nodes.flatMap(({ status }) => status?.groups ?? []))
    indices.set(group, Math.max(commitIndex, indices.get(group) ?? 0));
  return indices;
}

/**
 * Returns null if the other voters have a quorum in every group, those that answer have applied `targets`, and no VM
 * with a replica depends on this node alone.
 */
export function stopRefusal(
  nodes: readonly SurveyedNode[],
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

function refusalOfCopies(nodes: readonly SurveyedNode[], nodeId: string): StopRefusal | null {
  const nodeOf = (id: string): SurveyedNode | undefined => nodes.find((node) => node.id === id);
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
    // A replica that is out of sync cannot take over its VM, so its worker is not needed.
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
  nodes: readonly SurveyedNode[],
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
