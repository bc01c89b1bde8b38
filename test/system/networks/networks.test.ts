/**
 * Private networks on three machines with real guests (row W11). All is in namespaces of the test: the machines, the
 * switch between them, and a fourth machine with a client, a server and the name server.
 */

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, inject } from "vitest";
import { missingProgram } from "../../optional-programs.ts";
import { steadyLeader } from "../support/cluster.ts";
import { dropCutLine } from "../support/cut-line.ts";
import { always, eventually } from "../support/eventually.ts";
import { expectSentInGraph } from "../support/guest-traffic.ts";
import { makeNetwork } from "../support/machine-network.ts";
import { type Json, expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { missingForSmallMachines, SmallMachine } from "../support/small-machine.ts";
import { story } from "../support/story.ts";

const reason = missingForQemu() ?? missingProgram("ip", "nft", "ethtool", "busybox") ?? missingForSmallMachines();
if (reason !== null) process.stdout.write(`no private network is tested: ${reason}\n`);

const run = useRun();
const prefix = `blixard-lan-${process.pid}`;
const worldHost = "192.0.2.9";
const machine = (name: string, host: string): SmallMachine =>
  new SmallMachine(name, host, `${prefix}-${name}`, run.directory, worldHost);
const n1 = machine("n1", "192.0.2.1");
const n2 = machine("n2", "192.0.2.2");
const n3 = machine("n3", "192.0.2.3");
const world = machine("world", worldHost);
const nodes = [n1, n2, n3];
/** The guests must outlive the restart of all daemons on a slow machine. */
const flags = [...(steadyLeader.flags ?? []), "--worker-lease", "100s", "--failover-after", "2m"];
const waitMs = 180_000;
const patience = ["--wait", "--timeout", `${waitMs}ms`];
const dbAddress = "10.100.0.2";
const webAddress = "10.100.0.3";
let removeNetwork: (() => void) | undefined;
let settingsBefore: readonly string[] = [];

/** Starts a program that ends with its machine, or with its stdin. */
function start({ under: [file = "", ...rest] }: SmallMachine, ...command: readonly string[]): ChildProcess {
  return spawn(file, [...rest, ...command], { stdio: ["pipe", "pipe", "inherit"] });
}

/** Starts a server that answers each connection with `text`. `more` is further code. */
async function serve(on: SmallMachine, port: number, text: string, more = ""): Promise<ChildProcess> {
  const program = `${more}; process.stdin.on("end", process.exit).resume();
    net.createServer((socket) => socket.on("error", () => 0).end("${text}")).listen(${port}, () => console.log())`;
  const server = start(on, process.execPath, "-e", program);
  await once(server.stdout!, "data");
  return server;
}

/** Gives every name the address of the fourth machine. */
const nameServer = `const udp = dgram.createSocket("udp4").bind(53);
  udp.on("message", (query, { port, address }) => {
    const end = query.indexOf(0, 12) + 5, isA = query[end - 3] === 1;
    const record = isA ? [192, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4, 192, 0, 2, 9] : [];
    const head = [query[0], query[1], 129, 128, 0, 1, 0, Number(isA), 0, 0, 0, 0];
    udp.send(Buffer.from([...head, ...query.subarray(12, end), ...record]), port, address);
  })`;

/** Runs a script in a guest, and returns what it has printed. */
async function inGuest(vm: string, script: string, through = n1): Promise<string> {
  return (await through.cli("vm", "exec", vm, "--timeout", `${waitMs}ms`, "--", "sh", "-c", script)).stdout.trim();
}

/** Each guest tells its name and address on port 80, and echoes on port 7. */
const services = `mkdir -p /tmp/www; echo $(hostname) $(ip -o -4 address show eth0 | busybox awk '{print $4}') >/tmp/www/index.html
  httpd -p 80 -h /tmp/www; setsid nc -ll -p 7 -e cat </dev/null >/dev/null 2>&1 &`;
const page = (host: string, port = 80): string => `busybox timeout 60 busybox wget -q -O - http://${host}:${port}/`;
const dbPage = `db ${dbAddress}/16`;
const webPage = `web ${webAddress}/16`;
const onSwitch = (script: string): string =>
  execFileSync("ip", ["netns", "exec", `${prefix}-n1-bridge`, "sh", "-ec", script], { encoding: "utf8" });

/** Returns all that belongs to the operator of a machine. */
function settingsOf(one: SmallMachine): string {
  const all =
    one.do(`nft list ruleset; ip route show table all; ip rule; ip -brief -4 address; ip -brief link | cut -c 1-15
    grep -rs . /proc/sys/net/ipv4 /proc/sys/net/ipv6/conf /proc/sys/net/bridge | grep -v _key: || true`);
  return all
    .replace(/^table inet blixard_(guests|networks|nodes_\w+) \{\n[^]*?^\}\n/gm, "")
    .replace(/^.*fe80::.*\n/gm, "");
}

/** Returns the processes and devices of the networks on a machine. New ones have other numbers. */
function partsOf(one: SmallMachine): string {
  return one.do(`for file in $(grep -ls BLIXARD_NETWORK=[hp] /proc/[0-9]*/environ); do
    grep -qs socket-program \${file%environ}cmdline || { echo $file; nsenter --net=\${file%environ}ns/net ip -o link; }
  done 2>/dev/null | cut -d '<' -f 1`);
}

/** Returns the processes, tables, sockets and directories that networks may leave on the restored node. */
function leftOn(one: SmallMachine): string {
  return partsOf(one) + one.do("nft list tables; ss -Hltn sport = 8080; ss -Hlun; ls r1/networks");
}

/** Waits until `network status` has exactly these findings. A machine under load may miss a probe. */
async function expectFindings(findings: readonly object[], through = n1): Promise<Json> {
  return eventually(
    async () => {
      const { status, json } = await through.cli("network", "status", "lan", "--json");
      expect(json.findings, JSON.stringify(json)).toMatchObject(findings);
      always(() => expect(status).toBe(findings.length === 0 ? 0 : 1));
      return json;
    },
    waitMs / 2,
    "the findings are as expected",
  );
}

async function expectWebAt(node: SmallMachine, through = n1): Promise<void> {
  expect(await through.json("vm", "status", "web", "--consistent")).toMatchObject({
    ownerName: node.name,
    observed: "running",
    addresses: expect.arrayContaining([webAddress]),
  });
}

/** The leases are long, so an operator ends that of a machine that is off. Returns the next worker of `web`. */
async function failOver(from: string, through: SmallMachine): Promise<string> {
  // That is refused for 30 s. Each command takes much processor time, so few are repeated.
  const drain = ["worker", "drain", from, "--dead", "--assert", "the test has switched it off", "--yes"];
  await eventually(() => delay(4_000).then(() => through.json(...drain)), waitMs, "the machine counts as off");
  const newOwner = async (): Promise<string | false> => {
    const { ownerName } = await through.json("vm", "status", "web");
    return ownerName !== from && ownerName;
  };
  const owner = await eventually(newOwner, waitMs, "another machine has the VM");
  await through.json("vm", "wait", "web", "--timeout", `${waitMs}ms`);
  return owner;
}

/** The traces of all tests are verified together. */
function leaveTraces(): void {
  const directory = join(inject("traces"), prefix);
  for (const { name } of nodes) {
    cpSync(join(run.directory, name, "traces"), join(directory, name), { recursive: true });
    dropCutLine(join(directory, name));
  }
  writeFileSync(join(directory, "verdict.json"), '{ "verdict": "accepted", "about": "a run with a network" }\n');
}

describe.skipIf(reason !== null)("a private network", () => {
  beforeAll(async () => {
    const all = [...nodes, world];
    removeNetwork = makeNetwork(Object.fromEntries(all.map(({ name, host }) => [`${prefix}-${name}`, host])));
    await Promise.all(all.map((one) => one.switchOn()));
    // As Docker does. Without segmentation offload, packets have their true size and their checksums.
    const firewall = "table ip filter { chain FORWARD { type filter hook forward priority 0; policy drop; }; }";
    for (const node of nodes) node.do(`nft '${firewall}'; ethtool -K eth0 tx off >/dev/null`);
    settingsBefore = nodes.map(settingsOf);
    await Promise.all([serve(world, 7001, "world", nameServer), ...nodes.map((node) => node.startDaemon(flags))]);
    await n1.json("cluster", "init");
    for (const node of [n2, n3]) {
      const { token } = await n1.json("cluster", "token", node.name);
      await node.json("cluster", "join", n1.address, "--token", token);
    }
    await n1.json("cluster", "wait", "--formed", "3", "--leader");
    await Promise.all(nodes.map((node) => node.json("worker", "register")));
  });

  afterAll(async () => {
    await Promise.all([...nodes, world].map((one) => one.switchOff()));
    removeNetwork?.();
    if (!run.failed) leaveTraces();
  });

  const step = story("connects its guests through moves, failures and a restore", { stepMs: 3 * waitMs });

  step("guests on different machines reach each other by name and address, and the world", async () => {
    expect(await n1.json("network", "create", "lan")).toMatchObject({ absentWorkers: [] });
    const create = (name: string, node: SmallMachine, ...more: readonly string[]): Promise<Json> =>
      n1.json("vm", "create", name, "--node", node.name, "--memory", "96", "--network", "lan", ...more);
    await create("db", n1, "--publish", "0.0.0.0:7008:8");
    await create("web", n3, "--publish", "0.0.0.0:8080:80", "--publish", "8081:80", "--health", "tcp:80");
    for (const vm of ["db", "web"]) await n1.json("vm", "wait", vm, "--timeout", `${waitMs}ms`);
    // The published port accepts connections, but the guest does not listen yet.
    const health = async (): Promise<string> => JSON.stringify((await n1.json("vm", "status", "web")).health);
    expect(await health()).not.toMatch(/"healthy"/);
    await Promise.all(["db", "web"].map((vm) => inGuest(vm, services)));
    await expectFindings([]);

    const pages = ["db", "db.lan.internal", dbAddress].map((host) => page(host));
    expect(await inGuest("web", pages.join(";"))).toBe([dbPage, dbPage, dbPage].join("\n"));
    expect(await inGuest("db", `${page("web")}; cat /sys/class/net/eth0/mtu`)).toBe(`${webPage}\n1380`);
    expect(await inGuest("db", "nc -w 30 example.test 7001 </dev/null")).toBe("world");
    await expectSentInGraph(
      () => n1.json("vm", "top", "web"),
      () =>
        inGuest("web", "dd if=/dev/zero of=/tmp/www/zeros bs=1M count=1").then(() =>
          inGuest("db", `${page("web")}zeros >/dev/null`),
        ),
    );
    const many = "dd if=/dev/zero bs=64k count=8 2>/dev/null | nc db 7 | busybox wc -c";
    expect(await inGuest("web", many)).toBe("524288");
    const dhcp = `printf '#!/bin/sh\\necho $ip/$mask $dns $domain $mtu $hostname $router' >/tmp/lease; busybox chmod +x /tmp/lease
      busybox udhcpc -i eth0 -n -q -t 20 -s /tmp/lease 2>/dev/null | tail -n 1`;
    expect(await inGuest("web", dhcp)).toBe(`${webAddress}/16 10.100.0.1 lan.internal 1380 web`);
    await eventually(async () => /"healthy"/.test(await health()), waitMs, "the guest is healthy");
  });

  step("a published port answers on every node, unless another program has it", async () => {
    for (const node of nodes) {
      expect(world.do(page(node.host, 8080))).toBe(webPage);
      expect(node.do(page("127.0.0.1", 8081))).toBe(webPage);
      expect(world.do(`busybox nc -w 5 ${node.host} 8081 </dev/null 2>&1 || true`)).toMatch(/refused/);
    }

    const other = await serve(n2, 8082, "another program");
    await n1.json(
      "vm",
      "create",
      "late",
      "--network",
      "lan",
      "--publish",
      "0.0.0.0:8082:80",
      "--memory",
      "96",
      "--no-start",
    );
    await expectFindings([{ kind: "port", node: "n2", port: 8082 }]);
    expect((await n3.cli("network", "status", "lan")).stdout).toContain(
      "port 8082 of VM late is not open on n2: another program has it.",
    );
    expect(world.do(`busybox nc ${n2.host} 8082 </dev/null`)).toBe("another program");
    expect(world.do(page(n2.host, 8080))).toBe(webPage);
    other.stdin!.end();
    await expectFindings([]);
    await n1.json("vm", "delete", "late", "--yes", ...patience);
    const isListening = (node: SmallMachine): boolean => node.do("ss -Hltn sport = 8082") !== "";
    await eventually(() => !nodes.some(isListening), waitMs, "the port is closed");
  });

  step("a guest reaches only its networks and the way out, and cannot take the address of another", async () => {
    await n1.json("network", "create", "inner", "--internal");
    await n1.json("vm", "create", "lone", "--node", "n1", "--memory", "96", "--network", "inner", ...patience);
    const secret = await serve(n1, 7002, "secret");
    const reach = (host: string, port: number): string => `nc -w 2 ${host} ${port} </dev/null && echo ${host}:${port}`;
    const worker = (await expectFindings([])).workers[0].address;
    const closed = [reach("10.100.0.1", 7002), reach(worker, 7002), reach(worker, 7100), reach("10.0.2.2", 7002)];
    const routed = `ip route add ${n1.host} via 10.100.0.1; ${reach(n1.host, 7002)}; ip route del ${n1.host}`;
    const ping = "ping -c 1 -W 30 10.100.0.1 >/dev/null && echo ping";
    expect(await inGuest("db", [...closed, reach(n1.host, 7002), routed, ping].join(";"))).toBe("ping");
    const names =
      "for name in lone db db.lan.internal example.test; do ping -c 1 -W 1 $name 2>/dev/null | head -n 1; done";
    const out = `ip route add default via 10.101.0.1; ${reach(dbAddress, 80)}; ${reach(worldHost, 7001)}`;
    expect(await inGuest("lone", `ls /sys/class/net; ${names}; ${out}`)).toBe(
      "eth0\nlo\nPING lone (10.101.0.2): 56 data bytes",
    );
    secret.stdin!.end();

    // db claims the address of web: with its own MAC address, and then with that of web.
    const claim = `busybox arping -U -c 2 -I eth0 ${webAddress}; ping -c 1 -W 1 -I ${webAddress} 10.100.255.253 && echo answered`;
    const ownMac = "52:56:0a:64:00:02";
    const webMac = "52:56:0a:64:00:03";
    const { pid } = (await expectFindings([])).workers[1];
    const view = (): string =>
      n2.do(`nsenter -n -t ${pid} sh -c 'ip neighbour show ${webAddress}; bridge fdb | grep "${webMac}.*dst"'`);
    for (const mac of [ownMac, webMac]) {
      expect(world.do(page(n2.host, 8080))).toBe(webPage);
      const take = `ip link set eth0 address ${mac}; ip address add ${webAddress}/32 dev eth0; ${claim}
        ip address del ${webAddress}/32 dev eth0; ip link set eth0 address ${ownMac}`;
      const said = await inGuest("db", take);
      expect(said).toContain("Sent 2 probe");
      expect(said).not.toContain("answered");
      expect(view()).toMatch(new RegExp(`lladdr ${webMac}[^]*dst ${n3.host}`));
    }
    expect(await inGuest("db", page("web"))).toBe(webPage);

    // The tunnel accepts nothing that a program has sent: neither from a stranger nor from a worker.
    n2.do(
      `nft 'table inet test { chain in { type filter hook input priority 10; udp dport 7100 udp length 12 counter; }; }'`,
    );
    const send = (port: number): string =>
      `${process.execPath} -e 'const udp = dgram.createSocket("udp4").bind(${port}); udp.send("test", 7100, "${n2.host}", process.exit)' || true`;
    const passed = (): string => /packets (\d+)/.exec(n2.do("nft list table inet test"))![1]!;
    world.do(send(900));
    n1.do(send(0));
    n1.do(send(900));
    await eventually(() => passed() !== "0", waitMs, "a packet from a port of root passes");
    expect(passed()).toBe("1");
    n2.do("nft delete table inet test; nft delete table inet blixard_networks");
    await eventually(() => n2.do("nft list tables").includes("blixard_networks"), waitMs, "the table is restored");

    expect(nodes.map(settingsOf)).toEqual(settingsBefore);
    const before = partsOf(n1);
    await n1.json("vm", "delete", "lone", "--yes", ...patience);
    await eventually(() => partsOf(n1).length < before.length * 0.6, waitMs, "the network of the VM is removed");
  });

  step("an open connection survives a live migration and the death of every daemon", async () => {
    // The connection leads from the client through n3 and db to web.
    await inGuest("db", "setsid nc -ll -p 8 -e nc web 7 </dev/null >/dev/null 2>&1 &");
    const client = start(world, "busybox", "nc", n3.host, "7008");
    let sent = "";
    let echoed = "";
    client.stdout!.on("data", (piece: Buffer) => (echoed += piece.toString()));
    const sending = setInterval(() => {
      const line = `${sent.length}\n`;
      sent += line;
      client.stdin!.write(line);
    }, 200);
    const expectEcho = async (): Promise<void> => {
      const { length } = sent;
      await eventually(() => echoed.length > length, waitMs, "the connection works");
      expect(echoed).toBe(sent.slice(0, echoed.length));
    };
    try {
      await expectEcho();
      await n1.json("vm", "migrate", "web", "--to", "n2", "--live", ...patience);
      await expectEcho();
      await expectWebAt(n2);
      expect(await inGuest("web", page("db"))).toBe(dbPage);

      await eventually(() => !partsOf(n3).includes("bln"), waitMs, "the former tap has ended");
      const before = nodes.map(partsOf);
      for (const node of nodes) node.killDaemon();
      await expectEcho();
      expect(world.do(page(n1.host, 8080))).toBe(webPage);
      await Promise.all(nodes.map((node) => node.startDaemon(flags)));
      await expectFindings([]);
      await expectEcho();
      expect(nodes.map(partsOf)).toEqual(before);
    } finally {
      clearInterval(sending);
      client.stdin!.end();
    }

    // Guests keep their network when all its processes on a machine end.
    n2.do("kill -9 $(grep -ls BLIXARD_NETWORK=[hp] /proc/[0-9]*/environ | cut -d / -f 3)");
    await expectFindings([]);
    expect(world.do(page(n2.host, 8080))).toBe(webPage);
  });

  step("network status finds a closed port, a small MTU and wrong checksums", async () => {
    const closing = `ip saddr ${n1.host} udp dport 7100 drop`;
    n3.do(`nft 'table inet test { chain in { type filter hook input priority 0; ${closing}; }; }'`);
    const next = "Open UDP port 7100 between the nodes.";
    await expectFindings([{ kind: "blocked", node: "n1", peer: "n3", text: "n1 → n3: nothing arrives", next }]);
    n3.do("nft delete table inet test");

    // n3 knows its MTU, so its kernel tells the guests. The others do not.
    n3.do("ip link set eth0 mtu 1400");
    const text = expect.stringContaining("1350 bytes");
    const small = (node: string): readonly object[] => [
      { kind: "small-mtu", node, peer: "n3", text },
      { kind: "reduced-mtu", node: "n3", peer: node, text },
    ];
    await expectFindings([...small("n1"), ...small("n2")]);
    n3.do("ip link set eth0 mtu 1500");

    // As a network card that does not know VXLAN: the checksum of the TCP packet inside is wrong.
    const isTcp = "@th,224,16 0x0800 @th,312,8 6";
    const spoil = `ip saddr ${n2.host} ip daddr ${n3.host} udp dport 7100 ${isTcp} @th,528,16 set 0x1234`;
    onSwitch(`nft 'table bridge test { chain on { type filter hook forward priority 0; ${spoil}; }; }'`);
    await expectFindings([{ kind: "checksums", node: "n2", peer: "n3", next: expect.stringContaining("ethtool -K") }]);
    onSwitch("nft delete table bridge test");
    await expectFindings([]);
  });

  step("a VM keeps its address and its ports through a stop, a move and the death of its machine", async () => {
    const expectWeb = async (node: SmallMachine, entries: readonly SmallMachine[]): Promise<void> => {
      await expectWebAt(node);
      // The other machines still know its former place, and the guest has sent nothing yet.
      await inGuest("web", services);
      for (const { host } of entries) expect(world.do(page(host, 8080))).toBe(webPage);
      expect(await inGuest("db", page("web"))).toBe(webPage);
    };
    await n1.json("vm", "stop", "web", ...patience);
    await n1.json("vm", "start", "web", ...patience);
    await expectWeb(n2, [n1]);
    await n1.json("vm", "migrate", "web", "--to", "n3", ...patience);
    await expectWeb(n3, nodes);

    await n3.switchOff();
    await n1.json("cluster", "wait", "--leader");
    const owner = await failOver("n3", n1);
    await expectWeb(owner === "n1" ? n1 : n2, [n1, n2]);
  });

  step("a restored cluster has the same addresses, and leaves nothing behind after its last VM", async () => {
    const backup = join(run.directory, "cluster.backup");
    await n1.json("vm", "delete", "db", "--yes", ...patience);
    const { ownerName } = await n1.json("vm", "status", "web");
    await n1.json("cluster", "backup", backup);
    await Promise.all(nodes.map((node) => node.switchOff()));
    await n3.switchOn();
    await n3.json(
      "cluster",
      "restore",
      backup,
      "--data-dir",
      join(run.directory, "r1"),
      "--id",
      "r1",
      "--address",
      n3.address,
    );
    // Other machines may reach the node only when it has keys again.
    const atHome = ["--addr", "127.0.0.1:7100"];
    await n3.startDaemon([...flags, "--advertise", n3.address], "r1", "127.0.0.1:7100");
    await n3.json("cluster", "wait", "--leader", ...atHome);
    await n3.json("cluster", "secure", ...atHome);
    await n3.json("node", "stop", ...atHome);
    await n3.startDaemon(flags, "r1");
    await n3.json("cluster", "wait", "--leader");
    await n3.json("worker", "register");
    expect(await failOver(ownerName, n3)).toBe("r1");
    await inGuest("web", services, n3);
    expect(world.do(page(n3.host, 8080))).toBe(webPage);

    expectRefusal(await n3.cli("network", "status", "none"), 3, "NOT_FOUND");
    succeeded(await n3.cli("vm", "delete", "web", "--yes", ...patience));
    await eventually(() => leftOn(n3) === "table ip filter", waitMs, "nothing of the network is left");
    expect(settingsOf(n3)).toBe(settingsBefore[2]);
  });

  step("a worker that cannot take part says why, and gets no VM of a network until it can", async () => {
    world.do("mount -t tmpfs tmpfs /dev/net");
    await world.startDaemon(flags);
    const { token } = await n3.json("cluster", "token", "world");
    await world.json("cluster", "join", n3.address, "--token", token);
    await world.json("worker", "register");
    const create = ["vm", "create", "new", "--node", "world", "--network", "lan", "--memory", "96", "--no-start"];
    const why = "cannot take part in networks: it has no /dev/net/tun";
    expectRefusal(await world.cli(...create), 6, "NO_CAPACITY", new RegExp(why));
    expect(await world.cli("network", "status", "lan")).toMatchObject({
      status: 0,
      stderr: expect.stringContaining(`world ${why}`),
    });
    world.do("umount /dev/net");
    await eventually(async () => (await world.cli(...create)).status === 0, waitMs, "the worker takes part");
  });

  step("a program that has the port of the tunnel keeps it, and a stopped node can be cleared", async () => {
    const other = await serve(n3, 7003, "", 'dgram.createSocket("udp4").bind(7100)');
    const create = ["vm", "create", "near", "--node", "r1", "--network", "lan", "--memory", "96", ...patience];
    const why = "another program has UDP port 7100";
    expectRefusal(await n3.cli(...create), 1, "DRIVER_FAILED", new RegExp(`cannot join the network lan: ${why}`));
    await expectFindings([{ kind: "worker", node: "r1", text: expect.stringContaining(why) }], n3);
    other.stdin!.end();
    await expectFindings([], n3);

    n3.killDaemon();
    await n3.json("node", "end-vms", "--data-dir", join(run.directory, "r1"));
    await eventually(() => leftOn(n3) === "table ip filter", waitMs, "nothing of the network is left");
  });
});
