/**
 * Session for the commands of the daemon itself. Each command is submitted once, and the cluster forgets its reply when
 * it has been received.
 */

import { UserError } from "../../base/errors.ts";
import type { Command, Envelope, Reply } from "../state-machine/model/commands.ts";
import { clientOfNode } from "../state-machine/model/access/requester.ts";
import type { LogRequests } from "./log-requests.ts";
import type { Pending } from "./ports.ts";
import { wait, type Task } from "./task.ts";

export class OwnSession {
  readonly #requests: Pick<LogRequests, "submit">;
  readonly #client: string;
  readonly #open = new Set<number>();
  #sequence = 0;

  /** No other session may ever have the same `id`. */
  constructor(requests: Pick<LogRequests, "submit">, id: string) {
    this.#client = clientOfNode(id);
    this.#requests = requests;
  }

  /** Returns the reply when this node has applied the entry. Throws `UserError` if the outcome is not known in time. */
  submit(command: Command, timeoutMs: number): Task<Reply> {
    return this.send(command, (envelope) => this.#requests.submit(envelope, timeoutMs));
  }

  /** Numbers the command, and passes it to `deliver`. */
  *send<Result>(command: Command, deliver: (envelope: Envelope) => Pending<Result>): Task<Result> {
    const sequence = ++this.#sequence;
    this.#open.add(sequence);
    try {
      const acknowledged = Math.min(...this.#open);
      return yield* wait(deliver({ client: this.#client, sequence, acknowledged, command }));
    } finally {
      this.#open.delete(sequence);
    }
  }

  /** Like `submit`, but also throws if the command was refused. */
  *execute(command: Command, timeoutMs: number): Task<Extract<Reply, { ok: true }>> {
    const reply = yield* this.submit(command, timeoutMs);
    if (!reply.ok) throw new UserError(reply.code, reply.message, {}, reply.phrase);
    return reply;
  }
}
