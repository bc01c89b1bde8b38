/** A member without a disk and without the replicated state: it only receives entries and acknowledges them. */

import { join } from "node:path";
import { crc32 } from "node:zlib";
import { type Configuration, isVoter, type Member } from "../src/core/raft/configuration.ts";
import type { Effect, RaftEvent } from "../src/core/raft/event.ts";
import type { RaftLog } from "../src/core/raft/log.ts";
import { seededRandom } from "../src/core/raft/random.ts";
import { type RaftState, defaultRaftOptions, emptyRestoredState, restoreRaft } from "../src/core/raft/state.ts";
import { step } from "../src/core/raft/step.ts";
import { local } from "../src/transport/access/caller.ts";
import { type RunningPeerTransport, startPeerTransport } from "../src/transport/peers/peer.ts";
import type { PeerHandlers } from "../src/transport/peers/transport.ts";
import { createServer } from "../src/transport/server.ts";
import type { ServiceHandlers } from "../src/transport/service.ts";
import { subjectOf } from "../src/transport/tls/certificate.ts";
import { NodeKeys } from "../src/transport/tls/node-keys.ts";
import type { TlsSecurity } from "../src/transport/access/security.ts";

export const clusterId = "bench";

/** The last entries of a log, for comparison. */
export interface LogEnd {
  readonly lastIndex: number;
  readonly checksum: number;
}

const comparedEntries = 200;

export function endOf(log: RaftLog): LogEnd {
  const { lastIndex } = log;
  const entries = log.slice(Math.max(log.startIndex + 1, lastIndex - comparedEntries + 1), lastIndex);
  return { lastIndex, checksum: entries.reduce((sum, { bytes }) => crc32(bytes, sum), 0) };
}

/** The nodes of this benchmark know each other, so they believe what a certificate says. */
function securityOf(keys: NodeKeys): TlsSecurity {
  return {
    kind: "tls",
    identify: () => local,
    keys: () => keys.own?.tls ?? null,
    isPlain: () => false,
    isOpen: () => false,
    isRevoked: () => false,
    isMemberAddress: () => true,
    identifyCertificate(certificate) {
      const subject = certificate === undefined ? undefined : subjectOf(certificate);
      return subject?.kind === "node" ? { kind: "node", id: subject.id } : local;
    },
  };
}

/** Starts the transport of a node, with TLS. */
export async function startTransport(
  { id, address }: Member,
  directory: string,
  message: PeerHandlers["message"],
): Promise<{ readonly security: TlsSecurity; readonly transport: RunningPeerTransport }> {
  const keys = await NodeKeys.load(id, join(directory, id));
  await keys.requireOwn();
  const security = securityOf(keys);
  const transport = startPeerTransport({
    self: { id, address, incarnation: 1 },
    clusterId: () => clusterId,
    security,
    // One process answers for hundreds of machines, so the first connections take long.
    limits: { connectTimeoutMs: 60_000 },
    handlers: {
      message,
      forward: () => Promise.reject(new Error("the nodes of this benchmark answer no requests")),
      snapshot: () => (async function* () {})(),
      peerChanged: () => {},
      peerGone: () => {},
    },
  });
  return { security, transport };
}

/** Number of connections that are opened at once. A handshake that waits for too many others would time out. */
const openedAtOnce = 16;

/** Connects to `members`, and resolves when all are connected. */
export async function connectTo(transport: RunningPeerTransport, members: readonly Member[]): Promise<void> {
  for (let count = 0; count < members.length;) {
    count += openedAtOnce;
    const first = members.slice(0, count);
    transport.setMembers(first);
    while (!first.every(({ id }) => transport.connected(id))) await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

export class Learner {
  readonly member: Member;
  readonly #transport: RunningPeerTransport;
  #clock = 0;
  #state: RaftState | null = null;

  private constructor(member: Member, transport: RunningPeerTransport) {
    this.member = member;
    this.#transport = transport;
  }

  static async start(id: string, directory: string): Promise<Learner> {
    const unbound = { id, name: id, address: "127.0.0.1:0" };
    const { security, transport } = await startTransport(unbound, directory, (message, clock) => {
      learner.#clock = Math.max(learner.#clock, clock);
      learner.#handle({ kind: "receive", message });
    });
    const handlers = { cluster: {}, image: {}, kv: {}, service: {}, task: {}, vm: {}, worker: {} };
    const server = await createServer({ node: id, security, handlers: handlers as unknown as ServiceHandlers });
    server.servePeers(transport.service);
    const address = await server.bind(unbound.address);
    const learner = new Learner({ ...unbound, address }, transport);
    return learner;
  }

  /**
   * Becomes a member of a new cluster. It gets no ticks, so it never campaigns. A voter connects to the learners, to
   * which it relays entries.
   */
  async enter(configuration: Configuration): Promise<void> {
    const restored = { ...emptyRestoredState, currentTerm: 1, startIndex: 1, startTerm: 1 };
    const raft = { ...defaultRaftOptions, keepEntries: 1024, keepBytes: 256 * 1024 };
    const stored = { ...restored, applied: { index: 1, term: 1, configuration, configurationIndex: 1 } };
    this.#state = restoreRaft("meta", this.member.id, raft, seededRandom(1), stored, 0);
    this.#state.effects = [];
    if (!isVoter(configuration, this.member.id)) return;
    await connectTo(this.#transport, configuration.learners);
  }

  get logEnd(): LogEnd | null {
    return this.#state && endOf(this.#state.log);
  }

  #handle(event: RaftEvent): void {
    if (this.#state === null) return;
    for (const effect of step(this.#state, event, performance.now())) this.#carryOut(effect);
  }

  #carryOut(effect: Effect): void {
    if (effect.kind === "send") return this.#transport.send(effect.message, ++this.#clock);
    if (effect.kind === "persist") return this.#handle({ kind: "persisted", sequence: effect.sequence });
    const last = effect.kind === "apply" ? effect.entries.at(-1) : undefined;
    if (last !== undefined) this.#handle({ kind: "rows-durable", index: last.index });
  }
}
