/**
 * The day of a team (row Y8): its user tina does what the manual allows, by commands and by HTTP, beside a second team.
 * Everything of that team has `hush` in its name, and no answer to tina may contain the word. The week runs these
 * steps, and so does `teams.test.ts`. They leave nothing behind in the cluster.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import { expect } from "vitest";
import { findCommand } from "../../../src/cli/program/program.ts";
import { unknownAdvice } from "../../advice-check.ts";
import { bootDisk } from "./boot-disk.ts";
import { eventually } from "./eventually.ts";
import type { Json } from "./program.ts";

export interface TeamOutcome {
  readonly isOk: boolean;
  readonly stdout: string;
  readonly stderr: string;
}

/** A cluster that serves the HTTP API. Spaces separate the words of a line. */
export interface TeamSite {
  readonly waitMs: number;
  /** The daemon words every phrase in another way, which ends with "reworded". */
  readonly isReworded?: boolean;
  /** Gives a command that must succeed, and returns its JSON. */
  admin(line: string): Promise<Json>;
  login(user: string, token: string): Promise<void>;
  /** Gives a command with `--json`. */
  as(user: string, line: string): Promise<TeamOutcome>;
  /** GET, or POST with a body. `path` follows `/api/v1/`. */
  api(token: string, path: string, body?: object): Promise<{ readonly status: number; readonly text: string }>;
  path(name: string): string;
}

export class TeamDay {
  readonly #site: TeamSite;
  #token = "";

  constructor(site: TeamSite) {
    this.#site = site;
  }

  async #outcome(line: string): Promise<TeamOutcome> {
    const outcome = await this.#site.as("tina", line);
    expect(`${outcome.stdout}${outcome.stderr}`, line).not.toContain("hush");
    return outcome;
  }

  async #tina(line: string): Promise<Json> {
    const { isOk, stdout, stderr } = await this.#outcome(line);
    expect(isOk, `${line}: ${stdout}${stderr}`).toBe(true);
    return stdout.startsWith("{") && !stdout.trimEnd().includes("}\n{") ? JSON.parse(stdout) : stdout;
  }

  /** The command must be able to follow its own advice. */
  async #refused(line: string, code: string, reason: string): Promise<void> {
    const { isOk, stdout } = await this.#outcome(line);
    expect(isOk, line).toBe(false);
    const { message, next, ...error } = JSON.parse(stdout).error;
    expect(error.code, line).toBe(code);
    expect(message, line).toMatch(this.#site.isReworded ? new RegExp(`${reason}|reworded`) : reason);
    expect(await unknownAdvice(findCommand(line.split(" ")).id!, `${message} ${next}`), line).toEqual([]);
  }

  async #http(path: string, body?: object): Promise<Json> {
    const { status, text } = await this.#site.api(this.#token, path, body);
    expect(status, `${path}: ${text}`).toBe(200);
    expect(text, path).not.toContain("hush");
    // A stream has a line for each message.
    return JSON.parse(text.trimEnd().split("\n").at(-1)!);
  }

  #until(what: string, holds: () => Promise<boolean>): Promise<unknown> {
    return eventually(holds, this.#site.waitMs, what);
  }

  async setUp(): Promise<void> {
    const site = this.#site;
    writeFileSync(site.path("team.raw"), bootDisk("team-is-up\n"));
    await site.admin(`image import ${site.path("team.raw")} --name team --memory 32 --ready team-is-up`);
    // No run is due during the test.
    const at = new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16);
    for (const [user, project, ports] of [
      ["tina", "team", "31100-31101"],
      ["hush-user", "hush-team", "31102"],
    ] as const) {
      await site.admin(`project create ${project} --disk 64MiB --snapshots 32MiB --pools default --ports ${ports}`);
      await site.admin(`network create ${project}-net --project ${project}`);
      await site.login(user, (await site.admin(`user add ${user} --role operator --project ${project}`)).token);
      const target = site.path(`${project}-backups`);
      mkdirSync(target);
      await site.admin(
        `backup schedule ${project} --project ${project} --at ${at} --zone UTC --to ${target} --local --encrypt`,
      );
    }
    this.#token = (await site.admin("user token tina --api")).token;
    const made = await site.as("hush-user", "vm create hush-vm --disk 2 --no-start --description hush-text");
    expect(made.isOk, made.stdout).toBe(true);
    await site.admin("backup run hush-team --wait");
  }

  async runVm(): Promise<void> {
    expect(await this.#tina("vm plan cart --image team --network team-net")).toMatchObject({ fits: true });
    await this.#tina("vm create cart --image team --stop-timeout 1s --wait");
    await this.#tina("vm set cart --label tier=front --priority 3");
    await this.#tina("vm pause cart --wait");
    await this.#tina("vm resume cart --wait");
    await this.#tina("snapshot create cart running");
    await this.#tina("backup run team --wait --vm cart");
    for (const line of ["vm list", "vm status cart", "vm inspect cart", "vm history cart", "events", "export"])
      expect(JSON.stringify(await this.#tina(line)), line).toContain("cart");
    for (const line of ["vm logs cart", "volume list", "project list", "network list", "image list", "inventory"])
      await this.#tina(line);
    await this.#tina("vm kill cart --wait");
    await this.#tina("snapshot restore cart running --yes");
    await this.#tina("snapshot delete cart running --yes");
    await this.#tina("volume create cart data --size 1");
    await this.#tina("vm resize cart --volume data --disk 2");
    await this.#tina("vm rename cart basket");
  }

  async restoreFromSchedule(): Promise<void> {
    expect(await this.#tina("backup list --files")).toMatchObject({ files: [{ vm: "cart" }] });
    expect(await this.#tina("backup test basket")).toMatchObject({ vm: "basket", upAfterMs: expect.any(Number) });
    const restored = await this.#tina("vm restore basket --at latest --name again --no-publish");
    expect(restored).toMatchObject({ vm: { project: "team", priority: 3 }, leftOut: [] });
    const replaced = await this.#tina("vm restore basket --at latest --in-place --yes");
    expect(replaced.former).toMatch(/^before-restore/);
    await this.#refused("vm restore basket --at latest --name again", "ALREADY_EXISTS", "exists already");
    await this.#refused(
      "vm restore basket --at latest --name third --storage fast",
      "NO_CAPACITY",
      "may use only default",
    );
    await this.#tina("vm delete again basket --yes --wait");
    await this.#tina("vm restore cart --at latest");
    expect((await this.#tina("vm list")).vms).toMatchObject([{ name: "cart" }]);
  }

  async copyGivenSettings(): Promise<void> {
    const site = this.#site;
    await site.admin("vm set cart --preempt --publish 31109:80 --publish 31100:81");
    const file = site.path("cart.vmbackup");
    await this.#tina(`vm backup cart ${file}`);
    await this.#tina("backup run team --wait --vm cart");
    const lacking = async (line: string) => (await this.#tina(line)).leftOut.map(({ setting }: Json) => setting);
    expect(await lacking("vm clone cart twin --no-publish")).toContain("preempt");
    await this.#refused("vm clone cart other --publish", "FORBIDDEN", "cannot publish port 31109");
    await this.#refused("vm clone cart other --project none-of-hers", "FORBIDDEN", "must be in one of your projects");
    await this.#tina("vm delete cart twin --yes --wait");
    expect(await lacking(`vm restore ${file} --name from-file`)).toEqual(["preempt", "publish"]);
    await this.#tina("vm delete from-file --yes --wait");
    expect(await lacking("vm restore cart --at latest")).toEqual(["preempt", "publish"]);
  }

  async importVms(): Promise<void> {
    const site = this.#site;
    writeFileSync(
      site.path("old.xml"),
      `<domain type='kvm'><name>old</name><memory unit='MiB'>128</memory><vcpu>1</vcpu>
      <os><type arch='x86_64' machine='q35'>hvm</type></os><devices>
      <disk type='file' device='disk'><driver name='qemu' type='raw'/><source file='${site.path("team.raw")}'/>
      <target dev='vda' bus='virtio'/></disk><interface type='bridge'><source bridge='br0'/></interface></devices></domain>`,
    );
    await this.#refused(
      `vm import ${site.path("old.xml")} --project none-of-hers`,
      "FORBIDDEN",
      "must be in one of your projects",
    );
    expect(await this.#tina(`vm import ${site.path("old.xml")}`)).toMatchObject({ vm: { project: "team" } });
    await site.admin("vm create loose --disk 1 --no-start");
    await site.admin(`vm export loose ${site.path("loose.vm")}`);
    await site.admin("vm delete loose --yes --wait");
    expect(await this.#tina(`vm import ${site.path("loose.vm")}`)).toMatchObject({ vm: { project: "team" } });
    writeFileSync(site.path("team.yaml"), "vms:\n  loose:\n    disk: 2MiB\n    start: false\n");
    expect(await this.#tina(`apply ${site.path("team.yaml")}`)).toMatchObject({ applied: true });
    await this.#tina("vm delete old loose --yes --wait");
  }

  async lookAtCluster(): Promise<void> {
    const hidden = (field: string) => ({ [field]: null, hidden: expect.arrayContaining([field]) });
    expect((await this.#tina("worker list")).workers[0]).toMatchObject(hidden("vms"));
    expect(await this.#tina("node status")).toMatchObject(hidden("pid"));
    expect((await this.#tina("node list")).nodes[0]).toMatchObject(hidden("pid"));
    expect((await this.#tina("cluster web")).servers[0]).toMatchObject(hidden("user"));
    expect(await this.#tina("cluster health")).toMatchObject({ health: "healthy", warnings: [] });
    await this.#refused("cluster verify", "FORBIDDEN", "users of projects do not see");
  }

  async workByHttp(): Promise<void> {
    const vm = { name: "till" };
    await this.#http("vm/create", { ...vm, driver: "qemu", image: "team", start: true, stopTimeoutMs: 1_000 });
    const reaches = (state: string) =>
      this.#until(`till is ${state}`, async () => (await this.#http("vm/get?name=till")).vm.observed === state);
    await reaches("running");
    await this.#http("vm/set", { ...vm, labels: ["tier=back"] });
    await this.#http("vm/stop", { ...vm, force: true });
    await reaches("stopped");
    await this.#http("vm/change-snapshot", { ...vm, snapshot: "first", action: "create" });
    expect((await this.#http("vm/list-snapshots?name=till")).snapshots).toMatchObject([{ snapshot: "first" }]);
    await this.#http("cluster/run-schedule", { name: "team", vm: "till" });
    const isSaved = ({ vm: name, state }: Json): boolean => name === "till" && state === "done";
    await this.#until("till is saved", async () => (await this.#http("cluster/list-backups")).backups.some(isSaved));
    const [{ file, worker }] = (await this.#http("cluster/list-backup-files?schedule=team&vm=till")).files;
    for (const more of [{ name: "copy" }, { isTest: true }]) {
      const { id } = await this.#http("cluster/restore-backup", { schedule: "team", file, worker, ...more });
      const restore = async () => (await this.#http("cluster/list-restores")).restores.find((it: Json) => it.id === id);
      await this.#until("the restore ends", async () => (await restore()).state !== "running");
      expect(await restore()).toMatchObject({ state: "done" });
    }
    await this.#http("vm/rename", { name: "copy", newName: "spare" });
    const [first] = (await this.#http("worker/list")).workers;
    expect([first.vms, first.hidden]).toEqual([undefined, expect.arrayContaining(["vms"])]);
    for (const name of ["till", "spare", "cart"]) await this.#http("vm/delete", { name });
    await this.#until("the VMs are gone", async () => (await this.#http("vm/list")).vms.length === 0);
  }

  async tearDown(): Promise<void> {
    const site = this.#site;
    await site.admin("vm delete hush-vm --yes --wait");
    for (const user of ["tina", "hush-user"]) await site.admin(`user remove ${user} --yes`);
    for (const project of ["team", "hush-team"])
      for (const line of [
        `backup remove ${project} --yes`,
        `network delete ${project}-net`,
        `project delete ${project}`,
      ])
        await site.admin(line);
    await site.admin("image remove team --yes");
  }
}

/** In the order in which they must run. */
export const teamSteps: readonly (readonly [name: string, run: (day: TeamDay) => Promise<void>])[] = [
  ["two teams get their projects", (day) => day.setUp()],
  ["a team runs and changes a VM", (day) => day.runVm()],
  ["the cluster restores and tests its scheduled backups", (day) => day.restoreFromSchedule()],
  ["its clones and restores lack what an admin has given", (day) => day.copyGivenSettings()],
  ["it imports VMs", (day) => day.importVms()],
  ["it sees what is hidden as hidden", (day) => day.lookAtCluster()],
  ["it does its work by HTTP", (day) => day.workByHttp()],
  ["the teams leave", (day) => day.tearDown()],
];
