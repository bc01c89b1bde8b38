/** Passes the questions of guests to the name servers of the machine. */

import { randomInt } from "node:crypto";
import type { Socket as Datagrams } from "node:dgram";
import type { Socket } from "node:net";

import { isResponseTo, type Question } from "./dns.ts";
import type { OpenSockets } from "./machine-sockets.ts";

const answerMs = 2_000;
const pendingLimit = 2_048;
/** Each connection to a name server takes a process. They are needed only for answers that are too long for UDP. */
const connectionLimit = 2;

interface Pending {
  readonly resolver: string;
  readonly query: Buffer;
  readonly question: Question;
  readonly settle: (answer: Buffer | null) => void;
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
      (place, opened) => {
        if (typeof opened === "string") return;
        const socket = (opened as Datagrams).on("error", () => undefined).unref();
        socket.on("message", (message, from) => from.port === this.#port && this.#receive(message, from.address));
        this.#sockets.set(missing[place] as string, socket);
      },
    );
  }

  /** Returns the answer of the first name server that gives one, or null. */
  async ask(query: Buffer, question: Question, byTcp: boolean): Promise<Buffer | null> {
    for (const resolver of this.#resolvers) {
      const answer = await this.#askByUdp(resolver, query, question);
      if (answer === null) continue;
      if (this.#resolvers.includes(resolver)) this.#resolvers = [...new Set([resolver, ...this.#resolvers])];
      const isTruncated = (answer.readUInt8(2) & 2) !== 0;
      return byTcp && isTruncated ? this.#askByTcp(resolver, query) : answer;
    }
    return null;
  }

  #askByUdp(resolver: string, query: Buffer, question: Question): Promise<Buffer | null> {
    const socket = this.#sockets.get(anyAddressFor(resolver));
    if (socket === undefined || this.#pending.size >= pendingLimit) return Promise.resolve(null);
    let id = randomInt(0x10000);
    while (this.#pending.has(id)) id = randomInt(0x10000);
    return new Promise((resolve) => {
      const settle = (answer: Buffer | null): void => {
        clearTimeout(late);
        this.#pending.delete(id);
        resolve(answer === null ? null : withId(answer, query.readUInt16BE(0)));
      };
      const late = setTimeout(settle, answerMs, null);
      this.#pending.set(id, { resolver, query, question, settle });
      socket.send(withId(query, id), this.#port, resolver);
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
  let held = Buffer.alloc(0);
  socket.on("error", () => undefined); // "close" follows
  socket.on("data", (piece) => {
    held = Buffer.concat([held, piece]);
    while (held.length >= 2 && held.length >= 2 + held.readUInt16BE(0) && !socket.destroyed) {
      const end = 2 + held.readUInt16BE(0);
      receive(held.subarray(2, end));
      held = held.subarray(end);
    }
  });
}

function anyAddressFor(resolver: string): string {
  return resolver.includes(":") ? "::" : "0.0.0.0";
}

function withId(message: Buffer, id: number): Buffer {
  const copy = Buffer.from(message);
  copy.writeUInt16BE(id, 0);
  return copy;
}
