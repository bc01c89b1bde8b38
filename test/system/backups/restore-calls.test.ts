/** Workers list and restore the files of schedules for a client (row D10). The daemons run in this process. */

import { randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { newFileName } from "../../../src/client/backup/schedule-folder.ts";
import { readContext } from "../../../src/client/logins/context.ts";
import { type Daemon, startDaemon } from "../../../src/daemon/daemon.ts";
import { type Connection, connectClient } from "../../../src/transport/client.ts";
import type { RestoreBackupRequest } from "../../../src/transport/messages.generated.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { eventually } from "../support/eventually.ts";
import type { Json } from "../support/program.ts";
import { removeWithProcesses } from "../support/own-processes.ts";

const root = fs.mkdtempSync(join(tmpdir(), "blixard-restores-"));
const timeoutMs = 120_000;
/** A time of the day in UTC that does not come during the test. */
const farOff = `--at ${new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16)} --zone UTC`;
const program = (name: string) => [
  process.execPath,
  join(import.meta.dirname, `../../../dist/client/backup/${name}-program.js`),
];
/** `n1` is asked, and cannot read targets. */
let [n1, n2] = [] as unknown as [Daemon, Daemon];
const clients = new Map<string, Connection>();
const as = (role: string): Connection["cluster"] => clients.get(role)!.cluster;

async function json(line: string, daemon = n1): Promise<Json> {
  const { exit, stdout, stderr } = await blixard(...line.split(" "), "--addr", daemon.address, "--json");
  expect(exit, `${line}: ${stderr}`).toBe(0);
  return JSON.parse(stdout);
}

function start(name: string, targetCommand: readonly string[]): Promise<Daemon> {
  const lease = { workerLeaseMs: 600_000, failoverAfterMs: 720_000 };
  const programs = { backupCommand: program("backup"), targetCommand };
  return startDaemon({
    name,
    listen: "127.0.0.1:0",
    dataDir: join(root, name),
    logLevel: "error",
    ...programs,
    ...lease,
  });
}

/** Returns a request that restores the backup of `db`. */
async function request(name: string, more: Partial<RestoreBackupRequest> = {}) {
  const [{ file = "", worker = "" } = {}] = (await as("viewer").listBackupFiles({ schedule: "nightly", vm: "db" }))
    .files;
  return { request: { client: randomUUID(), sequence: 1 }, schedule: "nightly", file, worker, name, ...more };
}

async function ended(id: string) {
  const found = async () => (await as("viewer").listRestores({})).restores.find((restore) => restore.id === id);
  await eventually(
    async () => ["done", "failed"].includes((await found())?.state ?? ""),
    timeoutMs,
    "the restore ends",
  );
  return found();
}

beforeAll(async () => {
  vi.stubEnv("XDG_CONFIG_HOME", join(root, "config"));
  [n1, n2] = await Promise.all([start("n1", ["false"]), start("n2", program("target"))]);
  await json("cluster init");
  await json(`cluster join ${n1.address} --token ${(await json("cluster token n2")).token}`, n2);
  for (const daemon of [n1, n2]) await json("worker register", daemon);
  for (const role of ["viewer", "operator", "admin"]) {
    const { token } = await json(`user add ${role} --role ${role}`);
    expect((await blixard("login", n1.address, "--token", token, "--context", role)).exit).toBe(0);
    clients.set(role, connectClient(n1.address, { timeoutMs, security: (await readContext(role)).security }));
  }
  for (const vm of ["db", "mail"]) await json(`vm create ${vm} --driver process --description of-${vm} --no-start`);
  await json(`backup schedule nightly --vms all ${farOff} --to ${root} --local --encrypt`);
  expect((await json("backup run nightly --vm db --wait")).backups).toMatchObject([{ vm: "db", state: "done" }]);
});
afterAll(async () => {
  vi.unstubAllEnvs();
  for (const client of clients.values()) client.close();
  await Promise.all([n1.stop(), n2.stop()]);
  await removeWithProcesses(root);
});

test("the list has the files of the workers that read the target, and names the others", async () => {
  expect(await as("viewer").listBackupFiles({ schedule: "nightly" })).toMatchObject({
    files: [{ vm: "db", presentName: "db", worker: "n2" }],
    failures: [expect.stringMatching(/^worker n1 cannot read the target: .*ended with status 1/)],
  });
  await expect(as("viewer").listBackupFiles({ schedule: "none" })).rejects.toMatchObject({ code: "NOT_FOUND" });
});

test("a shared target is read by the next worker if the first fails, in pages that lose no file", async () => {
  await json(`backup schedule many --vms mail ${farOff} --to ${root}`);
  fs.mkdirSync(join(root, "many"));
  // Files of the same second are on both sides of the end of a page.
  const names = Array.from({ length: 210 }, (_, at) =>
    newFileName({ vm: "old", takenMs: 1_000 * (at % 3), tag: "0000abcd" }),
  );
  for (const name of [...names, "notes.txt"]) fs.writeFileSync(join(root, "many", name), "");
  const first = await as("viewer").listBackupFiles({ schedule: "many" });
  const second = await as("viewer").listBackupFiles({ schedule: "many", after: first.files.at(-1)!.key });
  expect([first.truncated, second.truncated, first.files[0]?.takenMs]).toEqual([true, false, 2_000]);
  expect([...first.files, ...second.files].map(({ file }) => file).sort()).toEqual(names.sort());
  expect((await as("viewer").listBackupFiles({ schedule: "many", vm: "mail" })).files).toEqual([]);
});

test("a repeated request restores once, and the audit log names its user", async () => {
  const asked = await request("again");
  const [first, second] = await Promise.all([as("admin").restoreBackup(asked), as("admin").restoreBackup(asked)]);
  expect(await ended(first.id)).toMatchObject({ id: second.id, state: "done", by: "admin", worker: "n2" });
  expect(await as("admin").restoreBackup(asked)).toMatchObject({ id: first.id, state: "done" });
  expect(JSON.stringify(await json("vm status again --consistent"))).toContain("of-db");
  const { stdout } = await blixard("events", "--kind", "access", "--by", "admin", "--addr", n1.address);
  expect(stdout.match(/backup-restore.*requested/g)).toHaveLength(1);
});

test("a restore that the cluster refuses later is listed with the reason", async () => {
  await json("project create small");
  await json("vm create one --driver process --project small --no-start");
  await json(`backup schedule limited --vms one ${farOff} --to ${root} --local`);
  await json("backup run limited --wait");
  await json("project set small --vms 1");
  const [{ file = "" } = {}] = (await as("viewer").listBackupFiles({ schedule: "limited" })).files;
  const { id } = await as("admin").restoreBackup(await request("two", { schedule: "limited", file }));
  expect(await ended(id)).toMatchObject({ state: "failed", text: expect.stringContaining("project small") });
});

test("a restore needs the role that its VM needs, a free name, and a file of the schedule", async () => {
  const { file } = await request("");
  const refusals = [
    ["viewer", {}, "FORBIDDEN", /needs operator/],
    ["operator", {}, "FORBIDDEN", /driver process need admin/],
    ["admin", { name: "mail" }, "ALREADY_EXISTS", /VM mail exists/],
    ["admin", { file: `../nightly/${file}` }, "INVALID_ARGUMENT", /is not the backup of a VM/],
    ["admin", { file: join(root, "nightly", file) }, "INVALID_ARGUMENT", /is not the backup of a VM/],
    ["admin", { file: file.replace("db", "other") }, "NOT_FOUND", /no such file/],
  ] as const;
  for (const [role, more, code, message] of refusals)
    await expect(
      as(role).restoreBackup({
        request: { client: randomUUID(), sequence: 1 },
        schedule: "nightly",
        file,
        worker: "n2",
        name: "refused",
        ...more,
      }),
    ).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
  expect(JSON.stringify(await json("vm list --consistent"))).not.toContain("refused");
});
