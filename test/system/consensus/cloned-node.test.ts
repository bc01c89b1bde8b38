/** A clone of a machine does not take the place of the original (row M7). */

import { cpSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { eventually } from "../support/eventually.ts";
import { makeNetwork } from "../support/machine-network.ts";
import { type Json, expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { guestsIn } from "../support/running-guests.ts";
import { SmallMachine, missingForSmallMachines } from "../support/small-machine.ts";

const run = useRun();
const missing = missingForSmallMachines();
const names = ["n1", "n2", "n3", "clone"];
const spaceOf = (name: string): string => `blixard-clone-${process.pid}-${name}`;
const machines = names.map(
  (name, at) => new SmallMachine(name, `192.0.2.${at + 1}`, spaceOf(name), run.directory, "192.0.2.53"),
);
let removeNetwork = (): void => {};
afterAll(async () => {
  await Promise.all(machines.map((machine) => machine.switchOff()));
  removeNetwork();
});

const flagsOf = ({ address }: SmallMachine) => [
  "--advertise",
  address,
  "--heartbeat",
  "200ms",
  "--election-timeout",
  "1200ms",
];

test("it is refused, retires, and raises an incident; a restart of the original is accepted", async ({ skip }) => {
  skip(missing !== null, missing ?? "");
  removeNetwork = makeNetwork(Object.fromEntries(machines.map(({ name, host }) => [spaceOf(name), host])));
  const [n1, n2, n3, clone] = machines as [SmallMachine, SmallMachine, SmallMachine, SmallMachine];
  await Promise.all(machines.map((machine) => machine.switchOn()));
  for (const machine of [n1, n2, n3]) {
    await machine.startDaemon(flagsOf(machine));
    if (machine === n1) await n1.json("cluster", "init");
    else
      await machine.json(
        "cluster",
        "join",
        n1.address,
        "--token",
        (await n1.json("cluster", "token", machine.name)).token,
      );
    await machine.json("worker", "register");
  }
  // Nothing listens there, so the incident stays in the state.
  await n1.json("notify", "add", "hook", "--webhook", "http://127.0.0.1:9/");
  await n1.json("vm", "create", "db", "--driver", "process", "--disk", "8", "--node", "n3", "--wait");
  await n1.json("cluster", "wait", "--caught-up");
  const { pid } = await n3.json("node", "status");
  n3.do(`kill -STOP ${pid}`);
  const copy = join(run.directory, "clone");
  cpSync(join(run.directory, "n3"), copy, { recursive: true, filter: (path) => !path.endsWith(".sock") });
  n3.do(`kill -CONT ${pid}`);

  const start = ["node", "start", "--id", "n3", "--listen", "0.0.0.0:7100", "--data-dir", copy, "--daemon"];
  succeeded(await clone.cli(...start, ...flagsOf(n3)));
  const status = () => clone.cli("node", "status", "--addr", "127.0.0.1:7100");
  await eventually(async () => (await status()).status === 6, 120_000, "the clone has retired");
  expectRefusal(await status(), 6, "WRONG_STATE", /another daemon runs as n3 at 192\.0\.2\.3:7100/);
  expect(guestsIn(run.directory, "db")).toEqual(["n3"]);
  await n3.json("kv", "put", "/original", "yes");
  expect((await n1.cli("cluster", "health")).stderr).toMatch(/warning: a second daemon has claimed to be n3/);
  const isReported = async () =>
    (await n1.json("notify", "list")).incidents.some(
      ({ kind, subject }: Json) => `${kind} ${subject}` === "node-duplicated n3",
    );
  await eventually(isReported, 120_000, "the incident has begun");

  n3.killDaemon();
  await n3.startDaemon(flagsOf(n3));
  await n3.json("kv", "put", "/restarted", "yes");
});
