/** How fast a driver may fill a replica. The daemon decides that for all transfers of the node. */

export interface FillPace {
  /** Must be called before each job that runs beside the guest. */
  begin(order: JobOrder): Promise<JobSlot>;
  /** Returns the window for the job for which the guest is stopped; null: any. */
  lastWindowBytes(): Promise<number | null>;
}

export interface JobOrder {
  /** Whether the data counts against the limit of the node. */
  readonly isLimited: boolean;
}

export interface JobSlot {
  /** Maximum bytes in flight, a power of two; null: unlimited. */
  readonly windowBytes: number | null;
  /** Returns the speed that the job may have now: 0 while it waits for another job, `Infinity` without a limit. */
  bytesPerSecond(): number;
  /** Must be called once, when the job has ended. */
  end(): void;
}
