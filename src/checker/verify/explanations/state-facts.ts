import type { State } from "../../tla/search/state.ts";
import { FunctionValue, SetValue, type Value } from "../../tla/values/value-kinds.ts";

/** Reads values from a state of `spec/`. All results are empty for other specifications. */
export class Facts {
  readonly #state: State;
  #changesByVm: ReadonlyMap<Value, readonly Value[]> | undefined;

  constructor(state: State) {
    this.#state = state;
  }

  variable(name: string): Value | undefined {
    return this.#state.variables.includes(name) ? this.#state.get(name) : undefined;
  }

  /** After a recovery, and in a shard, the logs of the specification leave out this many indices. */
  get skipped(): number {
    return Number(field(this.variable("origin"), "skipped") ?? 0);
  }

  /** Converts an index into the logs of the specification to that of the trace. */
  traceIndex(index: number): number {
    return index > 1 ? index + this.skipped : index;
  }

  at(variable: string, node: string): Value | undefined {
    return field(this.variable(variable), node);
  }

  /** Returns the value of a variable that is a table by index. */
  of(variable: string, index: number): Value | undefined {
    const table = this.variable(variable);
    return table instanceof FunctionValue ? table.get(index) : undefined;
  }

  /** Returns the indices of a variable that is a table by index. */
  indices(variable: string): readonly number[] {
    const table = this.variable(variable);
    return table instanceof FunctionValue ? table.keys().map(Number) : [];
  }

  entry(node: string, index: number): Value | undefined {
    const log = this.at("log", node);
    return log instanceof FunctionValue ? log.get(index) : undefined;
  }

  nodes(variable: string, node: string): readonly string[] {
    return elements(this.at(variable, node)).map(String);
  }

  /** Returns the keys of a table at `node` whose values satisfy `wanted`. */
  keys(variable: string, node: string, wanted: (value: Value | undefined) => boolean): readonly string[] {
    const table = this.at(variable, node);
    if (!(table instanceof FunctionValue)) return [];
    return table
      .keys()
      .filter((key) => wanted(table.get(key)))
      .map(String);
  }

  /** Whether this attempt of a task was seen to run. */
  hasBegun(uuid: string, generation: number): boolean {
    return elements(this.variable("begun")).some(
      (attempt) => field(attempt, "uuid") === uuid && field(attempt, "generation") === generation,
    );
  }

  leadersOf(term: number): readonly string[] {
    const leaders = elements(this.variable("leaders")).filter((leader) => field(leader, "term") === term);
    return leaders.map((leader) => String(field(leader, "server")));
  }

  /** Returns the nodes on which the VM runs. */
  runners(uuid: string): readonly string[] {
    const processes = elements(this.variable("running")).filter((process) => field(process, "uuid") === uuid);
    return processes.map((process) => String(field(process, "server")));
  }

  /** Returns the names of the VMs whose process at `node` was killed, and is not reported as ended yet. */
  killedAt(node: string): readonly string[] {
    const processes = elements(this.variable("killed")).filter((process) => field(process, "server") === node);
    return processes.flatMap((process) => this.namesOf(node, field(process, "uuid")));
  }

  /** Returns the last change of a VM up to the entry at `index`, among those in the variable `outcomes`. */
  lastChange(uuid: string, index: number): Value | undefined {
    this.#changesByVm ??= changesByVm(this.variable("outcomes"));
    return this.#changesByVm.get(uuid)?.findLast((change) => Number(field(change, "index")) <= index);
  }

  /** Returns the name that the VM has at `node`, or none. */
  namesOf(node: string, uuid: Value | undefined): readonly string[] {
    return this.keys("vms", node, (record) => field(record, "uuid") === uuid);
  }

  ownerOf(node: string, vm: string): string | undefined {
    const owner = field(field(this.at("vms", node), vm), "owner");
    return typeof owner === "string" ? owner : undefined;
  }
}

/** Groups the changes in the variable `outcomes` by the uuid of their VM, the oldest first. */
function changesByVm(outcomes: Value | undefined): ReadonlyMap<Value, readonly Value[]> {
  const byVm = new Map<Value, Value[]>();
  const changes = items(outcomes).flatMap((told) => (told instanceof FunctionValue ? (told.get(1) ?? []) : []));
  for (const change of changes.toSorted((one, other) => Number(field(one, "index")) - Number(field(other, "index")))) {
    const uuid = field(change, "uuid") ?? "";
    if (!byVm.has(uuid)) byVm.set(uuid, []);
    byVm.get(uuid)?.push(change);
  }
  return byVm;
}

export function field(value: Value | undefined, key: string): Value | undefined {
  return value instanceof FunctionValue ? value.get(key) : undefined;
}

/** Returns the items of a sequence, or the values of a record. */
export function items(value: Value | undefined): readonly Value[] {
  return value instanceof FunctionValue ? value.keys().map((key) => value.get(key) as Value) : [];
}

export function elements(value: Value | undefined): readonly Value[] {
  return value instanceof SetValue && value.finite ? value.elements() : [];
}
