/**
 * Requests about keys of the tree, for the audit. They are too many to have events in the state, so they are read from
 * the entries that the log still has in memory.
 */

import type { BatchCommand, Envelope, KvOperation, Reply, SpanningCommand } from "./model/commands.ts";
import { requesterOf, withoutRequester } from "./model/access/requester.ts";
import type { BatchBegun } from "./model/kv/batch-record.ts";
import { getBatch, replyOfOutcome } from "./batch-steps.ts";
import { decodeEnvelope } from "./envelope.ts";
import type { Passage } from "./tables/packed-bytes.ts";
import { authorOf, localAdministrator } from "./state/author.ts";
import type { ShownEvent } from "./state/events.ts";
import { getUser } from "./state/query.ts";
import { findReply } from "./state/session.ts";
import type { ReplicatedState } from "./state/state.ts";

/** An entry of the log. */
export interface LoggedRequest extends Passage {
  readonly index: number;
  readonly timeMs: number;
}

/** A request as seen by the group that owns its keys. Only `meta` knows the names of users. */
export interface KeyRequest extends Pick<Envelope, "client" | "sequence"> {
  readonly index: number;
  readonly timeMs: number;
  readonly operations: readonly Pick<KvOperation, "kind" | "key">[];
  readonly result: string;
}

/** Returns null for entries about other things. A batch over several shards is a request to `meta`. */
export function keyRequestOf(state: ReplicatedState, entry: LoggedRequest): KeyRequest | null {
  const envelope = decodeEnvelope(entry);
  if ("refused" in envelope) return null;
  const { client, sequence, command } = envelope;
  if (!isTreeCommand(command)) return null;
  const { index, timeMs } = entry;
  const operations = ("operations" in command ? command.operations : [command]).map(({ kind, key }) => ({ kind, key }));
  return { index, timeMs, client, sequence, operations, result: resultOf(state, envelope, index) };
}

/** Returns what the request has done to keys, if `by` has made it. `by`: a user, `@local`, or empty for all. */
export function keyEventsOf(meta: ReplicatedState, asked: KeyRequest, by: string): readonly ShownEvent[] {
  if (!isRequestOf(meta, asked, by)) return [];
  const { index, timeMs, client, sequence, operations, result: text } = asked;
  const user = by || (authorOf(meta, asked)?.by ?? null);
  const request = `${withoutRequester(client)}/${sequence}`;
  return operations.map(({ kind, key: subject }, position) => {
    const what = kind.slice("kv-".length);
    return { index, place: position, timeMs, kind: "key", what, subject, node: null, text, by: user, request };
  });
}

type TreeCommand = KvOperation | BatchCommand | Extract<SpanningCommand, { kind: "batch-begin" }>;

function isTreeCommand(command: Envelope["command"]): command is TreeCommand {
  return command.kind.startsWith("kv-") || command.kind === "batch-begin";
}

function isRequestOf(state: ReplicatedState, { client }: KeyRequest, by: string): boolean {
  const requester = requesterOf(client);
  if (by === "") return true;
  if (by === localAdministrator) return requester.kind === "local";
  return requester.kind === "user" && requester.number === getUser(state, by)?.user.number;
}

/** Returns an empty text if the client has acknowledged the reply, so that the cluster has deleted it. */
function resultOf(state: ReplicatedState, envelope: Envelope, index: number): string {
  const reply = findReply(state, envelope, index);
  if (envelope.command.kind !== "batch-begin" || reply?.ok === false) return textOfReply(reply);
  const batch = getBatch(state, (reply?.value as BatchBegun | undefined)?.id ?? index);
  if (batch === undefined || batch.outcome?.is === "answered") return "";
  return batch.outcome === undefined ? "not decided yet" : textOfReply(replyOfOutcome(state, batch.outcome));
}

function textOfReply(reply: Reply | undefined): string {
  if (reply === undefined || (!reply.ok && reply.code === "SESSION_EXPIRED")) return "";
  if (!reply.ok) return `refused: ${reply.message} (${reply.code})`;
  const { version } = reply.value as { readonly version?: number };
  return version === undefined ? "" : `version ${version}`;
}
