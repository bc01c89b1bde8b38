/** Form of commands about VMs in a trace, and of their effects on the resources of workers. */

/**
 * A command about a VM, a lease or a worker. Fields that do not apply are `""`, 0 or false, so that all commands have
 * the same fields.
 */
export interface TracedVmCommand {
  readonly op:
    | "vm-create"
    | "vm-start"
    | "vm-stop"
    | "vm-pause"
    | "vm-resume"
    | "vm-restart"
    | "vm-delete"
    | "vm-report"
    | "vm-reassign"
    | "vm-retry"
    | "vm-migrate"
    | "vm-switch"
    | "vm-carry"
    | "vm-hand-over"
    | "vm-keep"
    | "vm-rollback"
    | "vm-preempt"
    | "vm-admit"
    | "vm-set"
    | "vm-rename"
    | "lease-acquire"
    | "lease-expire"
    | "lease-off"
    | "worker-register"
    | "worker-remove";
  /** `""` for commands about leases and workers. */
  readonly vm: string;
  readonly uuid: string;
  /**
   * For `vm-create`, the requested node or `""`. For `vm-report`, the node that reports. For `vm-reassign`, the former
   * owner. For leases and workers, the worker.
   */
  readonly node: string;
  /** For `vm-create`: whether to start the VM immediately. */
  readonly start: boolean;
  /** Generation of the VM. For leases, the epoch of the lease that is replaced or has expired. */
  readonly generation: number;
  /** For `vm-report`: the observed state, `gone` or `interrupted`. */
  readonly observed: string;
  /** Only for `vm-create` of a task: the time limit of an attempt. */
  readonly timeoutMs?: number;
  /** For `vm-hand-over` and `vm-keep`: index of the entry that began the live migration. */
  readonly move?: number;
  /**
   * Only for `vm-create`, `vm-set` and `worker-register`: the resources that the VM needs or the worker offers. With
   * `vm-set`, 0 stands for those that do not change.
   */
  readonly size?: TracedSize;
  /** Only for a `vm-set` that names the priority. */
  readonly priority?: number;
  /** Only for a `vm-create` that pins the VM, and a `vm-set` that names the setting. */
  readonly failover?: "never" | "lease";
  /** Only for a `vm-set` that names the network interfaces. */
  readonly connects?: true;
  /** Only for `lease-off`: who gave the fencing confirmation, and why. */
  readonly asserted?: string;
  /** Only for `vm-preempt`: the VM that preempts this one. */
  readonly by?: string;
  /** Only for `vm-rename`. */
  readonly newName?: string;
}

/** `ttlMs` is the time after which an unconfirmed start is rolled back. */
export interface TracedSize {
  readonly cpus: number;
  readonly memoryMib: number;
  readonly priority: number;
  readonly ttlMs: number;
  /** From level 8 on: `cluster validate` has created the VM. */
  readonly testGuest?: true;
}

/**
 * The effect of an applied entry on the reservation of a VM (`released` means that it was deleted), or on the resources
 * that a worker offers (then `vm` is `""`).
 */
export type TracedCapacityChange = { readonly index: number } & (
  | { readonly vm: string; readonly node: string; readonly generation: number; readonly state: string }
  | { readonly vm: ""; readonly node: string; readonly cpus: number; readonly memoryMib: number }
);
