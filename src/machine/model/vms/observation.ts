/** What a driver reads back from QEMU. `trace/lines/traced-observation.ts` explains the fields. */

export interface RunStateObservation {
  readonly event: "ObserveGuest";
  readonly cause: "connection" | "STOP" | "RESUME";
  readonly status: string;
}

export interface LinkObservation {
  readonly event: "ObserveLink";
  readonly files: readonly ("own" | "replica" | "other")[];
  readonly threshold: number;
  readonly since?: number;
  readonly unsentBytes?: number;
}

export type QemuObservation = RunStateObservation | LinkObservation;
