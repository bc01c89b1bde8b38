/** The stamps of all files of a worker. The owner of a VM and the worker of its copy have different duties. */

import { UserError } from "../../base/errors.ts";
import type { NodeId } from "../state-machine/model/records.ts";
import { getVmByUuid } from "../state-machine/state/query.ts";
import { CopyStamps } from "./copy-stamps.ts";
import { withRollbackCheck } from "./log-rollback.ts";
import { OwnStamps } from "./own-stamps.ts";
import type { StampAnswer, StampPorts, StampQuestion } from "./stamp-ports.ts";
import { type Task, wait } from "./task.ts";
import { TaskLocks } from "./task-locks.ts";

export class Stamps {
  readonly own: OwnStamps;
  readonly copies: CopyStamps;
  readonly #ports: StampPorts;

  constructor(ports: StampPorts) {
    // One task at a time reads and changes the note of a file.
    const locks = new TaskLocks();
    const checked = withRollbackCheck(ports);
    this.own = new OwnStamps(checked, locks);
    this.copies = new CopyStamps(checked, locks);
    this.#ports = checked;
  }

  /** Must be called for each file when the daemon has applied its log. A read of a note checks the log against it. */
  *adopt(uuid: string): Task<void> {
    if (getVmByUuid(this.#ports.state(), uuid)?.stamps !== undefined) yield* wait(this.#ports.read(uuid));
  }

  isOwner(uuid: string): boolean {
    return getVmByUuid(this.#ports.state(), uuid)?.owner === this.#ports.self;
  }

  /** Compares a file in doubt with the other copy. No guest may write them. */
  resolveDoubt(uuid: string): Task<void> {
    return (this.isOwner(uuid) ? this.own : this.copies).resolveDoubt(uuid);
  }

  *answer(uuid: string, from: NodeId, question: StampQuestion): Task<StampAnswer> {
    if (question.kind === "take") return yield* this.copies.take(uuid, from, question);
    if (question.kind === "distrust" && !this.isOwner(uuid)) yield* this.copies.distrust(uuid);
    else if (question.kind === "verify" && this.isOwner(uuid)) yield* this.own.check(uuid, true);
    else if (question.kind !== "show") throw new UserError("CONFLICT", "the VM has another worker by now");
    return yield* this.isOwner(uuid) ? this.own.show(uuid) : this.copies.show(uuid);
  }
}
