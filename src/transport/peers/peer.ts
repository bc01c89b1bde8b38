/** Transport between daemons: one bidirectional stream for each pair carries the messages of all groups. */

import { status } from "@grpc/grpc-js";
import { UserError } from "../../base/errors.ts";
import type { Member } from "../../core/raft/configuration.ts";
import type { GroupId, NodeId, RaftMessage } from "../../core/raft/message.ts";
import { isSameAddress } from "../address.ts";
import { AnswerSender } from "../serving/answers.ts";
import { EntryPacker } from "./codec.ts";
import type { Caller } from "../access/caller.ts";
import { isProved } from "../access/credentials.ts";
import type { MessageStream } from "../http2/message-stream.ts";
import { type Hello, type ProgramLevels, type PullSnapshotRequest, peerMethods } from "../messages.generated.ts";
import { type LinkContext, PeerLink } from "./peer-link.ts";
import { type PeerLimits, type PeerTransportOptions, defaultPeerLimits } from "./peer-options.ts";
import { PeerStream, type PeerStreamEvents, Refusal } from "./peer-stream.ts";
import { pullFrom, serveSnapshot } from "./snapshot.ts";
import { toStatus } from "../status.ts";
import type { PeerContact, PeerTransport, SnapshotPage } from "./transport.ts";
import type { Init } from "../wire.ts";
import { WireError } from "../wire-buffer.ts";

/** Handlers for the calls of the service `Peer`. */
export interface PeerService {
  connect(call: MessageStream): void;
  pullSnapshot(call: MessageStream): void;
}

export interface PeerStatistics {
  /** Number of messages that were not sent, because there was no stream or the queue was full. */
  readonly dropped: number;
  readonly connected: readonly NodeId[];
  /** Number of open streams. A peer has one, or for a moment two if both sides have connected. */
  readonly streams: number;
}

export interface RunningPeerTransport extends PeerTransport {
  /** Pass this to `RunningServer.servePeers`. */
  readonly service: PeerService;
  statistics(): PeerStatistics;
  /** Returns the members that have rejected the last connection of this node. */
  refusing(): readonly NodeId[];
}

/** Upper limit of the list of refusals that have been reported. */
const rememberedRefusals = 100;

/**
 * Starts the transport. It connects to the members given to `setMembers`, and accepts the connections of others through
 * `service`.
 */
export function startPeerTransport(options: PeerTransportOptions): RunningPeerTransport {
  return new Peers(options);
}

/** Epoch of a new cluster. Also the default for peers of the first release, which do not send this field. */
const firstEpoch = 1;

function epochRefusal(mine: number, theirs: number): string {
  const older = Math.min(mine, theirs);
  const newer = Math.max(mine, theirs);
  return `the cluster was recovered and is in epoch ${newer}; a member of epoch ${older} was given up, and must join anew with \`blixard join TOKEN --keep-disks\``;
}

class Peers implements RunningPeerTransport {
  readonly service: PeerService;
  readonly #options: PeerTransportOptions;
  readonly #limits: PeerLimits;
  readonly #context: LinkContext;
  readonly #links = new Map<NodeId, PeerLink>();
  readonly #loggedRefusals = new Set<string>();
  readonly #idleTimer: NodeJS.Timeout;
  #droppedElsewhere = 0;
  #closed = false;

  constructor(options: PeerTransportOptions) {
    const { self, clusterId, security, handlers } = options;
    this.#options = options;
    this.#limits = { ...defaultPeerLimits, ...options.limits };
    this.#context = {
      selfId: self.id,
      security,
      limits: this.#limits,
      handlers,
      packer: new EntryPacker(),
      hello: () => ({
        clusterId: clusterId(),
        epoch: this.#epoch,
        nodeId: self.id,
        address: self.address,
        incarnation: self.incarnation,
        instance: self.instance ?? "",
        configurationIndex: options.configurationIndex?.() ?? 0,
        ...this.#program,
      }),
      checkHello: (hello) => this.#checkHello(hello),
      instanceAt: options.instanceAt,
      report: (event) => this.#report(event),
    };
    this.service = { connect: (call) => this.#accept(call), pullSnapshot: (call) => this.#servePull(call) };
    this.#idleTimer = setInterval(() => this.#slowDownIdleLinks(), this.#limits.idleAfterMs).unref();
  }

  #slowDownIdleLinks(): void {
    const factor = Math.ceil(this.#links.size / this.#limits.idleLinksAtFullPace);
    for (const link of this.#links.values()) link.slowDownIfIdle(factor);
  }

  setMembers(members: readonly Member[]): void {
    const addresses = new Map(members.map(({ id, address }) => [id, address]));
    addresses.delete(this.#options.self.id);
    for (const link of this.#links.values()) {
      if (addresses.has(link.peer)) continue;
      link.setAddress(undefined);
      this.#forgetIfUnused(link);
    }
    for (const [id, address] of addresses) this.#linkTo(id).setAddress(address);
  }

  send(message: RaftMessage, clock: number): void {
    const link = this.#links.get(message.to);
    if (link === undefined) this.#droppedElsewhere += 1;
    else link.send(message, clock);
  }

  forward(peer: NodeId, group: GroupId, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const link = this.#links.get(peer);
    if (link !== undefined) return link.forward(group, body, timeoutMs);
    return Promise.reject(new UserError("UNREACHABLE", `node ${peer} is not known here`, { group }));
  }

  pullSnapshot(peer: NodeId, group: GroupId, atLeastIndex: number): AsyncIterable<SnapshotPage> {
    const { security, clusterId, self } = this.#options;
    const address = this.#links.get(peer)?.reachableAt;
    const request = {
      group,
      nodeId: self.id,
      clusterId: clusterId(),
      epoch: this.#epoch,
      atLeastIndex,
      ...this.#program,
    };
    return pullFrom({
      peer,
      address,
      security,
      request,
      silenceMs: this.#limits.snapshotSilenceMs,
      resumed: (received, reason) => this.#report({ kind: "snapshot-resumed", peer, received, reason }),
    });
  }

  connected(peer: NodeId): boolean {
    return this.#links.get(peer)?.connected ?? false;
  }

  refuseAgain(): void {
    for (const link of this.#links.values()) {
      const reason = link.connected ? (this.#refusalOf(link.contact.program) ?? link.identityProblem) : null;
      if (reason !== null) link.refuse(reason);
    }
  }

  contact(peer: NodeId): PeerContact {
    return this.#links.get(peer)?.contact ?? { program: null, lostMs: null };
  }

  statistics(): PeerStatistics {
    const links = [...this.#links.values()];
    return {
      dropped: this.#droppedElsewhere + links.reduce((sum, link) => sum + link.dropped, 0),
      connected: links.filter((link) => link.connected).map((link) => link.peer),
      streams: links.reduce((sum, link) => sum + link.streams, 0),
    };
  }

  refusing(): readonly NodeId[] {
    return [...this.#links.values()].filter((link) => link.isRefused).map((link) => link.peer);
  }

  close(): Promise<void> {
    this.#closed = true;
    clearInterval(this.#idleTimer);
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
    return Promise.resolve();
  }

  get #epoch(): number {
    return this.#options.epoch?.() ?? firstEpoch;
  }

  /** The first release does not send levels; it supports level 1 only. */
  #refusalOf(program: ProgramLevels | null): string | null {
    return this.#options.refusalOf?.(program?.most ?? 1) ?? null;
  }

  get #program(): { readonly program?: Init<ProgramLevels> } {
    const { program } = this.#options;
    return program === undefined ? {} : { program: program() };
  }

  #report(event: Parameters<LinkContext["report"]>[0]): void {
    this.#options.report?.(event);
  }

  #checkHello(hello: Hello): void {
    const mine = this.#options.clusterId();
    const { id } = this.#options.self;
    if (mine === "") throw new Refusal("this node is not in a cluster yet");
    if (hello.clusterId !== mine)
      throw new Refusal(`this node is of cluster ${mine}, not of ${hello.clusterId || "none"}`);
    const epoch = hello.epoch || firstEpoch;
    if (epoch !== this.#epoch) throw new Refusal(epochRefusal(this.#epoch, epoch));
    const reason = this.#refusalOf(hello.program);
    if (reason !== null) throw new Refusal(reason);
    if (hello.nodeId === "" || hello.nodeId.length > 64) throw new Refusal("the greeting names no node");
    if (hello.nodeId === id) throw new Refusal(`the greeting has the id of this node, ${id}`);
    this.#checkAddress(hello);
  }

  /**
   * Refuses a daemon that runs from the old copy of a moved data directory. It has the same key, but another address
   * and an older configuration.
   */
  #checkAddress({ nodeId, address, configurationIndex }: Hello): void {
    const recorded = this.#links.get(nodeId)?.address ?? address;
    const isOlder = configurationIndex > 0 && configurationIndex < (this.#options.configurationIndex?.() ?? 0);
    if (isOlder && !isSameAddress(recorded, address))
      throw new Refusal(`the cluster knows node ${nodeId} at ${recorded}, not at ${address}`);
  }

  #checkCaller(caller: Caller, node: NodeId): void {
    if (caller.kind === "former") throw new Refusal(`node ${caller.id} was removed from the cluster`);
    if (!isProved(this.#options.security, caller, node))
      throw new Refusal(`this connection does not prove to come from node ${node}`);
  }

  #linkTo(peer: NodeId): PeerLink {
    const known = this.#links.get(peer);
    if (known !== undefined) return known;
    const link = new PeerLink(peer, this.#context);
    this.#links.set(peer, link);
    return link;
  }

  #forgetIfUnused(link: PeerLink): void {
    if (!link.unused || this.#links.get(link.peer) !== link) return;
    this.#droppedElsewhere += link.dropped;
    this.#links.delete(link.peer);
  }

  /** Handles a stream that another node has opened. The stream belongs to a link when its Hello has been accepted. */
  #accept(call: MessageStream): void {
    let link: PeerLink | undefined;
    const events: PeerStreamEvents = {
      hello: (stream, hello) => {
        link = this.#admit(stream, hello);
      },
      frame: (stream, frame) => link?.frame(stream, frame),
      malformed: (stream, reason) => {
        if (link === undefined) this.#report({ kind: "malformed", peer: `unknown (${call.remote})`, reason });
        else link.malformed(stream, reason);
      },
      ended: (stream, end) => {
        if (link === undefined) return;
        link.ended(stream, end);
        this.#forgetIfUnused(link);
      },
    };
    const stream = new PeerStream(call, "accepted", events);
    // Close the stream if the other side sends no Hello in time.
    setTimeout(() => {
      if (stream.peer === undefined) stream.abort(status.DEADLINE_EXCEEDED, "no greeting came");
    }, this.#limits.connectTimeoutMs).unref();
  }

  #admit(stream: PeerStream, hello: Hello): PeerLink {
    try {
      if (this.#closed) throw new Refusal("this node is stopping");
      this.#checkHello(hello);
      this.#checkCaller(stream.call.caller, hello.nodeId);
      const link = this.#linkTo(hello.nodeId);
      link.accept(stream, hello);
      return link;
    } catch (error) {
      if (error instanceof Refusal) this.#logRefusal(hello, error.message);
      throw error;
    }
  }

  #logRefusal({ nodeId, address }: Hello, reason: string): void {
    const key = `${nodeId} ${reason}`;
    if (this.#loggedRefusals.has(key)) return;
    if (this.#loggedRefusals.size >= rememberedRefusals) this.#loggedRefusals.clear();
    this.#loggedRefusals.add(key);
    this.#report({ kind: "refused-peer", peer: nodeId, address, reason });
  }

  #servePull(call: MessageStream): void {
    const answers = new AnswerSender(call, (bytes) => {
      let from = "unknown";
      const fail = (error: unknown): void => {
        const known =
          error instanceof WireError
            ? new UserError("INVALID_ARGUMENT", `the request is malformed: ${error.message}`)
            : error instanceof Refusal
              ? new UserError("CONFLICT", error.message)
              : error;
        if (!(known instanceof UserError)) this.#report({ kind: "failed", peer: from, error });
        answers.refuse(
          toStatus(known instanceof UserError ? known : new UserError("FAILED", "the snapshot could not be read")),
        );
      };
      const serve = async (): Promise<void> => {
        const request = peerMethods.pullSnapshot.requestDeserialize(bytes);
        from = request.nodeId;
        this.#checkCaller(call.caller, request.nodeId);
        await serveSnapshot(answers, this.#openSnapshot(request), request.packed);
      };
      serve().catch(fail);
    });
    call.listen(answers);
  }

  /** Throws `UserError` if the request comes from another cluster or epoch, or from a program that is refused. */
  #openSnapshot({
    clusterId,
    epoch: claimed,
    group,
    atLeastIndex,
    resume,
    received,
    program,
  }: PullSnapshotRequest): AsyncIterable<SnapshotPage> {
    const mine = this.#options.clusterId();
    if (mine === "" || clusterId !== mine)
      throw new UserError("CONFLICT", `this node is of cluster ${mine || "none"}, not of ${clusterId || "none"}`);
    const epoch = claimed || firstEpoch;
    if (epoch !== this.#epoch) throw new UserError("WRONG_EPOCH", epochRefusal(this.#epoch, epoch));
    const reason = this.#refusalOf(program);
    if (reason !== null) throw new UserError("CONFLICT", reason);
    return this.#options.handlers.snapshot(group, atLeastIndex, resume === "" ? null : { snapshot: resume, received });
  }
}
