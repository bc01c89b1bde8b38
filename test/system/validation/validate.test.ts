/** `cluster validate` on a healthy cluster of three machines, beside a VM of its users (row O13). */

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import { expect } from "vitest";
import { eventually } from "../support/eventually.ts";
import { blixard, type Json, succeeded } from "../support/program.ts";
import { story } from "../support/story.ts";
import {
  expectFailures,
  patience,
  reason,
  subjectsWith,
  ValidatedMachines,
  waitMs,
} from "../support/validated-machines.ts";

const machines = new ValidatedMachines();
const { n1, n2, n3, directory } = machines;
const report = join(directory, "report.tar.gz");
const ask = (...command: readonly string[]): Promise<Json> => n1.json(...command, ...patience);
const secrets = ["MARKER"];
/** Its name looks like that of a test guest. */
const ownVm = "validate-00000000-1";
let pid = 0;

function fileWith(name: string, text: string): string {
  writeFileSync(join(directory, name), text);
  return join(directory, name);
}

const step = story("an operator validates a healthy cluster", { skip: reason !== null });

step("the cluster has a VM, a target of notifications, and secrets of each kind", async () => {
  await machines.form(["--reboot-command", "false --password MARKER-of-a-setting"]);
  await machines.addPool(n2);
  await machines.addDataNetwork();
  await ask("kv", "put", "/app/setting", "MARKER-of-a-value");
  await ask("notify", "add", "chat", "--webhook", "http://127.0.0.1:1/MARKER-of-a-webhook");
  const login = ["--smtp-user", "ops", "--password-file", fileWith("password", "MARKER-of-a-password")];
  await ask("notify", "add", "mail", "--mail", "ops@example.org", "--smtp", "smtp://127.0.0.1:1", ...login);
  const userData = fileWith("user-data", "#!/bin/sh\necho MARKER-of-user-data\n");
  await ask("vm", "create", ownVm, "--node", "n1", "--offline", "--user-data", userData, "--wait");
  pid = (await ask("vm", "status", ownVm)).pid;
  const { token } = await ask("user", "add", "anna", "--role", "operator");
  secrets.push(
    token.split(".")[1],
    (await ask("user", "token", "anna", "--api")).token,
    (await ask("cluster", "token", "n4")).token,
  );
  const keys = n1.do("grep -rhI -A1 'BEGIN.*PRIVATE KEY' n1 n2 n3 | grep -v '^--'").split("\n");
  expect(keys.length).toBeGreaterThanOrEqual(3);
  secrets.push(...keys, "PRIVATE KEY");
});

step("all checks pass, and a second run at the same time is refused", async () => {
  const first = machines.validate("--report", report);
  await first.prints("boot n1");
  const second = await machines.validate().ended;
  expect(second).toMatchObject({
    status: 6,
    json: { error: { message: expect.stringContaining("another validation") } },
  });
  const validated = await first.ended;
  expectFailures(validated, []);
  const { checks } = validated;
  expect(checks["kvm n1"]?.outcome).toBe(
    (await ask("vm", "status", ownVm)).guest.accelerator === "kvm" ? "passed" : "warning",
  );
  expect(checks["disk n2, pool fast"]?.figures?.["latencyMs"]).toBeGreaterThan(0);
  expect(checks["live-migration n1 → n2"]?.figures?.["pauseMs"]).toBeGreaterThan(0);
  expect(checks["disk-migration n1 → n2"]?.figures?.["pauseMs"]).toBeGreaterThan(0);
  expect(checks["network n1 → n2"]?.figures?.["lossPercent"]).toBe(0);
  const { firstMibPerSecond, dataMibPerSecond } = checks["links n1 → n2"]?.figures ?? {};
  expect(firstMibPerSecond).toBeGreaterThan(0);
  expect(dataMibPerSecond).toBeGreaterThan(0);
  expect(dataMibPerSecond).toBeLessThanOrEqual(25);
  expect(checks["links n2 → n3"]).toMatchObject({ outcome: "warning", text: expect.stringMatching(/^n3 has no/) });
  expect(validated.output).not.toMatch(/^warning:|The report lacks/m);
  expect(validated.output).toContain("It has no key, token, password, user data or KV value");
});

step("the run has left an event, and nothing else", async () => {
  await machines.expectNothingLeft([ownVm]);
  expect(await machines.events()).toMatch(/validation-(passed|warning).*0 skipped, 0 failed/);
  for (const period of [[], ["--from", "1d"]]) {
    const lines = (await n1.cli("events", ...period, ...patience)).stdout.split("\n");
    const ofRun = lines.filter((line) => /validat/.test(line) && !line.includes(ownVm));
    expect(ofRun).toEqual([expect.stringMatching(/validation-(passed|warning)/)]);
    expect(lines).toContainEqual(expect.stringContaining(`vm ${ownVm} running`));
  }
  expect((await n1.cli("events", "--json", ...patience)).stdout).toMatch(/"subject":"validate-\w{8}-2"/);
  expect(await ask("vm", "status", ownVm)).toMatchObject({ pid, observed: "running", generation: 1 });
  expect(await ask("notify", "list")).toMatchObject({ incidents: [], targets: [{ unsent: 0 }, { unsent: 0 }] });
});

step("the report has the files of all nodes, and no secret", async () => {
  const unpacked = join(directory, "unpacked");
  mkdirSync(unpacked);
  execFileSync("tar", ["-xzf", report, "-C", unpacked, "--strip-components=1"]);
  const names = readdirSync(unpacked, { recursive: true, encoding: "utf8" }).filter((name) => name.includes("."));
  const ofNodes = machines.all.flatMap(({ name }) =>
    ["log.jsonl", "settings.json", "versions.json"].map((file) => `nodes/${name}/${file}`),
  );
  expect(names.sort()).toEqual(["README.txt", "health.json", ...ofNodes, "results.json", "traces.jsonl.gz"]);
  const textOf = (name: string): string => {
    const bytes = readFileSync(join(unpacked, name));
    return (name.endsWith(".gz") ? gunzipSync(bytes) : bytes).toString();
  };
  for (const name of names)
    expect(
      secrets.filter((secret) => textOf(name).includes(secret)),
      name,
    ).toEqual([]);
  expect(textOf("nodes/n3/log.jsonl")).toContain('"node":"n3"');
  expect(textOf("traces.jsonl.gz").match(/"reason":"fence-test"/g)).toHaveLength(3);
  expect(textOf("traces.jsonl.gz")).not.toMatch(/validate-00000000|"LoseLease"/);
  succeeded(await blixard(["trace", "check-export", join(unpacked, "traces.jsonl.gz")]));
});

step("after Ctrl-C, nothing is left", async () => {
  const run = machines.validate();
  await run.prints("disk n1");
  run.signal("INT");
  expect(await run.ended).toMatchObject({ status: 130, json: { ok: false } });
  await machines.expectNothingLeft([ownVm]);
  expect(await machines.events()).toContain("validation-interrupted");
});

step("a named worker is entered although it is drained; after a kill, the cluster deletes the rest", async () => {
  await ask("worker", "drain", "n3", "--monitor");
  const run = machines.validate("--worker", "n3");
  await run.prints("boot n3: passed");
  run.signal("KILL");
  await run.ended;
  const [guest = ""] = machines.runDirectories(n3);
  expect(existsSync(guest)).toBe(true);
  await eventually(() => !existsSync(guest), waitMs, "the guest is deleted");
  await eventually(
    () =>
      delay(2_000)
        .then(() => machines.expectNothingLeft([ownVm], true))
        .then(() => true),
    waitMs,
    "nothing is left",
  );
  expect(await machines.events()).toContain("validation-abandoned");
});

step("a run that tries no guest, or none on the named worker, is incomplete", async () => {
  for (const one of [n1, n2]) await one.json("worker", "register", "--cpus", "1", ...patience);
  const validated = await machines.validate().ended;
  const incomplete = { status: 5, json: { ok: false, outcome: "incomplete" } };
  expect(validated, validated.output).toMatchObject(incomplete);
  expect(subjectsWith(validated, "warning")).toEqual(expect.arrayContaining(["worker n1", "worker n2", "worker n3"]));
  expect(validated.checks["worker n2"]?.text).toContain("needs its free capacity for the failover");
  expect(await machines.events()).toContain("validation-incomplete");
  expect(await machines.validate("--worker", "n2").ended).toMatchObject(incomplete);
});

step("a worker that freezes ends the run with a failure, and the report names the gap", async () => {
  const { pid: daemon } = await n3.json("node", "status", ...patience);
  const run = machines.validate("--worker", "n3", "--report", `${report}.2`);
  await run.prints("boot n3: passed");
  n3.do(`kill -STOP ${daemon}`);
  const validated = await run.ended;
  expect(validated, validated.output).toMatchObject({ status: 1, json: { ok: false, outcome: "failed" } });
  expect(subjectsWith(validated, "failed")).toEqual(["member n3"]);
  expect(validated.output).toContain("The report lacks node n3.");
  expect(await machines.events()).toMatch(/validation-failed.*member n3/);
});
