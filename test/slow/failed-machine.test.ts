/**
 * The permanent check on three machines, of which one loses its power or its cable (row X6).
 * `test/system/traces/check-goes-on.test.ts` has more details, with three daemons on one machine.
 */

import { statSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect } from "vitest";
import { said } from "../system/support/pinned-vms.ts";
import { eventually } from "../system/support/eventually.ts";
import { traceLines } from "../system/support/evidence.ts";
import {
  boot,
  bootAll,
  changeTrace,
  checkMs,
  endAll,
  followers,
  formCluster,
} from "../system/support/machine-cluster.ts";
import { json, machines, type Name, names, openTraceOf, reason, setCable } from "../system/support/machine-cluster.ts";
import { vm, waitMs } from "../system/support/machine-cluster.ts";
import type { Json, Outcome } from "../system/support/program.ts";
import { story } from "../system/support/story.ts";

if (reason === null) beforeAll(bootAll);
afterAll(endAll);
const step = story("the check goes on without a machine", { skip: reason !== null });

let leader: Name;
let checker: Name;
let failing: Name;

const run = (name: Name, ...command: readonly string[]): Outcome =>
  machines[name].run("blixard", ...command, "--addr", `192.0.2.${name.slice(1)}:7100`);
const lastLine = (name: Name): Json => traceLines(join(machines[name].directory, "var/lib/blixard/traces")).at(-1);

/** Waits until the status of the check is as wanted. A violation that is not wanted fails. */
async function until(what: string, isWanted: (check: Json) => boolean, deadlineMs = checkMs): Promise<Json> {
  const status = (): Json => {
    const { traceCheck } = json(checker, "node", "status");
    if (traceCheck != null && (isWanted(traceCheck) || traceCheck.state === "violation")) return traceCheck;
    throw new Error(JSON.stringify(traceCheck));
  };
  const check = await eventually(status, deadlineMs, what);
  expect(isWanted(check), check.detail).toBe(true);
  return check;
}

/** Waits until the check has accepted all that the other machines have written so far. */
function caughtUp(without: readonly Name[], deadlineMs?: number): Promise<Json> {
  const written = names.filter((name) => !without.includes(name)).map(lastLine);
  const isWanted = (check: Json): boolean =>
    check.state === "following" &&
    check.without.join() === without.join() &&
    written.every(({ node, seq }) => check.nodes.some((one: Json) => one.node === node && one.seq >= seq));
  return until("all lines are checked", isWanted, deadlineMs);
}

function runsElsewhere(name: string): Promise<boolean> {
  const runs = ({ ownerName, observed }: Json): boolean => ownerName !== failing && observed === "running";
  return eventually(() => runs(vm(name, leader)), waitMs, `${name} runs on another machine`);
}

async function powerOn(): Promise<void> {
  machines[failing] = await boot(failing);
  const areHealthy = (): boolean => json(leader, "worker", "list").workers.every((it: Json) => it.health === "healthy");
  await eventually(areHealthy, waitMs, "all workers are healthy");
}

/** Changes a new line of the leader before the check has copied it. Returns its number. */
function lieOfLeader(): number | false {
  const machine = machines[checker];
  const daemon = machine.do("systemctl", "show", "--property", "MainPID", "--value", "blixard");
  const children = machine.do("cat", `/proc/${daemon}/task/${daemon}/children`).split(" ");
  const check = children.find((pid) => machine.run("cat", `/proc/${pid}/cmdline`).stdout.includes("--of-daemon"));
  machine.do("sh", "-c", `kill -STOP ${check}`);
  try {
    json(leader, "kv", "put", "/a", "before");
    const trace = openTraceOf(leader);
    const { size } = statSync(trace);
    json(leader, "kv", "put", "/a", "lie");
    return changeTrace(trace, size, "ClientRequest");
  } finally {
    machine.do("sh", "-c", `kill -CONT ${check}`);
  }
}

step("a failover is checked within a minute while the machine stays off", async () => {
  formCluster();
  ({ checker, cutOff: failing } = await eventually(followers, checkMs, "one member checks, and it does not lead"));
  leader = names.find((name) => name !== checker && name !== failing)!;
  json(leader, "cluster", "prefer", leader);
  json(leader, "vm", "create", "web", "--node", failing, "--driver", "process", "--wait");

  await machines[failing].end();
  await runsElsewhere("web");
  await caughtUp([failing], 60_000);

  const provisional = expect.stringContaining(`checked, without the last lines of ${failing}`);
  expect(run(leader, "cluster", "verify")).toMatchObject({ status: 0, stdout: provisional });
  expect(run(leader, "verify", "--json")).toMatchObject({ status: 7, json: { waitingFor: [failing] } });
});

step("its return accuses nobody", async () => {
  await powerOn();
  expect(await caughtUp([])).toMatchObject({ state: "following", detail: "" });
});

step("a lie is named while the machine is off", async () => {
  await machines[failing].end();
  await caughtUp([failing]);
  const seq = lieOfLeader();
  const check = await until("the lie is found", ({ state }) => state === "violation");
  expect(check).toMatchObject({ violation: { node: lastLine(leader).node, seq }, without: [failing] });

  json(leader, "cluster", "verify", "--acknowledge", "a changed file");
  await powerOn();
  await caughtUp([]);
});

step("a machine that was said to be off, but was only cut off and has kept its VM running, is found out", async () => {
  json(leader, "vm", "create", "db", "--node", failing, "--driver", "process", "--failover", "never", "--wait");
  const pid = await eventually(() => vm("db", failing).pid, waitMs, "db has a process id");
  setCable(failing, "down");
  await eventually(() => vm("db", leader).observed === "unreachable", waitMs, "db is unreachable");
  json(leader, "worker", "drain", failing, ...said, "--confirm", failing);
  await runsElsewhere("db");
  await caughtUp([failing]);
  machines[failing].do("sh", "-c", `kill -0 ${pid}`);

  setCable(failing, "up");
  const { detail, violation } = await until("the violation is found", ({ state }) => state === "violation");
  expect(detail).toContain(`AssertionsWereTrue: ${failing} still ran \`db\``);
  expect(violation).toMatchObject({ node: lastLine(failing).node, law: "AssertionsWereTrue" });
  expect(run(leader, "cluster", "verify").status).toBe(8);
});
