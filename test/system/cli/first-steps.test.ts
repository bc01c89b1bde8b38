/**
 * `init` and `join` without systemd, on machines that are network namespaces (row X4). The cluster begins on loopback,
 * grows, and moves to another subnet. No command has `--addr`. `test/slow/tutorial.test.ts` has the Debian package.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect } from "vitest";
import { findKvmObstacle } from "../../../src/drivers/qemu/accelerator.ts";
import { eventually } from "../support/eventually.ts";
import { makeNetwork } from "../support/machine-network.ts";
import { type Json, type Outcome, expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";

const run = useRun();
const hasNamespaces = process.getuid?.() === 0 && spawnSync("unshare", ["--net", "ip", "link"]).status === 0;
const reason = hasNamespaces ? missingForQemu("qemu-nbd") : "network namespaces cannot be made";
if (reason !== null) process.stdout.write(`no machine is set up by init: ${reason}\n`);

const names = ["n1", "n2", "n3"] as const;
const spaceOf = (name: string): string => `blixard-first-${process.pid}-${name}`;
const dataOf = (name: string): string => join(run.directory, name);
const waitMs = 180_000;
let tokenOfSecond = "";
let removeNetwork: (() => void) | undefined;

function on(name: string, line: string, environment = {}): Promise<Outcome> {
  const ip = execFileSync("sh", ["-c", "command -v ip"], { encoding: "utf8" }).trim();
  const own = { BLIXARD_FIND_DAEMON: "", BLIXARD_ISOLATE_GUESTS: "1", BLIXARD_CHECK_AFTER: "1h", ...environment };
  const home = { XDG_CONFIG_HOME: join(run.directory, "config") };
  return run.cli(line.split(" "), { under: [ip, "netns", "exec", spaceOf(name)], environment: { ...home, ...own } });
}
const json = async (name: string, line: string): Promise<Json> => succeeded(await on(name, `${line} --json`)).json;
const setUp = (name: string, line: string) => on(name, `${line} --data-dir ${dataOf(name)}`);
const tokenFor = async (name: string): Promise<string> =>
  succeeded(await on("n1", `cluster token ${name}`)).stdout.trim();
/** A replica that is not in sync gets a warning. */
async function isHealthy(): Promise<true> {
  const { stderr } = succeeded(await on("n1", "cluster health"));
  expect(stderr).not.toContain("warning");
  return true;
}

beforeAll(() => {
  if (reason === null)
    removeNetwork = makeNetwork(Object.fromEntries(names.map((name, at) => [spaceOf(name), `192.0.2.${at + 1}`])));
});
afterAll(() => removeNetwork?.());

const step = story("a cluster begins on one machine, grows and moves", { skip: reason !== null });

step("init checks the machine before it changes anything", async () => {
  const lacking = await on("n1", `init --data-dir ${dataOf("n1")}`, { PATH: "/nonexistent" });
  expectRefusal(lacking, 1, "DRIVER_UNAVAILABLE", /apt-get install .*qemu-system-x86 qemu-utils/);
  expectRefusal(await setUp("n1", "init --listen 192.0.2.77"), 2, "INVALID_CONFIG", /has no such address/);
  expectRefusal(await setUp("n1", "init --data-address 198.51.100.1"), 2, "INVALID_CONFIG", /has no address 198/);
  expect(existsSync(dataOf("n1"))).toBe(false);
});

step("init founds a cluster with a worker, and a second run changes nothing", async () => {
  const { stdout, stderr } = succeeded(await setUp("n1", "init --id n1 --listen 127.0.0.1"));
  expect(stderr.includes("warning: without KVM")).toBe((await findKvmObstacle()) !== null);
  expect(stdout).toMatch(/created a cluster[^]*127\.0\.0\.1:7100[^]*worker with[^]*Next steps[^]*vm create box/);
  expect(stdout).toMatch(/console +https:\/\/127\.0\.0\.1:8443\n[^]*user add anna/);
  await json("n1", "worker register --cpus 3");
  const before = await json("n1", "node status");
  const settings = readFileSync(join(dataOf("n1"), "node.yaml"), "utf8");
  expect(await json("n1", "init")).toMatchObject({ changed: false, clusterId: before.clusterId, worker: { cpus: 3 } });
  expect((await json("n1", "node status")).pid).toBe(before.pid);
  expect(readFileSync(join(dataOf("n1"), "node.yaml"), "utf8")).toBe(settings);
  expectRefusal(await on("n1", "init --id other"), 6, "CONFLICT", /runs as n1/);
  expectRefusal(await on("n1", "init --listen 192.0.2.1"), 6, "CONFLICT", /cluster readdress/);
  const second = await on("n1", `init --listen 127.0.0.1 --data-dir ${dataOf("second")}`);
  expectRefusal(second, 2, "INVALID_CONFIG", /another program has this port/);
});

step("a cluster on loopback warns, and grows after a new address", async () => {
  const { stdout, stderr } = succeeded(await on("n1", "cluster token n2"));
  expect(stderr).toMatch(/warning: the cluster listens only on loopback.*cluster readdress/);
  expectRefusal(await setUp("n2", `join ${stdout.trim()}`), 7, "UNREACHABLE", /loopback/);
  expect(existsSync(dataOf("n2"))).toBe(false);
  await json("n1", "node stop");
  succeeded(await setUp("n1", "cluster readdress n1=192.0.2.1:7100"));
  expect(succeeded(await setUp("n1", "init --json")).json).toMatchObject({
    address: "192.0.2.1:7100",
    web: "https://192.0.2.1:8443",
    changed: true,
  });
});

step("a server and a witness join with one command each", async () => {
  const { stdout, stderr } = succeeded(await on("n1", "cluster token n2"));
  const token = (tokenOfSecond = stdout.trim());
  expect([stdout, stderr]).toEqual([`${token}\n`, expect.stringContaining(`blixard join ${token}\n`)]);
  expectRefusal(await on("n1", `join ${token}`), 6, "CONFLICT", /on the new machine/);
  expectRefusal(await setUp("n2", `join ${token.slice(0, -3)}`), 2, "INVALID_ARGUMENT", /malformed/);
  const joined = succeeded(await setUp("n2", `join ${token} --json`));
  expect(joined.json).toMatchObject({ name: "n2", address: "192.0.2.2:7100", role: "voter", worker: { name: "n2" } });
  expect(joined.stderr).toContain("--witness");
  expect(joined.json.web).toBe("https://192.0.2.2:8443");
  expect(await json("n2", `join ${token}`)).toMatchObject({ changed: false });
  const witness = `join ${await tokenFor("n3")} --witness --listen 0.0.0.0 --json --data-dir ${dataOf("n3")}`;
  const third = succeeded(await on("n3", witness, { PATH: "/nonexistent" })).json;
  expect(third).toMatchObject({ address: "192.0.2.3:7100", role: "voter", worker: null });
  expect(await json("n3", "init")).toMatchObject({ changed: false, worker: null });
  expect((await json("n3", "worker list")).workers.map(({ name }: Json) => name).sort()).toEqual(["n1", "n2"]);
});

step("`init` and `join` take a data address", async () => {
  for (const [at, line] of ["init", `join ${tokenOfSecond}`].entries()) {
    const address = `198.51.100.${at + 1}`;
    execFileSync("ip", ["-n", spaceOf(names[at]!), "address", "add", `${address}/24`, "dev", "eth0"]);
    for (const changed of [true, false])
      expect(await json(names[at]!, `${line} --data-address ${address}`)).toMatchObject({ changed });
  }
  const { members } = await json("n3", "cluster members --consistent");
  expect(members.flatMap(({ dataAddress }: Json) => dataAddress ?? []).sort()).toEqual([
    "198.51.100.1:7100",
    "198.51.100.2:7100",
  ]);
  await json("n3", "cluster readdress --data-network n1=none n2=none");
  for (const at of [0, 1])
    execFileSync("ip", ["-n", spaceOf(names[at]!), "address", "del", `198.51.100.${at + 1}/24`, "dev", "eth0"]);
});

step("all machines move to another subnet, and the network and the replica follow", async () => {
  await json("n1", "cluster failover --after 10m");
  await json("n1", "network create lan");
  await json("n1", "vm create db --memory 96 --disk 8 --replicas 2 --network lan --node n1 --wait");
  await json("n1", "vm create web --memory 96 --network lan --node n2 --wait");
  await eventually(isHealthy, waitMs, "the copy is in sync");
  await Promise.all(names.map((name) => json(name, "node stop")));
  const list = names.map((name, at) => `${name}=198.51.100.${at + 1}:7100`).join(" ");
  for (const [at, name] of names.entries()) {
    const input = `addr flush dev eth0\naddr add 198.51.100.${at + 1}/24 dev eth0\n`;
    execFileSync("ip", ["-n", spaceOf(name), "-batch", "-"], { input });
  }
  for (const name of names) succeeded(await setUp(name, `cluster readdress ${list}`));
  const outcomes = await Promise.all(names.map((name) => setUp(name, "init --json")));
  expect(outcomes.map((one) => succeeded(one).json.web)).toEqual(
    [1, 2, 3].map((at) => `https://198.51.100.${at}:8443`),
  );
  const pings = async () => succeeded(await on("n3", "vm exec web -- ping -c 1 -W 3 db"));
  await eventually(pings, waitMs, "the guests reach each other");
  succeeded(await on("n3", "vm exec db -- dd if=/dev/urandom of=/dev/vda count=1 conv=fsync"));
  await eventually(isHealthy, waitMs, "the copy is in sync again");
  const links = execFileSync("ip", ["netns", "exec", spaceOf("n1"), "ss", "-Htn"], { encoding: "utf8" });
  expect(links).toMatch(/ESTAB.* 198\.51\.100\.2:72\d\d/);
});

step("the traces are accepted", async () => {
  for (const name of ["db", "web"]) await json("n1", `vm delete ${name} --yes --wait`);
  const copies = join(run.directory, "copies");
  expect(succeeded(await on("n2", `verify --copies ${copies}`)).stdout).toMatch(/Accepted: /);
});
