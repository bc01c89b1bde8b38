/** Plays one cell of the table of bad days, and checks that the command has not made the day worse. */

import { UserError, withAdvice } from "../../../../src/base/errors.ts";
import { isExpired } from "../../../../src/core/state-machine/decisions/failover/lease.ts";
import { placeBeside } from "../../../../src/core/state-machine/decisions/placement/placement.ts";
import { isRefusal } from "../../../../src/core/state-machine/model/decision.ts";
import { roundKey } from "../../../../src/core/state-machine/model/cluster/round-record.ts";
import { containsData } from "../../../../src/core/state-machine/model/disks/volume-record.ts";
import { copyInSync, listCopies } from "../../../../src/core/state-machine/state/query.ts";
import { oneTimeEnvelope } from "../../../../src/daemon/requests/one-time-envelope.ts";
import { volumeAdvice } from "../../../../src/daemon/services/disks/volume-advice.ts";
import type { SimulatedNode } from "../../../../src/sim/node/node.ts";
import { eachPause, type SimulationParts, type SimulationResult } from "../../../../src/sim/simulate.ts";
import { leaderOf } from "../../../../src/sim/world/operator.ts";
import { verdictText } from "../../../../src/checker/verify/report/report.ts";
import { verifyResult } from "../valid-result.ts";
import { context, type Row, rows } from "./bad-commands.ts";
import { BadDay, type Fault, faults, type Part, parts, roles, uuid } from "./bad-day.ts";
import { daemonOf, pass } from "./virtual-daemon.ts";
import { textOf } from "../../../../src/core/state-machine/texts/wording.ts";

export interface Cell {
  readonly command: string;
  readonly role: keyof typeof roles;
  readonly fault: Fault;
  readonly aim: Part;
  readonly returns: boolean;
}

export interface Played {
  /** The commands that were given, with their results. */
  readonly story: readonly string[];
  readonly findings: readonly string[];
}

export const cells: readonly Cell[] = Object.entries(rows).flatMap(([command, { hasNoAim }]) =>
  (Object.keys(roles) as Cell["role"][]).flatMap((role) =>
    faults.flatMap((fault) =>
      (hasNoAim ? parts.slice(0, 1) : parts).flatMap((aim) =>
        [true, false].map((returns) => ({ command, role, fault, aim, returns })),
      ),
    ),
  ),
);

export function titleOf({ command, role, fault, aim, returns }: Cell): string {
  const at = rows[command]!.isAskedAtAim ? ` at the ${aim}` : "";
  return `${role} ${fault}, and ${returns ? "returns" : "never returns"}: ${command.replace("NODE", aim)}${at}`;
}

/** Longer than a failover with its resync, and than a move that is given up. */
const settledWithinMs = 25_000;
/** A lease ends, and what follows from that has begun. */
const aftermathMs = 6_000;

export async function playCell(cell: Cell, { seed = 1, verifies = true } = {}): Promise<Played> {
  let play: Play | undefined;
  let outcome: Promise<void> | undefined;
  let isOver = false;
  const script = (simulation: SimulationParts): void => {
    play = new Play(new BadDay(simulation, roles[cell.role]), cell);
    outcome = play.run().finally(() => (isOver = true));
    outcome.catch(() => undefined);
  };
  const options = { seed, nodes: 3, learners: 1, seconds: 300, faults: [], clients: 0, leases: true, script };
  // The run is left before the simulator heals the cluster, because the node may never return.
  for (const pause of eachPause(options)) {
    if (pause.kind === "waits") await pause.until();
    if (isOver || play?.day.world.problems.length) break;
  }
  const { day, story, findings } = play!;
  if (isOver) await outcome;
  else findings.push(...day.world.problems, "the play did not end");
  const nodes = [...day.world.nodes.values()];
  for (const node of nodes) node.flush();
  const result = { lines: nodes.map(({ trace }) => ({ lines: trace.lines })) } as unknown as SimulationResult;
  const verdict = verifies ? await verifyResult(result) : null;
  if (verdict !== null && verdict.kind !== "accepted") findings.push(verdictText(verdict));
  return { story, findings };
}

class Play {
  readonly day: BadDay;
  readonly story: string[] = [];
  readonly findings: string[] = [];
  readonly #cell: Cell;
  readonly #purposes = new Set<Row["purpose"]>();
  #requests = 0;

  constructor(day: BadDay, cell: Cell) {
    this.day = day;
    this.#cell = cell;
  }

  async run(): Promise<void> {
    const { day } = this;
    const { command, fault, returns } = this.#cell;
    const aim = day.nodes[this.#cell.aim];
    await day.prepare();
    await day.strike(fault);
    const newest = this.#newestRecords();
    const couldFailOver = this.#hasCopyInSync();
    let advice = await this.#give(command, aim);
    await pass(day.world, aftermathMs);
    if (returns) day.bringBack();
    // An operator whose machine is lost for good follows the advice, and tries again.
    if (advice !== null && !returns) {
      await this.#follow(advice);
      advice = await this.#give(command, aim);
    }
    if (advice === null) await this.#expect(`exit status 0 means what it says`, () => rows[command]!.means(day, aim));
    const end = day.state.rounds.get(roundKey)?.end;
    if (end !== undefined) this.story.push(`the round: ${end.outcome} ${end.reason}`);
    if (!returns && day.vm !== undefined) await this.#follow(textOf(volumeAdvice(day.state, day.vm)));
    await this.#check(newest, couldFailOver);
  }

  async #check(newest: number, couldFailOver: boolean): Promise<void> {
    const { day } = this;
    await pass(day.world, 1_500);
    if (!(await this.#expect("the group has a leader", () => day.living.includes(leaderOf(day.world)!)))) return;
    await daemonOf(leaderOf(day.world)!)
      .requests.execute(oneTimeEnvelope({ kind: "kv-put", key: "/after", value: "" } as never), 5_000)
      .catch((error: unknown) => this.findings.push(`the group accepts no write: ${withAdvice(error)}`));
    if (this.#purposes.has("all data")) return;
    if (couldFailOver && !this.#purposes.has("failover"))
      await this.#expect("a failover is possible", () => this.#canFailOver());
    if (this.#newestRecords() < newest)
      this.findings.push(
        `the newest data that could be reached is gone: ${this.#newestRecords()} of ${newest} records`,
      );
  }

  async #expect(what: string, condition: () => boolean): Promise<boolean> {
    const holds = await this.day.reaches(condition, settledWithinMs);
    if (!holds) this.findings.push(`not true: ${what}`);
    return holds;
  }

  /** Returns the durable records of the best file that the cluster knows on a living worker. */
  #newestRecords(): number {
    const { state, vm, living } = this.day;
    const known = [vm?.owner, ...listCopies(state, uuid).flatMap((copy) => (containsData(copy) ? [copy.node] : []))];
    const hosts = living.filter(({ id }) => known.includes(id)).map(({ host }) => host);
    return Math.max(0, ...hosts.map(({ volumes }) => volumes.fileOf(uuid)?.durable ?? 0));
  }

  #hasCopyInSync(): boolean {
    return this.day.living.some(({ id }) => id === copyInSync(this.day.state, { uuid })?.node);
  }

  /** A VM that has failed over has used its copy. It gets another if a worker is left that has no data of its own. */
  #canFailOver(): boolean {
    const { state, vm, living, victim, nodes } = this.day;
    if (victim === nodes.owner && living.some(({ id }) => id === vm?.owner && id !== victim.id)) return true;
    const copy = copyInSync(state, { uuid });
    if (copy === undefined || vm === undefined || !this.#hasCopyInSync()) return false;
    return !isRefusal(placeBeside(state, { ...vm, desired: "running" }, copy));
  }

  /** Returns the text of the error, or null for exit status 0. */
  async #give(command: string, aim: SimulatedNode): Promise<string | null> {
    const { day } = this;
    const row = rows[command]!;
    const title = command.replace("NODE", aim.member.name);
    const others = day.living.filter((node) => node !== aim);
    const asked = row.isAskedAtAim ? aim : (others.find((node) => node !== leaderOf(day.world)) ?? others[0]!);
    // Operators assert only what is true.
    const isLie = command.includes("--dead") && aim.state !== "down";
    if (asked.state !== "up" || isLie) return (this.story.push(`${title}: not given`), "");
    const written = day.world.written.get(uuid);
    if (command.includes("--accept-data-loss")) this.#acceptLoss(row);
    const request = { client: "operator-of-the-day", sequence: ++this.#requests, acknowledged: 1, opened: null };
    const given = row.give({ day, daemon: daemonOf(asked), aim, request, context });
    // A daemon that removes itself may end before it answers.
    const silence = pass(day.world, 8_000).then(() => Promise.reject(new UserError("TIMEOUT", "no answer")));
    try {
      await Promise.race([given, silence]);
      this.story.push(`${title}: done`);
      this.#purposes.add(row.purpose);
      return null;
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      if (written !== undefined && command.includes("--accept-data-loss")) day.world.written.set(uuid, written);
      this.story.push(`${title}: ${error.code}: ${withAdvice(error)}`);
      // The command may take effect all the same.
      if (error.exit === 5) this.#purposes.add(row.purpose);
      return withAdvice(error);
    }
  }

  /** The simulator reports a guest that starts with fewer records than this. */
  #acceptLoss({ purpose }: Row): void {
    const { state, vm, world } = this.day;
    if (vm === undefined || !isExpired(state, vm.owner) || this.#hasCopyInSync()) return;
    const records = purpose === "newest data" ? 0 : this.#newestRecords();
    world.written.set(uuid, { records, flushed: records });
  }

  /** Gives the commands that a text quotes. */
  async #follow(text: string): Promise<void> {
    const [, listed = ""] = /there are copies on .*?(n\d)/.exec(text) ?? [];
    for (const [, quoted = ""] of text.replace("--from WORKER", `--from ${listed}`).matchAll(/`blixard ([^`]+)`/g)) {
      if (/^(\w+ (status|list|members)|vm clone|cluster join|volume forget)\b/.test(quoted)) continue;
      const [node = ""] = /\bn\d\b/.exec(quoted) ?? [];
      const command = quoted.replace(/\bn\d\b/, "NODE").replace(/ --wait| --assert ".*"/g, "");
      const aim = [...this.day.world.nodes.values()].find(({ member }) => member.name === node) ?? this.day.victim;
      if (rows[command] === undefined) this.findings.push(`the advice has no row: ${quoted}`);
      else if ((await this.#give(command, aim)) === null) await pass(this.day.world, 2_500);
    }
  }
}
