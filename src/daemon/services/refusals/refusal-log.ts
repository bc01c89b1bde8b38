/**
 * Writes refused requests to the log. A refusal never waits for its entry: it must not need a quorum, and its duration
 * must not depend on what was asked for.
 */

import { randomUUID } from "node:crypto";
import { UserError } from "../../../base/errors.ts";
import { ownCommitMs, settlesWithin } from "../../../base/time-limits.ts";
import type { Envelope } from "../../../core/state-machine/model/commands.ts";
import { levelOf, workingLevel } from "../../../core/state-machine/model/level.ts";
import { clientOfUser } from "../../../core/state-machine/model/access/requester.ts";
import type { Clock } from "../../../core/loops/ports.ts";
import type { Log } from "../../host/log.ts";
import { withOrigin } from "../../requests/client-envelope.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import type { ServiceParts } from "../service-parts.ts";
import { type Refusal, RefusalCounts } from "./refusal-counts.ts";

interface RefusalParts extends Pick<ServiceParts, "groupMember" | "requests"> {
  readonly clock: Clock;
  readonly log: Pick<Log, "warn">;
}

/** A daemon that stops waits no longer for its last entries. */
const lastEntriesMs = 1_000;

export class RefusalLog {
  readonly #parts: RefusalParts;
  readonly #counts = new RefusalCounts();
  /** An entry whose outcome is unknown is sent again with its id. Meanwhile further refusals are only counted. */
  readonly #unconfirmed = new Set<Envelope>();
  #writing: Promise<void> | undefined;

  constructor(parts: RefusalParts) {
    this.#parts = parts;
  }

  add(refusal: Refusal | null): void {
    const { groupMember, clock } = this.#parts;
    if (refusal === null || levelOf(groupMember.state) < workingLevel) return;
    this.#counts.add(refusal, clock());
    this.maintain();
  }

  /** Writes what is due. Call it regularly. */
  maintain(): void {
    if (this.#writing !== undefined) return;
    if (this.#unconfirmed.size === 0) this.#prepare(this.#counts.takeDue(this.#parts.clock()));
    if (this.#unconfirmed.size === 0) return;
    this.#writing = this.#write().then(() => {
      this.#writing = undefined;
      if (this.#unconfirmed.size === 0) this.maintain();
    });
  }

  /** Writes the repeats that were counted since their last entry. */
  async stop(): Promise<void> {
    this.#prepare(this.#counts.takeAll());
    await settlesWithin(lastEntriesMs, this.#write());
  }

  #prepare(refusals: readonly Refusal[]): void {
    const { state, raft } = this.#parts.groupMember;
    for (const { user, calls: _, ...fields } of refusals) {
      const command = { kind: "access-refused", ...fields, node: raft.self } as const;
      const envelope = oneTimeEnvelope(command, clientOfUser(user.number, randomUUID()));
      this.#unconfirmed.add(withOrigin(state, envelope, user));
    }
  }

  async #write(): Promise<void> {
    await Promise.all([...this.#unconfirmed].map((envelope) => this.#submit(envelope)));
  }

  async #submit(envelope: Envelope): Promise<void> {
    const { requests, log } = this.#parts;
    try {
      const reply = await requests.submit(envelope, ownCommitMs);
      if (!reply.ok) log.warn("the log has not accepted the record of a refused request", { error: reply.message });
      this.#unconfirmed.delete(envelope);
    } catch (error) {
      // Without a quorum, the envelope stays for the next attempt.
      if (!(error instanceof UserError)) throw error;
    }
  }
}
