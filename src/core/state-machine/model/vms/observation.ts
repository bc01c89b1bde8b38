/** What a driver reads back from QEMU. `trace/lines/traced-observation.ts` explains the fields. */

/** The reasons of `pause-reasons.ts` that no request and no entry shows: the driver has them by itself. */
export const driverPauses = ["lost-writes", "fenced", "disk-error", "link-work", "lease-end"] as const;
export type DriverPause = (typeof driverPauses)[number];

export interface RunStateObservation {
  readonly event: "ObserveGuest";
  readonly cause: "connection" | "STOP" | "RESUME" | "driver";
  readonly status: string;
  readonly pauses?: readonly DriverPause[];
  readonly ended?: readonly DriverPause[];
}

export interface LinkObservation {
  readonly event: "ObserveLink";
  readonly files: readonly ("own" | "replica" | "other")[];
  readonly threshold: number;
  readonly since?: number;
  readonly unsentBytes?: number;
}

export type QemuObservation = RunStateObservation | LinkObservation;
