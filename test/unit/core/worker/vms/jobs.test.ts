/** One table decides which jobs of a VM run together (row W17). */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { planDrain } from "../../../../../src/core/state-machine/decisions/migrations/drain-plan.ts";
import { planMigration } from "../../../../../src/core/state-machine/decisions/migrations/migration-plan.ts";
import { newestLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { Departures } from "../../../../../src/core/worker/departures.ts";
import { jobTable, type WantedKind, wantedKinds } from "../../../../../src/core/worker/vms/job-table.ts";
import { awaitedJob, runningJobs } from "../../../../../src/core/worker/vms/jobs.ts";
import { moveFacts } from "../../../../../src/core/worker/vms/memory-source.ts";
import { create, name, uuidFor } from "../../state-machine/state-log.ts";
import { planned } from "../drained-cluster.ts";
import { Scenario } from "./scenario.ts";

const db = name("db");
const uuid = uuidFor("db");
const root = join(import.meta.dirname, "../../../../..");
let run: Scenario;

const vm = () => getVm(run.log.state, db)!;
const createVm = (more = {}) => run.ask(create("db", { node: "n1", driver: "qemu", diskMib: 8, ...more }));
const ask = (id: number, kind: WantedKind) => run.handle({ kind: "job-asked", job: { id, uuid, kind, user: "alice" } });
const end = (id: number, stage: "ending" | "ended" = "ended") => run.handle({ kind: "job-changed", uuid, id, stage });
const grow = () => run.ask({ kind: "volume-grow", name: db, diskMib: 16 });
const busy = (job: string) => `CONFLICT VM db is busy with another job: ${job}`;

function askForMemory(): readonly string[] {
  run.deferred.add("mirror-volume").add("send-memory");
  run.ask({ kind: "vm-carry", name: db, to: "n2", disk: true });
  return run.handle({ kind: "memory-asked", question: { id: 1, name: db, uuid, move: vm().migration!.sinceIndex } });
}

beforeEach(() => void (run = new Scenario("n1", newestLevel)));

test("a resize during a backup reaches the guest when the backup has ended", () => {
  createVm();
  ask(1, "backup");
  expect(grow()).toEqual([]);
  expect(ask(2, "resize")).toEqual([`refuse-job: ${busy("backup or clone by alice")}`]);
  expect(run.pass(24 * 3_600_000)).toEqual([]);
  expect(awaitedJob(run.worker, uuid, "resize")).toMatchObject({ kind: "backup", user: "alice" });
  expect(end(1)).toEqual(["fit-disks"]);
  expect(awaitedJob(run.worker, uuid, "resize")).toBeUndefined();
});

test("a resize during a launch waits for the process, and reaches the guest also without its client", () => {
  run.deferred.add("launch");
  createVm();
  grow();
  expect(ask(1, "resize")).toEqual([]);
  expect(run.succeed("launch", { launchedMs: 0 })).toContain("grant-job");
  expect(end(1)).toContain("fit-disks");
});

test("a resize that a daemon has not carried out is carried out by the next one", () => {
  createVm();
  run.log.accept({ kind: "volume-grow", name: db, diskMib: 16 });
  expect(run.restart("db", { kind: "running", name: db, generation: 1, pid: 1, launchedMs: 0 })).toContain("fit-disks");
});

test("no backup or snapshot begins from the first step of a live migration until the guest continues", () => {
  createVm();
  const refusals = () => [ask(1, "backup"), ask(2, "snapshot")].flat();
  const refused = Array(2).fill(`refuse-job: ${busy("live migration")}`);
  run.deferred.add("fit-disks");
  askForMemory();
  for (const step of ["fit-disks", "mirror-volume", "send-memory"] as const) {
    expect(refusals()).toEqual(refused);
    run.succeed(step, step === "fit-disks" ? null : undefined);
  }
  expect(refusals()).toEqual(refused);
  expect(run.pass(5_000)).toContain("resume");
  expect(ask(3, "backup")).toEqual(["grant-job"]);
});

test("a live migration fails beside a backup and names it, but waits for one that cleans up", () => {
  createVm();
  ask(1, "backup");
  expect(askForMemory()).toEqual([
    "refuse-memory: VM db is busy with another job: backup or clone by alice",
    "submit vm-keep",
  ]);
  end(1, "ending");
  expect(askForMemory()).toEqual([]);
  expect(end(1)).toEqual(["fit-disks", "mirror-volume"]);
});

test("a second backup waits a moment for a client that may have ended, and longer for a cleanup", () => {
  createVm();
  ask(1, "backup");
  expect([...ask(2, "backup"), ...run.pass(4_999)]).toEqual([]);
  expect(run.pass(1)).toEqual([`refuse-job: ${busy("backup or clone by alice")}`]);
  expect([...ask(3, "backup"), ...end(1, "ending"), ...run.pass(119_000)]).toEqual([]);
  expect(end(1)).toEqual(["grant-job"]);
});

test("the wait for an adoption is limited, and names its cause", () => {
  createVm();
  run.deferred.add("adopt");
  run.restart("db", { kind: "absent" });
  expect([...ask(1, "console"), ...run.pass(59_999)]).toEqual([]);
  expect(run.pass(1)).toEqual([expect.stringMatching(/WRONG_STATE .* has not adopted the VM yet/)]);
});

test.each([
  ["launch", { kind: "vm-start", name: db }],
  ["remove-directory", { kind: "vm-delete", name: db }],
] as const)("%s waits until the disk was restored", (request, command) => {
  createVm({ start: false });
  expect(ask(1, "restore")).toEqual(["grant-job"]);
  expect([...run.ask(command), ...run.pass(3_600_000)]).not.toContain(request);
  expect(end(1)).toContain(request);
});

test("delete-copy waits until the disk was restored", () => {
  createVm({ node: "n2", start: false });
  run.log.accept({ kind: "volume-made", name: db, uuid, node: "n2", made: true });
  run.log.accept({ kind: "volume-found", name: db, uuid, node: "n1" });
  ask(1, "restore");
  expect(run.ask({ kind: "vm-delete", name: db })).not.toContain("delete-copy");
  run.log.run({
    kind: "vm-report",
    name: db,
    uuid,
    node: "n2",
    generation: vm().generation,
    observed: "gone",
    exit: null,
    failure: null,
  });
  expect(run.handle({ kind: "changed" })).not.toContain("delete-copy");
  expect(end(1)).toContain("delete-copy");
});

test.each(wantedKinds)("a kill, the end of the lease and the exclusion of a copy do not wait for %s", (kind) => {
  const begin = (): void => {
    run = new Scenario("n1", newestLevel);
    run.deferred.add("link-copy").add("watch-link");
    createVm({ replicas: 2 });
    run.succeed("link-copy");
    // Also jobs that the table would not admit beside a guest.
    const job = { id: 1, uuid, kind, user: "", askedMs: 0, isPatient: false, isEnding: false };
    run.worker.jobs.set(uuid, [{ ...job, state: "running" }]);
    expect(runningJobs(run.worker, uuid)[0]?.kind).toBe(kind);
  };
  begin();
  expect(run.ask({ kind: "vm-stop", name: db, force: true })).toContain("stop by force");
  begin();
  expect(run.handle({ kind: "lease-ended" })).toContain("stop by force");
  begin();
  expect(run.succeed("watch-link", "it hangs")).toContain("submit volume-exclude");
});

test("a machine that ends its guests starts none of them again", () => {
  createVm({ start: false });
  run.handle({ kind: "ending" });
  expect([...run.ask({ kind: "vm-start", name: db }), ...run.pass(60_000)]).not.toContain("launch");
});

function plans() {
  const machine = { version: "7.2.0", accelerator: "tcg", machine: "microvm", model: "qemu64", uefiBytes: 0 } as const;
  const guestOf = () => ({ ...machine, generation: vm().generation, ...moveFacts(run.worker, vm()) });
  const { state } = run.log;
  run.log.run({ kind: "worker-admin", node: "n1", admin: "draining", live: true });
  const [dryRun] = planned(planDrain(state, "n1", { by: "operator", fallback: "restart" }), guestOf);
  const { commands } = new Departures("n1").step({ state, nowMs: 0, guestOf, isReachable: () => true });
  return { dryRun, commands, migration: planMigration(state, vm(), guestOf()) };
}

test("a VM with pending disks whose guest has an unknown layout is neither planned nor tried as a live migration", () => {
  createVm();
  run.results.set("fit-disks", { names: ["root"], reason: "another disk is behind it" });
  grow();
  const reason = "VM db gets its present disks only at its next start: another disk is behind it";
  expect(plans()).toMatchObject({
    dryRun: { action: "restart", reason },
    commands: [{ kind: "vm-migrate" }],
    migration: { liveRefusal: reason },
  });
});

test("a VM with pending disks migrates live with the layout of its guest", () => {
  createVm();
  const layout = { diskMib: 8 };
  run.results.set("fit-disks", { names: ["root"], reason: "another disk is behind it", layout });
  grow();
  const { commands } = plans();
  expect(commands).toMatchObject([{ kind: "vm-carry", layout }]);
  run.log.accept(commands[0]!);
  expect(vm().migration?.layout).toEqual(layout);
});

test("a drain and its dry run wait for the end of a backup, and name it", () => {
  createVm();
  ask(1, "backup");
  const waits = "VM db waits for the end of its backup or clone by alice";
  const migration = { liveRefusal: "VM db is busy with another job: backup or clone by alice", refusal: "" };
  expect(plans()).toMatchObject({ dryRun: { action: "live", waits }, commands: [], migration });
  end(1);
  const { commands } = plans();
  expect(commands).toMatchObject([{ kind: "vm-carry" }]);
  run.log.accept(commands[0]!);
});

test("no handler of a call knows a process or the path of a disk", () => {
  const services = join(root, "src/daemon/services");
  const files = readdirSync(services, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".ts"));
  const bypass = /\b(?:VmHandle|WatchedVm|LocalVms|handleOf|handles\(|volumeOf|volumeFiles|snapshotFiles)\b/;
  expect(files.length).toBeGreaterThan(50);
  expect(files.filter((file) => bypass.test(readFileSync(join(services, file), "utf8")))).toEqual([]);
});

test("the manual has the table of the code", () => {
  const line = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`;
  const rows = Object.entries(jobTable)
    .filter(([, row]) => row.some((verdict) => verdict !== "run"))
    .map(([kind, row]) => line([`\`${kind}\``, ...row.map((verdict) => (verdict === "run" ? "·" : verdict))]));
  const table = [line(["first", ...wantedKinds]), `|${"---|".repeat(wantedKinds.length + 1)}`, ...rows].join("\n");
  const page = readFileSync(join(root, "docs/internals/jobs.md"), "utf8");
  expect(page).toContain(`\n\n${table}\n\n`);
  for (const kind of Object.keys(jobTable)) expect(page).toMatch(new RegExp(`^\\| \`${kind}\` \\| [A-Z\`]`, "m"));
});
