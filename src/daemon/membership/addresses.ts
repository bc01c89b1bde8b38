/**
 * The addresses of members. Only an admin changes them: a copy of a data directory has the key of the original, so a
 * daemon that shows up at another address may be a second instance of the node.
 */

import { UserError } from "../../base/errors.ts";
import { flag, sentences, withFlags } from "../../base/flagged-text.ts";
import { isLoopback, isUnspecified } from "../../base/loopback-address.ts";
import { ownCommitMs } from "../../base/time-limits.ts";
import { type AddressChange, type Configuration, type Member, members } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { nextConfiguration } from "../../core/raft/next-configuration.ts";
import { committedConfiguration, configurationInForce } from "../../core/raft/state.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import { formatAddress, isSameAddress, parseAddress } from "../../transport/address.ts";
import { insecure } from "../../transport/access/credentials.ts";
import { knock } from "../../transport/knock.ts";
import type { NodeKeys } from "../../transport/tls/node-keys.ts";
import { securityByPin } from "../../transport/tls/pin.ts";
import { dial } from "../host/connections.ts";
import type { Log } from "../host/log.ts";
import { tryCall } from "../host/member-call.ts";
import type { OwnIdentity } from "../host/own-identity.ts";
import type { Requests } from "../requests/requests.ts";

const answerMs = 3_000;
const recordPauseMs = 5_000;

/** A member by name or id, and the address that an admin gives it. */
export interface WantedAddress {
  readonly node: string;
  readonly address: string;
}

/** Returns the changes that give the members these addresses. Throws if they would not work. */
export function addressChanges(
  all: readonly Member[],
  wanted: readonly WantedAddress[],
  hasKeys: boolean,
): readonly AddressChange[] {
  const next = "See `blixard cluster members`.";
  const changes = namedMembers(all, wanted).map(({ member, address }) => ({
    id: member.id,
    from: member.address,
    to: usableAddress(address, hasKeys),
  }));
  const changed = nextConfiguration({ voters: all, learners: [] }, { kind: "readdress", changes }, () => 0, 0);
  if ("code" in changed) throw new UserError(changed.code, changed.message, { next });
  return changes.filter(({ from, to }) => from !== to);
}

export function namedMembers(
  all: readonly Member[],
  wanted: readonly WantedAddress[],
): readonly { readonly member: Member; readonly address: string }[] {
  const named = wanted.map(({ node, address }) => {
    const member = all.find(({ id, name }) => id === node || name === node);
    if (member !== undefined) return { member, address };
    const names = all.map(({ name }) => name).join(", ");
    throw new UserError("NOT_FOUND", `no member has the id or name ${node}`, { next: `The members are ${names}.` });
  });
  if (new Set(named.map(({ member }) => member)).size === named.length) return named;
  throw new UserError("INVALID_ARGUMENT", "a member is named twice", { next: "Give each member one address." });
}

function usableAddress(text: string, hasKeys: boolean): string {
  const address = parseAddress(text);
  if (isUnspecified(address.host))
    throw new UserError("INVALID_ARGUMENT", `other nodes cannot connect to ${text}`, {
      next: sentences(
        "Give an address of the machine.",
        withFlags`With \`--listen 0.0.0.0\`, give the one of ${flag("advertise")}.`,
      ),
    });
  if (!hasKeys && !isLoopback(address.host))
    throw new UserError("WRONG_STATE", `other machines can reach ${text}, but the nodes of this cluster have no keys`, {
      next: "Start the nodes at their present addresses, and run `blixard cluster secure`.",
    });
  return formatAddress(address);
}

/** Throws if the member may still run at its former address. Another node may have taken that address. */
export async function requireVacated({ id, from, to }: AddressChange, name: string, keys: NodeKeys): Promise<void> {
  const { host, port } = parseAddress(from);
  if ((await knock(host, port, answerMs)) !== "accepted") return;
  // Nothing secret is sent, so any certificate will do.
  const anybody = { identifyCertificate: () => ({ kind: "node", id: "" }) as const };
  const client = dial(
    from,
    answerMs,
    keys.own === null ? insecure : { ...securityByPin(keys.own.tls, ""), ...anybody },
  );
  const answer = await tryCall(client, ({ cluster }) => cluster.identify({}));
  if (answer !== null && (answer.nodeId !== id || isSameAddress(answer.address, to))) return;
  throw answer === null
    ? stillThere(name, `a program still answers at ${from}`)
    : stillThere(name, `it runs at ${from}`);
}

export function stillThere(name: string, reason: string): UserError {
  return new UserError("WRONG_STATE", `the address of ${name} cannot change: ${reason}`, {
    next: `Stop it there first, with \`blixard node stop\`. Two daemons must never run as ${name}.`,
  });
}

/**
 * The changes that `cluster readdress --data-dir` has stored on this node. The node connects by them, because the log
 * cannot record them before the members have found each other.
 */
export class StoredAddresses {
  readonly #identity: OwnIdentity;
  readonly #groupMember: GroupMember;
  #isRecording = false;

  constructor(identity: OwnIdentity, groupMember: GroupMember) {
    this.#identity = identity;
    this.#groupMember = groupMember;
  }

  /** Returns the members with the addresses at which this node looks for them. */
  members(configuration = configurationInForce(this.#groupMember.raft).configuration): readonly Member[] {
    if (this.#identity.stored.addressChanges === undefined) return members(configuration);
    return members(configuration).map((member) => {
      const change = this.unrecorded(member.id, configuration);
      return change === undefined ? member : { ...member, address: change.to };
    });
  }

  /** Returns the stored change for this member, unless the configuration has it already. */
  unrecorded(
    node: NodeId,
    configuration = configurationInForce(this.#groupMember.raft).configuration,
  ): AddressChange | undefined {
    return this.#open(configuration).find(({ id }) => id === node);
  }

  /** Must be called periodically. Records the stored changes in the log, and then forgets them. */
  maintain(requests: Requests, log: Log): void {
    const { raft } = this.#groupMember;
    if (this.#identity.stored.addressChanges === undefined || this.#isRecording || raft.leader === null) return;
    this.#isRecording = true;
    this.#record(requests)
      .catch((error: unknown) => log.warn("the new addresses are not recorded yet", { error: String(error) }))
      .finally(() => setTimeout(() => (this.#isRecording = false), recordPauseMs).unref());
  }

  async #record(requests: Requests): Promise<void> {
    await requests.linearize(ownCommitMs);
    const changes = this.#open(committedOf(this.#groupMember));
    if (changes.length > 0) await requests.change({ kind: "readdress", changes }, ownCommitMs);
    await requests.linearize(ownCommitMs);
    await this.#identity.change({ addressChanges: undefined });
  }

  #open(configuration: Configuration): readonly AddressChange[] {
    const { addressChanges: stored = [] } = this.#identity.stored;
    return stored.filter(({ id, from }) => members(configuration).some((one) => one.id === id && one.address === from));
  }
}

const committedOf = ({ raft }: GroupMember): Configuration => committedConfiguration(raft).configuration;
