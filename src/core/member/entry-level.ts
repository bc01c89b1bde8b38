/**
 * Finds the cluster level that log entries require. A program must not have an entry in its log that it does not
 * understand.
 */

import { payloadOf, type Entry } from "../../base/entry.ts";
import { decodeEnvelope } from "../state-machine/envelope.ts";
import { relayLevel } from "../state-machine/model/level.ts";
import type { RaftMessage } from "../raft/message.ts";

/**
 * Returns the level that `entry` sets when it raises the level or initialises the cluster; null for all other entries.
 */
export function levelIn(entry: Entry): number | null {
  const payload = payloadOf(entry);
  // Key-value operations are most of the log. They are encoded in binary form, so this check skips them without
  // decoding.
  if (entry.kind !== "command" || payload[0] !== "{".charCodeAt(0)) return null;
  const envelope = decodeEnvelope(payload);
  if ("refused" in envelope) return null;
  const { command } = envelope;
  return command.kind === "cluster-level"
    ? command.level
    : command.kind === "cluster-init"
      ? (command.level ?? 1)
      : null;
}

/**
 * Returns the level that the receiver of `message` must support: the highest to which an entry raises the cluster.
 * Relayed entries need at least `relayLevel`.
 */
export function levelOfMessage(message: RaftMessage): number {
  if (message.kind !== "AppendEntriesRequest" || message.entries.length === 0) return 1;
  const least = message.relay === undefined ? 1 : relayLevel;
  return Math.max(least, ...message.entries.map((entry) => levelIn(entry) ?? 1));
}
