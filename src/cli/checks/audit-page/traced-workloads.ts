/**
 * Follows the workloads in the lines of the traces. A VM that runs through the whole period has no event, so only the
 * traces know it.
 */

import { readValues } from "../../../checker/tla/values/value-records.ts";
import type { TracedLease, TracedVmChange, TraceLine } from "../../../trace/event.ts";
import { epochOf, isShard } from "../../../trace/group-names.ts";
import type { CheckpointContent } from "../../../checker/verify/checkpoints/checkpoint.ts";
import { field } from "../../../checker/verify/explanations/state-facts.ts";
import { FunctionValue, type Value } from "../../../checker/tla/values/value-kinds.ts";

export interface TracedWorkload {
  /** With the prefix of its kind. */
  readonly name: string;
  readonly uuid: string;
  readonly node: string;
  readonly isRunning: boolean;
}

/** An entry of the log. */
export interface LogPosition {
  readonly epoch: number;
  readonly index: number;
}

export function isBefore(one: LogPosition, other: LogPosition): boolean {
  return one.epoch === other.epoch ? one.index < other.index : one.epoch < other.epoch;
}

/** The workloads after one entry of the log. Every node applies each entry; the first line that does so counts. */
export class TracedWorkloads {
  /** By uuid. */
  readonly #workloads = new Map<string, TracedWorkload>();
  #position: LogPosition = { epoch: 0, index: 0 };
  /** By worker: whether its lease has expired, and the entry that has last changed that. */
  readonly #leases = new Map<string, { readonly isExpired: boolean; readonly position: LogPosition }>();
  /** False until a line or a checkpoint has shown the whole state. */
  isKnown = false;

  get all(): readonly TracedWorkload[] {
    return [...this.#workloads.values()];
  }

  get position(): LogPosition {
    return this.#position;
  }

  get(uuid: string): TracedWorkload | undefined {
    return this.#workloads.get(uuid);
  }

  isLost(node: string): boolean {
    return this.#leases.get(node)?.isExpired === true;
  }

  /** Takes the state of the node that had applied the most entries at the checkpoint. */
  addCheckpoint({ groups, variables, records }: CheckpointContent): void {
    const valueOf = readValues(records);
    for (const [group, [state]] of Object.entries(groups)) {
      if (isShard(group)) continue;
      const variable = (name: string): Value | undefined => {
        const reference = state?.[variables.indexOf(name)];
        return reference === undefined ? undefined : valueOf(reference);
      };
      const skipped = Number(field(variable("origin"), "skipped") ?? 0);
      for (const [node, applied] of entriesOf(variable("applied"))) {
        if (field(variable("role"), node) === "Unknown") continue;
        const vms = entriesOf(field(variable("vms"), node)).map(([name, record]) => {
          const text = (key: string): string => String(field(record, key));
          return workloadOf(name, text("uuid"), text("owner"), text("observed"));
        });
        const position = { epoch: epochOf(group), index: skipped + Number(applied) };
        this.#replace(position, vms);
        for (const [worker, lease] of entriesOf(field(variable("leases"), node)))
          this.#setLease({ node: worker, held: field(lease, "held") !== false }, position);
      }
    }
  }

  /** Ignores the entries from `end` on. `onChange` gets each change before it takes effect. */
  addLine(line: TraceLine, end?: LogPosition, onChange?: (change: TracedVmChange, epoch: number) => void): void {
    if (line.event !== "Apply" && line.event !== "Bootstrap" && !("vms" in line)) return;
    if (isShard(line.group)) return;
    const epoch = epochOf(line.group);
    const isWanted = (index: number): boolean => end === undefined || isBefore({ epoch, index }, end);
    if (line.event === "Bootstrap") this.#replace({ epoch, index: 0 }, []);
    else if (line.event === "Apply") {
      for (const lease of line.leaseChanges ?? [])
        if (isWanted(lease.index)) this.#setLease(lease, { epoch, index: lease.index });
      const known = this.#position;
      for (const change of line.vmChanges) {
        if (!isBefore(known, { epoch, index: change.index }) || !isWanted(change.index)) continue;
        onChange?.(change, epoch);
        this.#apply(change);
        this.#position = { epoch, index: change.index };
      }
    } else {
      const index = "index" in line ? line.index : line.commitIndex;
      const vms = line.vms.map(({ vm, uuid, owner, observed }) => workloadOf(vm, uuid, owner, observed));
      if (!isWanted(index)) return;
      this.#replace({ epoch, index }, vms);
      for (const lease of line.leases ?? []) this.#setLease(lease, { epoch, index });
    }
  }

  #setLease({ node, held }: Pick<TracedLease, "node" | "held">, position: LogPosition): void {
    const known = this.#leases.get(node);
    if (known === undefined || isBefore(known.position, position))
      this.#leases.set(node, { isExpired: !held, position });
  }

  #apply({ vm, uuid, owner, toObserved }: TracedVmChange): void {
    if (toObserved === "absent") this.#workloads.delete(uuid);
    else this.#workloads.set(uuid, workloadOf(vm, uuid, owner, toObserved));
  }

  #replace(position: LogPosition, workloads: readonly TracedWorkload[]): void {
    if (isBefore(position, this.#position)) return;
    this.#position = position;
    this.isKnown = true;
    this.#workloads.clear();
    for (const workload of workloads) this.#workloads.set(workload.uuid, workload);
  }
}

function workloadOf(name: string, uuid: string, node: string, observed: string): TracedWorkload {
  return { name, uuid, node, isRunning: ["running", "paused", "stopping"].includes(observed) };
}

function entriesOf(table: Value | undefined): readonly (readonly [string, Value | undefined])[] {
  return table instanceof FunctionValue ? table.keys().map((key) => [String(key), table.get(key)]) : [];
}
