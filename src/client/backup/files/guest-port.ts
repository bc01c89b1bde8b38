/** Sends commands to the guest that reads a backup, and reads its answers (`reader-init.ts`). */

import { randomBytes } from "node:crypto";
import { shortened } from "../../values/printable.ts";
import { ByteReader } from "./byte-reader.ts";

export interface GuestOutcome {
  readonly status: number;
  /** One printable line with the end of the error messages. */
  readonly message: string;
}

export type Output = (data: Buffer) => Promise<void> | void;

const mostMessageBytes = 4_096;

export class GuestPort {
  readonly #input: ByteReader;
  readonly #send: (line: string) => void;

  constructor(fromGuest: AsyncIterable<Buffer>, send: (line: string) => void) {
    this.#input = new ByteReader(fromGuest);
    this.#send = send;
  }

  /** Runs a command of the shell. Returns null if the answer ends before its status, or is malformed. */
  async run(command: string, output: Output = () => {}): Promise<GuestOutcome | null> {
    const marker = Buffer.from(randomBytes(16).toString("hex"));
    this.#send(`${marker.toString()} ${Buffer.from(command).toString("base64")}\n`);
    let end: Buffer = Buffer.alloc(0);
    const collect: Output = (data) => {
      if (end.length < mostMessageBytes) end = Buffer.concat([end, data]).subarray(0, mostMessageBytes);
    };
    if (!(await this.#input.readUntil(marker, output)) || !(await this.#input.readUntil(marker, collect))) return null;
    const [, status, text = ""] = /^(\d{1,3}) (.*)$/s.exec(end.toString()) ?? [];
    const lines = text.trim().split(/\s*\n\s*/);
    return status === undefined
      ? null
      : { status: Number(status), message: shortened(lines.slice(-3).join("; "), 400) };
  }
}
