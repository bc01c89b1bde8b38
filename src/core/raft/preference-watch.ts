/**
 * What a leader knows about the preferred voter. It is kept from one leadership to the next, so that `waitTimeouts` is
 * not reset.
 */
export interface PreferenceWatch {
  /**
   * Since when the preferred voter has been able to lead without interruption; null if it is not able to at present.
   */
  fitSinceMs: number | null;
  /** Number of election timeouts for which it must be able to lead before it becomes the leader. */
  waitTimeouts: number;
  triedMs: number;
}

export const minWaitTimeouts = 10;

export function newPreferenceWatch(): PreferenceWatch {
  return { fitSinceMs: null, waitTimeouts: minWaitTimeouts, triedMs: -Infinity };
}
