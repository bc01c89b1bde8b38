/**
 * Why a guest is paused. Several reasons can hold at once, and the guest resumes only when none is left. The QEMU
 * driver (`vm/qemu/guest-pause.ts`) and the simulator keep one set for each process.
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
  /** Its memory is being sent, or was sent. QEMU stops it for the last part, after which it may run elsewhere. */
  leaving: ["resume", "cancel-move"],
  /** It arrives by live migration with a second copy, and its worker has not resumed it yet. */
  arriving: ["arrive", "unlink"],
  /** The log says that its second copy is in sync, but its writes would not reach that copy yet. */
  "awaits-link": ["link", "unlink"],
  /** Its block nodes are being changed, or its disk is being compared with the second copy. */
  "link-work": ["finish-link-work"],
  /**
   * A write to its second copy has failed, and the log has not excluded the copy yet. After an aborted live migration,
   * QEMU cannot unlink a guest until it has run. Its next write fails again, as the server takes no second connection.
   */
  "copy-failed": ["unlink", "abort-move"],
  /** Its disk has returned an error. Each of these steps repeats the request, and QEMU stops again if that fails. */
  "disk-error": ["retry", "resume", "finish-link-work"],
  /** A flush of its linked disk has failed, so writes may be lost. QEMU would forget that error at an unlink. */
  "lost-writes": [],
  /** Its disk is in Ceph, and the cluster cannot fence it yet. */
  "awaits-admission": ["admit"],
  /** Ceph has put it on its blocklist, so it may run elsewhere. */
  fenced: [],
} as const;

export type PauseReason = keyof typeof endedBy;
export type PauseStep = (typeof endedBy)[PauseReason][number];

const ofLink: readonly PauseReason[] = ["awaits-link", "link-work", "copy-failed", "lost-writes"];

export class PauseReasons {
  readonly #reasons = new Set<PauseReason>();

  get mayResume(): boolean {
    return this.#reasons.size === 0;
  }

  /** Whether the link to the second copy holds the guest. Nothing else may write or move its disk then. */
  get isHeldByLink(): boolean {
    return ofLink.some((reason) => this.has(reason));
  }

  has(reason: PauseReason): boolean {
    return this.#reasons.has(reason);
  }

  add(reason: PauseReason): void {
    this.#reasons.add(reason);
  }

  /** Returns the present reasons that the step would end. */
  endingWith(step: PauseStep): readonly PauseReason[] {
    return [...this.#reasons].filter((reason) => endedBy[reason].some((ending) => ending === step));
  }

  end(step: PauseStep): void {
    for (const reason of this.endingWith(step)) this.#reasons.delete(reason);
  }
}
