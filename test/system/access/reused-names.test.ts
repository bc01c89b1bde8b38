/**
 * Two teams share a few names for their VMs, projects, users, networks, schedules, images, pools and labels (row Y8).
 * On one real daemon, random steps create, rename, move and delete them, and make requests that are refused. VMs,
 * targets, pools and requests have markers. No answer to a team may contain a marker that a plain model does not give
 * to it.
 */

import { randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { UserError } from "../../../src/base/errors.ts";
import { type Connection, connectClient } from "../../../src/transport/client.ts";
import { seed } from "../../seeds.ts";
import { bootDisk } from "../support/boot-disk.ts";
import { eventually } from "../support/eventually.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { neverDue, OneDaemonSite } from "../support/team-site.ts";

const steps = 80;
const vmNames = ["a", "b", "c"];
const scheduleNames = ["daily", "weekly"];
const run = useRun();
const newId = () => ({ request: { client: randomUUID(), sequence: 1 } });
const markersIn = (text: string): readonly string[] => text.match(/mark\d+x/g) ?? [];

interface Team {
  /** Also the name of its user and of its network. */
  readonly project: string;
  readonly client: Connection;
  readonly token: string;
  readonly markers: Set<string>;
  /** Of the VMs that it has had. The names of backups have their beginning. */
  readonly uuids: Set<string>;
}

interface Vm {
  readonly uuid: string;
  team: Team;
  /** They go along when an admin gives the VM away. */
  readonly markers: Set<string>;
}

interface Schedule {
  readonly marker: string;
  /** It selects the VMs of this team, or the VM `name` while that is of this team. */
  team: Team;
  readonly name: string | null;
  /** The VMs that have given up that name. */
  readonly followed: Set<Vm>;
  /** The markers of the VMs that it may have written. */
  readonly saved: Set<string>;
}

class World {
  readonly done: string[] = [];
  readonly teams: Team[] = [];
  /** The markers that each team has really got. */
  seen = 0;
  readonly #site: OneDaemonSite;
  readonly #admin: Connection;
  readonly #vms = new Map<string, Vm>();
  readonly #schedules = new Map<string, Schedule>();
  readonly #numbers: number[];
  #count = 0;

  constructor(site: OneDaemonSite, admin: Connection, numbers: number[]) {
    this.#numbers = numbers;
    this.#site = site;
    this.#admin = admin;
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#numbers.pop()! % items.length]!;
  }

  #marker(): string {
    return `mark${(this.#count += 1)}x`;
  }

  #give(vm: Vm, marker: string): string {
    vm.markers.add(marker);
    vm.team.markers.add(marker);
    return marker;
  }

  /** Returns the answer or the refusal, which must have no foreign marker. */
  async #ask(team: Team, what: string, call: Promise<unknown> | AsyncIterable<unknown>) {
    const messages: unknown[] = [];
    let isOk = true;
    try {
      if (Symbol.asyncIterator in call) for await (const message of call) messages.push(message);
      else messages.push(await call);
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      messages.push(error.message, error.place.next);
      isOk = false;
    }
    const text = JSON.stringify(messages);
    this.seen += markersIn(text).length;
    const foreign = markersIn(text).filter((marker) => !team.markers.has(marker));
    expect(foreign, `seed ${seed}: ${what} of ${team.project} after\n${this.done.join("\n")}\n${text}`).toEqual([]);
    return isOk;
  }

  async found(project: string): Promise<void> {
    await this.#admin.cluster.createProject({ ...newId(), name: project });
    await this.#site.admin(`network create ${project} --project ${project}`);
    const client = await this.#site.addUser(project, project);
    const { token } = await this.#site.admin(`user token ${project} --api`);
    this.teams.push({ project, client, token, markers: new Set(), uuids: new Set() });
  }

  /** The next team gets the names of the project, the user and the network. */
  async replace(team: Team): Promise<void> {
    const { project } = team;
    for (const [name, vm] of this.#vms) if (vm.team === team) await this.#delete(team, name);
    for (const [name, schedule] of this.#schedules)
      if (schedule.team === team && schedule.name === null) await this.#removeSchedule(name);
    for (const line of [`user remove ${project} --yes`, `network delete ${project}`, `project delete ${project}`])
      await this.#site.admin(line);
    this.teams.splice(this.teams.indexOf(team), 1);
    await this.found(project);
    expect((await this.#site.api(team.token, "vm/list")).status, "the token of the former user").toBe(401);
    await this.listFiles();
  }

  async listFiles(): Promise<void> {
    for (const { project, client, uuids } of this.teams)
      for (const schedule of this.#schedules.keys()) {
        const { files } = await client.cluster.listBackupFiles({ schedule }).catch((error: UserError) => {
          expect(error.code).toBe("NOT_FOUND");
          return { files: [] };
        });
        const foreign = files.filter(({ source }) => ![...uuids].some((uuid) => uuid.startsWith(source)));
        expect(foreign, `seed ${seed}: files of ${project} after\n${this.done.join("\n")}`).toEqual([]);
      }
  }

  async #create(team: Team, name: string): Promise<void> {
    const marker = this.#marker();
    team.markers.add(marker);
    const settings = { name, driver: "qemu", image: "shared", description: marker, labels: ["app=db", `of=${marker}`] };
    const isOk = await this.#ask(team, "create", team.client.vm.create({ ...newId(), ...settings }));
    expect(isOk).toBe(!this.#vms.has(name));
    if (!isOk) return;
    const { uuid } = (await this.#admin.vm.get({ name })).vm!;
    team.uuids.add(uuid);
    this.#vms.set(name, { uuid, team, markers: new Set([marker]) });
  }

  async #rename(team: Team, name: string, newName: string): Promise<void> {
    const vm = this.#vms.get(name);
    if (!(await this.#ask(team, "rename", team.client.vm.rename({ ...newId(), name, newName })))) return;
    expect(vm?.team).toBe(team);
    this.#vms.delete(name);
    this.#vms.set(newName, vm!);
    for (const schedule of this.#schedules.values()) {
      if (schedule.team === team && schedule.name === name) schedule.followed.add(vm!);
      if (schedule.team === team && schedule.name === newName) schedule.followed.delete(vm!);
    }
  }

  async #delete(team: Team, name: string): Promise<void> {
    if (!(await this.#ask(team, "delete", team.client.vm.delete({ ...newId(), name })))) return;
    expect(this.#vms.get(name)?.team).toBe(team);
    this.#vms.delete(name);
    const isGone = async () => (await this.#admin.vm.list({})).vms.every((vm) => vm.name !== name);
    await eventually(isGone, this.#site.waitMs, "the VM is gone");
  }

  /** Each of these has the marker in its event. */
  async #beRefused(team: Team, name: string): Promise<void> {
    const vm = this.#vms.get(name);
    const marker = vm?.team === team ? this.#give(vm, this.#marker()) : this.#marker();
    team.markers.add(marker);
    const { client } = team;
    const values = { nics: [{ network: marker }] };
    expect(await this.#ask(team, "create", client.vm.create({ ...newId(), name, driver: "qemu", ...values }))).toBe(
      false,
    );
    expect(await this.#ask(team, "set", client.vm.set({ ...newId(), name, settings: ["network"], values }))).toBe(
      false,
    );
    expect(await this.#ask(team, "run", client.cluster.runSchedule({ ...newId(), name: marker, vm: name }))).toBe(
      false,
    );
  }

  async #move(name: string, team: Team): Promise<void> {
    const vm = this.#vms.get(name);
    if (vm === undefined) return;
    await this.#site.admin(`vm set ${name} --project ${team.project}`);
    for (const schedule of this.#schedules.values())
      if (schedule.name === name && schedule.team === vm.team) this.#entrust(schedule, team);
    vm.team = team;
    team.uuids.add(vm.uuid);
    for (const marker of vm.markers) team.markers.add(marker);
  }

  #entrust(schedule: Schedule, team: Team): void {
    schedule.team = team;
    team.markers.add(schedule.marker);
  }

  async #removeSchedule(name: string): Promise<void> {
    if (this.#schedules.delete(name)) await this.#admin.cluster.removeSchedule({ ...newId(), name });
  }

  /** The name of a schedule gets another target, for the VM `vm` if that exists, and otherwise for the team. */
  async #schedule(name: string, team: Team, vm: string): Promise<void> {
    await this.#removeSchedule(name);
    const marker = this.#marker();
    const holder = this.#vms.get(vm);
    const schedule = {
      marker,
      team,
      name: holder === undefined ? null : vm,
      followed: new Set<Vm>(),
      saved: new Set<string>(),
    };
    this.#entrust(schedule, holder?.team ?? team);
    this.#schedules.set(name, schedule);
    mkdirSync(this.#site.path(marker));
    const subjects = holder === undefined ? `--project ${team.project}` : `--vms ${vm}`;
    await this.#site.admin(`backup schedule ${name} ${subjects} ${neverDue()} --to ${this.#site.path(marker)}`);
  }

  async #backUp(name: string): Promise<void> {
    const schedule = this.#schedules.get(name);
    if (schedule === undefined) return;
    const covered = [...this.#vms].filter(
      ([vmName, vm]) =>
        schedule.followed.has(vm) || (vm.team === schedule.team && vmName === (schedule.name ?? vmName)),
    );
    for (const [, vm] of covered) {
      for (const marker of vm.markers) schedule.saved.add(marker);
      this.#give(vm, schedule.marker);
    }
    const { backups } = JSON.parse((await this.#site.as("", `backup run ${name} --wait`)).stdout);
    const written = backups.flatMap(({ vm, state }: { vm: string; state: string }) => (state === "done" ? vm : []));
    expect(written.sort(), `seed ${seed}: ${this.done.join("\n")}`).toEqual(covered.map(([vm]) => vm).sort());
    const folder = this.#site.path(schedule.marker);
    const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((it) => it.endsWith(".vmbackup"));
    const inTarget = files.flatMap((file) => markersIn(readFileSync(`${folder}/${file}`, "latin1")));
    expect(inTarget.filter((marker) => !schedule.saved.has(marker))).toEqual([]);
  }

  /** The name of an image gets other content, which the VMs of both teams must not follow. */
  async newImage(): Promise<void> {
    writeFileSync(this.#site.path("shared.raw"), bootDisk(`version ${(this.#count += 1)}`));
    await this.#site.admin(`image import ${this.#site.path("shared.raw")} --name shared --memory 32 --new-version`);
  }

  /** The name of a pool gets another directory. The team creates a VM there, and the other one is refused. */
  async lendPool(team: Team): Promise<void> {
    const marker = this.#marker();
    const path = this.#site.path(marker);
    team.markers.add(marker);
    mkdirSync(path);
    await this.#site.admin(`pool add fast ${path} --size 100`);
    for (const one of this.teams)
      await this.#site.admin(`project set ${one.project} --pools ${one === team ? "default,fast" : "default"}`);
    for (const one of this.teams) {
      const settings = { name: "d", driver: "qemu", image: "shared", storage: "fast" };
      expect(await this.#ask(one, "create", one.client.vm.create({ ...newId(), ...settings }))).toBe(one === team);
    }
    this.#vms.set("d", { uuid: (await this.#admin.vm.get({ name: "d" })).vm!.uuid, team, markers: new Set() });
    await this.readAll();
    await this.#delete(team, "d");
    await this.#site.admin("pool remove fast");
  }

  async step(): Promise<void> {
    const team = this.#pick(this.teams);
    const name = this.#pick(vmNames);
    const other = this.#pick(vmNames);
    const schedule = this.#pick(scheduleNames);
    const actions = {
      create: [6, () => this.#create(team, name)],
      rename: [4, () => this.#rename(team, name, other)],
      delete: [3, () => this.#delete(team, name)],
      refused: [3, () => this.#beRefused(team, name)],
      move: [2, () => this.#move(name, team)],
      schedule: [2, () => this.#schedule(schedule, team, name)],
      backUp: [3, () => this.#backUp(schedule)],
      replace: [1, () => this.replace(team)],
      image: [1, () => this.newImage()],
    } as const;
    const kinds = Object.entries(actions).flatMap(([kind, [weight]]) => Array<string>(weight).fill(kind));
    const kind = this.#pick(kinds) as keyof typeof actions;
    this.done.push(`${kind}: team ${team.project}, VMs ${name} ${other}, schedule ${schedule}`);
    await actions[kind][1]();
  }

  /** Each team reads all that it can. */
  async readAll(): Promise<void> {
    for (const team of this.teams) {
      const { cluster, vm, image } = team.client;
      await this.#ask(team, "events", cluster.events({}));
      await this.#ask(team, "history", cluster.history({}));
      await this.#ask(team, "backups", cluster.listBackups({}));
      await this.#ask(team, "networks", cluster.listNetworks({}));
      await this.#ask(team, "images", image.list({}));
      await this.#ask(team, "VMs", vm.list({ typed: true }));
      await this.#ask(team, "volumes", vm.listVolumes({}));
      for (const name of vmNames) {
        await this.#ask(team, `history of ${name}`, cluster.history({ vm: name }));
        if (this.#vms.get(name)?.team === team) await this.#ask(team, `inspect ${name}`, vm.inspect({ name }));
      }
    }
  }
}

describe.skipIf(missingForQemu() !== null)("reused names", () => {
  const site = new OneDaemonSite(run);

  test("no marker of one team reaches the other", { timeout: 1_200_000 }, async ({ onTestFinished }) => {
    const admin = connectClient(site.address, { timeoutMs: site.waitMs });
    onTestFinished(() => admin.close());
    const world = new World(site, admin, await fc.sample(fc.noBias(fc.nat()), { seed, numRuns: steps * 8 }));
    await world.newImage();
    for (const project of ["red", "blue"]) await world.found(project);
    for (let count = 1; count <= steps; count++) {
      await world.step();
      if (count % 30 === 0) await world.lendPool(world.teams[(count / 30) % 2]!);
      if (count % 4 === 0) await world.readAll();
    }
    await world.listFiles();
    await world.replace(world.teams[0]!);
    await world.readAll();
    expect(world.seen, "teams get their own markers").toBeGreaterThan(100);
  });
});
