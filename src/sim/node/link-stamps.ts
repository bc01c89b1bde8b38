/**
 * Checks and advances the stamps for one request about a simulated link, like `daemon/worker/replicas/copy-links.ts`.
 */

import { UserError } from "../../base/errors.ts";
import { present } from "../../base/assert.ts";
import type { StampReport } from "../../core/state-machine/model/disks/stamp-record.ts";
import type { NodeId } from "../../core/state-machine/model/records.ts";
import { copyInSync, getVmByUuid } from "../../core/state-machine/state/query.ts";
import { type FoundCopy, tracedResync } from "../../core/loops/copy-stamps.ts";
import { tickEveryMs } from "../../core/loops/own-stamps.ts";
import type { GivenStamp } from "../../core/loops/stamp-ports.ts";
import type { Stamps } from "../../core/loops/stamps.ts";
import { successorReport, successorStamp } from "../../core/loops/successor-stamps.ts";
import { spawn, type Task, wait } from "../../core/loops/task.ts";
import type { CopyFilled } from "../../core/worker/vms/event.ts";
import { mayFill } from "../../core/worker/vms/replica.ts";
import type { SimulatedNode } from "./node.ts";
import { beforeFill, call, requireMatch, runFor } from "./virtual-stamps.ts";
import type { Waiting } from "./virtual-vms.ts";

/** `isWhole`: all of the copy was compared or sent. */
export type OnFilled = (isWhole: boolean) => void;

interface Asked {
  readonly kind: string;
  readonly to: NodeId;
  readonly since: number;
  readonly isSuccessor?: true;
}

interface Begun {
  readonly given: GivenStamp | undefined;
  readonly found: FoundCopy | null;
}

export class LinkStamps {
  readonly #node: SimulatedNode;
  readonly #uuid: string;
  readonly #waiting: Waiting;

  constructor(node: SimulatedNode, uuid: string, waiting: Waiting) {
    this.#node = node;
    this.#uuid = uuid;
    this.#waiting = waiting;
  }

  get #stamps(): Stamps {
    return present(this.#node.parts?.vms.stamps, "a daemon carries out the request");
  }

  aroundFill(asked: Asked, fill: (done: OnFilled) => void): void {
    const waiting = this.#waiting;
    runFor(waiting, this.#beginFill(asked), (begun) =>
      fill((isWhole) => runFor(waiting, this.#endFill(asked, begun, isWhole), waiting.done)),
    );
  }

  /** The two halves of `aroundFill`, for the successor of a running guest. */
  beforeSuccessor(asked: Asked, fill: (found: FoundCopy | null) => void): void {
    runFor(this.#waiting, this.#beginFill({ ...asked, isSuccessor: true }), ({ found }) => fill(found));
  }

  afterSuccessor(asked: Asked, found: FoundCopy | null): void {
    const waiting = this.#waiting;
    runFor(waiting, successorStamp(this.#stamps, this.#uuid), (given) =>
      runFor(waiting, this.#endFill({ ...asked, isSuccessor: true }, { given, found }, true), waiting.done),
    );
  }

  beforeSwap(swap: (stamps: StampReport | undefined) => void): void {
    runFor(this.#waiting, this.#stamps.own.advance(this.#uuid, "linked"), swap);
  }

  *#beginFill({ kind, to, since, isSuccessor }: Asked): Task<Begun> {
    const uuid = this.#uuid;
    const asked = { uuid, owner: this.#node.id, since };
    yield* requireMatch(this.#stamps.own.check(uuid));
    const given = yield* isSuccessor
      ? successorStamp(this.#stamps, uuid)
      : this.#stamps.own.offer(uuid, kind === "link-copy");
    function* atCopy(other: SimulatedNode): Task<FoundCopy | null> {
      if (other.groupMember === null || !mayFill(other.groupMember.state, to, asked))
        throw new UserError("CONFLICT", "refused");
      return yield* beforeFill(other, uuid, given?.confirmed);
    }
    return { given, found: given === undefined ? null : yield* wait(call(this.#node, to, atCopy)) };
  }

  *#endFill({ kind, to, isSuccessor }: Asked, { given, found }: Begun, whole: boolean): Task<CopyFilled | undefined> {
    const uuid = this.#uuid;
    if (given === undefined) return undefined;
    yield* wait(call(this.#node, to, (_, { copies }) => copies.afterFill(uuid, given.stamp)));
    const occasion = kind === "link-copy" ? "linked" : "filled";
    const stamps = isSuccessor
      ? successorReport(given, to)
      : yield* this.#stamps.own.advance(uuid, occasion, () => !this.#waiting.isOpen());
    return { stamps, found: found === null ? undefined : tracedResync(found, whole) };
  }

  /** Checks stamps before `join`: after a live migration to the worker with the replica, the guest uses that file. */
  beforeJoin({ to }: Asked, join: () => void): void {
    const node = this.#node;
    const uuid = this.#uuid;
    const { copies } = this.#stamps;
    function* check(): Task<void> {
      const state = node.groupMember?.state;
      if (state === undefined || getVmByUuid(state, uuid)?.stamps === undefined) return;
      if (copyInSync(state, { uuid })?.node === node.id) yield* requireMatch(copies.check(uuid));
      yield* wait(
        call(node, to, (_, other) => requireMatch((other.isOwner(uuid) ? other.own : other.copies).check(uuid))),
      );
    }
    runFor(this.#waiting, check(), join);
  }

  beforeReopen(to: NodeId, reopen: () => void): void {
    const node = this.#node;
    const uuid = this.#uuid;
    const { own } = this.#stamps;
    function* give(): Task<void> {
      const given = yield* own.offer(uuid, false);
      const answer = given && (yield* wait(call(node, to, (_, { copies }) => copies.take(uuid, node.id, given))));
      if (answer !== undefined && answer.verdict !== "matches") throw new UserError("CONFLICT", "it must be compared");
    }
    runFor(this.#waiting, give(), reopen);
  }

  beforeUnlink(): void {
    spawn(this.#stamps.own.noteRecorded(this.#uuid));
  }

  /**
   * Advances the stamp periodically while the request is open, and reports a disk fault if the file fails its check.
   */
  keepTicking(hasWritten = false): void {
    const node = this.#node;
    const uuid = this.#uuid;
    const { own } = this.#stamps;
    function* tick(): Task<boolean> {
      if ((yield* own.check(uuid)) !== null) node.parts?.executor.handle({ kind: "disk-fault", uuid, fault: "failed" });
      return yield* own.tick(uuid, hasWritten);
    }
    node.later(tickEveryMs, () => {
      if (this.#waiting.isOpen()) runFor(this.#waiting, tick(), (isDue) => this.keepTicking(isDue));
    });
  }
}
