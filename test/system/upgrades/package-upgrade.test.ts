/** The Debian package of 0.6.0 is replaced by the present one, whose programs have other paths, while guests run. */

import { execFile } from "node:child_process";
import { existsSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { formerBuild } from "../../upgrade/former-build.ts";
import { eventually } from "../support/eventually.ts";
import { Machine, missingForMachines } from "../support/machine.ts";
import { memoryDirectory } from "../support/memory-disk.ts";
import { packages } from "../support/packages.ts";
import { missingForQemu } from "../support/qemu-here.ts";

const { directory: former = "", missing } = await formerBuild();
const data = "/var/lib/blixard";

test.skipIf((missing ?? missingForMachines() ?? missingForQemu()) !== null)("the guests keep running", async () => {
  const directory = memoryDirectory("blixard-package-upgrade-");
  const args = [join(former, "bin/package-deb.js"), "--fast", "--out", directory, "--version", "0.6.0"];
  const [machine, present, built] = await Promise.all([
    Machine.boot(directory, "n1"),
    packages(),
    promisify(execFile)(process.execPath, args, { env: { ...process.env, TMPDIR: directory, SOURCE_DATE_EPOCH: "1" } }),
  ]);
  onTestFinished(async () => {
    await machine.end();
    rmSync(directory, { recursive: true });
  });
  const json = (topic: string, verb: string, ...rest: readonly string[]) =>
    machine.json(topic, verb, "--addr", "127.0.0.1:7300", ...rest);
  const pids = () => ["micro", "leased"].map((name) => json("vm", "status", name).pid);

  expect(machine.install(built.stdout.trim()).status).toBe(0);
  writeFileSync(machine.path("/etc/blixard/node.yaml"), `id: n1\ndata-dir: ${data}\nlisten: 127.0.0.1:7300\n`);
  machine.do("systemctl", "enable", "--now", "blixard.service");
  json("cluster", "init");
  json("worker", "register");
  json("vm", "create", "micro", "--memory", "96", "--disk", "8", "--wait");
  json("vm", "create", "leased", "--driver", "process", "--wait");
  const before = pids();

  expect(machine.install(present.old)).toMatchObject({ status: 0, stderr: "" });
  const daemon = machine.do("systemctl", "show", "--property", "MainPID", "--value", "blixard.service");
  expect(machine.do("readlink", `/proc/${daemon}/exe`)).toBe("/usr/lib/blixard/program-1.0/node");
  await eventually(() => pids().every(Boolean), 60_000, "the daemon to adopt its VMs");
  expect(pids()).toEqual(before);
  // The script of the package has found the program that writes this note.
  expect(readdirSync(machine.path("/etc/blixard/nodes"))).not.toEqual([]);

  json("cluster", "upgrade", "--finish");
  expect(pids()).toEqual(before);
  for (const name of ["micro", "leased"]) json("vm", "restart", name, "--force", "--wait");
  for (const pid of before) expect(existsSync(machine.path(`/proc/${pid}`))).toBe(false);
  machine.do("systemctl", "stop", "blixard.service");
  expect(machine.do("blixard", "verify", `${data}/traces`)).toMatch(/^Accepted/);
});
