/** Submits the commands of this worker about its VMs. Each is repeated until there is an answer, which is final. */

import { randomUUID } from "node:crypto";
import { UserError } from "../../errors.ts";
import type { Command, Reply } from "../../machine/model/commands.ts";
import { clientOfNode } from "../../machine/model/requester.ts";
import type { Log } from "../host/log.ts";
import type { Requests } from "../requests/requests.ts";

/** Time limit of one attempt. */
const attemptMs = 5_000;
const retryPauseMs = 500;

export class VmCommands {
  readonly #requests: Requests;
  readonly #log: Log;
  readonly #client = clientOfNode(randomUUID());
  #sequence = 0;
  /** Sequence numbers of the commands without an answer. */
  readonly #open = new Set<number>();

  constructor(requests: Requests, log: Log) {
    this.#requests = requests;
    this.#log = log;
  }

  /** Resolves when this node has applied everything that was committed before. */
  catchUp(signal: AbortSignal): Promise<void> {
    return this.#persist(signal, () => this.#requests.linearize(attemptMs));
  }

  /**
   * Submits a command. Resolves when this node has applied it; if it resolved earlier, the worker would decide the same
   * again.
   */
  async submit(command: Command, signal: AbortSignal): Promise<Reply> {
    const sequence = ++this.#sequence;
    this.#open.add(sequence);
    const attempt = (): Promise<Reply> => {
      const acknowledged = Math.min(...this.#open);
      return this.#requests.submit({ client: this.#client, sequence, acknowledged, command }, attemptMs);
    };
    const reply = await this.#persist(signal, attempt, (error) => this.#logDelay(command, error));
    this.#open.delete(sequence);
    while (this.#requests.appliedIndex < reply.index && !signal.aborted) await this.#requests.nextChange(retryPauseMs);
    return reply;
  }

  #logDelay(command: Command, error: string): void {
    const vm = "name" in command ? command.name : "";
    if (command.kind === "vm-start" || command.kind === "vm-retry")
      this.#log.warn("a VM cannot be started again yet", { vm, error });
    else this.#log.debug("a report waits", { vm, kind: command.kind, error });
  }

  async #persist<T>(signal: AbortSignal, attempt: () => Promise<T>, failed?: (error: string) => void): Promise<T> {
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof UserError)) throw error;
        failed?.(error.message);
        await this.#requests.nextChange(retryPauseMs);
        signal.throwIfAborted();
      }
    }
  }
}
