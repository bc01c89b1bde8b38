/** Teams on one real daemon (row Y8): their day, reused names, the space of their neighbours, and what is hidden. */

import { randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import type { UserError } from "../../../src/base/errors.ts";
import { bootDisk } from "../support/boot-disk.ts";
import { eventually } from "../support/eventually.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import { TeamDay, teamSteps } from "../support/team-day.ts";
import { neverDue, OneDaemonSite } from "../support/team-site.ts";

const run = useRun();
const newId = () => ({ client: randomUUID(), sequence: 1 });
const errorText = ({ code, message }: UserError): string => `${code} ${message}`;

describe.skipIf(missingForQemu() !== null)("teams", () => {
  const site = new OneDaemonSite(run);
  const admin = (line: string) => site.admin(line);

  async function refusal(user: string, line: string): Promise<string> {
    const { isOk, stderr } = await site.text(user, line);
    expect(isOk, line).toBe(false);
    return stderr;
  }

  async function schedule(name: string, subjects: string): Promise<void> {
    mkdirSync(site.path(`target-of-${name}`), { recursive: true });
    await admin(`backup schedule ${name} ${subjects} ${neverDue()} --to ${site.path(`target-of-${name}`)}`);
  }

  const day = new TeamDay(site);
  const step = story("a team does its day's work beside a second one");
  for (const [name, work] of teamSteps) step(name, () => work(day));

  test("a new project gets nothing of a deleted one with its name, and an admin still restores", async () => {
    await admin("project create staging");
    await admin("vm create ledger --project staging --no-start --description first-team");
    await schedule("nightly", "--vms all");
    await admin("backup run nightly --vm ledger --wait");
    for (const line of ["vm delete ledger --wait", "project delete staging", "project create staging"])
      await admin(line);
    const anna = await site.addUser("anna", "staging");
    expect((await site.text("anna", "events --from 1d")).stdout).not.toContain("ledger");
    expect((await site.json("anna", "backup list --files")).files).toEqual([]);
    const [file = ""] = readdirSync(site.path("target-of-nightly/nightly"));
    const stolen = { request: newId(), schedule: "nightly", file, worker: "n1", name: "mine" };
    expect(await anna.cluster.restoreBackup(stolen).catch(errorText)).toMatch(/^FORBIDDEN/);
    expect(await admin("vm restore ledger --at latest")).toMatchObject({ leftOut: [{ setting: "project" }] });
    expect((await site.json("anna", "vm list")).vms).toEqual([]);
    await admin("vm restore ledger --at latest --name given --project staging");
    expect((await site.json("anna", "vm list")).vms).toMatchObject([{ name: "given" }]);
    for (const line of ["vm delete ledger given --yes --wait", "backup remove nightly"]) await admin(line);
  });

  test("a team sets the firewall rules of its own VMs, and the event names the user", async () => {
    for (const project of ["walled", "beside"]) {
      await admin(`project create ${project}`);
      await admin(`vm create in-${project} --project ${project} --no-start`);
    }
    await site.addUser("wanda", "walled");
    await site.json("wanda", "vm set in-walled --allow tcp:443");
    expect(await refusal("wanda", "vm set in-beside --allow tcp:443")).toContain("in-beside");
    expect((await admin("vm status in-walled")).allow).toEqual(["tcp:443"]);
    expect((await admin("vm status in-beside")).allow).toBeUndefined();
    expect((await site.text("wanda", "events --from 1d")).stdout).toMatch(
      /^(?=.*\bwanda\b)(?=.*\ballow\b).*in-walled/m,
    );
    await admin("vm delete in-walled in-beside --yes --wait");
  });

  test("a team restores the backup that was written last, whatever its date", async () => {
    await admin("project create dated");
    await site.addUser("dora", "dated");
    await admin("vm create diary --project dated --no-start");
    const pathOf = (name: string): string => {
      const folder = site.path(`target-of-${name}/${name}`);
      return `${folder}/${readdirSync(folder)[0]}`;
    };
    for (const name of ["first", "last"]) {
      await schedule(name, "--project dated");
      await admin(`backup run ${name} --wait`);
    }
    const backdated = pathOf("last").replace(/diary\.\d{4}/, "diary.2000");
    renameSync(pathOf("last"), backdated);
    // Otherwise the cluster would miss the file under its former name.
    await admin("backup remove last");
    await schedule("last", "--project dated");
    const { isOk, stderr } = await site.text("dora", "vm restore diary --at latest --name again");
    expect([isOk, stderr]).toEqual([
      true,
      expect.stringContaining(`${backdated}\nwarning: this backup was written after`),
    ]);

    // The files of a former release prove no order, but the cluster knows the last good one.
    const good = pathOf("first");
    const former = readFileSync(good, "latin1").replace(/,"turn":\d+/, "");
    for (const path of [good, good.replace(/diary\.\d{4}/, "diary.2999")]) writeFileSync(path, former, "latin1");
    expect((await site.text("", "vm restore diary --schedule first --name third")).stderr).toContain(`: ${good}\n`);
    for (const line of ["vm delete diary again --yes --wait", "backup remove first", "backup remove last"])
      await admin(line);
  });

  test("a rename and a new project warn of the schedule, and a hidden schedule stays hidden", async () => {
    for (const project of ["shop", "bank"]) await admin(`project create ${project}`);
    await site.addUser("sam", "shop");
    const bob = await site.addUser("bob", "bank");
    await site.json("sam", "vm create db --no-start");
    await schedule("of-shop", "--vms db");
    await admin("backup run of-shop --wait");
    await site.json("sam", "vm rename db orders");
    await site.json("sam", "vm create cart --no-start");
    for (const line of ["backup list", "cluster health"])
      expect((await site.text("sam", line)).stderr, line).toContain("warning: no schedule backs up VM cart");
    await site.json("bob", "vm create db --no-start");
    await admin("backup run of-shop --wait");
    const saved = readdirSync(site.path("target-of-of-shop/of-shop")).map((name) => name.split(".")[0]);
    expect(saved.sort()).toEqual(["db", "orders"]);
    await site.json("sam", "vm delete cart --wait");
    await site.login("opal", (await admin("user add opal --role operator")).token);
    expect(await refusal("opal", "backup run of-shop --resume")).toContain("only an admin can resume");

    const file = "db.2026-01-01T00-00-00Z.00000000.00000000.vmbackup";
    const answers = (name: string) =>
      Promise.all([
        bob.cluster.restoreBackup({ request: newId(), schedule: name, file, worker: "n1", name: "x" }).catch(errorText),
        bob.cluster.listBackupFiles({ schedule: name }).catch(errorText),
        bob.cluster.runSchedule({ request: newId(), name, vm: "db" }).catch(errorText),
      ]);
    for (const name of ["of-shop", "absent"])
      expect(await answers(name)).toEqual(Array(3).fill(`NOT_FOUND there is no schedule ${name}`));

    await site.json("bob", "vm delete db --wait");
    await site.json("sam", "vm rename orders db");
    expect((await site.text("", "vm set db --project bank")).stderr).toContain(
      "warning: schedule of-shop still writes",
    );
    for (const line of ["vm delete db --wait", "backup remove of-shop"]) await admin(line);
  });

  test("no snapshot or restore of a team takes the space of a disk, and the project limits them", async () => {
    mkdirSync(site.path("small"));
    await admin(`pool add small ${site.path("small")} --size 30`);
    await admin("project create tight");
    const tom = await site.addUser("tom", "tight");
    writeFileSync(site.path("full.raw"), bootDisk("full-is-up\n", 4 * 2 ** 20).fill(7, 512));
    await admin(`image import ${site.path("full.raw")} --name full --memory 32 --ready full-is-up`);
    await admin("vm create neighbour --disk 16 --storage small --no-start");
    await site.json("tom", "vm create web --image full --storage small --wait");
    await site.json("tom", "snapshot create web first");
    const noSpace = "are not assigned to disks or snapshots";
    // 6 MiB are left, and a running guest may need its 4 MiB twice.
    expect(await refusal("tom", "snapshot create web second")).toContain(
      `needs up to 8 MiB in pool small, where only 6 MiB ${noSpace}`,
    );
    await admin("vm resize neighbour --disk 19");
    const file = site.path("web.vmbackup");
    expect(await refusal("tom", `vm backup web ${file}`)).toContain(noSpace);
    await site.json("tom", "vm kill web --wait");
    await site.json("tom", `vm backup web ${file}`);
    await schedule("of-tight", "--project tight");
    await admin("backup run of-tight --wait");
    const takers = [
      "snapshot create web second",
      "snapshot restore web first --yes",
      `vm restore ${file} --in-place --yes`,
      "vm restore web --at latest --in-place --yes",
    ];
    for (const line of takers) expect(await refusal("tom", line), line).toContain(noSpace);
    await admin("snapshot create web of-admin");

    await admin("vm delete neighbour --wait");
    await admin("project set tight --snapshots 11");
    for (const line of takers) expect(await refusal("tom", line), line).toContain("uses 8 of 11 MiB of snapshots");
    expect(await refusal("", takers[0]!)).toContain("uses 8 of 11 MiB of snapshots");
    await admin("project set tight --snapshots none");
    await site.json("tom", takers[0]!);

    await site.json("tom", "vm clone web twin");
    await admin("project set tight --snapshots 16");
    const snapshot = async (name: string): Promise<unknown> => {
      for await (const _ of tom.vm.changeSnapshot({ name, snapshot: "racing", action: "create" }));
      return "taken";
    };
    const raced = await Promise.all(["web", "twin"].map((name) => snapshot(name).catch(({ code }: UserError) => code)));
    expect(raced.sort()).toEqual(["NO_CAPACITY", "taken"]);
    for (const line of ["vm delete web twin --yes --wait", "backup remove of-tight"]) await admin(line);
  });

  test("no error of a restore names the target of a schedule that the team does not see any more", async () => {
    await admin("project create former");
    const fred = await site.addUser("fred", "former");
    writeFileSync(site.path("small.raw"), bootDisk("small-is-up\n"));
    await admin(`image import ${site.path("small.raw")} --name small --memory 32 --ready small-is-up`);
    await site.json("fred", "vm create saved --image small --wait");
    await site.json("fred", "vm kill saved --wait");
    await schedule("of-former", "--project former");
    await admin("backup run of-former --wait");
    await schedule("of-former", "--cluster");
    const [{ file = "" } = {}] = (await fred.cluster.listBackupFiles({ schedule: "of-former" })).files;
    const restore = () =>
      fred.cluster.restoreBackup({ request: newId(), schedule: "of-former", file, worker: "n1", name: "again" });

    // The last piece of the disk ends before the table.
    const path = site.path(`target-of-of-former/of-former/${file}`);
    const bytes = readFileSync(path);
    const endAt = bytes.lastIndexOf('{"table"');
    const tableAt = endAt - 1 - JSON.parse(bytes.subarray(endAt).toString()).table;
    writeFileSync(path, bytes.fill(255, tableAt - 32, tableAt));
    await restore();
    const ended = async () => (await fred.cluster.listRestores({})).restores.find(({ state }) => state !== "running");
    await eventually(async () => (await ended()) !== undefined, site.waitMs, "the restore ends");
    expect(await ended()).toMatchObject({
      code: "BACKUP_DAMAGED",
      text: expect.stringMatching(/^the reason is hidden/),
    });
    renameSync(site.path("target-of-of-former"), site.path("moved"));
    expect(await restore().catch(errorText)).toBe("NOT_FOUND there is no schedule of-former");

    for (const line of ["vm delete saved --wait", "backup remove of-former", "user remove fred --yes"])
      await admin(line);
    await admin("project create later");
    expect((await (await site.addUser("fred", "later")).cluster.listRestores({})).restores).toEqual([]);
  });

  test("cluster health shows a team its VMs that are down, and no others", async () => {
    for (const project of ["sick", "well"]) {
      await admin(`project create ${project}`);
      await site.addUser(`of-${project}`, project);
    }
    writeFileSync(site.path("mute.raw"), bootDisk("mute"));
    await admin(`image import ${site.path("mute.raw")} --name mute --memory 32 --ready never-said`);
    await admin("vm create stuck --project sick --image mute --boot-deadline 1s");
    await eventually(async () => (await admin("vm status stuck")).observed === "failed", site.waitMs, "the VM fails");
    expect((await site.json("of-sick", "cluster health --members")).warnings).toContainEqual(
      expect.stringContaining("VM stuck has failed"),
    );
    expect((await site.json("of-well", "cluster health --members")).warnings).toEqual([]);
    await admin("vm delete stuck --wait");
  });

  test("commands say what is hidden, and check the rights before they read their files", async () => {
    await admin("project create quiet");
    await site.addUser("quinn", "quiet");
    await site.addUser("vera", "quiet", "viewer");
    for (const [line, shown] of [
      ["worker list", /healthy +\(hidden\)/],
      ["node status", /pid:? +\(hidden\)/],
      ["cluster web", /https:\S+ +\(hidden\)/],
    ] as const)
      expect((await site.text("quinn", line)).stdout).toMatch(shown);
    const absent = site.path("absent.ova");
    for (const [user, line] of [
      ["quinn", `image import ${absent} --name own`],
      ["quinn", `vm import ${absent} --project other`],
      ["vera", `vm import ${absent}`],
    ] as const)
      expect(await refusal(user, line), line).toContain("FORBIDDEN");
  });
});
