/** Pauses and resumes a simulated guest like the QEMU driver. The state outlives the daemon, like marker files. */

import { type PauseReason, PauseReasons, type PauseStep } from "../../core/state-machine/model/vms/pause-reasons.ts";

export class SimulatedPause extends PauseReasons {
  /** A guest that is not stopped writes its disk, whether or not that is safe. */
  isStopped = false;
  /** Called when `isStopped` may have changed. */
  onChange: () => void = () => undefined;

  stop(reason: PauseReason): void {
    this.add(reason);
    this.isStopped = true;
    this.onChange();
  }

  /** Removes the pause reasons that `step` ends, and resumes the guest if none is left. */
  resumeAfter(step: PauseStep): void {
    this.end(step);
    if (this.mayResume) this.isStopped = false;
    this.onChange();
  }

  /** `whileStopped` changes the link. */
  changeLink(step: "link" | "unlink", whileStopped: () => void): void {
    this.stop("link-work");
    whileStopped();
    this.end(step);
    this.resumeAfter("finish-link-work");
  }
}
