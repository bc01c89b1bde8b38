/** Passes the questions of guests to the name servers of the machine. */

import { randomInt } from "node:crypto";
import type { Socket as Datagrams } from "node:dgram";
import type { Socket } from "node:net";

import { isResponseTo, type Question } from "./dns.ts";
import type { OpenSockets } from "./machine-sockets.ts";

/** After this time without an answer, the next name server is asked, too. */
const nextAfterMs = 2_000;
/** Resolvers of guests give up after this time, too. */
const answerMs = 10_000;
/** SERVFAIL, NOTIMP and REFUSED say that this server cannot answer; another one may (RFC 1035, section 7.2). */
const serverFailures: readonly number[] = [2, 4, 5];
const pendingLimit = 2_048;
/** Each connection to a name server takes a process. They are needed only for answers that are too long for UDP. */
const connectionLimit = 2;

interface Pending {
  readonly resolver: string;
  readonly query: Buffer;
  readonly question: Question;
  readonly settle: (answer: Buffer) => void;
}

interface Answer {
  readonly resolver: string;
  readonly message: Buffer;
}

export class NameForwarder {
  readonly #open: OpenSockets;
  readonly #port: number;
  /** By the address on which they are bound. */
  readonly #sockets = new Map<string, Datagrams>();
  /** By the id with which they were sent. */
  readonly #pending = new Map<number, Pending>();
  /** The one that has answered last comes first. */
  #resolvers: readonly string[] = [];
  #connections = 0;

  constructor(open: OpenSockets, port = 53) {
    this.#open = open;
    this.#port = port;
  }

  /** Calls must not overlap. */
  async set(resolvers: readonly string[]): Promise<void> {
    this.#resolvers = resolvers;
    const missing = [...new Set(resolvers.map(anyAddressFor))].filter((address) => !this.#sockets.has(address));
    await this.#open(
      missing.map((address) => ({ kind: "bind", address, port: 0 })),
      (index, opened) => {
        if (typeof opened === "string") return;
        const socket = (opened as Datagrams).on("error", () => undefined).unref();
        socket.on("message", (message, from) => from.port === this.#port && this.#receive(message, from.address));
        this.#sockets.set(missing[index] as string, socket);
      },
    );
  }

  /** Returns the first answer of a name server that can give one; else the failure that one has sent, or null. */
  async ask(query: Buffer, question: Question, byTcp: boolean): Promise<Buffer | null> {
    const answer = await this.#askSequentially(query, question);
    if (answer === null || isFailure(answer.message)) return answer?.message ?? null;
    const { resolver, message } = answer;
    if (this.#resolvers.includes(resolver)) this.#resolvers = [...new Set([resolver, ...this.#resolvers])];
    const isTruncated = (message.readUInt8(2) & 2) !== 0;
    return byTcp && isTruncated ? this.#askByTcp(resolver, query) : message;
  }

  /** Asks the next server when one fails or is slow. The answer of a slow one still counts. */
  #askSequentially(query: Buffer, question: Question): Promise<Answer | null> {
    const resolvers = this.#resolvers.filter((resolver) => this.#sockets.has(anyAddressFor(resolver)));
    const open = new Set<number>();
    let failed: Answer | null = null;
    let next: NodeJS.Timeout | undefined;
    return new Promise((resolve) => {
      const end = (answer: Answer | null): void => {
        for (const timer of [next, late]) clearTimeout(timer);
        for (const id of open) this.#pending.delete(id);
        resolve(answer);
      };
      const askNext = (): void => {
        clearTimeout(next);
        const resolver = this.#pending.size < pendingLimit ? resolvers.shift() : undefined;
        if (resolver === undefined) return open.size === 0 ? end(failed) : undefined;
        const id = this.#send(resolver, query, question, (received) => {
          open.delete(id);
          this.#pending.delete(id);
          const answer = { resolver, message: withId(received, query.readUInt16BE(0)) };
          if (!isFailure(received)) return end(answer);
          failed = answer;
          askNext();
        });
        open.add(id);
        next = setTimeout(askNext, nextAfterMs);
      };
      const late = setTimeout(() => end(failed), answerMs);
      askNext();
    });
  }

  /** Returns the id with which the query is pending. */
  #send(resolver: string, query: Buffer, question: Question, settle: Pending["settle"]): number {
    let id = randomInt(0x10000);
    while (this.#pending.has(id)) id = randomInt(0x10000);
    this.#pending.set(id, { resolver, query, question, settle });
    if (resolver.includes("%")) this.#sendOnLink(resolver, withId(query, id));
    else this.#sockets.get(anyAddressFor(resolver))?.send(withId(query, id), this.#port, resolver);
    return id;
  }

  /** The zone of a link-local address means nothing in the namespace of this process. */
  #sendOnLink(address: string, query: Buffer): void {
    void this.#open([{ kind: "exchange", address, port: this.#port, data: query.toString("base64") }], (_, answer) => {
      if (Buffer.isBuffer(answer)) this.#receive(answer, address);
    });
  }

  #receive(message: Buffer, from: string): void {
    const pending = message.length < 2 ? undefined : this.#pending.get(message.readUInt16BE(0));
    if (pending?.resolver === from && isResponseTo(message, pending.query, pending.question)) pending.settle(message);
  }

  async #askByTcp(address: string, query: Buffer): Promise<Buffer | null> {
    if (this.#connections >= connectionLimit) return null;
    this.#connections++;
    const answer = await new Promise<Buffer | null>((resolve) => {
      void this.#open([{ kind: "connect", address, port: this.#port }], (_, opened) => {
        if (typeof opened === "string") return resolve(null);
        const socket = opened as Socket;
        socket.setTimeout(answerMs, () => socket.destroy()).once("close", () => resolve(null));
        onMessages(socket, (message) => {
          resolve(message);
          socket.destroy();
        });
        socket.write(framed(query));
      });
    });
    this.#connections--;
    return answer;
  }
}

/** On TCP, each message begins with its length. */
export function framed(message: Buffer): Buffer {
  return Buffer.concat([Buffer.of(message.length >> 8, message.length & 255), message]);
}

export function onMessages(socket: Socket, receive: (message: Buffer) => void): void {
  let buffered = Buffer.alloc(0);
  socket.on("error", () => undefined); // "close" follows
  socket.on("data", (piece: Buffer) => {
    buffered = Buffer.concat([buffered, piece]);
    while (buffered.length >= 2 && buffered.length >= 2 + buffered.readUInt16BE(0) && !socket.destroyed) {
      const end = 2 + buffered.readUInt16BE(0);
      receive(buffered.subarray(2, end));
      buffered = buffered.subarray(end);
    }
  });
}

function isFailure(answer: Buffer): boolean {
  return serverFailures.includes(answer.readUInt8(3) & 15);
}

function anyAddressFor(resolver: string): string {
  return resolver.includes(":") ? "::" : "0.0.0.0";
}

function withId(message: Buffer, id: number): Buffer {
  const copy = Buffer.from(message);
  copy.writeUInt16BE(id, 0);
  return copy;
}
