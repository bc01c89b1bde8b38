/**
 * The Debian package under a real systemd: installation, restarts of the daemon while a VM and a service run, upgrade,
 * removal.
 */

import { existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { afterAll, beforeAll, expect } from "vitest";
import { eventually } from "../support/eventually.ts";
import { Machine, missingForMachines } from "../support/machine.ts";
import { memoryDirectory } from "../support/memory-disk.ts";
import { type Packages, packages } from "../support/packages.ts";
import type { Json, Outcome } from "../support/program.ts";
import { story } from "../support/story.ts";
import { missingForTofu, requiredProviders, tofuProgram } from "../support/tofu.ts";

const unit = "blixard.service";
const data = "/var/lib/blixard";
const address = "127.0.0.1:7300";
const settings = `id: n1\ndata-dir: ${data}\nlisten: ${address}\n`;
const waitMs = 30_000;

const reason = missingForMachines();
if (reason !== null) process.stdout.write(`the Debian package is not installed: ${reason}\n`);
const directory = memoryDirectory("blixard-package-");
let machine: Machine;
let files: Packages;

const install = (file: keyof Packages, ...options: readonly string[]): Outcome =>
  machine.install(files[file], ...options);

const write = (text: string): void => writeFileSync(machine.path("/etc/blixard/node.yaml"), text);
const stateOf = (property: string): string => machine.do("systemctl", "show", "--property", property, "--value", unit);
const json = (topic: string, verb: string, ...rest: readonly string[]): Json =>
  machine.json(topic, verb, "--addr", address, ...rest);
const program = (): string => machine.do("readlink", `/proc/${stateOf("MainPID")}/exe`);
const workloads = (): readonly (number | null)[] => [
  json("vm", "status", "web").pid,
  json("service", "status", "api").pid,
];

/** Waits until the daemon controls its VM and its service again. Their processes must be the same. */
async function expectSame(before: readonly (number | null)[]): Promise<void> {
  const isAdopted = () => json("worker", "list").workers[0].health === "healthy" && workloads().every(Boolean);
  await eventually(isAdopted, waitMs, "the daemon to adopt its VM and its service");
  expect(workloads()).toEqual(before);
  for (const pid of before) expect(existsSync(machine.path(`/proc/${pid}`))).toBe(true);
}

beforeAll(async () => {
  if (reason !== null) return;
  [machine, files] = await Promise.all([Machine.boot(directory, "n1"), packages()]);
});

afterAll(async () => {
  await machine?.end();
  rmSync(directory, { recursive: true });
});

const step = story("the package from its installation to its purge", { skip: reason !== null });

step("an installed daemon keeps its VMs through restarts, a crash and an upgrade", async () => {
  expect(install("old")).toMatchObject({ status: 0, stdout: expect.stringMatching(/blixard init/) });
  expect(stateOf("ActiveState")).toBe("inactive");
  expect(statSync(machine.path(data)).mode & 0o777).toBe(0o700);
  expect(machine.do("getent", "group", "blixard")).toMatch(/^blixard:/);

  write(settings);
  machine.do("systemctl", "enable", "--now", unit);
  // The start returns when the daemon answers.
  expect(readdirSync(machine.path("/run/blixard"))).toEqual([`${address}.sock`]);
  json("cluster", "init");
  json("worker", "register");
  json("vm", "create", "web", "--driver", "process", "--wait");
  json("service", "start", "api", "--wait", "--", "sleep", "1000");
  const before = workloads();
  // The command fails if the files of the page are missing.
  expect(machine.do("blixard", "web", "--addr", address, "--timeout", "1ms")).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/#/);
  const licences = machine.do("cat", "/usr/lib/blixard/package/dist/web/page/LICENSES.txt");
  for (const name of ["preact", "@xterm/xterm", "@novnc/novnc"]) expect(licences).toContain(`==== ${name} `);

  machine.do("systemctl", "restart", unit);
  await expectSame(before);

  write(`${settings}log-level: debug\n`);
  machine.do("systemctl", "reload", unit);
  expect(machine.json("node", "config").settings).toContainEqual({ name: "log-level", value: "debug", source: "file" });

  machine.do("kill", "-KILL", stateOf("MainPID"));
  await eventually(() => stateOf("NRestarts") === "1" && stateOf("ActiveState") === "active", waitMs, "a new daemon");
  await expectSame(before);

  // The cluster needs both of two voters, so the daemon continues with the old program.
  const second = "127.0.0.1:7301";
  machine.do("blixard", "node", "start", "--id", "n2", "--listen", second, "--data-dir", "/root/n2", "--daemon");
  const { token } = json("cluster", "token", "n2");
  machine.json("cluster", "join", address, "--addr", second, "--token", token);
  const voters = (): number => json("cluster", "members").members.filter(({ role }: Json) => role === "voter").length;
  await eventually(() => voters() === 2, waitMs, "n2 to become a voter");
  expect(install("new")).toMatchObject({ status: 0, stdout: expect.stringMatching(/without n1 .* no quorum/) });
  expect(program()).toBe("/usr/lib/blixard/program-1.0/node");
  json("vm", "create", "late", "--driver", "process", "--wait");

  json("cluster", "remove", "n2");
  await eventually(() => voters() === 1, waitMs, "n2 to be removed");
  expect(install("new")).toMatchObject({ status: 0 });
  expect(program()).toBe("/usr/lib/blixard/program-1.1/node");
  await expectSame(before);
});

step("the web console runs as a user of its own, and ends and returns with the unit", async () => {
  const server = () => json("cluster", "web").servers[0];
  const processes = (): readonly string[] =>
    readdirSync(machine.path("/proc")).filter((pid) => {
      const line = /^\d+$/.test(pid) ? machine.run("cat", `/proc/${pid}/cmdline`).stdout : "";
      return line.includes("console-program");
    });
  const serving = { state: "serving", url: "https://127.0.0.1:443", user: "blixard-web", restriction: "" };
  expect(json("cluster", "web", "--on", "--port", "443").servers).toMatchObject([serving]);
  const [pid] = processes();
  const status = machine.do("cat", `/proc/${pid}/status`);
  expect(status).toMatch(new RegExp(`^Uid:(\\s+${machine.do("id", "-u", "blixard-web")}){4}$`, "m"));
  expect(status).toMatch(/^Groups:\s*$[^]*^CapPrm:\s+0+$/m);
  const asWeb = (...command: readonly string[]) =>
    machine.run("setpriv", "--reuid", "blixard-web", "--regid", "blixard-web", "--clear-groups", ...command);
  expect(asWeb("ls", data).stderr).toContain("Permission denied");
  expect(asWeb("blixard", "vm", "list", "--addr", address).status).not.toBe(0);

  writeFileSync(
    machine.path("/root/authority.pem"),
    machine.do("blixard", "cluster", "web", "--addr", address, "--authority"),
  );
  const script = `fetch("https://127.0.0.1/session").then((answer) => answer.text()).then(console.log)`;
  const session = () => machine.do("env", "NODE_EXTRA_CA_CERTS=/root/authority.pem", program(), "-e", script);
  expect(session()).toContain('"user":null');
  machine.do("systemctl", "stop", unit);
  expect(processes()).toEqual([]);
  machine.do("systemctl", "start", unit);
  await eventually(() => server()?.state === "serving", waitMs, "the console");
  expect(session()).toContain('"user":null');
  json("cluster", "web", "--off");
});

step.skipIf(missingForTofu() !== null)("OpenTofu uses the provider of the package", () => {
  const configuration =
    'provider_installation {\n filesystem_mirror {\n path = "/root/.local/share/terraform/plugins"\n }\n}';
  writeFileSync(machine.path("/root/mirror.tfrc"), configuration);
  const key = 'resource "blixard_key" "one" {\n key = "/one"\n value = "of tofu"\n}';
  writeFileSync(machine.path("/root/main.tf"), `${requiredProviders}\n${key}`);
  const env = [
    "env",
    "-C",
    "/root",
    "HOME=/root",
    "PATH=/usr/local/bin:/usr/bin:/bin",
    "CHECKPOINT_DISABLE=1",
    "TF_CLI_CONFIG_FILE=/root/mirror.tfrc",
  ];
  machine.do(...env, "blixard", "provider", "install");
  // The directory of this version goes with the next upgrade.
  expect(machine.do("readlink", "/root/.config/blixard/provider-program")).toMatch(/^(\/usr)?\/bin\/blixard$/);
  machine.do(...env, tofuProgram, "init");
  machine.do(...env, `BLIXARD_ADDR=${address}`, tofuProgram, "apply", "-auto-approve");
  expect(json("kv", "get", "/one").value).toBe("of tofu");
});

step("a daemon that would fail again after a restart stays stopped", () => {
  const start = (text: string): readonly string[] => {
    write(text);
    expect(machine.run("systemctl", "restart", unit).status).not.toBe(0);
    return [stateOf("ActiveState"), stateOf("ExecMainStatus"), stateOf("NRestarts")];
  };
  expect(start(`${settings}lisen: ${address}\n`)).toEqual(["failed", "2", "0"]);
  expect(start(settings.replace("n1", "n2"))).toEqual(["failed", "78", "0"]);
  write(settings);
  machine.do("systemctl", "start", unit);
});

step("the data stays when the package is removed, and a purge keeps disks of VMs", async () => {
  const purge = () => machine.do("dpkg", "--purge", "blixard");
  machine.do("dpkg", "--remove", "blixard");
  expect(existsSync(machine.path("/usr/lib/blixard"))).toBe(false);
  expect(existsSync(machine.path(`${data}/log`))).toBe(true);
  expect(purge()).toMatch(/\/var\/lib\/blixard is kept, because it contains VMs/);
  expect(existsSync(machine.path("/etc/blixard"))).toBe(false);

  // With settings from the beginning, the installation starts the daemon.
  mkdirSync(machine.path("/etc/blixard"));
  write(settings);
  expect(install("old", "--force-confold").status).toBe(0);
  expect(stateOf("ActiveState")).toBe("active");
  json("vm", "delete", "web", "late", "--wait");
  json("service", "remove", "api", "--wait");
  await eventually(
    () => readdirSync(machine.path(`${data}/vms`)).length === 0,
    waitMs,
    "the directories to be deleted",
  );
  const said = purge();
  expect(said).toContain(`deleting ${data}`);
  expect(said).not.toMatch(/kept/);
  expect(existsSync(machine.path(data))).toBe(false);
});
