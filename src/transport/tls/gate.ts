/**
 * Server side of TLS connections. One port accepts TLS and plain connections: the first byte shows which of them a
 * client wants.
 */

import type { X509Certificate } from "node:crypto";
import { type Server, type Socket, createServer } from "node:net";
import { type Server as TlsServer, type TLSSocket, createServer as createTlsServer } from "node:tls";
import type { Caller } from "../access/caller.ts";
import { endsOf } from "../serving/strangers.ts";
import type { Limits } from "../serving/limits.ts";
import { subjectOf } from "./certificate.ts";
import { HandshakeQueue } from "./handshake-queue.ts";
import { protocol } from "./protocol.ts";
import type { TlsKeys, TlsSecurity } from "../access/security.ts";

/** First byte of a TLS connection: the type of the record with the greeting of the client. */
const handshakeRecord = 0x16;

/** Handshakes since the start, by their result. */
export interface HandshakeCounts {
  completed: number;
  failed: number;
}

/**
 * Creates the server. `accept` gets connections by TLS and the identity of the other side. `plain` gets the others, and
 * those by TLS that count as plain.
 */
export function createGate(
  security: TlsSecurity,
  limits: Limits,
  counts: HandshakeCounts,
  accept: (socket: Socket, caller: Caller) => void,
  plain: (socket: Socket) => void,
): Server {
  const handshakes = new Handshakes(security, limits, counts, (socket, caller) => {
    if (caller.kind === "stranger" && namesPlainMember(security, socket.getPeerX509Certificate())) plain(socket);
    else accept(socket, caller);
  });
  return createServer({ noDelay: true }, (socket) => {
    socket.on("error", () => {});
    socket.setTimeout(limits.handshakeMs, () => socket.destroy());
    socket.once("readable", () => {
      const first = socket.read(1) as Buffer | null;
      if (first === null) return;
      socket.unshift(first);
      socket.setTimeout(0);
      if (first[0] === handshakeRecord) handshakes.add(socket);
      else plain(socket);
    });
  });
}

/**
 * While a cluster gets keys, a node that is behind may not know the key of the leader, which already refuses plain
 * connections. It can catch up only if it accepts the leader's connection as it would accept a plain one.
 */
function namesPlainMember(security: TlsSecurity, certificate: X509Certificate | undefined): boolean {
  const subject = certificate === undefined ? undefined : subjectOf(certificate);
  return subject?.kind === "node" && security.isPlain(subject.id);
}

class Handshakes {
  readonly #security: TlsSecurity;
  readonly #server: TlsServer;
  readonly #queue: HandshakeQueue;
  /** Connections whose handshake has not ended, by their ends. */
  readonly #unfinished = new Map<string, Socket>();
  /** IP addresses from which nodes have authenticated. The configured addresses may be host names instead. */
  readonly #nodes = new Set<string>();
  #keys: TlsKeys | null = null;

  constructor(
    security: TlsSecurity,
    limits: Limits,
    counts: HandshakeCounts,
    accept: (socket: TLSSocket, caller: Caller) => void,
  ) {
    this.#security = security;
    this.#queue = new HandshakeQueue(limits, (socket) => this.#begin(socket));
    this.#server = createTlsServer(
      {
        ...protocol,
        requestCert: true,
        // `identifyCertificate` checks the certificate; Node.js would refuse expired ones.
        rejectUnauthorized: false,
        handshakeTimeout: limits.handshakeMs,
        // Clients that also speak HTTP/1.1 request pages; those of gRPC offer only HTTP/2.
        ALPNCallback: ({ protocols }) => ["http/1.1", "h2"].find((name) => protocols.includes(name)),
      },
      (socket: TLSSocket) => {
        counts.completed += 1;
        const carrier = this.#unfinished.get(keyOf(socket));
        if (carrier !== undefined) this.#queue.end(carrier);
        if (socket.isSessionReused()) {
          socket.destroy();
          return;
        }
        const caller = security.identifyCertificate(socket.getPeerX509Certificate());
        if (caller.kind === "node") this.#nodes.add(endsOf(socket).remoteAddress);
        accept(socket, caller);
      },
    );
    this.#server.on("tlsClientError", (_error, socket) => {
      counts.failed += 1;
      socket.destroy();
    });
  }

  add(socket: Socket): void {
    if (this.#security.keys() === null || socket.destroyed) {
      socket.destroy();
      return;
    }
    const key = keyOf(socket);
    this.#unfinished.set(key, socket);
    socket.once("close", () => this.#unfinished.delete(key));
    const { remoteAddress } = endsOf(socket);
    this.#queue.add(socket, this.#nodes.has(remoteAddress) || this.#security.isMemberAddress(remoteAddress));
  }

  #begin(socket: Socket): void {
    const keys = this.#security.keys();
    // New certificates apply to new connections only.
    if (keys !== null && keys !== this.#keys) this.#server.setSecureContext({ ...protocol, ...keys });
    this.#keys = keys;
    this.#server.emit("connection", socket);
  }
}

function keyOf(socket: Socket): string {
  const { remoteAddress, ports } = endsOf(socket);
  return `${remoteAddress} ${ports}`;
}
