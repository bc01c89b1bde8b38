/** Console input of a VM: writes to the socket of its serial line. */

import type { Socket } from "node:net";

import { UserError } from "../../base/errors.ts";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";
import type { RunDir } from "../driver.ts";
import { connectIn } from "../run-directory.ts";

/**
 * The connection is closed when nothing was typed for this time. If the daemon were stopped with an open connection,
 * the guest could not write once the buffer between them is full.
 */
const idleMs = 5_000;

export class ConsoleInput {
  readonly #name: string;
  readonly #dir: RunDir;
  readonly #socketName: string | undefined;
  /** QEMU serves one client at a time, so there must never be a second connection. */
  #line: Socket | undefined;
  #idle: NodeJS.Timeout | undefined;

  /** `socketName` is undefined if the guests of the driver accept no input. */
  constructor(name: string, dir: RunDir, socketName: string | undefined) {
    this.#name = name;
    this.#dir = dir;
    this.#socketName = socketName;
  }

  /** Sends input to the guest. Resolves when its serial line has accepted the bytes. */
  async write(data: Buffer): Promise<void> {
    if (this.#line?.destroyed !== false) this.#line = this.#open();
    const line = this.#line;
    clearTimeout(this.#idle);
    this.#idle = setTimeout(() => this.close(), idleMs).unref();
    if (line.pending) await new Promise((resolve) => line.once("connect", resolve).once("close", resolve));
    await new Promise<void>((resolve, reject) => {
      line.write(data, (error) => (error ? reject(this.#refusal(line.errored ?? error)) : resolve()));
    });
  }

  close(): void {
    clearTimeout(this.#idle);
    this.#line?.destroy();
  }

  #open(): Socket {
    if (this.#socketName === undefined)
      throw new UserError("WRONG_STATE", `the driver of VM ${this.#name} has no console that can be typed at`);
    const line = connectIn(this.#dir, this.#socketName);
    line.on("error", reportedElsewhere);
    return line.resume(); // the output is in the console file
  }

  #refusal({ message }: Error): UserError {
    return new UserError("WRONG_STATE", `nothing can be typed at the console of VM ${this.#name}: ${message}`);
  }
}
