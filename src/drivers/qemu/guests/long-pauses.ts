/** The clock of a guest stands still while QEMU has paused it, for whatever reason, and stays behind afterwards. */

/** NTP in the guest makes up for shorter pauses, such as that of a live migration. */
const longPauseMs = 3_000;

export class LongPauses {
  /** Called when the guest continues after a long pause. */
  onEnd: () => void = () => undefined;
  #pausedMs: number | null = null;

  /** For a guest that was paused before this daemon started. */
  noteEarlierPause(): void {
    this.#pausedMs ??= -Infinity;
  }

  /** The process was frozen for `frozenMs`. QEMU may have got the request for a pause only after the thaw. */
  noteFreeze(frozenMs: number, isPaused: boolean): void {
    if (frozenMs <= longPauseMs) return;
    if (isPaused) this.#pausedMs = -Infinity;
    else this.onEnd();
  }

  /** `event` is the name of an event of QMP. */
  noteEvent(event: string, nowMs: number): void {
    if (event === "STOP") this.#pausedMs ??= nowMs;
    if (event !== "RESUME") return;
    const isLong = this.#pausedMs !== null && nowMs - this.#pausedMs > longPauseMs;
    this.#pausedMs = null;
    if (isLong) this.onEnd();
  }
}
