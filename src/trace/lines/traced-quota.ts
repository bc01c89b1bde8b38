/** Form of quotas and address ranges in a trace (`spec/Quotas.tla`). Only clusters at level 6 or higher write them. */

export type TracedAmounts = Readonly<Record<"cpus" | "memoryMib" | "diskMib" | "vms", number>>;

/** An applied entry has written a project or, if the optional fields are present, changed a VM's quota usage. */
export interface TracedQuotaChange {
  readonly index: number;
  /** `""` if the VM is gone, or in no project. */
  readonly project: string;
  /** The limits of the project after the entry. */
  readonly limits: Partial<TracedAmounts>;
  readonly vm?: string;
  readonly uuid?: string;
  /** How much of the project's quota the VM uses after the entry. */
  readonly share?: TracedAmounts;
  /** The VM was not in this project before. */
  readonly joins?: true;
}

/** An address of a VM, and the first and last one that its network has for VMs. Each is a list of four numbers. */
export interface TracedRange {
  readonly network: string;
  readonly address: readonly number[];
  readonly first: readonly number[];
  readonly last: readonly number[];
}
