/** Creates a cluster, and lets nodes join (rows M5 to M10). This file has both sides of a join. */

import { X509Certificate, randomUUID, timingSafeEqual } from "node:crypto";
import { UserError, withAdvice } from "../../base/errors.ts";
import { flag, sentences, withFlags } from "../../base/flagged-text.ts";
import { ownCommitMs } from "../../base/time-limits.ts";
import { validateCommand } from "../../core/state-machine/apply.ts";
import type { ClusterAnswered, Command, Envelope, TokenCreated } from "../../core/state-machine/model/commands.ts";
import { nodeSubject } from "../../core/state-machine/model/access/credential-record.ts";
import { parseName } from "../../core/state-machine/model/names.ts";
import { withOtherId } from "../../core/state-machine/model/access/requester.ts";
import { clusterOf, listAuthorities, listWorkers, signingPin } from "../../core/state-machine/state/query.ts";
import { type Configuration, isJoint, isMember, isVoter, type Member, members } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { committedConfiguration, configurationInForce } from "../../core/raft/state.ts";
import { parseAddress } from "../../transport/address.ts";
import type { Caller } from "../../transport/access/caller.ts";
import type { Connection } from "../../transport/client.ts";
import type { AddMemberRequest, AddMemberResponse } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import type { NodeKeys } from "../../transport/tls/node-keys.ts";
import { dial } from "../host/connections.ts";
import type { Ports } from "../host/daemon-ports.ts";
import type { Certificates } from "./certificates.ts";
import { pinOf } from "../../transport/access/invitation.ts";
import { newToken, useOfToken } from "./join-token.ts";
import type { Levels } from "./levels.ts";
import type { IntroducedKeys } from "../host/node-security.ts";
import { MemberChanges } from "./member-changes.ts";
import { SeedCalls, dialSeed, explainSeed, joinerIsUnreachable } from "./seed.ts";
import { RemovalCheck } from "./removal-check.ts";
import { oneTimeEnvelope } from "../requests/one-time-envelope.ts";
import { VoterKeeping, hasEnoughVoters } from "./voter-keeping.ts";
import type { Security } from "../../transport/access/security.ts";
import type { StoredAddresses } from "./addresses.ts";
import { addMember } from "./add-member.ts";

/** Identity of this node. */
export interface Self {
  readonly id: NodeId;
  readonly name: string;
  readonly address: string;
}

export interface MembershipOptions extends Ports<"groupMember" | "requests" | "dialNode" | "clock" | "log"> {
  readonly self: Self;
  readonly clusterId: () => string;
  /** Epoch of the cluster; 1 if there is none. */
  readonly epoch: () => number;
  readonly levels: Levels;
  readonly addresses: StoredAddresses;
  /** Ends the daemon with this error. */
  readonly fail: (error: unknown) => void;
  readonly keys: NodeKeys;
  readonly security: Security;
  readonly introduced: IntroducedKeys;
  readonly certificates: Certificates;
  /** Opens the port of this node, if it waits for a cluster. `hasKeys`: the nodes of this cluster have keys. */
  readonly openPort: (hasKeys: boolean) => Promise<unknown>;
  /** Stores the cluster id, and accepts peers from then on. */
  readonly setClusterId: (clusterId: string, epoch: number) => Promise<void>;
  /** Appends the first configuration to the log. */
  readonly bootstrap: (member: Member) => void;
  /** Called when the cluster has removed this node. */
  readonly removed: (configurationIndex: number) => void;
}

export interface Added {
  readonly clusterId: string;
  readonly stage: "learner" | "voter";
  /** Enough members vote, so the joiner stays a learner for now. */
  readonly hasEnoughVoters: boolean;
  readonly configuration: Configuration;
  /** Certificates in DER. */
  readonly authorities: readonly Buffer[];
}

export interface Joined {
  readonly clusterId: string;
  readonly seedName: string;
  /** How far the clock of the seed is ahead of that of this node. */
  readonly seedAheadMs: number;
  /** Enough members vote, so this node is a learner. */
  readonly isSpare: boolean;
}

const dialBackMs = 10_000;
const joinPauseMs = 100;
const seedCount = 3;

export class Membership {
  /** Changes of existing members. */
  readonly changes: MemberChanges;
  readonly #voters: VoterKeeping;
  readonly #options: MembershipOptions;
  readonly #removalCheck: RemovalCheck;
  #forgetting = false;

  constructor(options: MembershipOptions) {
    this.#options = options;
    this.#removalCheck = new RemovalCheck(options);
    const { self, groupMember, requests, dialNode, clock } = options;
    this.#voters = new VoterKeeping(options);
    this.changes = new MemberChanges({
      self: self.id,
      groupMember,
      requests,
      dialNode,
      clock,
      resolve: (node) => this.resolve(node),
    });
  }

  /** Runs periodically. */
  maintain(): void {
    this.#voters.maintain();
    this.#forgetWorkers();
  }

  /** Runs periodically, at any level: no level is raised without a member that has moved, or with a removed one. */
  maintainOwnPlace(): void {
    this.#removalCheck.run();
    this.#options.addresses.maintain(this.#options.requests, this.#options.log);
  }

  /** Makes this node the first member of a new cluster. After an interruption it continues where it stopped. */
  async initialize(timeoutMs: number): Promise<string> {
    const { self, groupMember, requests, clusterId, setClusterId, bootstrap, levels, clock } = this.#options;
    const { certificates, keys, openPort } = this.#options;
    const deadline = clock() + timeoutMs;
    if (clusterOf(groupMember.state) !== undefined) throw this.#alreadyMember();
    const joining = clusterId() !== "" && groupMember.raft.log.lastIndex === 0 && groupMember.raft.currentTerm > 0;
    if (joining) throw this.#alreadyMember();
    // A new cluster starts at the newest level, so no older program may open its data.
    const { most: level } = levels.program();
    await keys.requireFounderKeys();
    await openPort(true);
    if (clusterId() === "") await setClusterId(randomUUID(), 1);
    await levels.fence(level);
    if (groupMember.raft.log.lastIndex === 0) bootstrap({ id: self.id, name: self.name, address: self.address });
    const command: Command = {
      kind: "cluster-init",
      clusterId: clusterId(),
      level,
      onLeaseLoss: "freeze",
    };
    // The session has the id of the cluster, so a repeated call after a crash sends the same request.
    const answer = await requests.execute<ClusterAnswered>(
      { client: clusterId(), sequence: 1, acknowledged: 1, command },
      timeoutMs,
    );
    await certificates.found(deadline - clock());
    return answer.value.clusterId;
  }

  #alreadyMember(): UserError {
    const message = `this node is already a member of cluster ${this.#options.clusterId()}`;
    return new UserError("ALREADY_EXISTS", message, {
      node: this.#options.self.id,
      next: "See `blixard cluster status`.",
    });
  }

  /** Creates a join token. The secret is only in the return value; the log contains a hash. */
  async createToken(envelope: (command: Command) => Envelope, name: string, ttlMs: number, timeoutMs: number) {
    const { requests, clock, certificates, groupMember } = this.#options;
    const deadline = clock() + timeoutMs;
    // The joining node verifies this one by the pin, so wait until it has a certificate.
    await certificates.settle(timeoutMs);
    const addresses = this.#seedAddresses();
    const { token, command } = newToken(name, ttlMs, signingPin(groupMember.state), addresses);
    const first = envelope(command);
    const { value } = await requests.execute<TokenCreated>(first, timeoutMs);
    if (token.startsWith(value.tokenId)) return { token, addresses, expiresAtMs: value.expiresAtMs };
    // This is a repeated request, whose first response was lost together with the secret of the token. So create
    // another token.
    const repeated = oneTimeEnvelope(command, withOtherId(first.client, randomUUID()));
    const another = await requests.execute<TokenCreated>(repeated, deadline - clock());
    return { token, addresses, expiresAtMs: another.value.expiresAtMs };
  }

  /** Returns the addresses of a few members. This node comes first, because it is known to run. */
  #seedAddresses(): readonly string[] {
    const { self, addresses } = this.#options;
    const others = addresses.members().filter(({ id }) => id !== self.id);
    return [self, ...others].slice(0, seedCount).map(({ address }) => address);
  }

  /**
   * Joiner's side: asks a member to add this node, and waits until this node is a voter. With `standby`, or if enough
   * members vote, it is a learner.
   */
  async join(seedAddress: string, token: string, standby: boolean, timeoutMs: number): Promise<Joined> {
    const { self, clock, groupMember, log, certificates, clusterId } = this.#options;
    parseAddress(seedAddress);
    const joined = committedConfiguration(groupMember.raft).configuration;
    if (isVoter(joined, self.id) || (standby && isMember(joined, self.id))) throw this.#alreadyMember();
    if (joined.learners.some((learner) => learner.id === self.id && learner.standby === true)) {
      throw new UserError("WRONG_STATE", "this node joined as a standby, which does not become a voter by itself", {
        node: self.id,
        next: `Run \`blixard cluster promote ${self.name}\`.`,
      });
    }
    const deadline = clock() + timeoutMs;
    const dialAgain = (): Promise<Connection> => dialSeed(seedAddress, token, this.#options, timeoutMs);
    const seed = await dialAgain();
    try {
      // Before the port opens, the pin in the token must have proved that this is the right cluster.
      const { name: seedName, timeMs } = await seed.cluster.identify({}, { timeoutMs });
      const seedAheadMs = timeMs === null ? 0 : timeMs - Date.now();
      await this.#options.openPort(pinOf(token) !== null);
      const request = { nodeId: self.id, name: self.name, address: self.address, token, standby };
      const isSpare = await this.#untilMember(new SeedCalls(seed, dialAgain, clock), request, deadline, timeoutMs);
      // This node is a member and works without a certificate, which it gets when a node can sign it.
      await certificates
        .settle(deadline - clock())
        .catch((error: unknown) => log.warn("this node has no certificate yet", { reason: withAdvice(error) }));
      log.info("joined", { cluster: clusterId() });
      return { clusterId: clusterId(), seedName, seedAheadMs, isSpare };
    } catch (error) {
      throw await explainSeed(seedAddress, error);
    } finally {
      seed.close();
    }
  }

  /**
   * Repeats the request until this node is a member as wanted. Returns true if it is a learner because enough members
   * vote. Once the cluster has added this node, its own log is sufficient: the seed may die.
   */
  async #untilMember(
    seed: SeedCalls,
    request: Init<AddMemberRequest> & { readonly standby: boolean },
    deadline: number,
    timeoutMs: number,
  ): Promise<boolean> {
    const { self, clock, requests, groupMember, levels, clusterId } = this.#options;
    let hasEnough = false;
    try {
      for (; ; await requests.nextChange(joinPauseMs)) {
        const left = deadline - clock();
        if (left <= 0) throw this.#joinTimeout(request.standby, timeoutMs);
        const answer = await seed.addMember({ ...request, program: levels.program() }, left, clusterId() !== "");
        if (answer !== null) {
          // Do this before the first entry arrives, because older programs may not understand it.
          await levels.fence(answer.program?.level ?? 1);
          await this.#enter(answer);
          hasEnough = answer.stage === "learner" && answer.hasEnoughVoters;
        }
        const { configuration } = committedConfiguration(groupMember.raft);
        if (isVoter(configuration, self.id)) return false;
        if ((request.standby || hasEnough) && isMember(configuration, self.id)) return !request.standby;
      }
    } finally {
      seed.close();
    }
  }

  /** Makes this node one of the cluster. Throws `UserError` if it belongs to another one. */
  async #enter(answer: AddMemberResponse): Promise<void> {
    const { clusterId, epoch, setClusterId, keys } = this.#options;
    const { clusterId: joined, authorities } = answer;
    const joinedEpoch = answer.epoch || 1;
    // Do this before the node accepts peers.
    if (authorities.length > 0 && ["", joined].includes(clusterId()))
      await keys.trust(
        authorities.map((certificate) => new X509Certificate(certificate)),
        true,
      );
    if (clusterId() === "") await setClusterId(joined, joinedEpoch);
    if (clusterId() !== joined)
      throw new UserError("DATA_DIR_FOREIGN", `this node belongs to cluster ${clusterId()}, the seed to ${joined}`, {
        next: sentences(
          withFlags`If you do not need the former cluster, join with another ${flag("data-dir")}.`,
          "Keep this one: it has its disks.",
        ),
      });
    if (epoch() === joinedEpoch) return;
    throw new UserError(
      "WRONG_EPOCH",
      `this node belongs to epoch ${epoch()} of the cluster, the seed to ${joinedEpoch}`,
      { next: withFlags`Join again with ${flag("keep-disks")}.` },
    );
  }

  #joinTimeout(standby: boolean, timeoutMs: number): UserError {
    const isAdded = this.#options.clusterId() !== "";
    const message = `this node did not become a ${standby ? "learner" : "voter"} within ${timeoutMs} ms${isAdded ? "; the cluster continues to try" : ""}`;
    return new UserError("TIMEOUT", message, {
      node: this.#options.self.id,
      next: "See `blixard cluster members`, or join again with the same token.",
    });
  }

  /**
   * Member's side: checks the token through the log, connects to the joiner to verify its address, and adds it as a
   * learner. The leader promotes it when it has caught up, if more voters are wanted. Further calls return the
   * progress. `most` is the newest level that the joiner's program supports.
   */
  async addMember(joiner: Member, token: string, most: number, caller: Caller, timeoutMs: number): Promise<Added> {
    const { requests, groupMember, clusterId, levels } = this.#options;
    if (clusterId() === "")
      throw new UserError("NOT_INITIALIZED", "this node is not in a cluster yet", { next: "Join at a member." });
    checkMember(joiner);
    await requests.linearize(timeoutMs);
    const refusal = levels.refusalOf(most);
    if (refusal !== null)
      throw new UserError("CONFLICT", refusal, { next: "Upgrade the joining node, and join with the same token." });
    const placed = committedConfiguration(groupMember.raft).configuration;
    if (!isMember(placed, joiner.id)) {
      await this.#useToken(joiner, token, caller, timeoutMs);
      await this.#dialBack(joiner);
      requireUnusedAddress(placed, joiner);
      await addMember(requests, joiner, timeoutMs);
      await requests.linearize(timeoutMs);
    }
    const { configuration } = committedConfiguration(groupMember.raft);
    const stage = isVoter(configuration, joiner.id) ? "voter" : "learner";
    const authorities = listAuthorities(groupMember.state).map(({ certificate }) => Buffer.from(certificate, "base64"));
    return { clusterId: clusterId(), stage, hasEnoughVoters: hasEnoughVoters(groupMember), configuration, authorities };
  }

  async #useToken(joiner: Member, token: string, caller: Caller, timeoutMs: number): Promise<void> {
    const { groupMember, requests, self } = this.#options;
    const publicKey = this.#keyOf(joiner, caller);
    const command = useOfToken(token, joiner, publicKey);
    // Check the token before it is proposed, so that invalid tokens cannot fill the log. Time 0 means the time of the
    // log, so a fast local clock refuses no valid token.
    const refusal = validateCommand(groupMember.state, command, 0);
    if (refusal !== undefined)
      throw new UserError(refusal.code, refusal.message, {
        node: self.id,
        group: groupMember.raft.group,
        next: `The cluster refuses this token. Make another with \`blixard cluster token ${joiner.name}\` on a member, and join again.`,
      });
    if (publicKey === undefined && signingPin(groupMember.state) !== null)
      throw new UserError("CONFLICT", "a node joins this cluster by an encrypted connection only", {
        node: self.id,
        next: "Join with a new token, and with the version of blixard that the members run.",
      });
    await requests.execute(oneTimeEnvelope(command), timeoutMs);
  }

  /** Returns the SHA-256 of the key that the joiner has proved to own. */
  #keyOf({ id }: Member, caller: Caller): string | undefined {
    if (caller.kind === "stranger") return caller.publicKey;
    const isJoiner = caller.kind === "node" && caller.id === id;
    return isJoiner ? this.#options.groupMember.state.credentials.get(nodeSubject(id))?.keys[0] : undefined;
  }

  /** Verifies that the joiner answers at its address. Otherwise nothing is proposed (row M7). */
  async #dialBack(joiner: Member): Promise<void> {
    const client = dial(joiner.address, dialBackMs, this.#options.security);
    try {
      const { nodeId } = await client.cluster.identify({ program: this.#options.levels.program() });
      const same = nodeId.length === joiner.id.length && timingSafeEqual(Buffer.from(nodeId), Buffer.from(joiner.id));
      if (same) return;
      throw new UserError("CONFLICT", `the node at ${joiner.address} is ${nodeId}, not the joining node ${joiner.id}`, {
        next: withFlags`Start the joining node with ${flag("advertise")} set to an address of its own.`,
      });
    } catch (error) {
      const isUnreachable = error instanceof UserError && error.code === "UNREACHABLE";
      throw isUnreachable ? joinerIsUnreachable(this.#options.self.name, error) : error;
    } finally {
      client.close();
    }
  }

  /** Returns the member with this id or name. Throws if there is none. */
  resolve(node: string): Member {
    const { configuration } = configurationInForce(this.#options.groupMember.raft);
    const found = members(configuration).find((member) => member.id === node || member.name === node);
    if (found !== undefined) return found;
    throw new UserError("NOT_FOUND", `no member has the id or name ${node}`, {
      next: "See `blixard cluster members`.",
    });
  }

  /**
   * On the leader: removes the workers of nodes that are not members, one at a time. A worker that still has VMs stays,
   * so that operators see it.
   */
  #forgetWorkers(): void {
    const { groupMember, requests, log } = this.#options;
    const { configuration } = committedConfiguration(groupMember.raft);
    if (this.#forgetting || groupMember.raft.role !== "Leader" || isJoint(configuration)) return;
    const gone = listWorkers(groupMember.state).find(
      ({ worker, usage }) => usage.vms === 0 && !isMember(configuration, worker.node),
    );
    if (gone === undefined) return;
    this.#forgetting = true;
    const command: Command = { kind: "worker-remove", node: gone.worker.node };
    requests
      .execute(oneTimeEnvelope(command), ownCommitMs)
      .catch((error: unknown) =>
        log.debug("worker not forgotten yet", { worker: gone.worker.node, error: String(error) }),
      )
      .finally(() => {
        this.#forgetting = false;
      });
  }
}

function requireUnusedAddress(configuration: Configuration, { name, address }: Member): void {
  const other = members(configuration).find((member) => member.address === address || member.name === name);
  if (other === undefined) return;
  const message =
    other.address === address
      ? `the address ${address} belongs to ${other.name}`
      : `the name ${name} belongs to ${other.id}`;
  throw new UserError("CONFLICT", message, {
    next: `If this machine replaces ${other.name}, run \`blixard cluster remove ${other.name}\` on a member, and join again. Otherwise give it a name and an address of its own.`,
  });
}

function checkMember(joiner: Member): void {
  parseName(joiner.name, "node name");
  parseAddress(joiner.address);
  if (!/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(joiner.id)) {
    throw new UserError("INVALID_ARGUMENT", "a node id is a UUID");
  }
}
