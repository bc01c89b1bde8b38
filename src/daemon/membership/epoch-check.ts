/**
 * Finds out whether the cluster was recovered without this node. A trial recovery from a copied directory has the key
 * of a member, too. So this node believes only the answer at the recorded address of a member, on a connection that it
 * has opened itself, and never a greeting.
 */

import type { NodeId } from "../../core/raft/message.ts";
import { tryCall } from "../host/member-call.ts";
import type { PastParts } from "./past-parts.ts";

const answerMs = 10_000;
const askAgainMs = 1_000;

export class EpochCheck {
  readonly #parts: PastParts;
  readonly #asked = new Set<NodeId>();

  constructor(parts: PastParts) {
    this.#parts = parts;
  }

  /** Must be called periodically. A member of another epoch refuses the connections of this node. */
  maintain(): void {
    for (const member of this.#parts.transport().refusing()) {
      if (this.#asked.has(member)) continue;
      this.#asked.add(member);
      void this.#ask(member).finally(() => setTimeout(() => this.#asked.delete(member), askAgainMs).unref());
    }
  }

  async #ask(id: NodeId): Promise<void> {
    const { addresses, identity, keys, security, dialNode, retire } = this.#parts;
    const member = addresses.members().find((one) => one.id === id);
    // Without both keys, the connection would not prove who answers.
    if (member === undefined || keys.own === null || security.isPlain(id)) return;
    const answer = await tryCall(dialNode(id, answerMs), ({ cluster }) => cluster.identify({}));
    if (answer?.nodeId === id && answer.clusterId === identity.clusterId && answer.epoch > identity.epoch)
      retire({ cause: "superseded", member: member.name, epoch: answer.epoch });
  }
}
