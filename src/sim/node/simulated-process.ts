/** A process on virtual time. It can run, be paused, or end, which cancels everything that it has scheduled. */

import type { Chance } from "../world/chance.ts";
import { Died } from "./crash-point.ts";
import type { NodeState, World } from "../world/world.ts";

/** Maximum number of messages that wait in the sockets of a paused process. */
const inboxLimit = 2_000;

/** Time after which a supervisor restarts a daemon that has ended by itself. */
export const restartAfterMs = { least: 200, most: 2_000 };

/** What a process needs of its world. */
export type ProcessWorld = Pick<World, "scheduler" | "stats">;

export abstract class SimulatedProcess<Its extends ProcessWorld = World> {
  readonly world: Its;
  readonly chance: Chance;
  state: NodeState = "down";
  /** The number of starts. */
  incarnation = 0;
  #inbox: (() => void)[] = [];
  /** Work that follows the present event. Null while no event is handled. */
  #following: (() => void)[] | null = null;

  constructor(world: Its, chance: Chance) {
    this.world = world;
    this.chance = chance;
  }

  /** Handles an unexpected error, such as a violated invariant. */
  protected abstract onError(error: unknown): void;

  /** Drops the messages that wait for a paused process. */
  protected clearInbox(): void {
    this.#inbox = [];
  }

  /** Whether the sockets of a paused process are full. */
  get isFull(): boolean {
    return this.#inbox.length >= inboxLimit;
  }

  /** Simulates SIGSTOP: the process stops, but clocks continue. */
  pause(): void {
    if (this.state !== "up") return;
    this.state = "paused";
  }

  resume(): void {
    if (this.state !== "paused") return;
    this.state = "up";
    // Schedule each message as a separate event, because a disk may have to work in between.
    for (const run of this.#inbox.splice(0)) this.later(0, run);
  }

  /** Runs `run` in this process after a delay, unless the process ends before. */
  later(delayMs: number, run: () => void): void {
    const { incarnation } = this;
    this.world.scheduler.after(delayMs, () => this.runInIncarnation(incarnation, run));
  }

  /** Runs `run` directly after the present event, like the callback of a promise. */
  soon(run: () => void): void {
    if (this.#following === null) this.later(0, run);
    else this.#following.push(run);
  }

  /**
   * Runs `run` if this is still the same incarnation. Connections end with their process, so a later incarnation does
   * not receive answers to an earlier one.
   */
  runInIncarnation(incarnation: number, run: () => void): void {
    if (this.incarnation === incarnation) this.enter(run);
  }

  /** Runs `run` periodically until the process ends. While the process is paused, one run is kept for later. */
  every(firstMs: number, periodMs: number, run: () => void): void {
    const { incarnation } = this;
    const { scheduler } = this.world;
    const turn = (): void => {
      if (this.incarnation !== incarnation) return;
      if (this.state === "paused") return this.enter(turn);
      if (this.state !== "up") return;
      scheduler.after(periodMs, turn);
      this.#enter(run);
    };
    scheduler.after(firstMs, turn);
  }

  /** Runs `run` in this process now, or when it resumes. Does nothing if the process is down. */
  enter(run: () => void): void {
    if (this.state === "up") this.#enter(run);
    else if (this.state === "paused") this.#inbox.push(run);
  }

  #enter(run: () => void): void {
    if (this.#following !== null) return this.#run(run);
    const { incarnation } = this;
    const following: (() => void)[] = (this.#following = []);
    this.#run(run);
    for (const next of following) if (this.incarnation === incarnation) this.#run(next);
    this.#following = null;
  }

  #run(run: () => void): void {
    if (this.state !== "up") return;
    try {
      run();
    } catch (error) {
      if (!(error instanceof Died)) this.onError(error);
    }
  }
}
