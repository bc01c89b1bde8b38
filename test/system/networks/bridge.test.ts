/**
 * VMs on a bridge of their worker (row V1), and what a VM reaches through QEMU's user network. The test has its own
 * network namespaces: the worker is in `space`, another machine in `world`, and no route leads out of them.
 */

import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Cluster, patientLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { expectSentInGraph } from "../support/guest-traffic.ts";
import { killIfThere } from "../support/own-processes.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const space = `blixard-bridge-${process.pid}`;
const world = `${space}-world`;
const bootMs = 180_000;
const servers: ChildProcess[] = [];
const files = mkdtempSync(join(tmpdir(), "blixard-bridge-"));
let cluster: Cluster;
let goes: (() => void) | undefined;

const ip = (...args: readonly string[]): string => execFileSync("ip", ["-n", space, ...args], { encoding: "utf8" });
const taps = (): readonly string[] =>
  [...ip("-o", "link", "show").matchAll(/^\d+: (blx[0-9a-f]{12})[:@]/gm)].map(([, name]) => name!);
/** Makes a bridge on which the worker has these addresses. */
function makeBridge(name: string, ...addresses: readonly string[]): void {
  ip("link", "add", name, "type", "bridge");
  ip("link", "set", name, "up");
  for (const address of addresses) ip("addr", "add", address, "dev", name, ...(address.includes(":") ? ["nodad"] : []));
}
const inSpace = (...command: readonly string[]) =>
  spawnSync("ip", ["netns", "exec", space, ...command], { encoding: "utf8", timeout: 60_000 });

/** Listens in a network namespace. Every connection gets the name of the server. */
async function serve(namespace: string, address: string, port: number, name: string): Promise<void> {
  const program = `require("node:net").createServer((socket) => socket.on("error", () => 0).end(${JSON.stringify(name)}))
    .listen(${port}, "${address}", () => console.log("listens"))`;
  const server = spawn("ip", ["netns", "exec", namespace, process.execPath, "-e", program], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  servers.push(server);
  await once(server.stdout, "data");
}

/** Returns why this machine cannot run the test, or null. */
function missing(): string | null {
  const reason = missingForQemu();
  if (reason !== null) return reason;
  if (process.getuid?.() !== 0) return "only root may make network namespaces";
  const made = spawnSync("ip", ["netns", "add", space], { encoding: "utf8" });
  if (made.error !== undefined) return "the program ip is not installed";
  if (made.status !== 0) return `network namespaces cannot be made here: ${made.stderr.trim()}`;
  const tap = spawnSync("ip", ["-n", space, "tuntap", "add", "dev", "try0", "mode", "tap"], { encoding: "utf8" });
  if (tap.status === 0) return null;
  spawnSync("ip", ["netns", "del", space]);
  return `tap devices cannot be made here: ${tap.stderr.trim()}`;
}

const reason = missing();
if (reason !== null) process.stdout.write(`no VM is put on a bridge: ${reason}\n`);

beforeAll(async () => {
  if (reason !== null) return;
  // The namespace is removed when this process ends, for whatever reason.
  const remover = spawn("sh", ["-c", 'cat >/dev/null; ip netns del "$0"; ip netns del "$1"', space, world], {
    detached: true,
    cwd: "/",
    stdio: ["pipe", "ignore", "ignore"],
  });
  remover.unref();
  goes = () => remover.stdin.end();
  ip("tuntap", "del", "dev", "try0", "mode", "tap");
  ip("link", "set", "lo", "up");
  makeBridge("br0", "10.9.0.1/24");
  execFileSync("ip", ["netns", "add", world]);
  ip("link", "add", "out0", "type", "veth", "peer", "name", "in0", "netns", world);
  ip("addr", "add", "198.51.100.1/24", "dev", "out0");
  ip("link", "set", "out0", "up");
  execFileSync("ip", ["-n", world, "addr", "add", "198.51.100.2/24", "dev", "in0"]);
  execFileSync("ip", ["-n", world, "link", "set", "in0", "up"]);
  const resolver = join(files, "resolv.conf");
  writeFileSync(resolver, "nameserver 127.0.0.53\n");
  const withResolver = ["sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', resolver];
  cluster = await run.cluster(1, {
    ...patientLeases,
    under: ["ip", "netns", "exec", space, ...withResolver],
    isolated: true,
    environment: { BLIXARD_ISOLATE_GUESTS: "" },
  });
  await cluster.any.json(["worker", "register"]);
});

afterAll(() => {
  for (const server of servers) server.kill("SIGKILL");
  rmSync(files, { recursive: true });
  goes?.();
});

test.skipIf(reason !== null)(
  "two VMs on a bridge reach each other and their host, and their network devices are removed after any failure",
  async () => {
    const [n1] = cluster.nodes;
    expect((await n1!.json(["worker", "list", "--consistent"])).workers).toMatchObject([{ bridges: ["br0"] }]);
    expectRefusal(
      await n1!.cli(["vm", "create", "lost", "--network", "bridge=br9"]),
      6,
      "NO_CAPACITY",
      /has no bridge br9/,
    );
    expectRefusal(
      await n1!.cli(["vm", "create", "both", "--network", "bridge=br0", "--publish", "8080:80"]),
      2,
      "INVALID_ARGUMENT",
      /bridge/,
    );

    const make = (name: string, at: number) =>
      n1!.json([
        "vm",
        "create",
        name,
        "--memory",
        "96",
        "--network",
        `bridge=br0,address=10.9.0.${at}/24,gateway=10.9.0.1`,
        "--wait",
        "--timeout",
        `${bootMs}ms`,
      ]);
    await Promise.all([make("one", 11), make("two", 12)]);
    expect(taps()).toHaveLength(2);
    for (const tap of taps())
      expect(ip("-d", "link", "show", "dev", tap)).toMatch(/master br0[^]*alias blixard VM [0-9a-f-]{36}/);

    succeeded(
      await n1!.cli([
        "vm",
        "exec",
        "one",
        "--",
        "sh",
        "-c",
        "mkdir /tmp/www; echo hello from one > /tmp/www/index.html; httpd -p 80 -h /tmp/www",
      ]),
    );
    const fetched = inSpace(
      process.execPath,
      "-e",
      "fetch('http://10.9.0.11/').then((r) => r.text()).then((t) => process.stdout.write(t))",
    );
    expect(fetched.stdout, fetched.stderr).toBe("hello from one\n");
    const asked = await n1!.cli([
      "vm",
      "exec",
      "two",
      "--",
      "sh",
      "-c",
      "printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc 10.9.0.11 80 | tail -n 1",
    ]);
    expect(asked.stdout, asked.stderr).toBe("hello from one\n");
    succeeded(
      await n1!.cli(["vm", "exec", "one", "--", "sh", "-c", "dd if=/dev/zero of=/tmp/www/zeros bs=1M count=1"]),
    );
    await expectSentInGraph(
      () => n1!.json(["vm", "top", "one"]),
      () => inSpace(process.execPath, "-e", "fetch('http://10.9.0.11/zeros').then((r) => r.arrayBuffer())"),
    );

    // The status names STP, and the daemon leaves it on.
    expect(await n1!.json(["vm", "status", "one"])).not.toHaveProperty("bridgeWarnings");
    ip("link", "set", "br0", "type", "bridge", "stp_state", "1");
    const warns = async () =>
      /bridge +br0 has STP, which blocks the guest for 30 s/.test((await n1!.cli(["vm", "status", "one"])).stdout);
    await eventually(warns, 30_000, "the status names STP");
    expect((await n1!.json(["vm", "status", "two"])).bridgeWarnings).toEqual([expect.stringContaining("stp_state 0")]);
    expect(ip("-details", "link", "show", "br0")).toContain("stp_state 1");
    ip("link", "set", "br0", "type", "bridge", "stp_state", "0");

    // A reload of the network takes the taps off the bridge, and only they are changed in return.
    const page = "fetch('http://10.9.0.11/').then((r) => r.text()).then((t) => process.stdout.write(t))";
    const isReached = (): boolean => inSpace(process.execPath, "-e", page).stdout === "hello from one\n";
    const isAttached = (): boolean => taps().every((tap) => /UP.*master br0/.test(ip("link", "show", "dev", tap)));
    const statusSays = (text: RegExp) =>
      eventually(async () => text.test((await n1!.cli(["vm", "status", "one"])).stdout), 60_000, `the status: ${text}`);
    ip("link", "add", "foreign0", "type", "veth", "peer", "name", "foreign1");
    ip("link", "set", "foreign0", "master", "br0");
    for (const port of [...taps(), "foreign0"]) ip("link", "set", port, "nomaster");
    await eventually(() => isAttached() && isReached(), 60_000, "the guests are on the bridge again");
    await statusSays(/bridge +blx\w+ was taken off br0, and was attached again at /);
    expect(ip("link", "show", "dev", "foreign0")).not.toContain("master");
    ip("link", "delete", "foreign0");
    ip("link", "delete", "br0");
    await statusSays(/not connected as configured: its worker has no bridge br0/);
    const health = async () => (await n1!.cli(["cluster", "health"])).stderr.includes("no other machine");
    await eventually(health, 60_000, "health names the guests that are cut off");
    makeBridge("br0", "10.9.0.1/24");
    await eventually(() => isAttached() && isReached(), 120_000, "the guests are on the new bridge");
    await statusSays(/^(?![^]*not connected)/);

    // One VM is stopped normally. The other one is killed together with its daemon and watchdog, so nothing cleans up
    // after it.
    await n1!.json(["vm", "stop", "one", "--wait", "--timeout", `${bootMs}ms`]);
    expect(taps()).toHaveLength(1);
    const { pid, uuid } = await cluster.vmWithPid("two");
    const { run: known } = await n1!.json(["vm", "inspect", "two"]);
    await n1!.kill9();
    killIfThere(known.watchdog.pid, "SIGKILL");
    killIfThere(pid, "SIGKILL");
    // A device with a similar name that does not belong to the daemon. It must stay.
    ip("tuntap", "add", "dev", "blxffffffffffff", "mode", "tap");
    await n1!.start();
    await eventually(
      async () => (await cluster.vm("two")).observed === "failed",
      90_000,
      "the end of the VM is reported",
    );
    expect(taps()).toEqual(["blxffffffffffff"]);
    expect(readdirSync(join(n1!.dataDir, "vms", uuid))).not.toContain("tap.json");

    // The bridge is removed after the worker has registered it. A start must then fail with the correct reason.
    ip("link", "delete", "br0");
    expectRefusal(
      await n1!.cli(["vm", "start", "one", "--wait"]),
      1,
      "DRIVER_FAILED",
      /VM one cannot be put on the bridge br0: this worker has no such bridge/,
    );
    for (const name of ["one", "two"]) await n1!.json(["vm", "delete", name, "--wait"]);
    expect(taps()).toEqual(["blxffffffffffff"]);
  },
  bootMs * 2,
);

test.skipIf(reason !== null)(
  "a VM on the user network reaches other machines and the resolver, but no other service of its worker",
  async () => {
    const [n1] = cluster.nodes;
    await Promise.all([
      serve(space, "127.0.0.1", 7001, "loopback"),
      serve(space, "198.51.100.1", 7001, "worker"),
      serve(space, "127.0.0.53", 53, "resolver"),
      serve(world, "198.51.100.2", 7001, "world"),
    ]);
    const make = ["vm", "create", "web", "--memory", "96", "--publish", "7080:80", "--wait", "--timeout"];
    await n1!.json([...make, `${bootMs}ms`]);
    expect(await n1!.json(["vm", "status", "web"])).not.toHaveProperty("isolated");

    const reach = async (address: string, port = 7001): Promise<string> =>
      (await n1!.cli(["vm", "exec", "web", "--", "sh", "-c", `nc -w 5 ${address} ${port} </dev/null`])).stdout;
    expect(await reach("198.51.100.2")).toBe("world");
    expect(await reach("10.0.2.3", 53)).toBe("resolver");
    // The gateway is the loopback interface of the worker.
    expect(await reach("10.0.2.2")).toBe("");
    expect(await reach("198.51.100.1")).toBe("");

    succeeded(
      await n1!.cli(["vm", "exec", "web", "--", "sh", "-c", "echo published > /tmp/index.html; httpd -p 80 -h /tmp"]),
    );
    const fetchPage = "fetch('http://127.0.0.1:7080/').then((r) => r.text()).then((t) => process.stdout.write(t))";
    expect(inSpace(process.execPath, "-e", fetchPage).stdout).toBe("published\n");

    // A reload of the machine's firewall deletes all tables.
    expect(inSpace("nft", "flush", "ruleset").status).toBe(0);
    const isProtected = (): boolean => inSpace("nft", "list", "table", "inet", "blixard_guests").status === 0;
    await eventually(isProtected, 60_000, "the table is restored");
    expect(await reach("10.0.2.2")).toBe("");
    await n1!.json(["vm", "delete", "web", "--wait"]);
    expect(isProtected()).toBe(false);
  },
  bootMs * 2,
);

test.skipIf(reason !== null)(
  "a VM with several addresses keeps them when it moves, and no other VM can have them",
  async () => {
    const [n1] = cluster.nodes;
    makeBridge("br1", "10.7.0.1/24", "fd00:7::1/64");
    makeBridge("br2", "10.8.0.1/24");
    const n2 = await cluster.make("n2");
    n2.launchOptions = n1!.launchOptions;
    await n2.start();
    await cluster.join(n2, n1);
    for (const node of [n1!, n2]) await node.json(["worker", "register"]);
    const networks = [
      "bridge=br1,mac=52:54:00:AA:BB:CC,address=10.7.0.31/24,address=fd00:7::31/64",
      "bridge=br2,address=10.8.0.31/24",
    ].flatMap((network) => ["--network", network]);
    const patience = ["--wait", "--timeout", `${bootMs}ms`];
    await n1!.json(["vm", "create", "roamer", "--node", "n1", "--memory", "96", ...networks, ...patience]);
    const { vms } = await n1!.json(["vm", "list"]);
    expect(vms).toMatchObject([{ name: "roamer", addresses: ["10.7.0.31", "fd00:7::31", "10.8.0.31"] }]);
    expectRefusal(
      await n1!.cli(["vm", "create", "other", "--network", "bridge=br1,address=10.7.0.31/24"]),
      6,
      "ALREADY_EXISTS",
      /VM roamer has it on the bridge br1/,
    );
    expectRefusal(
      await n1!.cli(["vm", "create", "tagged", "--network", "bridge=br1,vlan=7", "--wait"]),
      1,
      "DRIVER_FAILED",
      /br1: it does not separate VLANs/,
    );
    await n1!.json(["vm", "delete", "tagged", "--wait"]);

    const serve = "mkdir /tmp/www; echo $$ > /tmp/www/index.html; httpd -p 80 -h /tmp/www";
    succeeded(await n1!.cli(["vm", "exec", "roamer", "--", "sh", "-c", serve]));
    const pages = (): readonly string[] =>
      ["10.7.0.31", "[fd00:7::31]", "10.8.0.31"].map((host) => {
        const program = `fetch('http://${host}/').then((r) => r.text()).then((t) => process.stdout.write(t))`;
        return inSpace(process.execPath, "-e", program).stdout;
      });
    const before = pages();
    expect(new Set(before).size).toBe(1);
    expect(before[0]).toMatch(/^\d+\n$/);
    await n1!.json(["vm", "migrate", "roamer", "--to", "n2", "--live", ...patience]);
    expect(pages()).toEqual(before);

    await n1!.json(["vm", "migrate", "roamer", "--to", "n1", ...patience]);
    const found = await n1!.cli(["vm", "exec", "roamer", "--", "cat", "/sys/class/net/eth0/address"]);
    expect(found.stdout).toBe("52:54:00:aa:bb:cc\n");
    await n1!.json(["vm", "delete", "roamer", "--wait"]);
    expect(taps()).not.toContainEqual(expect.stringMatching(/^blx(?!f{11})/));
  },
  bootMs * 3,
);

test.skipIf(reason !== null)("a VM leaves the MTU of its bridges as it is, and its devices get the same", async () => {
  const [n1] = cluster.nodes;
  const mtus = { jumbo: 9_000, tunnel: 1_420 };
  for (const [bridge, mtu] of Object.entries(mtus)) {
    makeBridge(bridge);
    ip("link", "add", `${bridge}-up`, "mtu", String(mtu), "master", bridge, "type", "veth");
  }
  await n1!.json(["worker", "register"]);
  const networks = Object.keys(mtus).flatMap((bridge) => ["--network", `bridge=${bridge}`]);
  await n1!.json(["vm", "create", "storage", "--node", "n1", "--memory", "96", ...networks]);
  const mtusOf = (...which: readonly string[]): readonly number[] =>
    JSON.parse(ip("-json", "link", "show", ...which)).map(({ mtu }: { mtu: number }) => mtu);
  for (const [bridge, mtu] of Object.entries(mtus)) {
    await eventually(() => mtusOf("master", bridge).length === 2, bootMs, `the VM is on ${bridge}`);
    expect([...mtusOf("dev", bridge), ...mtusOf("master", bridge)]).toEqual([mtu, mtu, mtu]);
  }
  await n1!.json(["vm", "delete", "storage", "--wait"]);
});

test.skipIf(reason !== null)("a pool skips the addresses that its worker has on the bridge", async () => {
  const [n1] = cluster.nodes;
  makeBridge("office", "10.44.0.2/24", "10.44.0.3/24", "fd00:44::2/64");
  await n1!.json(["worker", "register"]);
  const pool = ["--bridge", "office", "--range", "10.44.0.0/24", "--pool", "10.44.0.2-10.44.0.9"];
  await n1!.json(["network", "create", "office", ...pool]);
  const create = (network: string) => n1!.cli(["vm", "create", "wiki", "--network", network, "--no-start"]);
  expectRefusal(await create("office,address=10.44.0.3"), 6, "ALREADY_EXISTS", /node n1 has it/);
  expectRefusal(await create("bridge=office,address=fd00:44::2/64"), 6, "ALREADY_EXISTS", /node n1 has it/);
  expect(succeeded(await create("office")).stderr).toContain("its address in network office is 10.44.0.4");
  await n1!.json(["vm", "delete", "wiki", "--wait"]);
});
