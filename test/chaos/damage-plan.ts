/**
 * The plan of one sequence of the search for lost data. It depends on the seed alone.
 *
 * A VM is used, and the admin saves its files. The VM is used further, so that the saved files become old. Then the
 * admin damages something and gives a few commands, once or twice. Each sequence prefers one family of commands,
 * because a loss often needs the same kind of command before and after the damage.
 *
 * A second stream of chance then widens this basic plan. It moves damage into outages, in which no daemon sees the file
 * closed, puts files behind symbolic links, and adds commands that stop daemons and machines.
 *
 * Steps name roles, such as "the replica". The round finds the worker when it plays the step. Any change of this file
 * gives the seeds other plans; `test/system/chaos/chaos-damage.test.ts` says which seeds must then be found again.
 */

import { Chance } from "../../src/sim/world/chance.ts";

/** The weights of the commands, by family. `damage-commands.ts` has their words. */
const families = {
  layout: { "resize root": 6, "resize data": 2, "add a disk": 2, "detach data": 1, "attach data": 1, "delete data": 1 },
  restores: {
    "restore in place": 4,
    "restore a snapshot": 4,
    "take a snapshot": 1,
    "delete a snapshot": 1,
    "back up": 1,
    "restore as a new VM": 0.5,
    clone: 0.5,
  },
  replicas: {
    "give up the replica": 5,
    "set one replica": 1,
    "set two replicas": 2,
    "forget a copy": 2,
    acknowledge: 1,
  },
  moves: {
    migrate: 3,
    "migrate live": 2,
    "migrate elsewhere": 2,
    "change the pool": 3,
    drain: 1,
    "remove a pool": 0.5,
  },
  power: { start: 3, stop: 1, "force off": 1, restart: 1, "accept data loss": 3 },
  kills: {
    "fail over": 6,
    "declare dead": 2,
    "reboot a machine": 2,
    "kill a daemon": 1,
    "kill the guest": 1,
    "join anew": 1,
  },
} as const;

/** The commands that only a widened plan has. */
const outageCommands = {
  "stop a daemon": 2,
  "end the VMs": 2,
  "exclude the replica": 3,
  "cut the power": 3,
  drain: 2,
  "drain, and lose a machine": 3,
} as const;

/** What happens to the worker of a file right before its damage. `damage-round.ts` does it. */
const outages = {
  "with its daemon stopped": 3,
  "after end-vms": 3,
  "while its machine is off": 1.5,
  "after a reboot": 2,
  "after a power cut of all machines": 1.5,
} as const;

/** The weights of what the admin does to a copy. `damage-actions.ts` does it. */
const harms = {
  delete: 4,
  truncate: 2,
  enlarge: 3,
  touch: 0.5,
  "copy over": 4,
  "replace with times": 1,
  "delete the notes": 0.5,
  "roll back the directory": 1.5,
  "roll back the pool": 2,
  "empty the pool": 0.5,
  "roll back the data directory": 1,
  "roll back all data directories": 3,
  "truncate a snapshot": 0.3,
} as const;

type Family = keyof typeof families;
export type CommandName =
  | { [Name in Family]: keyof (typeof families)[Name] }[Family]
  | keyof typeof outageCommands
  | "follow advice"
  | "wait";
export type Harm = keyof typeof harms | "move and link";
export type Outage = keyof typeof outages;

/** The worker of the VM, or the one with its replica or another copy. */
export type Role = "owner" | "replica";

export interface Interruption {
  readonly victim: "daemon" | "machine";
  readonly role: Role;
  readonly afterMs: number;
}

/** `choice` decides what is left open, such as a size, or one of several snapshots. */
export type Step =
  | { readonly kind: "save" }
  | { readonly kind: "put back" }
  | {
      readonly kind: "damage";
      readonly harm: Harm;
      readonly role: Role;
      readonly choice: number;
      readonly outage?: Outage;
    }
  | {
      readonly kind: "command";
      readonly name: CommandName;
      readonly choice: number;
      readonly interruption?: Interruption;
    };

export interface Setup {
  readonly workers: number;
  readonly replicas: number;
  readonly isInPool: boolean;
  readonly hasDataDisk: boolean;
  /** The VM has no lease, so its guest runs on without a daemon, and never fails over. */
  readonly isPinned?: boolean;
  /** The VM begins on the first worker, which is the only voter of two. */
  readonly isOnFirst?: boolean;
}

export interface DamagePlan {
  readonly setup: Setup;
  readonly steps: readonly Step[];
}

const needWorkers: ReadonlySet<string> = new Set([
  ...Object.keys(families.replicas),
  "migrate",
  "migrate live",
  "migrate elsewhere",
  "drain",
  "drain, and lose a machine",
  "exclude the replica",
  "fail over",
  "declare dead",
  "join anew",
]);

export function basicPlan(seed: number): DamagePlan {
  return new Planner(new Chance(seed).stream("damage")).plan();
}

export function damagePlan(seed: number): DamagePlan {
  const chance = new Chance(seed).stream("outages");
  const { setup, steps } = basicPlan(seed);
  const widened: Step[] = [];
  for (const step of steps) {
    const last = widened.at(-1);
    if (step.kind === "damage" && last?.kind !== "damage") widened.push(...widenedDamage(chance, widened, step));
    else widened.push(step);
    if (step.kind === "damage" || !chance.happens(0.1)) continue;
    const name = draw(chance, outageCommands, (one) => setup.workers > 1 || !needWorkers.has(one));
    widened.push({ kind: "command", name, choice: chance.below(1_000) });
  }
  return { setup: { ...setup, isPinned: chance.happens(0.3), isOnFirst: chance.happens(0.4) }, steps: widened };
}

/** Returns the steps that replace `damage`. An outage needs a running guest, so it takes a stop off `before`. */
function widenedDamage(chance: Chance, before: Step[], damage: Step & { kind: "damage" }): readonly Step[] {
  const hasLink = chance.happens(0.3);
  const hasOutage = chance.happens(hasLink ? 0.25 : 0.6);
  // A copy in place is the damage that leaves the fewest signs.
  const harm = (hasLink || hasOutage) && chance.happens(0.6) ? "copy over" : damage.harm;
  const other = damage.role === "owner" ? "replica" : "owner";
  const link: Step = { ...damage, harm: "move and link", role: chance.happens(0.7) ? other : damage.role };
  const last = before.at(-1);
  if (hasOutage && last?.kind === "command" && ["stop", "force off"].includes(last.name)) before.pop();
  return [...(hasLink ? [link] : []), { ...damage, harm, ...(hasOutage && { outage: draw(chance, outages) }) }];
}

class Planner {
  readonly #chance: Chance;
  readonly #family: Family;
  readonly #setup: Setup;

  constructor(chance: Chance) {
    this.#chance = chance;
    this.#family = draw(this.#chance, { layout: 3, restores: 2, replicas: 2, moves: 2, power: 1, kills: 3 });
    const mayBeAlone = !["replicas", "moves", "kills"].includes(this.#family);
    const workers = mayBeAlone && chance.happens(0.25) ? 1 : chance.pick([2, 2, 2, 3]);
    this.#setup = {
      workers,
      replicas: workers > 1 && chance.happens(0.9) ? 2 : 1,
      isInPool: chance.happens(0.75),
      hasDataDisk: chance.happens(0.75),
    };
  }

  plan(): DamagePlan {
    const beforeSave = [
      ...this.#sometimes(0.15, () => [this.#anyCommand()]),
      ...this.#sometimes(0.75, () => [this.#command("stop")]),
    ];
    const afterSave = this.#times(this.#chance.pick([0, 1, 1, 2]), () => this.#anyCommand());
    const steps: Step[] = [
      ...beforeSave,
      { kind: "save" },
      ...afterSave,
      ...this.#episode(afterSave),
      ...this.#sometimes(0.5, () => this.#episode(afterSave)),
      // Much is deleted or overwritten only by a start, or by the resync after it.
      this.#command("start"),
    ];
    return { setup: this.#setup, steps };
  }

  #episode(afterSave: readonly Step[]): readonly Step[] {
    const untilDamage = [
      this.#command("start"),
      ...this.#sometimes(0.85, () => [this.#command(this.#chance.happens(0.8) ? "stop" : "force off")]),
      ...this.#times(this.#chance.pick([1, 1, 1, 2]), () => this.#damage()),
    ];
    const hasLostLog = untilDamage.some((step) => step.kind === "damage" && step.harm.includes("all data"));
    return [
      ...untilDamage,
      ...(hasLostLog ? this.#repeated(afterSave) : []),
      ...this.#times(this.#chance.pick([1, 2, 2, 3, 4]), () => this.#reaction()),
    ];
  }

  /** An admin who has restored the logs often gives the lost commands again, and not with the same arguments. */
  #repeated(lost: readonly Step[]): readonly Step[] {
    const chance = this.#chance.stream("repeated");
    return chance.happens(0.6) ? lost.map((step) => ({ ...step, choice: chance.below(1_000) })) : [];
  }

  #damage(): Step {
    const { isInPool, replicas } = this.#setup;
    const harm = draw(this.#chance, harms, (name) => isInPool || !/the pool|all data/.test(name));
    const role = replicas === 2 && this.#chance.happens(0.45) ? "replica" : "owner";
    return { kind: "damage", harm, role, choice: this.#chance.below(1_000) };
  }

  #reaction(): Step {
    const kind = draw(this.#chance, { command: 15, "follow advice": 3, start: 1, wait: 0.5, "put back": 0.5 });
    if (kind === "command") return this.#anyCommand();
    return kind === "put back" ? { kind } : this.#command(kind);
  }

  #anyCommand(): Step {
    const family = this.#chance.happens(0.75) ? this.#family : this.#chance.pick(Object.keys(families) as Family[]);
    const weights: Partial<Record<CommandName, number>> = families[family];
    const isPossible = (name: string): boolean => this.#setup.workers > 1 || !needWorkers.has(name);
    if (!Object.keys(weights).some(isPossible)) return this.#anyCommand();
    const command = this.#command(draw(this.#chance, weights, isPossible));
    if (family === "kills" || !this.#chance.happens(0.08)) return command;
    const interruption: Interruption = {
      victim: this.#chance.pick(["daemon", "machine"]),
      role: this.#chance.pick(["owner", "replica"]),
      afterMs: Math.round(this.#chance.exponential(200)),
    };
    return { ...command, interruption };
  }

  #command(name: CommandName): Step & { kind: "command" } {
    return { kind: "command", name, choice: this.#chance.below(1_000) };
  }

  #sometimes(probability: number, steps: () => readonly Step[]): readonly Step[] {
    return this.#chance.happens(probability) ? steps() : [];
  }

  #times(count: number, step: () => Step): readonly Step[] {
    return Array.from({ length: count }, step);
  }
}

function draw<Name extends string>(
  chance: Chance,
  weights: Partial<Record<Name, number>>,
  isPossible: (name: string) => boolean = () => true,
): Name {
  const entries = (Object.entries(weights) as [Name, number][]).filter(([name]) => isPossible(name));
  let rest = chance.next() * entries.reduce((sum, [, weight]) => sum + weight, 0);
  for (const [name, weight] of entries) {
    rest -= weight;
    if (rest < 0) return name;
  }
  throw new Error("there is nothing to draw");
}

export function setupText({ workers, replicas, isInPool, hasDataDisk, isPinned, isOnFirst }: Setup): string {
  const place = `${isPinned === true ? ", pinned" : ""}${isOnFirst === true ? ", on n1" : ""}`;
  const pool = isInPool ? "fast" : "default";
  return `workers: ${workers}, replicas: ${replicas}, disks: ${hasDataDisk ? 2 : 1}, pool: ${pool}${place}`;
}

export function stepText(step: Step): string {
  if (step.kind === "damage") return [`admin: ${step.harm} (${step.role})`, step.outage ?? []].flat().join(" ");
  if (step.kind !== "command") return `admin: ${step.kind}`;
  if (step.interruption === undefined) return step.name;
  const { victim, role, afterMs } = step.interruption;
  return `${step.name}, and after ${afterMs} ms kill the ${victim} of the ${role}`;
}
