/** Decisions about the identity of the cluster (row P2), its level, and join tokens (row O6). */

import { present } from "../../../../base/assert.ts";
import type { ClusterAnswered, ClusterCommand, LevelAnswered, TokenCreated } from "../../model/commands.ts";
import { accept, refuse, type Decision, type Write } from "../../model/decision.ts";
import { recordEvent } from "../../state/events.ts";
import { checkLevel, freezeDefaultLevel, guestWallLevel, treeLimitLevel, levelOf } from "../../model/level.ts";
import type { TokenRecord } from "../../model/records.ts";
import { type CredentialCommand, nodeSubject } from "../../model/access/credential-record.ts";
import { clusterKey, type ReplicatedState } from "../../state/state.ts";
import { decideCredential, keyWrite } from "../access/credential.ts";
import { freezeDefaultWrites } from "../failover/lease-terms.ts";
import { withGuestTrial } from "../networks/guest-access.ts";
import type { Moment } from "../../model/moment.ts";
import type { VoterCommand } from "../../model/cluster/cluster-settings.ts";

type Command<K extends ClusterCommand["kind"]> = Extract<ClusterCommand, { kind: K }>;

/** Maximum number of tokens. Tokens that expired more than an hour ago are deleted when a new one is created. */
const tokenLimit = 1_024;
const keptAfterExpiryMs = 3_600_000;

export function decideCluster(
  state: ReplicatedState,
  command: ClusterCommand | CredentialCommand,
  moment: Moment,
  newest: number,
): Decision {
  switch (command.kind) {
    case "cluster-init":
      return decideInit(state, command, moment.index, newest);
    case "cluster-level":
      return decideLevel(state, command, moment, newest);
    case "token-create":
      return decideTokenCreate(state, command, moment);
    case "token-use":
      return decideTokenUse(state, command, moment);
    default:
      return decideCredential(state, command, moment.index);
  }
}

/**
 * Decides `cluster-init`, which must be the first command of the log. `newest` is the newest level that this program
 * supports.
 */
function decideInit(state: ReplicatedState, command: Command<"cluster-init">, index: number, newest: number): Decision {
  const cluster = state.cluster.get(clusterKey);
  if (cluster !== undefined) return refuse("ALREADY_EXISTS", "cluster-initialized", cluster.clusterId);
  const { clusterId, level = 1, onLeaseLoss } = command;
  if (level > newest) return refuse("INVALID_ARGUMENT", "level-unknown", level, newest);
  const value: ClusterAnswered = { clusterId };
  const record = { clusterId, createdIndex: index, ...(onLeaseLoss && { onLeaseLoss }) };
  const write: Write = { table: "cluster", key: clusterKey, record };
  return level === 1 ? accept(value, write) : accept(value, { table: "mark", key: "level", record: level }, write);
}

/**
 * Decides to raise the level. The present level is accepted as well, because the reply to an earlier request may have
 * been lost.
 */
function decideLevel(
  state: ReplicatedState,
  { level }: Command<"cluster-level">,
  at: Moment,
  newest: number,
): Decision {
  const now = levelOf(state);
  if (level === now) return accept({ level, changed: false } satisfies LevelAnswered);
  if (level !== now + 1) return refuse("CONFLICT", "level-not-next", now, level);
  if (level > newest) return refuse("INVALID_ARGUMENT", "level-unknown", level, newest);
  const event = recordEvent({ kind: "cluster", what: "level-raised", subject: `level ${level}`, node: null, text: "" });
  const defaults = level === freezeDefaultLevel ? freezeDefaultWrites(state) : [];
  return accept(
    { level, changed: true } satisfies LevelAnswered,
    { table: "mark", key: "level", record: level },
    // An upgrade leaves continuous verification off; otherwise nodes would start to delete old traces.
    ...(level === checkLevel ? [{ table: "mark", key: "checkOff", record: 1 } as const] : []),
    // An upgrade sets no KV size limit, which might refuse writes of programs that have worked so far.
    ...(level === treeLimitLevel ? [{ table: "mark", key: "treeLimitMib", record: 0 } as const] : []),
    event,
    ...(level === guestWallLevel ? withGuestTrial(state, defaults, at.dateMs) : defaults),
  );
}

export function decideVoters({ count, isHeld }: VoterCommand): Decision {
  return accept(
    {},
    { table: "mark", key: "voters", record: count },
    { table: "mark", key: "votersHeld", record: isHeld ? 1 : 0 },
    recordEvent({
      kind: "cluster",
      what: isHeld ? "held" : "wanted",
      subject: `${count} voters`,
      node: null,
      text: "",
    }),
  );
}

/** Decides the creation of a token. The command contains only the hash of the secret. */
function decideTokenCreate(
  state: ReplicatedState,
  command: Command<"token-create">,
  { nowMs, dateMs }: Moment,
): Decision {
  const { tokenId, sha256, name, ttlMs } = command;
  if (state.tokens.has(tokenId)) return refuse("ALREADY_EXISTS", "token-exists", tokenId);
  const forgotten = state.tokens
    .keys()
    .filter((id) => (state.tokens.get(id)?.expiresAtMs ?? 0) + keptAfterExpiryMs <= nowMs);
  if (state.tokens.size - forgotten.length >= tokenLimit) {
    return refuse("OVERLOADED", "too-many-tokens", tokenLimit);
  }
  const record: TokenRecord = { tokenId, sha256, name, expiresAtMs: nowMs + ttlMs, usedBy: null };
  const value: TokenCreated = { tokenId, expiresAtMs: dateMs + ttlMs };
  const writes = forgotten.map((key): Write => ({ table: "token", key, record: null }));
  return accept(value, ...writes, { table: "token", key: tokenId, record });
}

/**
 * Decides the use of a token, which is possible once. The node that used it may repeat the request, because the reply
 * may have been lost.
 */
function decideTokenUse(state: ReplicatedState, command: Command<"token-use">, { nowMs }: Moment): Decision {
  const { tokenId, sha256, name, node, publicKey } = command;
  const token = state.tokens.get(tokenId);
  if (token === undefined) return refuse("NOT_FOUND", "token-missing", tokenId);
  if (token.sha256 !== sha256) return refuse("CONFLICT", "token-secret-wrong", tokenId);
  if (token.name !== name) return refuse("CONFLICT", "token-of-other-name", tokenId, token.name, name);
  // The first use binds the key to the node id, so nobody can take the id of another node.
  const known = state.credentials.get(nodeSubject(node));
  if (publicKey !== undefined && known !== undefined && !known.keys.includes(publicKey))
    return refuse("CONFLICT", "token-key-differs", node);
  const { clusterId } = present(state.cluster.get(clusterKey), "a token is used in a cluster that was initialized");
  const value: ClusterAnswered = { clusterId };
  if (token.usedBy === node) return accept(value);
  if (token.usedBy !== null) return refuse("WRONG_STATE", "token-used", tokenId, token.usedBy);
  if (nowMs >= token.expiresAtMs) return refuse("WRONG_STATE", "token-expired", tokenId);
  const use: Write = { table: "token", key: tokenId, record: { ...token, usedBy: node } };
  return publicKey === undefined ? accept(value, use) : accept(value, use, keyWrite(nodeSubject(node), publicKey));
}
