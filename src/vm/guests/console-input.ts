/** Console input of a VM: writes to the socket of its serial line. */

import type { Socket } from "node:net";

import { UserError } from "../../base/errors.ts";
import { reportedElsewhere } from "../../system/expected-errors.ts";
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
  #line: Promise<Socket> | null = null;
  #idle: NodeJS.Timeout | undefined;

  /** `socketName` is undefined if the guests of the driver accept no input. */
  constructor(name: string, dir: RunDir, socketName: string | undefined) {
    this.#name = name;
    this.#dir = dir;
    this.#socketName = socketName;
  }

  /** Sends input to the guest. Resolves when its serial line has accepted the bytes. */
  async write(data: Buffer): Promise<void> {
    const line = await (this.#line ??= this.#open());
    clearTimeout(this.#idle);
    this.#idle = setTimeout(() => this.close(), idleMs).unref();
    await new Promise<void>((resolve, reject) => {
      line.write(data, (error) => (error ? reject(this.#refusal(error.message)) : resolve()));
    });
  }

  close(): void {
    clearTimeout(this.#idle);
    void this.#line?.then((line) => line.destroy(), reportedElsewhere);
    this.#line = null;
  }

  #open(): Promise<Socket> {
    return new Promise((resolve, reject) => {
      if (this.#socketName === undefined) {
        this.#line = null;
        return reject(
          new UserError("WRONG_STATE", `the driver of VM ${this.#name} has no console that can be typed at`),
        );
      }
      const line = connectIn(this.#dir, this.#socketName);
      line.once("connect", () => resolve(line));
      line.once("error", (error) => reject(this.#refusal(error.message)));
      line.on("close", () => (this.#line = null));
      line.resume(); // the output is in the console file
    });
  }

  #refusal(why: string): UserError {
    this.#line = null;
    return new UserError("WRONG_STATE", `nothing can be typed at the console of VM ${this.#name}: ${why}`);
  }
}
