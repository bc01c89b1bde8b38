/** A log for tests. It assigns an index to entries and keeps the rows like a database. */

import { apply, type Applied, type VmChange } from "../../../../src/core/state-machine/apply.ts";
import { encodeEnvelope } from "../../../../src/core/state-machine/envelope.ts";
import { newestLevel } from "../../../../src/core/state-machine/model/level.ts";
import type { Command, Envelope, Reply } from "../../../../src/core/state-machine/model/commands.ts";
import type { DriverName, Name, VmSpec } from "../../../../src/core/state-machine/model/records.ts";
import type { RowText } from "../../../../src/core/state-machine/tables/row-change.ts";
import { emptyState, stateFromRows, type ReplicatedState } from "../../../../src/core/state-machine/state/state.ts";

export class StateLog {
  readonly state: ReplicatedState;
  readonly rows = new Map<string, RowText>();
  vmChanges: readonly VmChange[] = [];
  index = 0;
  readonly #newest: number;
  timeMs = 1_000_000;

  /** `newest` is the newest level to which the cluster may be raised. */
  constructor(state: ReplicatedState = emptyState(), newest: number = newestLevel) {
    this.state = state;
    this.#newest = newest;
  }

  /** Makes a log with an initialized cluster. */
  static started(level = 1): StateLog {
    const log = new StateLog();
    log.run({ kind: "cluster-init", clusterId: "cluster-1", ...(level === 1 ? {} : { level }) });
    return log;
  }

  /** Returns the log of a node that has restarted with the rows of `log`, which it reads in another order. */
  static restarted(log: StateLog): StateLog {
    const rows = [...log.rows].reverse();
    const restarted = new StateLog(stateFromRows(rows.map(([, row]) => row)));
    for (const [key, row] of rows) restarted.rows.set(key, row);
    restarted.index = log.index;
    restarted.timeMs = log.timeMs;
    return restarted;
  }

  /** Applies `command` as the first request of a new session. */
  run(command: Command): Reply {
    return this.send({ client: `client-${this.index + 1}`, sequence: 1, acknowledged: 1, command }).reply;
  }

  /** Like `run`, for a command that must be accepted. Returns the value of the reply. */
  accept<V>(command: Command): V {
    const reply = this.run(command);
    if (!reply.ok) throw new Error(`${reply.code}: ${reply.message}`);
    return reply.value as V;
  }

  /** Like `run`, for a command that must be refused. Returns `CODE message`. */
  refuse(command: Command): string {
    const reply = this.run(command);
    if (reply.ok) throw new Error(`accepted: ${JSON.stringify(reply.value)}`);
    return `${reply.code} ${reply.message}`;
  }

  send(envelope: Envelope): Applied {
    return this.append(encodeEnvelope(envelope));
  }

  append(payload: Uint8Array): Applied {
    this.index += 1;
    const applied = apply(this.state, { index: this.index, term: 1, timeMs: this.timeMs, payload }, this.#newest);
    const seen = new Set<string>();
    for (const change of applied.changes) {
      const key = `${change.table} ${change.key}`;
      if (seen.has(key)) throw new Error(`row ${key} changed twice in one entry`);
      seen.add(key);
      if (change.value === null && !this.rows.delete(key)) throw new Error(`row ${key} is deleted but was not there`);
      if (change.value !== null) this.rows.set(key, { table: change.table, key: change.key, value: change.value });
    }
    this.vmChanges = applied.vmChanges;
    return applied;
  }
}

export function name(text: string): Name {
  return text as Name;
}

export function spec(vm: string, options: Partial<VmSpec> = {}): VmSpec {
  return { name: name(vm), driver: "process", cpus: 1, memoryMib: 256, diskMib: 0, image: name("default"), ...options };
}

export function create(
  vm: string,
  options: Partial<VmSpec> & { start?: boolean; uuid?: string; node?: string } = {},
): Command {
  const { start = true, uuid = uuidFor(vm), node, ...rest } = options;
  return { kind: "vm-create", spec: spec(vm, rest), uuid, start, ...(node === undefined ? {} : { node }) };
}

export function worker(
  node: string,
  capacity: { cpus?: number; memoryMib?: number; diskMib?: number; drivers?: DriverName[]; name?: string } = {},
): Command {
  const { cpus = 8, memoryMib = 1_024, diskMib = 10_240, drivers = ["process"] } = capacity;
  return { kind: "worker-register", node, name: name(capacity.name ?? node), cpus, memoryMib, diskMib, drivers };
}

type Report = Extract<Command, { kind: "vm-report" }>;

export function report(
  vm: string,
  observed: Report["observed"],
  generation: number,
  more: Partial<Report> = {},
): Command {
  return {
    kind: "vm-report",
    name: name(vm),
    uuid: uuidFor(vm),
    node: "n1",
    generation,
    observed,
    exit: null,
    failure: null,
    ...more,
  };
}

/** Returns the uuid that `create` gives to a workload with this name. */
export function uuidFor(workload: string): string {
  return `uuid-${workload.replace("/", "-")}`;
}
