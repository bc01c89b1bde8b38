/**
 * The daemons that one process runs one after the other: a member that retires goes on as a retired daemon, and a
 * former member that joins with its disks goes on as a new node. No service manager needs to restart the process.
 */

import { UserError, exitStatus, withAdvice } from "../base/errors.ts";
import type { NodeId } from "../core/state-machine/model/records.ts";
import type { Daemon, Ended } from "./running-daemon.ts";

/** Starts the daemon that follows `last`. */
export type StartNext = (last: Daemon, ended: Ended) => Promise<Daemon>;

export class DaemonSuccession implements Daemon {
  readonly stopped: Promise<Ended>;
  #present: Daemon;
  /** The arguments of `stop`, for a daemon that is starting. */
  #stopping: Parameters<Daemon["stop"]> | null = null;

  constructor(first: Daemon, startNext: StartNext) {
    this.#present = first;
    this.stopped = this.#run(startNext);
  }

  get address(): string {
    return this.#present.address;
  }

  get nodeId(): NodeId {
    return this.#present.nodeId;
  }

  async stop(...how: Parameters<Daemon["stop"]>): Promise<void> {
    this.#stopping = how;
    await this.#present.stop(...how);
    await this.stopped;
  }

  reload(): Promise<void> {
    return this.#present.reload();
  }

  async #run(startNext: StartNext): Promise<Ended> {
    for (;;) {
      const ended = await this.#present.stopped;
      if (ended.next === undefined) return ended;
      try {
        this.#present = await startNext(this.#present, ended);
      } catch (error) {
        return { reason: withAdvice(error), exit: error instanceof UserError ? error.exit : exitStatus.failed };
      }
      if (this.#stopping !== null) void this.#present.stop(...this.#stopping);
    }
  }
}
