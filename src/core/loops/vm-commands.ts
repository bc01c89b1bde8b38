/** Submits the commands of this worker about its VMs. Each is repeated until there is an answer, which is final. */

import { UserError } from "../../base/errors.ts";
import type { Command, Reply } from "../state-machine/model/commands.ts";
import { clientOfNode } from "../state-machine/model/access/requester.ts";
import type { LogRequests } from "./log-requests.ts";
import type { Pending, ShellLog } from "./ports.ts";
import { wait, type Task } from "./task.ts";

/** Time limit of one attempt. */
const attemptMs = 5_000;
const retryPauseMs = 500;

export class VmCommands {
  readonly #requests: LogRequests;
  readonly #log: ShellLog;
  readonly #client: string;
  #sequence = 0;
  /** Sequence numbers of the commands without an answer. */
  readonly #open = new Set<number>();

  constructor(requests: LogRequests, sessionId: string, log: ShellLog) {
    this.#client = clientOfNode(sessionId);
    this.#requests = requests;
    this.#log = log;
  }

  /** Returns when this node has applied everything that was committed before. */
  catchUp(signal: AbortSignal): Task<void> {
    return this.#persist(signal, () => this.#requests.linearize(attemptMs));
  }

  /**
   * Submits a command. Returns when this node has applied it; if it returned earlier, the worker would decide the same
   * again.
   */
  *submit(command: Command, signal: AbortSignal): Task<Reply> {
    const sequence = ++this.#sequence;
    this.#open.add(sequence);
    const attempt = (): Pending<Reply> => {
      const acknowledged = Math.min(...this.#open);
      return this.#requests.submit({ client: this.#client, sequence, acknowledged, command }, attemptMs);
    };
    const reply = yield* this.#persist(signal, attempt, (error) => this.#logDelay(command, error));
    this.#open.delete(sequence);
    while (this.#requests.appliedIndex < reply.index && !signal.aborted)
      yield* wait(this.#requests.nextChange(retryPauseMs));
    return reply;
  }

  #logDelay(command: Command, error: string): void {
    const vm = "name" in command ? command.name : "";
    if (command.kind === "vm-start" || command.kind === "vm-retry")
      this.#log.warn("a VM cannot be started again yet", { vm, error });
    else this.#log.debug("a report waits", { vm, kind: command.kind, error });
  }

  *#persist<T>(signal: AbortSignal, attempt: () => Pending<T>, failed?: (error: string) => void): Task<T> {
    for (;;) {
      try {
        return yield* wait(attempt());
      } catch (error) {
        if (!(error instanceof UserError)) throw error;
        failed?.(error.message);
        yield* wait(this.#requests.nextChange(retryPauseMs));
        signal.throwIfAborted();
      }
    }
  }
}
