/** The form of a user's request in a trace. `spec/Calls.tla` says which entries each request may cause. */

/** What a user has asked for. Absent fields were not named, or do not apply. */
export interface TracedCall {
  readonly call:
    | "create"
    /** Creates a service, or starts the one that exists. */
    | "run"
    | "start"
    | "start-with-loss"
    | "stop"
    | "restart"
    | "pause"
    | "resume"
    | "delete"
    | "set"
    | "rename"
    | "migrate"
    | "migrate-live"
    | "forget-copy"
    | "register"
    | "remove-worker"
    | "declare-dead";
  readonly workload?: string;
  readonly newName?: string;
  /** The ids of the nodes that had the name in the request while it was served. */
  readonly workers?: readonly string[];
  readonly start?: boolean;
  readonly cpus?: number;
  readonly memoryMib?: number;
  /** A migration names a pool, so the VM may stay on its worker. */
  readonly namesPool?: true;
}

/** The node has taken this request, and has applied the entry that it proposed for it. From level 10 on. */
export interface TracedCallStep extends TracedCall {
  readonly event: "ServeCall";
  readonly index: number;
}
