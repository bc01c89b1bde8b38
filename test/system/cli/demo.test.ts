/** `blixard demo` as users run it. The demo checks its own steps; these tests check which files it leaves. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { lstatSync, mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { expect, test } from "vitest";
import { optionalPart } from "../../skips/optional-part.ts";
import { hurryChecks, pageWith } from "../support/browser.ts";
import { processesIn } from "../support/own-processes.ts";
import { expectRefusal, programFile, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { missingForQemu } from "../support/qemu-here.ts";

const run = useRun();
const losesMachine = optionalPart("a demo loses a machine, and its guest keeps its data", missingForQemu("qemu-nbd"));

function newDirectory(name: string): string {
  const directory = join(run.directory, name);
  mkdirSync(directory);
  return directory;
}

// `test/installations.sh` runs several of them at the same time.
test("a demo succeeds, and leaves only the requested traces", async () => {
  const temporary = newDirectory("temporary");
  const traces = newDirectory("traces");
  const outcome = await run.cli(["demo", "--json", "--traces", join(traces, "one")], {
    environment: { TMPDIR: temporary },
  });
  const { ok, driver, steps } = succeeded(outcome).json;
  expect([ok, steps.length]).toEqual([true, losesMachine ? 18 : 15]);
  if (losesMachine) expect(steps.at(-4).result).toMatch(/^running on n., pid \d+; the guest reads [0-9a-f-]{36}$/);
  expect(["process", "qemu"]).toContain(driver);
  expect([processesIn(temporary), readdirSync(temporary)]).toEqual([[], []]);
  expect(readdirSync(traces, { recursive: true })).toEqual(expect.arrayContaining(["one/n1", "one/n2", "one/n3"]));
});

test.each(["SIGINT", "SIGTERM"] as const)("a demo that is ended by %s leaves no files or processes", async (signal) => {
  const temporary = newDirectory(signal);
  const demo = spawn(process.execPath, [programFile, "demo"], {
    cwd: run.directory,
    env: { ...process.env, TMPDIR: temporary },
    stdio: ["ignore", "pipe", "ignore"],
  });
  const ended = once(demo, "exit");
  for await (const line of createInterface(demo.stdout)) if (line.includes("start three daemons")) break;
  expect(processesIn(temporary).length).toBeGreaterThanOrEqual(3);
  demo.kill(signal);
  expect(await ended).toEqual([signal === "SIGINT" ? 130 : 143, null]);
  expect([processesIn(temporary), readdirSync(temporary)]).toEqual([[], []]);
});

test("a demo with --web prints the address of its page, and keeps the cluster until Ctrl-C", async () => {
  const temporary = newDirectory("web");
  // Without QEMU on the path the VM is a process, which takes a fraction of the time.
  const programs = newDirectory("programs");
  for (const directory of [dirname(process.execPath), "/usr/bin", "/bin"])
    for (const name of readdirSync(directory).filter((one) => !one.startsWith("qemu")))
      if (!lstatSync(join(programs, name), { throwIfNoEntry: false }))
        symlinkSync(join(directory, name), join(programs, name));
  const demo = spawn(process.execPath, [programFile, "demo", "--web"], {
    cwd: run.directory,
    env: { ...process.env, TMPDIR: temporary, PATH: programs },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const ended = once(demo, "exit");
  const lines: string[] = [];
  for await (const line of createInterface(demo.stdout)) if (lines.push(line) && line.includes("Ctrl-C")) break;
  const at = lines.findIndex((line) => line.includes("http://127.0.0.1:"));
  expect(at).toBeGreaterThan(0);
  expect(at).toBeLessThan(lines.findIndex((line) => line.includes("create VM web")));
  hurryChecks(temporary);
  const headline = "web never ran on two nodes at once";
  await pageWith(
    lines[at]!.trim(),
    "/timeline?about=web",
    ({ page }) => page.is === "timeline" && page.headline === headline,
  );
  demo.kill("SIGINT");
  expect(await ended).toEqual([130, null]);
  expect([processesIn(temporary), readdirSync(temporary)]).toEqual([[], []]);
});

test("a demo that fails prints where its data is, and leaves no process", async () => {
  const temporary = newDirectory("failed");
  const outcome = await run.cli(["demo", "--timeout", "4s", "--json"], { environment: { TMPDIR: temporary } });
  expectRefusal(outcome, 5, "TIMEOUT");
  expect(outcome.json.error.next).toContain(`${temporary}/blixard-demo-`);
  expect([processesIn(temporary), readdirSync(temporary).length]).toEqual([[], 1]);
});
