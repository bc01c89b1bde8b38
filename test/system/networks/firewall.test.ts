/**
 * Firewall rules with real guests (row A10). Three machines and a client share a switch, all in namespaces of the test.
 * `tc` does not work on n3. Each port that is expected to be closed was reached before, or is reached afterwards.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect } from "vitest";
import { missingProgram } from "../../optional-programs.ts";
import { steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { makeNetwork } from "../support/machine-network.ts";
import { type Json, expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { missingForSmallMachines, SmallMachine } from "../support/small-machine.ts";
import { story } from "../support/story.ts";

const reason = missingForQemu() ?? missingProgram("ip", "nft", "tc", "busybox") ?? missingForSmallMachines();
if (reason !== null) process.stdout.write(`no firewall is tested: ${reason}\n`);

const run = useRun();
const prefix = `blixard-firewall-${process.pid}`;
const machine = (name: string, host: number): SmallMachine =>
  new SmallMachine(name, `192.0.2.${host}`, `${prefix}-${name}`, run.directory, "192.0.2.9");
const n1 = machine("n1", 1);
const n2 = machine("n2", 2);
const n3 = machine("n3", 3);
const world = machine("world", 9);
const nodes = [n1, n2, n3];
const flags = [...(steadyLeader.flags ?? []), "--worker-lease", "100s", "--failover-after", "2m"];
const waitMs = 180_000;
const patience = ["--wait", "--timeout", `${waitMs}ms`];
const webAddress = "192.0.2.50";
const rules = ["ping", "tcp:7", "tcp:80", "tcp:82,from=192.0.2.9"];
const allowing = (list: readonly string[]): string[] => list.flatMap((rule) => ["--allow", rule]);
let removeNetwork: (() => void) | undefined;
let rulesOfHost = "";

async function inGuest(vm: string, script: string): Promise<string> {
  return (await n2.cli("vm", "exec", vm, "--timeout", `${waitMs}ms`, "--", "sh", "-c", script)).stdout.trim();
}

/** Pages on the ports 80 to 82, an echo on port 7, and the greeting of an SSH server. */
const services = `mkdir -p /tmp/www; hostname >/tmp/www/index.html; for port in 80 81 82; do httpd -p $port -h /tmp/www; done
  setsid nc -ll -p 7 -e cat </dev/null >/dev/null 2>&1 &
  setsid nc -ll -p 22 -e echo SSH-2.0-guest </dev/null >/dev/null 2>&1 &`;

/** A script that prints those of the ports that accept a connection. The open ones get more time. */
function scan(host: string, open: readonly number[], closed: readonly number[]): string {
  const attempt = (seconds: number) => (port: number) =>
    `busybox nc -w ${seconds} ${host} ${port} </dev/null >/dev/null 2>&1 && echo ${port};`;
  return `${closed.map(attempt(2)).join("")} ${open.map(attempt(30)).join("")} true`;
}

async function expectPorts(from: SmallMachine | string, host: string, open: number[], closed: number[] = []) {
  const script = scan(host, open, closed);
  expect(typeof from === "string" ? await inGuest(from, script) : from.do(script)).toBe(open.join("\n"));
}

/** Runs a script of Node.js on the client. It prints a line when it is ready, and `result` when it is ended. */
async function startOnClient(script: string): Promise<() => Promise<Json>> {
  const ending = `process.stdin.resume().on("end", () => (console.log(JSON.stringify(result)), process.exit()))`;
  const [file = "", ...rest] = world.under;
  const child = spawn(file, [...rest, process.execPath, "-e", `${script};${ending}`], { stdio: "pipe" });
  await once(child.stdout, "data");
  return async () => {
    const output = text(child.stdout);
    child.stdin.end();
    return JSON.parse(await output);
  };
}

/** Tries both ports twenty times a second. A refusal by the guest is an answer, too, so it needs no server. */
const knocking = (address: string): string => `const result = { 80: 0, 81: 0 };
  setInterval(() => [80, 81].forEach((port) => {
    const socket = net.connect(port, "${address}", () => (result[port]++, socket.destroy()));
    socket.on("error", ({ code }) => code === "ECONNREFUSED" && result[port]++).setTimeout(900, () => socket.destroy());
  }), 50); console.log()`;

async function expectNeverReached(address: string, work: () => Promise<unknown>): Promise<void> {
  const end = await startOnClient(knocking(address));
  await work();
  // The guest has a new MAC address after a restore.
  world.do("ip neighbour flush all");
  await eventually(
    () => world.do(`busybox nc -w 2 ${address} 80 </dev/null 2>&1 && echo refused || true`).includes("refused"),
    waitMs,
    "the guest answers",
  );
  await delay(1_000);
  const answers = await end();
  expect(answers[81]).toBe(0);
  expect(answers[80]).toBeGreaterThan(0);
}

const inForce = async (vm: string): Promise<Json> => (await n2.json("vm", "status", vm, "--consistent")).firewall;
const webInForce = (allow: readonly string[]) => [
  { network: "bridge br0", allow },
  { network: "network lan", allow },
];
const isHealthy = async (vm: string): Promise<boolean> => (await n2.json("vm", "status", vm)).health === "healthy";
const greetingOf = async (vm: string): Promise<string> => succeeded(await n2.cli("vm", "ssh", vm, "--stdio")).stdout;
const awaitReplica = (): Promise<unknown> =>
  eventually(
    async () => (await n2.json("vm", "status", "web")).secondCopy?.state === "in-sync",
    waitMs,
    "the replica is in sync",
  );

describe.skipIf(reason !== null)("firewall rules", () => {
  beforeAll(async () => {
    const all = [...nodes, world];
    removeNetwork = makeNetwork(Object.fromEntries(all.map(({ name, host }) => [`${prefix}-${name}`, host])));
    await Promise.all(all.map((one) => one.switchOn()));
    for (const node of nodes)
      node.do(`mount -t sysfs sysfs /sys; ip link add br0 type bridge; ip address flush dev eth0
        ip link set eth0 master br0; ip address add ${node.host}/24 dev br0; ip link set br0 up
        nft 'table inet own { chain in { type filter hook input priority 0; tcp dport 9 drop; }; }'`);
    rulesOfHost = n2.do("nft list ruleset");
    n3.do("mount --bind /bin/false $(PATH=$PATH:/usr/sbin command -v tc)");
    await Promise.all(nodes.map((node) => node.startDaemon(flags)));
    await n2.json("cluster", "init");
    for (const node of [n1, n3]) {
      const { token } = await n2.json("cluster", "token", node.name);
      await node.json("cluster", "join", n2.address, "--token", token);
    }
    await n2.json("cluster", "wait", "--formed", "3", "--leader");
    await Promise.all(nodes.map((node) => node.json("worker", "register")));
    await n2.json("network", "create", "lan");
    await n2.json("project", "create", "shop");
  });

  afterAll(async () => {
    await Promise.all([...nodes, world].map((one) => one.switchOff()));
    removeNetwork?.();
  });

  const step = story("follow a VM, and fail closed", { stepMs: 3 * waitMs });
  const small = ["--memory", "96"];

  step("a new guest has them from its first packet on, and the command names its closed port", async () => {
    const networks = (address: string) => ["--network", `bridge=br0,address=${address}/24`, "--network", "lan"];
    await n2.json("vm", "create", "peer", ...small, "--node", "n1", ...networks("192.0.2.51"), "--allow", "none");
    await expectNeverReached(webAddress, async () => {
      const others = `--publish 0.0.0.0:8080:80 --publish 0.0.0.0:8081:81 --project shop --disk 4 --replicas 2
        --health http:81/ --health-interval 2s --health-timeout 30s --node n1`.split(/\s+/);
      const settings = [...small, ...networks(webAddress), ...allowing(rules), ...others];
      const created = await n2.cli("vm", "create", "web", ...settings, ...patience);
      const { stdout, stderr } = succeeded(created);
      expect(stdout + stderr).toContain("the published port 8081 is closed, because no firewall rule allows tcp:81");
    });
    await n2.json("vm", "wait", "peer", "--timeout", `${waitMs}ms`);
    await Promise.all(["web", "peer"].map((vm) => inGuest(vm, services)));
    expect(await inForce("web")).toEqual(webInForce(rules));
    const { stdout } = await n2.cli("vm", "status", "web");
    expect(stdout).toMatch(/^in force +bridge br0: ping tcp:7 tcp:80 tcp:82,from=192.0.2.9$/m);
    expect(stdout).toContain("0.0.0.0:8081:81 (closed by its firewall rules)");
  });

  step("they hold for other machines, for root on its worker, and for a guest beside it", async () => {
    await expectPorts(world, webAddress, [80, 82], [81, 22]);
    await expectPorts(n1, webAddress, [80], [81, 82]);
    await expectPorts("peer", webAddress, [80], [81, 82]);
    await expectPorts("peer", "web", [80], [81, 82]);
    for (const node of [n1, n3]) await expectPorts(world, node.host, [8080], [8081]);
    const ping = (host: string, seconds: number) =>
      `busybox ping -c 1 -W ${seconds} ${host} >/dev/null && echo ${host};`;
    expect(world.do(`${ping("192.0.2.51", 2)} ${ping(webAddress, 30)} true`)).toBe(webAddress);
  });

  step("DHCP, DNS, the health check and `vm ssh` work with closed ports", async () => {
    const dhcp = `printf '#!/bin/sh\\necho $ip' >/tmp/lease; busybox chmod +x /tmp/lease
      busybox udhcpc -i eth1 -n -q -t 20 -s /tmp/lease 2>/dev/null | tail -n 1`;
    expect(await inGuest("peer", `${dhcp}; busybox wget -q -O - http://web.lan.internal/`)).toBe("10.100.0.2\nweb");
    await eventually(() => isHealthy("web"), waitMs, "the check reaches the closed port");
    expect(await greetingOf("web")).toBe("SSH-2.0-guest\n");
  });

  step("`vm set` returns when a change is in force, and each change is an event", async () => {
    await n2.json("vm", "set", "web", "--allow", "tcp:81");
    await expectPorts(world, webAddress, [81], [80]);
    expect(await inForce("web")).toEqual(webInForce(["tcp:81"]));
    await eventually(() => expectPorts(world, n3.host, [8081], [8080]).then(() => true), waitMs, "the ports follow");
    expect(succeeded(await n2.cli("vm", "set", "web", "--unset", "allow")).stdout).toMatch(/allow\W+all/);
    await expectPorts("peer", webAddress, [80, 81, 82, 22]);
    await expectPorts("peer", "web", [80, 81, 82, 22]);
    expect(await inForce("web")).toBeUndefined();
    const { notes } = await n2.json("vm", "set", "web", ...allowing(rules));
    expect(notes).toEqual(["the published port 8081 is closed, because no firewall rule allows tcp:81"]);
    const limited = await n2.cli("vm", "set", "web", "--allow", "tcp:80,from=192.0.2.9");
    expectRefusal(limited, 2, "INVALID_ARGUMENT", /proxy of a published port hides the client/);
    const events = (await n2.cli("events", "--kind", "vm")).stdout.match(/\bweb\b.*\ballow\b/g)!;
    expect(events.map((line) => line.includes("has confirmed")).sort()).toEqual([
      false,
      false,
      false,
      true,
      true,
      true,
    ]);
  });

  step("after a flush of all rules, a port stays closed, and a daemon restores the rules", async () => {
    await expectNeverReached(webAddress, async () => {
      n1.do("nft flush ruleset");
      await eventually(async () => (await inForce("web"))[0].problem === undefined, waitMs, "the rules are back");
      n1.killDaemon();
      n1.do("nft flush ruleset");
      await expectPorts(world, webAddress, [], [80, 81]);
      await n1.startDaemon(flags);
    });
    await eventually(
      async () => expect(await inForce("web")).toEqual(webInForce(rules)) ?? true,
      waitMs,
      "all is back",
    );
  });

  step("rules that return with a saved ruleset are deleted", async () => {
    const saved = join(run.directory, "nftables.conf");
    n1.do(`(echo flush ruleset; nft list ruleset) >${saved}`);
    await n2.json("vm", "set", "web", "--unset", "allow");
    await expectPorts(world, webAddress, [80, 81]);
    expect(n1.do(`nft -f ${saved}; cat ${saved}`)).toContain("blixard_firewall");
    await eventually(() => expectPorts(world, webAddress, [81]).then(() => true), waitMs, "the port is open again");
    await n2.json("vm", "set", "web", ...allowing(rules));
  });

  step("a worker that fails to change the rules says so, in `vm set` and in `cluster health`", async () => {
    n1.do("mount --bind /bin/false $(PATH=$PATH:/usr/sbin command -v nft)");
    expectRefusal(await n2.cli("vm", "set", "peer", "--allow", "ping"), 5, "NOT_IN_FORCE", /may go on: allow/);
    const complains = async () => /peer.* former access/.test((await n2.cli("cluster", "health")).stderr);
    await eventually(complains, waitMs, "the failure is a trouble");
    n1.do("umount $(PATH=$PATH:/usr/sbin command -v nft)");
    await eventually(async () => !(await complains()), waitMs, "the trouble has ended");
    await eventually(
      async () => expect(await inForce("peer")).toEqual(webInForce(["ping"])) ?? true,
      waitMs,
      "it has them",
    );
    await n2.json("vm", "delete", "peer", "--yes", ...patience);
  });

  step("a worker that cannot filter gets no such VM, but one on the user network", async () => {
    const lack = /cannot enforce firewall rules: tc cannot/;
    const bridged = ["--network", "bridge=br0", "--node", "n3", "--no-start"];
    expectRefusal(await n2.cli("vm", "create", "other", ...bridged, "--allow", "ping"), 6, "NO_CAPACITY", lack);
    await n2.json("vm", "create", "other", ...bridged);
    expectRefusal(await n2.cli("vm", "set", "other", "--allow", "ping"), 6, "NO_CAPACITY", lack);
    expect((await n2.cli("worker", "status", "n3")).stdout).toMatch(/^firewall .*tc cannot/m);

    const ports = ["--publish", "0.0.0.0:9080:80", "--publish", "0.0.0.0:981:81"];
    const health = ["--health", "tcp:81", "--health-interval", "2s", "--health-timeout", "30s"];
    await n2.json(
      "vm",
      "create",
      "user",
      ...small,
      "--node",
      "n3",
      ...ports,
      ...health,
      "--allow",
      "tcp:80",
      ...patience,
    );
    await inGuest("user", services);
    await expectPorts(world, n3.host, [9080], [981]);
    await eventually(() => isHealthy("user"), waitMs, "the check reaches the closed port");
    expect(await greetingOf("user")).toBe("SSH-2.0-guest\n");
    expect(await inForce("user")).toEqual([{ network: "user network", allow: ["tcp:80"] }]);
    await n2.json("vm", "set", "user", "--allow", "all");
    await expectPorts(world, n3.host, [9080, 981]);
    await n2.json("vm", "set", "user", "--allow", "tcp:81");
    await expectPorts(world, n3.host, [981], [9080]);
    await n2.json("vm", "delete", "user", "--yes", ...patience);
  });

  step("an open connection survives two live migrations, during which the port stays closed", async () => {
    const end = await startOnClient(`const result = { sent: 0, echoed: 0, isClosed: false };
      const socket = net.connect(7, "${webAddress}", () => console.log());
      socket.on("data", ({ length }) => (result.echoed += length)).on("error", () => 0);
      socket.on("close", () => (result.isClosed = true));
      const timer = setInterval(() => (result.sent++, socket.write("x")), 100);
      net.createServer((asking) => (clearInterval(timer), asking.end(String(result.sent - result.echoed)))).listen(7777)`);
    await expectNeverReached(webAddress, async () => {
      for (const target of ["n2", "n1"]) {
        await awaitReplica();
        await n2.json("vm", "migrate", "web", "--live", "--to", target, ...patience);
        expect(await inForce("web")).toEqual(webInForce(rules));
      }
    });
    await eventually(() => world.do("busybox nc 127.0.0.1 7777 </dev/null") === "0", waitMs, "all bytes are echoed");
    expect(await end()).toMatchObject({ isClosed: false });
    const isClean = () => expect(n2.do("nft list ruleset")).not.toContain("blixard_firewall") ?? true;
    await eventually(isClean, waitMs, "the former worker has no rules");
  });

  step("after a failover, a restore and a clone, the guest has them from its first packet on", async () => {
    await n2.json("vm", "backup", "web", "web.backup");
    await awaitReplica();
    await expectNeverReached(webAddress, async () => {
      await n1.switchOff();
      const drain = ["worker", "drain", "n1", "--dead", "--assert", "the test has switched it off", "--yes"];
      await eventually(() => delay(4_000).then(() => n2.json(...drain)), waitMs, "the machine counts as off");
      await eventually(async () => (await n2.json("vm", "status", "web")).ownerName === "n2", waitMs, "it has moved");
      await n2.json("vm", "wait", "web", "--timeout", `${waitMs}ms`);
    });
    expect(await inForce("web")).toEqual(webInForce(rules));
    // n3 is left, and cannot filter.
    expect((await n2.json("vm", "status", "web")).secondCopy.worker).not.toBe("n3");

    await n2.json("vm", "clone", "web", "twin", "--start", ...patience);
    expect(await inForce("twin")).toEqual(webInForce(rules));
    await inGuest("twin", services);
    await expectPorts("web", "twin", [80], [81]);
    for (const vm of ["twin", "web"]) await n2.json("vm", "delete", vm, "--yes", ...patience);
    await expectNeverReached(webAddress, () => n2.json("vm", "restore", "web.backup", "--start", ...patience));
    expect(await inForce("web")).toEqual(webInForce(rules));
  });

  step("`vm ssh` reaches a closed port on a bridge", async () => {
    await n2.json("vm", "delete", "web", "--yes", ...patience);
    const network = ["--network", "bridge=br0,address=192.0.2.52/24"];
    await n2.json(
      "vm",
      "create",
      "plain",
      ...small,
      ...network,
      "--failover",
      "never",
      "--allow",
      "tcp:80",
      ...patience,
    );
    await inGuest("plain", services);
    expect(await greetingOf("plain")).toBe("SSH-2.0-guest\n");
    await expectPorts(n2, "192.0.2.52", [80], [22]);
  });

  step("a daemon without a quorum restores the last rules of a pinned VM", async () => {
    await n2.json("vm", "set", "plain", "--allow", "tcp:81");
    for (const node of [n2, n3]) node.killDaemon();
    n2.do("nft delete table bridge blixard_firewall");
    await expectPorts(world, "192.0.2.52", [], [80, 81]);
    await n2.startDaemon(flags);
    await expectPorts(world, "192.0.2.52", [81], [80]);
    await n3.startDaemon(flags);
  });

  step("nothing stays on the worker", async () => {
    await n2.json("vm", "delete", "plain", "--yes", ...patience);
    // The rules that shield its tunnels last as long as a private network.
    await n2.json("network", "delete", "lan");
    const isClean = () => expect(n2.do("nft list ruleset")).toBe(rulesOfHost) ?? true;
    await eventually(isClean, waitMs, "only the rules of the host are left");
  });
});
