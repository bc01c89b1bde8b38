/**
 * Types the tutorial on three machines with the Debian package (row X4). The catalogue names a server on loopback,
 * which has a Debian image with cloud-init.
 */

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, expect } from "vitest";
import { tutorialSteps } from "../manual.ts";
import { eventually } from "../system/support/eventually.ts";
import { makeNetwork } from "../system/support/machine-network.ts";
import { Machine, missingForMachines } from "../system/support/machine.ts";
import { memoryDirectory } from "../system/support/memory-disk.ts";
import { packages } from "../system/support/packages.ts";
import { type Json, blixard, succeeded } from "../system/support/program.ts";
import { missingForQemu } from "../system/support/qemu-here.ts";
import { story } from "../system/support/story.ts";
import { debianImage } from "./guest.ts";

const reason = missingForMachines() ?? missingForQemu("ssh", "scp", "rsync", "ansible");
if (reason !== null) process.stdout.write(`the tutorial is not typed: ${reason}\n`);

const prefix = `blixard-${process.pid}`;
const directory = memoryDirectory("blixard-tutorial-");
const names = ["n1", "n2", "n3"];
const machines: Record<string, Machine> = {};
const stepMs = 900_000;
let removeNetwork: (() => void) | undefined;
let server: ChildProcess | undefined;
let token = "";

const boot = async (name: string) => void (machines[name] = await Machine.boot(directory, name, `${prefix}-${name}`));

function type(name: string, line: string): string {
  const command = ["env", "BLIXARD_IMAGE_CATALOGUE=/etc/catalogue.yaml", "LANG=C.UTF-8", "sh", "-ec", line];
  const { stdout, stderr } = succeeded(machines[name]!.runWithin(stepMs, command));
  if (process.env["BLIXARD_FIGURES"] === "1") process.stdout.write(`${name}$ ${line}\n${stderr}${stdout}`);
  return stdout.trim();
}

function serveImage(): void {
  const files = join(directory, "www");
  mkdirSync(files);
  symlinkSync(debianImage(), join(files, "debian.qcow2"));
  execFileSync("sh", ["-c", "sha512sum debian.qcow2 >SHA512SUMS"], { cwd: files });
  const serving = ["busybox", "httpd", "-f", "-p", "127.0.0.1:8000", "-h", files];
  server = spawn("ip", ["netns", "exec", `${prefix}-n1`, ...serving], { stdio: "ignore" });
  const row = { url: "http://127.0.0.1:8000/debian.qcow2", memory: "512MiB", disk: "3GiB", user: "debian" };
  for (const name of names)
    writeFileSync(machines[name]!.path("/etc/catalogue.yaml"), JSON.stringify({ "debian:13": row }));
}

afterAll(async () => {
  server?.kill("SIGKILL");
  await Promise.all(Object.values(machines).map((machine) => machine.end()));
  removeNetwork?.();
  rmSync(directory, { recursive: true, force: true });
});

const step = story("a newcomer follows the tutorial", { skip: reason !== null, stepMs });

step("three machines get the package", async () => {
  removeNetwork = makeNetwork(Object.fromEntries(names.map((name, at) => [`${prefix}-${name}`, `192.0.2.${at + 1}`])));
  const [{ old }] = await Promise.all([packages(), ...names.map(boot)]);
  for (const name of names) succeeded(machines[name]!.install(old));
  serveImage();
});

for (const one of tutorialSteps()) {
  const { machine = "" } = one;
  if (one.kind === "power-on") step(`${machine} is switched on`, () => boot(machine));
  else if (one.kind === "command")
    step(one.line, () => {
      const stdout = type(machine, one.line.replace("TOKEN", token));
      if (one.line.includes("cluster token")) token = stdout;
      if (one.output.length > 0) expect(stdout.split("\n")).toEqual(one.output);
    });
  else
    step(`${machine} loses its power`, async () => {
      await machines[machine]!.end();
      // The reader repeats this command, too.
      const hasMoved = async (): Promise<boolean> => {
        await delay(2_000);
        return machines["n1"]!.json("vm", "list").vms.every(({ ownerName }: Json) => ownerName !== machine);
      };
      await eventually(hasMoved, stepMs, "the VM has another worker");
    });
}

step("a second run of init and join changes nothing", () => {
  expect(JSON.parse(type("n1", "blixard init --json"))).toMatchObject({ name: "n1", changed: false });
  expect(JSON.parse(type("n3", `blixard join ${token} --json`))).toMatchObject({ name: "n3", changed: false });
});

step("scp, rsync and Ansible reach the guest, with the context of an operator", () => {
  const invitation = machines["n1"]!.json("user", "add", "anna", "--role", "operator").token;
  type("n1", `blixard login 192.0.2.3:7100 --token ${invitation} --context prod`);
  type("n1", "blixard vm ssh --config --context prod >~/.ssh/config");
  // The image has no rsync.
  const libraries = "$(ldd /usr/bin/rsync | grep -o '/[^ ]*')";
  type("n1", `ssh db mkdir r; scp -q /usr/bin/rsync ${libraries} db:r/`);
  const rsync = "rsync --rsync-path 'r/ld-linux-x86-64.so.2 --library-path r r/rsync'";
  type("n1", `cd; head -c 8M /dev/urandom >sent; ${rsync} sent db:; ${rsync} db:sent back; cmp sent back`);
  expect(type("n1", "ansible all -i db, -m ping -T 120 </dev/null 2>&1 | cat")).toContain('"ping": "pong"');
  expect(type("n1", "blixard events --by anna --kind access")).toContain("db vm-ssh");
});

step("the host key is still known after the failover and the restore, and the user gets a shell", () => {
  const typed = "printf '%s\\n' 'echo $((6 * 7)) $(tty) $(id -un) $(. /etc/os-release; echo $ID)' 'exit 3'";
  const strict = "-o RequestTTY=force -o StrictHostKeyChecking=yes";
  const session = type("n1", `${typed} | blixard vm ssh db ${strict} || echo status $?`);
  expect(session).toMatch(/42 \/dev\/pts\/\d+ debian debian[^]*status 3$/);
});

step("the traces are accepted", async () => {
  for (const name of names) machines[name]!.do("systemctl", "stop", "blixard");
  const traces = names.map((name) => join(machines[name]!.directory, "var/lib/blixard/traces"));
  expect(succeeded(await blixard(["verify", ...traces])).stdout).toMatch(/^Accepted: /);
});
