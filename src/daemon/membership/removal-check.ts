/**
 * Finds out whether the cluster has removed this node, or given it another address, while it was off. The other nodes
 * refuse its messages, and its own log may not contain the change. So it asks them. It also learns of new voters.
 */

import { type Configuration, isMember, type Member, members } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { committedConfiguration, configurationInForce } from "../../core/raft/state.ts";
import { isSameAddress } from "../../transport/address.ts";
import type { Connection } from "../../transport/client.ts";
import type { IdentifyResponse } from "../../transport/messages.generated.ts";
import { dial } from "../host/connections.ts";
import type { MembershipOptions } from "./membership.ts";
import { wrongAddress } from "./own-address.ts";

/** Silence proves nothing: the next member is asked, and later all of them again. */
const answerWithinMs = 2_000;
const askAgainMs = 1_000;
/** Maximum number of members that ask within one `askAgainMs`. */
const askingAtOnce = 7;

/**
 * Returns how long a member without a leader waits before it asks, and before it asks again. Each question is a TLS
 * handshake on the thread that runs Raft. Members take turns, or they would keep the voters from electing a leader.
 */
export function askingTimes(configuration: Configuration, self: NodeId): { firstMs: number; againMs: number } {
  const all = members(configuration);
  const rank = all.findIndex(({ id }) => id === self) + 1;
  if (rank === 0) return { firstMs: askAgainMs, againMs: askAgainMs };
  return {
    firstMs: askAgainMs * Math.ceil(rank / askingAtOnce),
    againMs: askAgainMs * Math.ceil(all.length / askingAtOnce),
  };
}

/**
 * Returns the other members in the `known` configurations. After a crash, the committed one can be older than the log,
 * and may name nobody who is still there.
 */
export function membersToAsk(known: readonly Configuration[], self: NodeId, leader: NodeId | null): readonly Member[] {
  // Hundreds of learners must not all ask each other when the voters are gone.
  const all = known.flatMap((one) => (leader !== null && isMember(one, self) ? one.voters : members(one)));
  return [...new Map(all.map((member) => [member.id, member])).values()].filter(({ id }) => id !== self);
}

export class RemovalCheck {
  readonly #options: MembershipOptions;
  #isAsking = false;
  #leaderSeenMs: number;

  constructor(options: MembershipOptions) {
    this.#options = options;
    this.#leaderSeenMs = options.clock();
  }

  /** Runs periodically. */
  run(): void {
    const { groupMember, self, clusterId, clock } = this.#options;
    const { configuration, index } = committedConfiguration(groupMember.raft);
    const { leader, role, heardLeaderMs, options } = groupMember.raft;
    // A learner never forgets its leader, so check when it last heard from it.
    const isSilent = role !== "Leader" && clock() - heardLeaderMs > 2 * options.electionTimeoutMs;
    if (leader !== null && !isSilent) this.#leaderSeenMs = clock();
    const leaderlessMs = this.#isKeyed ? clock() - this.#leaderSeenMs : 0;
    if (this.#isAsking || index === 0 || clusterId() === "") return;
    const { firstMs, againMs } = askingTimes(configuration, self.id);
    if (isMember(configuration, self.id) && leaderlessMs <= firstMs) return;
    this.#isAsking = true;
    const others = membersToAsk([configuration, configurationInForce(groupMember.raft).configuration], self.id, leader);
    this.#ask(others).finally(() => setTimeout(() => (this.#isAsking = false), againMs).unref());
  }

  get #isKeyed(): boolean {
    return this.#options.keys.own !== null;
  }

  async #ask(others: readonly Member[]): Promise<void> {
    const { removed, log, security } = this.#options;
    for (const { id, address } of others) {
      const client = dial(address, answerWithinMs, security, id);
      try {
        const index = await (this.#isKeyed ? this.#removalKnownTo(client) : this.#absenceKnownTo(client));
        if (index === null) continue;
        if (index > 0) removed(index);
        return;
      } catch (error) {
        log.debug("a member did not say whether this node was removed", { address, error: String(error) });
      } finally {
        client.close();
      }
    }
  }

  /**
   * Returns the index of the entry that removed this node. Null: this member knows of no removal, but another one may.
   */
  async #removalKnownTo(client: Connection): Promise<number | null> {
    const answer = await client.cluster.identify({ nodeId: this.#options.self.id });
    if (!this.#isOurs(answer.clusterId, answer.epoch)) return null;
    this.#checkAddress(answer);
    this.#learnKeys(answer);
    return answer.removedIndex > 0 ? answer.removedIndex : null;
  }

  /**
   * The leader may have joined while this node was off, with a certificate of an authority that is new as well. Then
   * this node can accept it only on the word of a member whose key it has.
   */
  #learnKeys({ nodeId: member, voterKeys, configurationIndex }: IdentifyResponse): void {
    const { groupMember, introduced, security } = this.#options;
    if (configurationIndex <= configurationInForce(groupMember.raft).index) return;
    if (security.kind !== "tls" || security.isPlain(member)) return;
    for (const { nodeId, keys } of voterKeys) introduced.set(nodeId, keys);
  }

  #checkAddress({ memberAddress, configurationIndex }: IdentifyResponse): void {
    const { self, groupMember, addresses, fail } = this.#options;
    if (configurationIndex <= configurationInForce(groupMember.raft).index) return;
    if (isSameAddress(memberAddress, self.address) || addresses.unrecorded(self.id)?.from === memberAddress) return;
    const how = `run \`blixard cluster readdress ${self.name}=${self.address}\` on another member`;
    fail(wrongAddress(self.name, memberAddress, self.address, how));
  }

  /**
   * Like `#removalKnownTo`, in a cluster without keys, whose members may run the first release. A lagging log may also
   * lack a node that has just joined, so only a consistent read counts. 0: this node is a member.
   */
  async #absenceKnownTo(client: Connection): Promise<number | null> {
    const { group, clusterId, epoch } = await client.cluster.clusterStatus({ read: { consistent: true } });
    if (group === null || !this.#isOurs(clusterId, epoch)) return null;
    return group.members.every(({ id }) => id !== this.#options.self.id) ? group.configurationIndex : 0;
  }

  #isOurs(clusterId: string, epoch: number): boolean {
    return clusterId === this.#options.clusterId() && epoch === this.#options.epoch();
  }
}
