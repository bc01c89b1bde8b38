/**
 * Keys of members in entries that this node has not applied yet. After a restart it applies them only when there is a
 * leader, and to elect one the nodes must know each other. So these keys count before they are committed, as
 * configurations do.
 */

import { present } from "../../base/assert.ts";
import { payloadOf } from "../../base/entry.ts";
import { decodeEnvelope } from "../../core/state-machine/envelope.ts";
import { nodeSubject } from "../../core/state-machine/model/access/credential-record.ts";
import { isMember } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { configurationInForce } from "../../core/raft/state.ts";
import type { GroupMember } from "../../core/member/group-member.ts";

/** Every command that sets a key contains this. Most commands do not, and need not be decoded. */
const marker = Buffer.from('"publicKey"');

export class LoggedKeys {
  readonly #groupMember: GroupMember;
  /** By subject. */
  #keys = new Map<string, string>();
  /** Identifies the range of the log from which `#keys` was read. */
  #read = "";

  constructor(groupMember: GroupMember) {
    this.#groupMember = groupMember;
  }

  /** Returns the SHA-256 of the public keys of a member; undefined if these entries contain none. */
  keysOf(node: NodeId): readonly string[] | undefined {
    const { raft } = this.#groupMember;
    if (!isMember(configurationInForce(raft).configuration, node)) return undefined;
    this.#readLog();
    const key = this.#keys.get(nodeSubject(node));
    return key === undefined ? undefined : [key];
  }

  #readLog(): void {
    const { raft, appliedIndex } = this.#groupMember;
    const { log } = raft;
    const part = `${appliedIndex} ${log.lastIndex} ${log.lastTerm}`;
    if (part === this.#read) return;
    this.#read = part;
    this.#keys = new Map();
    for (let index = Math.max(appliedIndex, log.startIndex) + 1; index <= log.lastIndex; index += 1) {
      const payload = payloadOf(present(log.entryAt(index), "the log has all entries after its start"));
      if (!payload.includes(marker)) continue;
      const envelope = decodeEnvelope(payload);
      if ("refused" in envelope) continue;
      const { command } = envelope;
      if (command.kind === "credential-set") this.#keys.set(command.subject, command.publicKey);
      else if (command.kind === "token-use" && command.publicKey !== undefined)
        this.#keys.set(nodeSubject(command.node), command.publicKey);
    }
  }
}
