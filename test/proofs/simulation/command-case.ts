/** Plays one cell of the table of commands: a VM is brought into a state, gets commands, and its daemons restart. */

import { validateCommand } from "../../../src/core/state-machine/apply.ts";
import type { Command, Reply } from "../../../src/core/state-machine/model/commands.ts";
import type { VmRecord, VmSpec } from "../../../src/core/state-machine/model/records.ts";
import type { ReplicatedState } from "../../../src/core/state-machine/state/state.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { simulate, type SimulationParts, type SimulationResult } from "../../../src/sim/simulate.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import { commands, images, name, type VmState } from "./command-table.ts";

/** `yield` waits for one millisecond of virtual time. */
export type Play<T = void> = Generator<undefined, T, undefined>;

export interface Cast {
  readonly leader: SimulatedNode;
  /** The worker on which the VM is created, and the one to which it moves. */
  readonly owner: SimulatedNode;
  readonly target: SimulatedNode;
  readonly spec: VmSpec;
  readonly state: () => ReplicatedState;
  /** Submits a command that must be accepted. */
  readonly give: (command: Command) => Play;
  readonly until: (holds: (vm: VmRecord) => boolean, vm?: string) => Play;
}

export interface Cell {
  readonly state: VmState;
  readonly spec: VmSpec;
  /** Null: all commands that the state refuses. */
  readonly variant: string | null;
}

export interface Played {
  readonly result: SimulationResult;
  /** The variants of commands that the state accepts. */
  readonly accepted: readonly string[];
}

export function variantsOf(cast: Cast): Map<string, Command | "assert-off"> {
  return new Map(
    Object.entries(commands).flatMap(([kind, row]) =>
      Object.entries(typeof row === "string" ? {} : row(cast)).map(([how, one]) => [`${kind} ${how}`.trim(), one]),
    ),
  );
}

/** Throws if the state was not reached, or the play did not come to its end. */
export function playCell(cell: Cell): Played {
  let accepted: readonly string[] | undefined;
  const script = (parts: SimulationParts): void => {
    const steps = play(parts, cell);
    const advance = (): void => {
      const step = steps.next();
      if (step.done === true) accepted = step.value;
      else parts.world.scheduler.after(1, advance);
    };
    advance();
  };
  const isOver = (): boolean => accepted !== undefined;
  const result = simulate({ seed: 1, nodes: 3, seconds: 30, faults: [], clients: 0, leases: true, script, isOver });
  if (accepted === undefined) throw new Error(`the play did not end: ${result.problems.join("\n")}`);
  return { result, accepted };
}

function* play({ world }: SimulationParts, { state, spec, variant }: Cell): Play<readonly string[]> {
  const leader = leaderOf(world)!;
  const [owner, target] = [...world.nodes.values()].filter((node) => node !== leader) as [SimulatedNode, SimulatedNode];
  const replicated = (): ReplicatedState => leader.groupMember!.state;
  let sequence = 0;
  function* submit(command: Command): Play<Reply> {
    const replies: Reply[] = [];
    const envelope = { client: "table", sequence: ++sequence, acknowledged: sequence, command };
    leader.enter(() => leader.ask({ kind: "submit", envelope }, (one) => "reply" in one && replies.push(one.reply)));
    while (replies.length === 0) yield;
    return replies[0]!;
  }
  function* give(command: Command): Play {
    const reply = yield* submit(command);
    if (!reply.ok) throw new Error(`${command.kind} was refused: ${reply.message}`);
  }
  function* until(holds: (vm: VmRecord) => boolean, vm: string = name): Play {
    while (!replicated().vms.has(vm) || !holds(replicated().vms.get(vm)!)) yield;
  }
  function* pass(ms: number): Play {
    for (let at = 0; at < ms; at++) yield;
  }
  /** A daemon that starts traces its whole state, which the check compares with what the lines have said. */
  function* restart(node: SimulatedNode): Play {
    node.crash("kept");
    yield* pass(5);
    node.start();
  }
  const cast: Cast = { leader, owner, target, spec, state: replicated, give, until };

  while (replicated().leases.size < 3) yield;
  for (const command of images(cast)) yield* give(command);
  yield* state.reach(cast);
  yield* until((vm) => state.holds(vm, cast));
  if (state.isFleeting !== true) {
    yield* restart(owner);
    yield* pass(300);
    if (!state.holds(replicated().vms.get(name)!, cast)) throw new Error("the state has not outlasted the restart");
  }

  const variants = variantsOf(cast);
  const isAccepted = (one: Command | "assert-off"): boolean =>
    one === "assert-off" ? owner.host.alive().length === 0 : validateCommand(replicated(), one, 0) === undefined;
  // Operators assert only what is true.
  if (owner.host.alive().length > 0) variants.delete("lease-off");
  const accepted = [...variants].filter(([, one]) => isAccepted(one)).map(([title]) => title);
  for (const [title, one] of variants) {
    if (variant === null ? accepted.includes(title) : title !== variant) continue;
    // The operator accepts that what the guest has written is lost.
    if (variant === "volume-give-up") owner.world.written.clear();
    if (one !== "assert-off") yield* submit(one);
    else if (variant !== null) leader.enter(() => leader.parts!.leases!.assertOff(owner.id, "ada"));
  }

  for (const node of [owner, leader]) yield* restart(node);
  yield* pass(500);
  for (const node of [owner, target]) {
    for (const fault of ["start", "stop", "send"] as const) delete node.host.trouble[fault];
    node.resume();
    node.start();
  }
  yield* pass(4_000);
  for (const node of [target, owner]) yield* restart(node);
  yield* pass(300);
  return accepted;
}
