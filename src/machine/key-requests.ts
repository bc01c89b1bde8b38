/**
 * Requests about keys of the tree, for the audit. They are too many to have events in the state, so they are read from
 * the entries that the log still has in memory.
 */

import type { BatchCommand, Envelope, KvOperation } from "./model/commands.ts";
import { requesterOf, withoutRequester } from "./model/requester.ts";
import { decodeEnvelope } from "./envelope.ts";
import type { Passage } from "./tables/packed-bytes.ts";
import { authorOf, localAdministrator } from "./state/author.ts";
import type { ShownEvent } from "./state/events.ts";
import { getUser } from "./state/query.ts";
import { findReply } from "./state/session.ts";
import type { MachineState } from "./state/state.ts";

/** An entry of the log. */
export interface LoggedRequest extends Passage {
  readonly index: number;
  readonly timeMs: number;
}

type TreeCommand = KvOperation | BatchCommand;

/** Returns what the entry has done to keys, if `by` has made the request. `by`: a user, `@local`, or empty for all. */
export function keyEventsOf(state: MachineState, entry: LoggedRequest, by: string): readonly ShownEvent[] {
  const envelope = decodeEnvelope(entry);
  if ("refused" in envelope || !isTreeCommand(envelope.command) || !isRequestOf(state, envelope, by)) return [];
  const { index, timeMs } = entry;
  const author = by === "" ? authorOf(state, envelope) : null;
  const text = resultOf(state, envelope, index);
  const user = author === null ? by || null : author.by;
  const request = `${withoutRequester(envelope.client)}/${envelope.sequence}`;
  const { command } = envelope;
  const operations = command.kind === "kv-batch" ? command.operations : [command];
  return operations.map(({ kind, key: subject }, place) => {
    const what = kind.slice("kv-".length);
    return { index, place, timeMs, kind: "key", what, subject, node: null, text, by: user, request };
  });
}

function isTreeCommand(command: Envelope["command"]): command is TreeCommand {
  return command.kind.startsWith("kv-");
}

function isRequestOf(state: MachineState, { client }: Envelope, by: string): boolean {
  const requester = requesterOf(client);
  if (by === "") return true;
  if (by === localAdministrator) return requester.kind === "local";
  return requester.kind === "user" && requester.number === getUser(state, by)?.user.number;
}

/** Returns an empty text if the client has acknowledged the reply, so that the cluster has deleted it. */
function resultOf(state: MachineState, envelope: Envelope, index: number): string {
  const reply = findReply(state, envelope, index);
  if (reply === undefined || (!reply.ok && reply.code === "SESSION_EXPIRED")) return "";
  if (!reply.ok) return `refused: ${reply.message} (${reply.code})`;
  const { version } = reply.value as { readonly version?: number };
  return version === undefined ? "" : `version ${version}`;
}
