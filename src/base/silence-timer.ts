/**
 * Measures for how long another process sends nothing. While this process is blocked or gets no processor time, it
 * cannot receive anything, and a plain timer would fire before the waiting data is read. So the time is counted in
 * steps, between which the event loop reads, and a delay of any length counts as one step.
 */

const steps = 10;

export class SilenceTimer {
  readonly #timer: NodeJS.Timeout;
  #stepsLeft = steps;

  /** Calls `onSilence` once, when `silenceMs` have passed since the start or the last `restart`. */
  constructor(silenceMs: number, onSilence: () => void) {
    this.#timer = setInterval(() => {
      this.#stepsLeft -= 1;
      if (this.#stepsLeft > 0) return;
      this.stop();
      onSilence();
    }, silenceMs / steps);
  }

  /** Call this when something has arrived. It has no effect on a timer that has stopped. */
  restart(): void {
    this.#stepsLeft = steps;
    this.#timer.refresh();
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
