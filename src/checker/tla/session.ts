import { FiniteSet } from "./values/finite-set.ts";
import { recordOf } from "./values/mapping.ts";
import { Sequence } from "./values/sequence.ts";
import type { Registers } from "./compile/registers.ts";
import type { Value } from "./values/value-kinds.ts";
import { functionFrom } from "./values/values.ts";

/** The progress of a search, for `TLCGet`. */
export interface Statistics {
  readonly generated: number;
  readonly distinct: number;
  readonly queue: number;
  readonly diameter: number;
}

/** What `TLCGet` would have returned at one point of a search. */
export interface Moment {
  readonly statistics: Statistics;
  readonly kept: ReadonlyMap<Register, Value>;
}

const nothing: Statistics = { generated: 0, distinct: 0, queue: 0, diameter: 0 };

type Register = number | `s:${string}`;

function isRegister(key: Value): key is Register {
  return typeof key === "number" ? key >= 0 : typeof key === "string" && key.startsWith("s:");
}

/**
 * State of TLC's operators beside the variables: the registers of `TLCSet`, the level and the counters of the search,
 * and a random generator with a seed, so that an evaluation can be repeated.
 */
export class Session {
  /**
   * The number of states on the path to the state that unprimed variables refer to, including the initial state. It is
   * 0 without such a state: in an assumption, the initial predicate and the postcondition.
   */
  level = 0;
  statistics: () => Statistics = () => nothing;
  /** True after `TLCSet("exit", TRUE)`: the search ends as if all states had been explored. */
  exit = false;
  /** Counts the operators that had an effect or read something else than variables. */
  effects = 0;
  readonly #registers: Registers;
  #kept = new Map<Register, Value>();
  #chance: number;

  constructor(registers: Registers, seed: number) {
    this.#registers = registers;
    this.#chance = seed | 0;
  }

  /** Marks the current evaluation as not cacheable, because its next result may differ. */
  touch(): void {
    this.effects += 1;
    this.#registers.reads += 1;
    this.#registers.unstableReads += 1;
  }

  /** Runs `work`, and undoes what it has done to the registers and to the random generator. */
  aside(work: () => void): void {
    const kept = new Map(this.#kept);
    const { exit } = this;
    const chance = this.#chance;
    work();
    this.#kept = kept;
    this.exit = exit;
    this.#chance = chance;
  }

  moment(): Moment {
    return { statistics: this.statistics(), kept: new Map(this.#kept) };
  }

  /** Runs `work` with the counters and registers of an earlier moment, if there is one. */
  at<T>(moment: Moment | undefined, work: () => T): T {
    if (moment === undefined) return work();
    const { statistics } = this;
    const kept = this.#kept;
    this.statistics = () => moment.statistics;
    this.#kept = new Map(moment.kept);
    try {
      return work();
    } finally {
      this.statistics = statistics;
      this.#kept = kept;
    }
  }

  set(key: Value, value: Value): boolean {
    this.touch();
    if (key === "exit") this.exit ||= value === true;
    else if (isRegister(key)) this.#kept.set(key, value);
    else return false;
    return true;
  }

  get(key: Value): Value | undefined {
    this.touch();
    if (isRegister(key)) return this.#kept.get(key);
    // As in TLC, an unset Java option has its own name as value. The option for action composition is always on here.
    if (typeof key === "string" && key.startsWith("-D")) return key === "-Dtlc2.tool.impl.Tool.cdot" ? "true" : key;
    const statistics = this.statistics();
    switch (key) {
      case "level":
        return this.#registers.primed ? this.level + 1 : this.level;
      case "distinct":
      case "generated":
      case "queue":
      case "diameter":
        return statistics[key];
      case "stats":
        return recordOf({ ...statistics, traces: 1 });
      case "config":
        return recordOf({
          mode: "bfs",
          depth: -1,
          deadlock: false,
          worker: 1,
          traces: -1,
          seed: 0,
          fingerprint: 0,
          install: "",
        });
      case "all":
        return this.#allRegisters("number");
      case "all:named":
        return this.#allRegisters("string");
      case "named":
        return FiniteSet.empty;
      default:
        return undefined;
    }
  }

  /** Returns a function from each register to its values in all threads. A search with registers has one thread. */
  #allRegisters(kind: "number" | "string"): Value {
    const registers = [...this.#kept].filter(([key]) => typeof key === kind);
    return functionFrom(registers.map(([key, value]) => [key, Sequence.of([value])]));
  }

  /** Returns a random number in 0 .. `below` - 1 (mulberry32). */
  random(below: number): number {
    this.effects += 1;
    this.#registers.draws += 1;
    this.#chance = (this.#chance + 0x6d2b79f5) | 0;
    let h = Math.imul(this.#chance ^ (this.#chance >>> 15), 1 | this.#chance);
    h = (h + Math.imul(h ^ (h >>> 7), 61 | h)) ^ h;
    return Math.floor((((h ^ (h >>> 14)) >>> 0) / 4294967296) * below);
  }
}
