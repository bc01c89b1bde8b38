/**
 * Connection between this node and one peer: the stream that each side may have opened, the queue of messages, and the
 * forwarded requests that await a response.
 *
 * Messages are sent on one stream only. If both sides have opened one, it is the stream that the node with the smaller
 * id opened; so both sides choose the same without negotiation. The node that opened the other stream ends it. Messages
 * are received from both.
 */

import { status } from "@grpc/grpc-js";
import { UserError } from "../../base/errors.ts";
import type { GroupId, NodeId, RaftMessage } from "../../core/raft/message.ts";
import { parseAddress } from "../address.ts";
import { type EntryPacker, fromFrame, maxEntryBytes, toFrame } from "./codec.ts";
import { largestBodyBytes } from "../channel.ts";
import { isProved } from "../access/credentials.ts";
import { type DialEvents, Dialler } from "./dialler.ts";
import { DuplicateGuard } from "./duplicate-guard.ts";
import { Forwards } from "./forwards.ts";
import {
  type ForwardRequest,
  type Hello,
  type PeerFrame,
  type ProgramLevels,
  writePeerFrame,
} from "../messages.generated.ts";
import { Outbox, type Outgoing } from "./outbox.ts";
import type { PeerEvent, PeerLimits, PeerTransportOptions } from "./peer-options.ts";
import { type PeerStream, Refusal, type StreamEnd } from "./peer-stream.ts";
import { toDetail } from "../status.ts";
import type { PeerContact, PeerHandlers } from "./transport.ts";
import { type Init, encode } from "../wire.ts";
import { WireError } from "../wire-buffer.ts";
import type { Security } from "../access/security.ts";

/** Data that all links of a node share. */
export interface LinkContext {
  readonly selfId: NodeId;
  readonly security: Security;
  readonly limits: PeerLimits;
  readonly handlers: PeerHandlers;
  readonly packer: EntryPacker;
  hello(): Init<Hello>;
  /** Throws `Refusal` if the Hello comes from another cluster or epoch, or is invalid. */
  checkHello(hello: Hello): void;
  readonly instanceAt?: PeerTransportOptions["instanceAt"];
  report(event: PeerEvent): void;
}

type Frame = Init<PeerFrame>;

/**
 * Returns the node that sends `message`. A voter may send a learner the entries of the leader, but no other message of
 * another node. The learner checks that the sender is a voter (`core/raft/relay.ts`).
 */
function senderOf(message: RaftMessage): NodeId {
  return (message.kind === "AppendEntriesRequest" ? message.relay : undefined) ?? message.from;
}

function encodeBatch(frames: readonly Frame[]): Buffer {
  const [first, ...more] = frames;
  return encode(writePeerFrame, { frame: first?.frame, more });
}

export class PeerLink implements DialEvents {
  readonly peer: NodeId;
  dropped = 0;
  /** The peer has rejected the last connection of this node. */
  isRefused = false;
  /** Address from the peer's last Hello. */
  helloAddress: string | undefined;
  readonly #context: LinkContext;
  readonly #outbox: Outbox<Frame>;
  readonly #forwards: Forwards;
  readonly #dialler: Dialler;
  readonly #duplicates: DuplicateGuard | undefined;
  #address: string | undefined;
  #accepted: PeerStream | undefined;
  #incarnation = 0;
  #forwardsBeingServed = 0;
  #program: ProgramLevels | null = null;
  #connectedNow = false;
  #lostAtMs: number | null = null;
  #lastTrouble = "";
  /** Whether a message was sent or received since the last `slowDownIfIdle`. */
  #wasUsed = false;
  #slowdown = 1;

  constructor(peer: NodeId, context: LinkContext) {
    const { limits, security } = context;
    this.peer = peer;
    this.#context = context;
    this.#outbox = new Outbox({ count: limits.queueCount, bytes: limits.queueBytes }, encodeBatch);
    this.#forwards = new Forwards(peer, limits.forwardsInFlight);
    this.#dialler = new Dialler(peer, limits, security, this, (stream) => stream.sendHello(context.hello()));
    const { instanceAt } = context;
    this.#duplicates =
      instanceAt &&
      new DuplicateGuard({
        connected: () => this.#sender()?.instance,
        askAddress: () => instanceAt(peer),
        disconnect: () => this.#disconnect(),
        report: (from) => context.report({ kind: "duplicate-peer", peer, from }),
      });
  }

  get connected(): boolean {
    return this.#connectedNow;
  }

  get contact(): PeerContact {
    const lostMs = this.#lostAtMs === null ? null : Math.round(performance.now() - this.#lostAtMs);
    return { program: this.#program, lostMs: this.#connectedNow ? 0 : lostMs };
  }

  /** Reason why a stream does not prove who the peer is; null: all do. */
  get identityProblem(): string | null {
    const streams = [this.#accepted, this.#dialler.state === "up" ? this.#dialler.stream : undefined].filter(
      (stream) => stream !== undefined,
    );
    const isDoubtful = streams.some(({ call }) => !isProved(this.#context.security, call.caller, this.peer));
    return isDoubtful ? "connections between nodes must be encrypted" : null;
  }

  get streams(): number {
    return (this.#accepted === undefined ? 0 : 1) + (this.#dialler.stream === undefined ? 0 : 1);
  }

  /** The peer's address in the configuration. */
  get address(): string | undefined {
    return this.#address;
  }

  /** Address from which a snapshot can be pulled. */
  get reachableAt(): string | undefined {
    return this.#address ?? this.helloAddress;
  }

  /** True if the link has no address and no streams, so it can be removed. */
  get unused(): boolean {
    return this.#address === undefined && this.#accepted === undefined && this.#dialler.stream === undefined;
  }

  /**
   * Sets the peer's address from the configuration. Undefined: the peer is not a member, so this node does not connect
   * to it.
   */
  setAddress(address: string | undefined): void {
    if (address === this.#address) return;
    const valid = address === undefined || this.#isAddress(address);
    this.#address = valid ? address : undefined;
    // Send queued messages, such as the notice to a removed node, before the stream ends.
    if (this.#address === undefined) {
      this.#dialler.rest();
      if (this.#dialler.state === "connecting") this.#dialler.stop("the peer is no longer a member");
      else if (this.#dialler.state === "up" && this.#sender() === this.#dialler.stream) this.#outbox.end();
      return;
    }
    if (this.#dialler.state !== "idle" && this.#dialler.state !== "up")
      this.#dialler.stop("the peer has another address");
    this.#dialIfAlone();
  }

  /** Must be called periodically. Until its next message, an idle link pings and reconnects less often. */
  slowDownIfIdle(factor: number): void {
    if (!this.#wasUsed && this.#forwards.isIdle) this.#slowDown(factor);
    this.#wasUsed = false;
  }

  #noteUse(): void {
    this.#wasUsed = true;
    if (this.#slowdown > 1) this.#slowDown(1);
  }

  #slowDown(factor: number): void {
    this.#slowdown = factor;
    this.#accepted?.call.slowPings(factor);
    this.#dialler.stream?.call.slowPings(factor);
    this.#dialler.slowDown(factor);
  }

  send(message: RaftMessage, clock: number): void {
    const frame = toFrame(message, clock, this.#context.packer);
    const entriesBytes = frame.entries?.length ?? 0;
    // The peer would reject the message and close the stream.
    const tooLarge = entriesBytes > maxEntryBytes;
    if (tooLarge || !this.#push({ frame: { kind: "raft", value: frame } }, { bytes: 160 + entriesBytes }))
      this.dropped += 1;
  }

  forward(group: GroupId, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    if (body.length > largestBodyBytes) {
      return Promise.reject(
        new UserError("MESSAGE_TOO_LARGE", `a request of ${body.length} bytes is too large`, { group }),
      );
    }
    const push = (value: Init<ForwardRequest>, outgoing: Omit<Outgoing<unknown>, "message">): boolean =>
      this.#push({ frame: { kind: "forwardRequest", value } }, outgoing);
    // The frame has whole milliseconds. Another number could not be encoded, which would end the daemon.
    return this.#forwards.request(group, body, Math.ceil(timeoutMs), push, () => this.#sender());
  }

  /**
   * Takes over a stream that the peer opened, after its Hello was accepted. Throws `Refusal` if a later start of the
   * peer is known, or another daemon is connected in its name.
   */
  accept(stream: PeerStream, hello: Hello): void {
    this.#duplicates?.admit(stream);
    if (hello.incarnation < this.#incarnation) throw new Refusal("this node has restarted since");
    this.#incarnation = hello.incarnation;
    this.helloAddress = hello.address;
    this.#program = hello.program;
    const replaced = this.#accepted;
    this.#accepted = stream;
    stream.sendHello(this.#context.hello());
    this.#dialler.rest();
    this.#choose();
    replaced?.abort(status.ABORTED, "the node has opened another connection");
  }

  /** Disconnects a peer that must be refused. The peer gets the reason when it connects again. */
  refuse(reason: string): void {
    this.#accepted?.abort(status.FAILED_PRECONDITION, reason);
    this.#dialler.stream?.abort(status.FAILED_PRECONDITION, reason);
  }

  close(): void {
    this.#address = undefined;
    this.#dialler.stop("this node is stopping");
    this.#accepted?.abort(status.UNAVAILABLE, "this node is stopping");
    this.#lost("this node is stopping");
  }

  hello(stream: PeerStream, hello: Hello): void {
    this.#context.checkHello(hello);
    if (hello.nodeId !== this.peer) {
      throw new Refusal(`node ${this.peer} was expected, but ${hello.nodeId || "a node without an id"} answers there`);
    }
    this.#incarnation = Math.max(this.#incarnation, hello.incarnation);
    this.helloAddress = hello.address;
    this.#program = hello.program;
    this.#dialler.up();
    this.#lastTrouble = "";
    this.#choose();
    // The daemon at the recorded address is the genuine node, so drop a stream from any other instance.
    if (this.#duplicates !== undefined && this.#accepted?.instance !== stream.instance)
      this.#accepted?.abort(status.ABORTED, "another daemon answers at the address of this node");
  }

  frame(_stream: PeerStream, { frame }: PeerFrame): void {
    this.#noteUse();
    switch (frame?.kind) {
      case "raft": {
        const message = fromFrame(frame.value);
        if (senderOf(message) !== this.peer)
          throw new WireError(`${this.peer} sends a message in the name of ${senderOf(message)}`);
        if (message.to !== this.#context.selfId) throw new WireError(`a message for ${message.to} came to this node`);
        this.#context.handlers.message(message, frame.value.clock);
        return;
      }
      case "forwardRequest":
        void this.#serveForward(frame.value);
        return;
      case "forwardResponse":
        this.#forwards.answered(frame.value);
        return;
      default:
        throw new WireError("a peer greets twice");
    }
  }

  malformed(_stream: PeerStream, reason: string): void {
    this.#context.report({ kind: "malformed", peer: this.peer, reason });
  }

  ended(stream: PeerStream, end: StreamEnd): void {
    const wasUp = stream.peer !== undefined;
    if (stream === this.#accepted) this.#accepted = undefined;
    // After a normal end, the responses to forwarded requests arrive on the other stream.
    if (!end.graceful) this.#forwards.broke(stream, end.reason);
    if (stream === this.#dialler.stream) {
      this.#dialler.down(this.#address !== undefined && this.#accepted === undefined, end);
      if (!wasUp) this.#logTrouble(end);
    }
    this.#choose();
    if (this.#sender() !== undefined || (end.graceful && this.#dialler.state === "connecting")) return;
    this.#lost(end.reason);
    if (end.nobodyListens) this.#context.handlers.peerGone(this.peer);
    this.#dialIfAlone();
  }

  /** Requests do not wait for a long attempt, because their callers may have another node to ask. */
  overdue(reason: string): void {
    if (this.#sender() === undefined) this.#lost(reason);
  }

  #disconnect(): void {
    const reason = "the node has opened another connection";
    this.#accepted?.abort(status.ABORTED, reason);
    this.#dialler.stream?.abort(status.ABORTED, reason);
  }

  #logTrouble({ refused, denied, reason }: StreamEnd): void {
    this.isRefused = refused || denied;
    if (reason === this.#lastTrouble) return;
    this.#lastTrouble = reason;
    this.#context.report({ kind: refused ? "refused-by-peer" : "unreachable", peer: this.peer, reason });
  }

  /** Called when no stream is left. Discards queued messages, since they would be outdated on the next stream. */
  #lost(reason: string): void {
    this.dropped += this.#outbox.length;
    this.#outbox.clear();
    this.#forwards.unreachable(reason);
    if (!this.#connectedNow) return;
    this.#connectedNow = false;
    this.#lostAtMs = performance.now();
    this.#context.handlers.peerChanged(this.peer, false);
  }

  #sender(): PeerStream | undefined {
    const dialled = this.#dialler.state === "up" ? this.#dialler.stream : undefined;
    if (dialled === undefined || this.#accepted === undefined) return dialled ?? this.#accepted;
    return this.#context.selfId < this.peer ? dialled : this.#accepted;
  }

  #choose(): void {
    const sender = this.#sender();
    this.#outbox.attach(sender?.call);
    if (sender === undefined) return;
    sender.call.slowPings(this.#slowdown);
    if (sender === this.#accepted && this.#dialler.state === "up") this.#dialler.stream?.retire();
    if (this.#connectedNow) return;
    this.#connectedNow = true;
    this.isRefused = false;
    this.#context.handlers.peerChanged(this.peer, true);
  }

  #dialIfAlone(): void {
    if (this.#address !== undefined && this.#accepted === undefined) this.#dialler.dial(this.#address);
  }

  #push(message: Frame, outgoing: Omit<Outgoing<unknown>, "message">): boolean {
    this.#noteUse();
    if (this.#sender() === undefined) {
      this.#dialIfAlone();
      if (this.#dialler.state !== "connecting") return false;
    }
    return this.#outbox.push({ message, ...outgoing });
  }

  async #serveForward({ group, id, body, timeoutMs }: ForwardRequest): Promise<void> {
    const { handlers, limits } = this.#context;
    const answer = (value: { body: Uint8Array } | { error: UserError }): void => {
      const filled = "body" in value ? { body: value.body } : { error: toDetail(value.error) };
      const bytes = 128 + ("body" in value ? value.body.length : value.error.message.length);
      const message: Frame = { frame: { kind: "forwardResponse", value: { group, id, ...filled } } };
      if (!this.#push(message, { bytes })) this.dropped += 1;
    };
    if (this.#forwardsBeingServed >= limits.forwardsInFlight) {
      return answer({ error: new UserError("OVERLOADED", "the leader has too many forwarded requests", { group }) });
    }
    this.#forwardsBeingServed += 1;
    try {
      const reply = await handlers.forward(group, body, this.peer, timeoutMs);
      if (reply.length > largestBodyBytes)
        throw new UserError("MESSAGE_TOO_LARGE", "the answer is too large", { group });
      answer({ body: reply });
    } catch (error) {
      if (!(error instanceof UserError)) this.#context.report({ kind: "failed", peer: this.peer, error });
      const shown =
        error instanceof UserError ? error : new UserError("FAILED", "the request failed inside the leader", { group });
      answer({ error: shown });
    } finally {
      this.#forwardsBeingServed -= 1;
    }
  }

  #isAddress(address: string): boolean {
    try {
      parseAddress(address);
      return true;
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      this.#context.report({ kind: "unreachable", peer: this.peer, reason: error.message });
      return false;
    }
  }
}
