/** Checks that no daemon is taken for dead unless a step has stopped it or cut it off. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { always } from "../../system/support/eventually.ts";
import { type Json, type Outcome, parseJson } from "../../system/support/program.ts";

/** The name or the address of a machine of the site. Both end with its number. */
const machine = String.raw`\b(?:n|192\.0\.2\.)(\d)\b`;
const silentSubject = /(?<!agent |QEMU |process )(?:does|do|did|has|have) not answer/g;
const silentObject = new RegExp(String.raw`(?:no answer from|no daemon can be reached at) (?:${machine}\S* ?)+`, "g");
const duringElection = /^it has no leader, although \S+ leads the others$/;

const machinesIn = (text: string): readonly string[] =>
  [...text.matchAll(new RegExp(machine, "g"))].map(([, number]) => `n${number}`);

/** Returns the machines that a text calls silent. `subject` is meant if the text names none. */
function silentInText(text: string, subject: string): readonly string[] {
  const subjects = [...text.matchAll(silentSubject)].flatMap(({ index }) => {
    const before = `${subject} ${text.slice(0, index)}`;
    const several = new RegExp(`(?:${machine}(?:, | and ))+${machine} $`).exec(before)?.[0];
    return several === undefined ? machinesIn(before).slice(-1) : machinesIn(several);
  });
  return [...subjects, ...[...text.matchAll(silentObject)].flatMap(([phrase]) => machinesIn(phrase))];
}

function silentInJson(value: Json, subject: string): readonly string[] {
  if (typeof value === "string") return silentInText(value, subject);
  if (typeof value !== "object" || value === null) return [];
  const own = String(value.ownerName ?? value.name ?? subject);
  // `cluster health` shows a member without an answer as failed, whatever the error is. During an election, it does so
  // also with a member that answers, and that the leader hears.
  const hasFailed = value.state === "failed" && "lastError" in value && !duringElection.test(value.lastError);
  const isSilent = hasFailed || value.observed === "unreachable";
  return [...(isSilent ? machinesIn(own) : []), ...Object.values(value).flatMap((part) => silentInJson(part, own))];
}

/** Returns the machines of which the output of a command says that they do not answer. */
export function silentMachinesIn({ stdout, stderr }: Pick<Outcome, "stdout" | "stderr">): readonly string[] {
  const answers = parseJson(stdout) ?? stdout.split("\n").map((line) => parseJson(line) ?? line);
  return [...new Set(silentInJson([answers, stderr.split("\n")], ""))];
}

/** Returns the lines of a daemon's log that say that the end of a lease has killed or frozen a VM. */
export function leaseKillsIn(log: string): readonly string[] {
  return log.split("\n").filter((line) => {
    const { message, vms, how } = parseJson(line) ?? {};
    if (message === "VM frozen") return true;
    return how === "lease-expired" || (String(message).startsWith("the lease has ended") && vms > 0);
  });
}

export class LivingDaemons {
  readonly #directory: string;
  /** The names of the living daemons, each with the length of its log when it was added. */
  readonly #logStarts = new Map<string, number>();

  /** `directory` contains the data directories. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  has(name: string): boolean {
    return this.#logStarts.has(name);
  }

  /** Call this when the whole cluster knows that the daemon runs. */
  add(name: string): void {
    if (!this.has(name)) this.#logStarts.set(name, this.logOf(name).length);
  }

  /** Call this before a step stops the daemon or cuts it off. */
  remove(name: string): void {
    this.expectNoKills();
    this.#logStarts.delete(name);
  }

  logOf(name: string): string {
    return readFileSync(join(this.#directory, name, "daemon.log"), "utf8");
  }

  expectNoKills(): void {
    for (const [name, start] of this.#logStarts) {
      const kills = leaseKillsIn(this.logOf(name).slice(start));
      always(() => expect(kills, `VMs that were killed on ${name}, which no step has disturbed`).toEqual([]));
    }
  }

  expectNoneCalledSilent(outcome: Pick<Outcome, "command" | "stdout" | "stderr">): void {
    const { command, stdout, stderr } = outcome;
    const living = silentMachinesIn(outcome).filter((name) => this.has(name));
    const message = `${command} says that a living daemon does not answer\n${stderr}\n${stdout}`;
    always(() => expect(living, message).toEqual([]));
  }
}
