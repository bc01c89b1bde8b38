/**
 * Why a guest is paused. Several reasons can hold at once, and the guest resumes only when none is left. The QEMU
 * driver (`drivers/qemu/guest-pause.ts`) and the simulator keep one set for each process.
 *
 *                    add(reason)                      add(reason), or end(step)
 *     ┌───────────┐ ────────────────► ┌──────────┐ ──┐ that leaves a reason
 *     │ empty:    │                   │ must not │   │
 *     │ may run   │ ◄──────────────── │ resume   │ ◄─┘
 *     └───────────┘  end(step) that   └──────────┘
 *                    ends the last         │ add("lost-writes"), add("fenced")
 *                                          ▼
 *                                     never resumes
 */

/** Each reason, with the steps that end it. */
const endedBy = {
  /** A user has paused the guest. */
  user: ["resume"],
  /** A live migration sends the memory. QEMU pauses the guest for the last part; then it may run elsewhere. */
  leaving: ["resume", "cancel-move"],
  /** The guest arrives by live migration with a replica, and its worker has not resumed it yet. */
  arriving: ["arrive", "unlink"],
  /** The log says, or may come to say, that a copy is in sync which its writes would not reach yet. */
  "awaits-link": ["link", "unlink"],
  /** Its block nodes are being changed, or its disk is being compared with the replica. */
  "link-work": ["finish-link-work"],
  /**
   * A write to the replica has failed, and the log has not excluded the replica yet. After an aborted live migration,
   * QEMU cannot detach the replica until the guest has run. The next write then fails again, because the replica's
   * server accepts no second connection.
   */
  "copy-failed": ["unlink", "swap", "abort-move"],
  /** Its disk has returned an error. Each of these steps repeats the request, and QEMU stops again if that fails. */
  "disk-error": ["retry", "resume", "finish-link-work"],
  /** A flush of its replicated disk has failed, so writes may be lost. An unlink would clear QEMU's error. */
  "lost-writes": [],
  /** The disk is in Ceph, and the cluster cannot fence this process yet. */
  "awaits-admission": ["admit"],
  /** Its lease is about to end, and it will be frozen. */
  "lease-end": ["renewal"],
  /** Ceph has blocklisted this process, so the VM may run elsewhere. */
  fenced: [],
} as const;

export type PauseReason = keyof typeof endedBy;
export type PauseStep = (typeof endedBy)[PauseReason][number];

const ofLink: readonly PauseReason[] = ["awaits-link", "link-work", "copy-failed", "lost-writes"];

/** One stretch of time for which a reason holds. If the reason ends and comes again, that is another object. */
export interface Pause {
  readonly reason: PauseReason;
}

export class PauseReasons {
  readonly #reasons = new Map<PauseReason, Pause>();
  /** Called when a reason begins to hold. */
  onAdd: (reason: PauseReason) => void = () => undefined;

  get present(): readonly Pause[] {
    return [...this.#reasons.values()];
  }

  get mayResume(): boolean {
    return this.#reasons.size === 0;
  }

  /** Whether the guest is paused because of its replica. Nothing else may write or move its disk then. */
  get isPausedByLink(): boolean {
    return ofLink.some((reason) => this.has(reason));
  }

  has(reason: PauseReason): boolean {
    return this.#reasons.has(reason);
  }

  add(reason: PauseReason): void {
    if (this.has(reason)) return;
    this.#reasons.set(reason, { reason });
    this.onAdd(reason);
  }

  /** Returns the present reasons that the step would end. */
  endingWith(step: PauseStep): readonly PauseReason[] {
    return [...this.#reasons.keys()].filter((reason) => endedBy[reason].some((ending) => ending === step));
  }

  end(step: PauseStep): void {
    for (const reason of this.endingWith(step)) this.#reasons.delete(reason);
  }
}
