/** The work for one call of the client: its sessions with the cluster, and its warnings. */

import { UserError } from "../../base/errors.ts";
import { type DaemonSession, unattendedRequestMs, type WriteOptions } from "../../client/session/daemon-session.ts";
import type { ClusterLink } from "./cluster-link.ts";
import type { Values } from "./values.ts";

export const consistent = { read: { consistent: true } } as const;

export class Operation {
  readonly warnings: { readonly summary: string; readonly detail: string }[] = [];
  /** What the client must store if the creation of an object fails from here on. */
  partialState: Values | null = null;
  readonly #link: ClusterLink;
  readonly #stopped: Promise<void>;
  readonly #sessions: DaemonSession[] = [];
  #daemon: DaemonSession | undefined;

  /** `stopped` resolves when the user has pressed Ctrl-C. */
  constructor(link: ClusterLink, stopped: Promise<void>) {
    this.#link = link;
    this.#stopped = stopped;
  }

  get daemon(): DaemonSession {
    return (this.#daemon ??= this.session());
  }

  /** Returns another session, in which a wait takes at most `timeoutMs`. */
  session(timeoutMs?: number): DaemonSession {
    const session = this.#link(timeoutMs);
    this.#sessions.push(session);
    return session;
  }

  readonly read: DaemonSession["read"] = (ask) => this.daemon.read(ask, unattendedRequestMs);

  /** Ctrl-C does not cancel a write, so that its outcome reaches the OpenTofu state. */
  readonly write: DaemonSession["write"] = (ask, options: WriteOptions = {}) =>
    this.daemon.write(ask, { defaultMs: unattendedRequestMs, ...options });

  warn(summary: string, detail = ""): void {
    this.warnings.push({ summary, detail });
  }

  /** Waits for long work. Resolves to undefined after Ctrl-C. */
  async untilStopped<T>(work: Promise<T>): Promise<T | undefined> {
    return Promise.race([work, this.#stopped.then(() => undefined)]);
  }

  /** Waits for long work, and throws after Ctrl-C. `what` names the work. */
  async unlessStopped<T extends object>(work: Promise<T>, what: string): Promise<T> {
    const result = await this.untilStopped(work);
    if (result !== undefined) return result;
    throw new UserError("FAILED", `interrupted while waiting for ${what}`, { next: "Apply again to continue." });
  }

  close(): void {
    for (const session of this.#sessions) session.close();
  }
}
