/** What `cluster remove`, `leave` and `replace` check and say before nodes are replaced in their shards (row G4). */

import { UserError } from "../../base/errors.ts";
import { realClock } from "../session/clock.ts";
import { type DaemonSession, defaultWaitMs } from "../session/daemon-session.ts";
import { type ReachedNode, surveyNodes } from "./node-survey.ts";
import { holdersOf, nameIn, type ShardHealth, shardAdvice, shardHealth } from "./shard-health.ts";

/** Default timeout for removing members of shards. Their replacements must copy the keys first. */
const replacedWithinMs = 600_000;
/** On a busy machine a member may miss one survey. */
const retryForMs = 3_000;
const pauseMs = 200;

/**
 * Returns how long the removal of these nodes, by name or id, may take by default. Throws before anything has
 * changed if one of their shards could not replace them.
 */
export async function prepareExit(daemon: DaemonSession, leaving: readonly string[]): Promise<number> {
  for (const endMs = realClock.now() + retryForMs; ; await realClock.sleep(pauseMs)) {
    const { sharding, group } = await daemon.read((client, options) => client.cluster.clusterStatus({}, options));
    const members = (group?.members ?? []).filter(({ id, name }) => leaving.includes(id) || leaving.includes(name));
    const ids = members.map(({ id }) => id);
    const hosted = sharding?.shards.filter((shard) => holdersOf(shard).some((id) => ids.includes(id))) ?? [];
    if (hosted.length === 0) return defaultWaitMs;
    const nodes = await daemon.read(surveyNodes);
    const [refusal] = hosted.flatMap((shard) => exitRefusal(shardHealth(shard, nodes), nodes, ids) ?? []);
    if (refusal !== undefined && realClock.now() >= endMs) throw refusal;
    if (refusal !== undefined) continue;
    const names = members.map(({ name }) => name).join(", ");
    daemon.notify(
      `first, other members take the place of ${names} in ${hosted.map((shard) => shard.group).join(", ")}`,
    );
    return replacedWithinMs;
  }
}

/** Returns null if the shard has a majority now, and can have one without these nodes. */
export function exitRefusal(
  known: ShardHealth,
  nodes: readonly ReachedNode[],
  leaving: readonly string[],
): UserError | null {
  const { group, state, voterIds } = known.shard;
  // A shard that is not open yet is planned again without the leaving nodes.
  if (state !== "open") return null;
  const names = leaving.map((id) => nameIn(nodes, id)).join(", ");
  const refusal = (message: string, advice: string): UserError =>
    new UserError("WRONG_STATE", message, { group, next: `Nothing was changed. ${advice}` });
  if (known.health === "no quorum") {
    const why = `${known.answering} of ${known.voterIds.length} voters answer`;
    const advice = shardAdvice(known, nodes)?.replace(/^./, (first) => first.toUpperCase());
    return refusal(`${group} has no quorum, so it cannot replace ${names}: ${why}`, `${advice ?? "Try again"}.`);
  }
  const others = nodes.filter(({ id }) => !leaving.includes(id));
  const off = others.filter(({ id, status }) => status === null && voterIds.includes(id));
  const answering = Math.min(voterIds.length - off.length, others.filter(({ status }) => status !== null).length);
  if (off.length === 0 || answering > off.length) return null;
  const offNames = off.map(({ name }) => name).join(" and ");
  return refusal(
    `without ${names}, ${group} would have no quorum: no other member could vote, and there is no answer from ${offNames}`,
    `First start ${offNames}, or let another node join.`,
  );
}
