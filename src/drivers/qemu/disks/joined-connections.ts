/**
 * Carries several connections over one stream. Each piece of data has a header: the number of its connection (1 byte)
 * and its length (4 bytes). A piece without data opens a connection, and a second one ends it.
 */

import { Duplex } from "node:stream";

const headerBytes = 5;
const nothing = Buffer.alloc(0);

export class JoinedConnections extends Duplex {
  readonly #accept: (() => Duplex) | null;
  readonly #connections = new Map<number, Duplex>();
  /** How many connections there were. */
  #count = 0;
  readonly #header = Buffer.alloc(headerBytes);
  #headerFilled = 0;
  #bytesLeft = 0;

  /** `accept` opens the end of a connection that the other side has added. Without it, only this side adds some. */
  constructor(accept: (() => Duplex) | null = null) {
    super();
    this.#accept = accept;
  }

  /** Carries this connection as well. The other side opens its end at once, because it may have to speak first. */
  add(connection: Duplex): void {
    this.#send(this.#count, nothing);
    this.#join(connection);
  }

  #join(connection: Duplex): void {
    const id = this.#count++;
    connection.on("error", () => undefined); // "close" follows
    if (this.destroyed) return void connection.destroy();
    this.#connections.set(id, connection);
    connection.on("data", (data: Buffer) => {
      // Only this connection waits. Otherwise the first one would take all of a slow stream.
      if (!this.#send(id, data)) connection.pause();
    });
    connection.once("end", () => connection.destroy());
    connection.once("close", () => {
      if (this.#connections.delete(id) && !this.destroyed) this.#send(id, nothing);
    });
  }

  #send(id: number, data: Buffer): boolean {
    const header = Buffer.alloc(headerBytes);
    header.writeUInt8(id);
    header.writeUInt32BE(data.length, 1);
    return this.push(data.length === 0 ? header : Buffer.concat([header, data]));
  }

  override _read(): void {
    for (const connection of this.#connections.values()) connection.resume();
  }

  override _write(data: Buffer, _: BufferEncoding, done: (error?: Error | null) => void): void {
    this.#receive(data).then(() => done(), done);
  }

  async #receive(data: Buffer): Promise<void> {
    for (let at = 0; at < data.length;) {
      if (this.#headerFilled < headerBytes) {
        const copied = data.copy(this.#header, this.#headerFilled, at);
        this.#headerFilled += copied;
        at += copied;
        if (this.#headerFilled < headerBytes) return;
        this.#bytesLeft = this.#header.readUInt32BE(1);
        if (this.#bytesLeft === 0) this.#openOrEnd(this.#header.readUInt8());
      }
      const piece = data.subarray(at, at + this.#bytesLeft);
      at += piece.length;
      this.#bytesLeft -= piece.length;
      if (this.#bytesLeft === 0) this.#headerFilled = 0;
      if (piece.length > 0) await this.#pass(this.#connections.get(this.#header.readUInt8()), piece);
    }
  }

  /** Passes data on. What comes for a connection that has ended is dropped. */
  async #pass(connection: Duplex | undefined, piece: Buffer): Promise<void> {
    if (connection === undefined || connection.destroyed || connection.write(piece)) return;
    await new Promise<void>((resolve) => {
      const settle = (): void => {
        connection.off("drain", settle).off("close", settle);
        resolve();
      };
      connection.on("drain", settle).on("close", settle);
    });
  }

  #openOrEnd(id: number): void {
    if (id === this.#count && this.#accept !== null) return this.#join(this.#accept());
    const connection = this.#connections.get(id);
    this.#connections.delete(id);
    connection?.end(() => connection.destroy());
  }

  override _final(done: (error?: Error | null) => void): void {
    this.destroy();
    done();
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    for (const connection of this.#connections.values()) connection.destroy();
    this.#connections.clear();
    done(error);
  }
}
