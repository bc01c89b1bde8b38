/**
 * Detects a second daemon that runs with a copy of a data directory. The daemon at the recorded address counts as the
 * node. Members refuse the other one (`transport/peers/duplicate-guard.ts`), which retires when it finds the original
 * at that address.
 */

import { randomUUID } from "node:crypto";
import { isOwnAddress } from "../../base/loopback-address.ts";
import { ownCommitMs } from "../../base/time-limits.ts";
import { duplicateShownMs } from "../../core/state-machine/model/cluster/incident-record.ts";
import { workingLevel, levelOf } from "../../core/state-machine/model/level.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { parseAddress } from "../../transport/address.ts";
import type { Caller } from "../../transport/access/caller.ts";
import type { IdentifyRequest } from "../../transport/messages.generated.ts";
import { tryCall } from "../host/member-call.ts";
import { oneTimeEnvelope } from "../requests/one-time-envelope.ts";
import { memberName, type PastParts } from "./past-parts.ts";

const answerMs = 10_000;
const askAgainMs = 1_000;

export class DuplicateCheck {
  /** Tells this daemon apart from any other of the same node. */
  readonly instance = randomUUID();
  readonly #parts: PastParts;
  /** When a second daemon of each node was last seen. */
  readonly #seenMs = new Map<NodeId, number>();
  #hasAsked = false;
  #isAsking = false;

  constructor(parts: PastParts) {
    this.#parts = parts;
  }

  /** The nodes of which a second daemon was seen lately. */
  get duplicated(): readonly NodeId[] {
    const nowMs = this.#parts.clock();
    return [...this.#seenMs].filter(([, seenMs]) => nowMs - seenMs < duplicateShownMs).map(([node]) => node);
  }

  /**
   * Must be called periodically. Checks in the background who answers at this node's recorded address: at startup, and
   * while members refuse this node.
   */
  maintain(): void {
    const { self, addresses, transport } = this.#parts;
    if (this.#isAsking || (this.#hasAsked && transport().refusing().length === 0)) return;
    this.#hasAsked = true;
    const address = addresses.members().find(({ id }) => id === self)?.address;
    if (address === undefined || isOwnAddress(parseAddress(address).host)) return;
    this.#isAsking = true;
    void this.instanceAt(self).then((instance) => {
      if (instance !== null && instance !== this.instance) this.#parts.retire({ cause: "duplicate", address });
      setTimeout(() => (this.#isAsking = false), askAgainMs).unref();
    });
  }

  /** Returns the instance that answers at the recorded address of a member, or null if none says it. */
  async instanceAt(node: NodeId): Promise<string | null> {
    const { self, identity, dialNode } = this.#parts;
    const client = dialNode(node, answerMs);
    const answer = await tryCall(client, ({ cluster }) => cluster.identify({ nodeId: self, instance: this.instance }));
    const isNode = answer?.nodeId === node && answer.epoch === identity.epoch && !answer.isRetired;
    return isNode && answer.instance !== "" ? answer.instance : null;
  }

  /** Called for each `Identify` request. Another instance with this node's key must be a duplicate. */
  noteQuestion({ instance }: IdentifyRequest, caller: Caller): void {
    const { self } = this.#parts;
    if (caller.kind === "node" && caller.id === self && instance !== "" && instance !== this.instance)
      this.noteDuplicate(self, "");
  }

  /** `from` is the address of its connection, if that is known. */
  noteDuplicate(node: NodeId, from: string): void {
    const { groupMember, requests, clock, log } = this.#parts;
    const subject = memberName(this.#parts, node);
    this.#seenMs.set(node, clock());
    log.error("a second daemon runs with a copy of the data directory of a node", { member: subject, from });
    if (groupMember.state.targets.size === 0 || levelOf(groupMember.state) < workingLevel) return;
    const begun = [{ kind: "node-duplicated", about: node, subject, detail: from && `from ${from}` } as const];
    requests
      .execute(oneTimeEnvelope({ kind: "notify-report", begun }), ownCommitMs)
      .catch((error: unknown) => log.warn("the incident was not recorded", { error: String(error) }));
  }
}
