/** What must be true after each step of the week. */

import { readFileSync, readdirSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { expect } from "vitest";
import { eventually, isFinal } from "../../system/support/eventually.ts";
import type { Json } from "../../system/support/program.ts";
import type { SmallMachine } from "../../system/support/small-machine.ts";
import { stretched, unexplainedIn } from "./conditions.ts";
import { cephVm, guestsOf, pcDisk, pcDiskOffset } from "./guests.ts";
import { type Site, waitMs } from "./site.ts";

const addresses = { db: "10.100.0.2", pc: "10.100.0.3" } as const;
/** The check has a low priority, so on a busy machine it gets little time. */
const checkMs = 600_000;
const vms = ["db", "pc"] as const;
type Vm = (typeof vms)[number];

/** What a step may change. All else must stay as it was. */
export interface Changes {
  /** The VMs that may boot again. */
  readonly boots?: readonly (Vm | typeof cephVm)[];
  readonly settings?: true;
  /** Members have left with the last lines of their traces. */
  readonly losesLines?: true;
}

/** Repeats assertions until they hold. The pause keeps a long wait from taking the processor from the cluster. */
export function until<T>(what: string, assertions: () => Promise<T>, deadlineMs = waitMs()): Promise<T> {
  const attempt = async (): Promise<{ readonly value: T }> => {
    try {
      return { value: await assertions() };
    } catch (error) {
      if (isFinal(error)) throw error;
      await delay(1_000);
      const { message, actual } = error as Error & { readonly actual?: unknown };
      throw new Error(`${message}\n${JSON.stringify(actual) ?? ""}`, { cause: error });
    }
  };
  return eventually(attempt, deadlineMs, what).then(({ value }) => value);
}

/** Returns the text at the beginning of each MiB. Disks begin there, and change their place when they grow. */
const textsIn = (file: Buffer): readonly string[] =>
  Array.from({ length: file.length >> 20 }, (_, mib) =>
    file.toString("latin1", mib << 20, (mib << 20) + 32 * 1024).replaceAll("\0", ""),
  );

const diaryText = (entries: number): string => Array.from({ length: entries }, (_, at) => `entry-${at};`).join("");

export class Inspection {
  /** The number of entries that `db` has flushed to its diary. */
  entries = 0;
  /** The same for the VM in Ceph. */
  cephEntries = 0;
  readonly #site: Site;
  #settings: Json = null;
  #boots: Partial<Record<Vm | typeof cephVm, unknown>> = {};

  constructor(site: Site) {
    this.#site = site;
  }

  async after({ boots = [], settings, losesLines }: Changes): Promise<void> {
    const statuses = await until("the VMs are well", () => this.#statuses());
    const written = this.#site.absent === null ? this.#site.members.map((machine) => this.#lastLine(machine)) : [];
    const bootId = await this.#diary();
    const cephBootId = this.#site.ceph === null ? undefined : await this.#cephDiary();
    // On a busy machine, a copy may fall behind at any time. It must then catch up.
    await until("each copy has the data", async () => this.#copies(statuses));
    await until("cluster health says what is the case", () => this.#health());

    const now = { db: bootId, pc: guestsOf(this.#site).find(({ vm }) => vm === "pc")?.pid, [cephVm]: cephBootId };
    for (const vm of ([...vms, cephVm] as const).filter((name) => !boots.includes(name)))
      expect(now[vm], `${vm} has not booted again`).toBe(this.#boots[vm]);
    this.#boots = now;

    const exported = await this.#site.give("export");
    if (settings !== true) expect(exported, "the settings").toEqual(this.#settings);
    this.#settings = exported;
    await this.#verdict(written, losesLines === true);
    this.#site.relyOnMembers();
  }

  /** The time limit of a command that asks all members. It waits for an absent one. */
  get #surveyTimeout(): string {
    return `--timeout ${stretched(this.#site.absent === null ? 60_000 : 8_000)}ms`;
  }

  async #statuses(): Promise<Record<Vm, Json>> {
    const site = this.#site;
    const db = await this.#status("db");
    const pc = await this.#status("pc");
    const api = await site.give("service status api --consistent");
    expect(api).toMatchObject({ state: "running", ownerName: expect.toBeOneOf(site.present.map(({ name }) => name)) });
    return { db, pc };
  }

  async #status(vm: Vm): Promise<Json> {
    const status = await this.#site.give(`vm status ${vm} --consistent`);
    const absent = this.#site.absent?.name;
    expect(status).toMatchObject({ desired: "running", failure: null, addresses: [addresses[vm]] });
    if (status.ownerName === absent) {
      // Only `pc` is pinned to its worker.
      expect([vm, status.observed]).toEqual(["pc", "unreachable"]);
      return status;
    }
    expect(status).toMatchObject({ observed: "running", health: "healthy" });
    const { worker } = status.secondCopy;
    if (worker === absent) expect(status.secondCopy.state).toBe("behind");
    else expect(status.secondCopy).toEqual({ worker, state: "in-sync" });
    return status;
  }

  /** Reads the diary through the published port of each machine, and adds an entry. Returns the id of the boot. */
  async #diary(): Promise<string> {
    const { present, workstation } = this.#site;
    const expectDiary = async ({ name, host }: SmallMachine, query: string): Promise<string> => {
      const url = `http://${host}:8080/cgi-bin/diary${query}`;
      const [bootId = "", ...rest] = (await until(`${name} has the port`, () => workstation.page(url))).split("\n");
      expect(rest, `the diary at ${name}`).toEqual([`${addresses.db}/16`, this.#text, this.#text, ""]);
      return bootId;
    };
    for (const machine of present.slice(1)) await expectDiary(machine, "");
    return expectDiary(present[0]!, `?${this.entries++}`);
  }

  /** Adds an entry to the diary of the VM in Ceph, which must have all former ones. Returns the id of the boot. */
  async #cephDiary(): Promise<string> {
    const site = this.#site;
    const command = `vm exec ${cephVm} -- env QUERY_STRING=${this.cephEntries++} /www/cgi-bin/diary`;
    const stdout = await until("the VM in Ceph answers", async (): Promise<string> => {
      const ownerName = expect.toBeOneOf(site.present.map(({ name }) => name));
      expect(await site.give(`vm status ${cephVm} --consistent`)).toMatchObject({ observed: "running", ownerName });
      return (await site.give(command)).stdout;
    });
    const [bootId = "", , ...disks] = stdout.slice(stdout.indexOf("\r\n\r\n") + 4).split("\n");
    const text = diaryText(this.cephEntries);
    expect(disks, "the diary in Ceph").toEqual([text, text, ""]);
    return bootId;
  }

  get #text(): string {
    return diaryText(this.entries);
  }

  #copies(statuses: Record<Vm, Json>): void {
    const site = this.#site;
    const files = ({ ownerName, secondCopy, uuid }: Json): readonly Buffer[] =>
      [ownerName, secondCopy.worker]
        .filter((name) => name !== site.absent?.name)
        .map((name) => readFileSync(site.diskOn(name, uuid)));
    for (const file of files(statuses.db)) expect(textsIn(file).filter((text) => text === this.#text)).toHaveLength(2);
    for (const file of files(statuses.pc)) expect(file.indexOf(pcDisk)).toBe(pcDiskOffset);
  }

  async #health(): Promise<void> {
    const site = this.#site;
    const { status, json } = await site.outcome(`cluster health ${this.#surveyTimeout}`);
    const unwell = json.peers.filter(({ state }: Json) => state !== "formed").map(({ name }: Json) => name);
    const found = { status, health: json.health, unwell: [...new Set(unwell)], warnings: unexplainedIn(json.warnings) };
    if (site.absent === null) return expect(found).toEqual({ status: 0, health: "healthy", unwell: [], warnings: [] });
    const { name } = site.absent;
    const warnings = Object.values(await this.#statuses()).flatMap((vm) => {
      if (vm.ownerName === name) return expect.stringContaining(`VM ${vm.name} is unreachable`);
      return vm.secondCopy.worker === name ? expect.stringContaining(`VM ${vm.name} cannot fail over`) : [];
    });
    const sorted = { ...found, warnings: found.warnings.toSorted() };
    expect(sorted).toEqual({ status: 1, health: "degraded", unwell: [name], warnings });
  }

  /**
   * Waits until the permanent check has accepted these lines. Without the last lines of an absent member
   * its verdict is provisional; those lines are judged after the step that ends the absence.
   */
  async #verdict(written: readonly Json[], mayHaveGaps: boolean): Promise<void> {
    const site = this.#site;
    const judge = async (): Promise<Json> => {
      const { json } = await site.outcome(`cluster verify ${this.#surveyTimeout}`);
      const hasReached = ({ state, nodes }: Json): boolean =>
        state === "following" &&
        written.every(({ node, seq }) => nodes.some((one: Json) => one.node === node && one.seq >= seq));
      if (json.checks.some((check: Json) => check.state === "violation" || hasReached(check))) return json.checks;
      throw new Error(JSON.stringify({ written, ...json }));
    };
    const checks = await until("the permanent check has judged the step", judge, stretched(checkMs));
    expect(checks.filter(({ state }: Json) => state === "violation")).toEqual([]);
    if (!mayHaveGaps) expect(checks.filter(({ hasGaps }: Json) => hasGaps)).toEqual([]);
  }

  /** Returns the last whole line in the trace of a machine. */
  #lastLine({ name }: SmallMachine): Json {
    const files = readdirSync(this.#site.path(name, "traces")).filter((file) => file.endsWith(".jsonl"));
    const text = readFileSync(this.#site.path(name, "traces", files.sort().at(-1)!), "latin1");
    const { node, seq } = JSON.parse(text.slice(-100_000).split("\n").at(-2)!) as Json;
    return { node, seq };
  }
}
