/** A second network for data (row B10): two machines on two bridges, with the bytes counted on each. */

import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect } from "vitest";
import { missingProgram } from "../../optional-programs.ts";
import { bootDisk } from "../support/boot-disk.ts";
import { steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { addSecondBridge, makeNetwork } from "../support/machine-network.ts";
import { expectRefusal, type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { missingForSmallMachines, SmallMachine } from "../support/small-machine.ts";
import { story } from "../support/story.ts";

const reason = missingForQemu() ?? missingProgram("ip", "nft") ?? missingForSmallMachines() ?? null;
if (reason !== null) process.stdout.write(`no data network is tried: ${reason}\n`);

const run = useRun();
const prefix = `blixard-data-${process.pid}`;
const [n1, n2] = [1, 2].map(
  (at) => new SmallMachine(`n${at}`, `192.0.2.${at}`, `${prefix}-n${at}`, run.directory, "192.0.2.9"),
) as [SmallMachine, SmallMachine];
const dataOf = ({ host }: SmallMachine): string => host.replace("192.0.2", "198.51.100");
const flags = [...(steadyLeader.flags ?? []), "--worker-lease", "200s", "--failover-after", "4m"];
const waitMs = 180_000;
const patience = ["--wait", "--timeout", `${waitMs}ms`];
const readdress = ["cluster", "readdress", "--data-network"];
let removeNetwork: (() => void) | undefined;
let turnSecond: (state: "up" | "down") => void;
let pid = 0;

async function inGuest(script: string): Promise<string> {
  const outcome = await n1.cli("vm", "exec", "db", "--timeout", `${waitMs}ms`, "--", "sh", "-c", script);
  return succeeded(outcome).stdout.trim();
}

/** Returns the network that has carried at least `mib` during the work, while the other has carried under half. */
async function carrierOf(mib: number, work: () => Promise<unknown>): Promise<string> {
  const read = (device: string): number => {
    const { rx, tx } = JSON.parse(n1.do(`ip -json -statistics link show ${device}`))[0].stats64;
    return (rx.bytes + tx.bytes) / 2 ** 20;
  };
  const before = ["eth0", "eth1"].map(read);
  await work();
  const [first = 0, data = 0] = ["eth0", "eth1"].map((device, at) => read(device) - before[at]!);
  if (Math.max(first, data) < mib || Math.min(first, data) > mib / 2) return `${first} and ${data} MiB`;
  return first > data ? "first" : "data";
}

const write = () => inGuest("dd if=/dev/urandom of=/dev/vda bs=1M count=4 conv=fsync");
const writesGo = (network: string) =>
  eventually(async () => (await carrierOf(4, write)) === network, waitMs, `writes take the ${network} network`);
const inSync = () => n1.json("cluster", "wait", "--caught-up", "--timeout", `${waitMs}ms`);
const exclusions = async (): Promise<number> =>
  (await n1.cli("events", "--json")).stdout.match(/"what": ?"[\w-]*excluded"/g)?.length ?? 0;
const troubles = async (): Promise<string> =>
  (await n1.json("worker", "list")).workers
    .flatMap(({ name, troubles: all = [] }: Json) => all.map((one: Json) => `${name} ${one.kind}: ${one.reason}`))
    .join("\n");
const troubleIs = (text: RegExp) => eventually(async () => text.test(await troubles()), waitMs, `the trouble ${text}`);

/** The guest keeps its process, and its replica stays in sync. */
async function withoutExclusion(work: () => Promise<unknown>): Promise<void> {
  const before = await exclusions();
  await work();
  expect([await exclusions(), (await n1.json("vm", "status", "db")).pid]).toEqual([before, pid]);
}

describe.skipIf(reason !== null)("a second network", () => {
  beforeAll(async () => {
    const by = (hostOf: typeof dataOf) => ({ [`${prefix}-n1`]: hostOf(n1), [`${prefix}-n2`]: hostOf(n2) });
    removeNetwork = makeNetwork(by(({ host }) => host));
    turnSecond = addSecondBridge(by(dataOf));
    await Promise.all([n1, n2].map((node) => node.switchOn().then(() => node.startDaemon(flags))));
    await n1.json("cluster", "init");
    const { token } = await n1.json("cluster", "token", "n2");
    await n2.json("cluster", "join", n1.address, "--token", token, "--data-address", dataOf(n2));
    await Promise.all([n1, n2].map((node) => node.json("worker", "register")));
    await n1.json("vm", "create", "db", "--node", "n1", "--disk", "16", "--replicas", "2", ...patience);
    await inSync();
    ({ pid } = await n1.json("vm", "status", "db"));
  }, 2 * waitMs);

  afterAll(async () => {
    await Promise.all([n1, n2].map((one) => one.switchOff()));
    removeNetwork?.();
  });

  const step = story("carries the data, and its failure costs no VM", { stepMs: 2 * waitMs });

  step("what is no data address is refused, and one that the machine lacks is a trouble", async () => {
    for (const wrong of ["nas.example", "0.0.0.0", "127.0.0.1", n2.host, `${dataOf(n1)}:0`])
      expectRefusal(await n1.cli(...readdress, `n1=${wrong}`), 2, "INVALID_ARGUMENT", /address/);
    expectRefusal(await n1.cli(...readdress, `n1=${dataOf(n2)}`), 6, "CONFLICT", /two nodes/);
    await withoutExclusion(async () => {
      await n1.json(...readdress, "n1=203.0.113.1");
      await troubleIs(/^n1 data-network: it cannot listen at 203.0.113.1:7100[^\n]*$/);
    });
  });

  step("a replica changes to it when both nodes have an address", async () => {
    await n1.json(...readdress, "n1=none");
    await writesGo("first");
    await withoutExclusion(async () => {
      await n2.json(...readdress, `n1=${dataOf(n1)}`);
      await writesGo("data");
    });
    expect((await n1.cli("cluster", "members")).stdout).toMatch(/192.0.2.2:7100 +198.51.100.2:7100/);
    await troubleIs(/^$/);
  });

  step("no exception opens it to a guest", async () => {
    for (const { under, name } of [n1, n2]) {
      const program = `http.createServer((_, answer) => answer.end("${name}")).listen(9100, () => console.log())`;
      await once(spawn(under[0]!, [...under.slice(1), process.execPath, "-e", program]).stdout, "data");
    }
    await n1.json("cluster", "guest-access", "--allow", "9100");
    const hosts = [n1.host, n2.host, dataOf(n1), dataOf(n2)].join(" ");
    const script = `echo $(for at in ${hosts}; do timeout 6 wget -q -O - http://$at:9100/ || echo -; echo; done)`;
    await eventually(async () => (await inGuest(script)) === "n1 n2 - -", waitMs, "only the first addresses answer");
  });

  step("images and migrations take it", async () => {
    const file = join(run.directory, "random.raw");
    writeFileSync(file, Buffer.concat([bootDisk("\r\nlogin: "), randomBytes(8 * 2 ** 20)]));
    await n1.json("image", "import", file, "--name", "random", "--memory", "32");
    const creation = ["vm", "create", "cold", "--image", "random", "--node", "n2", ...patience];
    expect(await carrierOf(8, () => n1.json(...creation))).toBe("data");
    await n1.json("vm", "stop", "cold", "--force", ...patience);
    expect(await carrierOf(8, () => n1.json("vm", "migrate", "cold", "--to", "n1", ...patience))).toBe("data");
    await n1.json("vm", "delete", "cold", ...patience);
    expect(await carrierOf(16, () => n1.json("vm", "migrate", "db", "--to", "n2", "--live", ...patience))).toBe("data");
    await inSync();
    expect(await carrierOf(4, write)).toBe("data");
    ({ pid } = await n1.json("vm", "status", "db"));
  });

  step("a link that is full for longer than a lease costs no lease, and no leader", async () => {
    const lines = (event: string) => Number(n1.do(`cat n?/traces/*.jsonl | grep -c '"event":"${event}"' || true`));
    const standing = () => ["HoldLease", "LoseLease", "ExpireLease", "FreezeVm", "BecomeLeader"].map(lines);
    await n1.json("vm", "create", "leased", "--image", "random", "--node", "n2", "--failover", "lease", ...patience);
    const { pid: leasedPid } = await n1.json("vm", "status", "leased");
    await n1.json("cluster", "failover", "--after", "30s", ...patience);
    const before = standing();
    expect(before[0]).toBeGreaterThan(1);
    // Both queues hold a minute of traffic, and a flood keeps them full.
    const floods = [n1, n2].map((from) => {
      from.do("tc qdisc add dev eth1 root tbf rate 64kbit burst 4kb latency 60s");
      const program = `const socket = dgram.createSocket("udp4");
        socket.bind(() => socket.setSendBufferSize(2 ** 21));
        setInterval(() => socket.send(Buffer.alloc(1400), 9, "${dataOf(from === n1 ? n2 : n1)}"), 5);
        setTimeout(process.exit, 25_000)`;
      return once(spawn(from.under[0]!, [...from.under.slice(1), process.execPath, "-e", program]), "exit");
    });
    await Promise.all(floods);
    for (const one of [n1, n2]) {
      expect(JSON.parse(one.do("tc -json -statistics qdisc show dev eth1"))[0].backlog).toBeGreaterThan(64_000);
      one.do("tc qdisc del dev eth1 root");
    }
    expect([standing(), (await n1.json("vm", "status", "leased")).pid]).toEqual([before, leasedPid]);
    await n1.json("cluster", "failover", "--default", ...patience);
    await n1.json("vm", "delete", "leased", ...patience);
    await inSync();
    await troubleIs(/^$/);
  });

  step("after its failure, the replica goes on over the first network, and returns in sync", async () => {
    expect(pid).toBeGreaterThan(0);
    const before = await exclusions();
    turnSecond("down");
    await write();
    expect(await exclusions()).toBe(before + 1);
    await inSync();
    await withoutExclusion(async () => {
      await writesGo("first");
      await troubleIs(/n2 data-network: data for n1 takes the first network/);
      turnSecond("up");
      await troubleIs(/^$/);
      expect(await carrierOf(4, write)).toBe("data");
    });
  });

  step("if only the ports of replicas are closed on it, the replica stays where it is", async () => {
    await withoutExclusion(async () => {
      await n1.json(...readdress, "n1=none");
      await writesGo("first");
      n1.do(`nft 'add table inet own; add chain inet own in { type filter hook input priority 0; }
        add rule inet own in iifname eth1 tcp flags syn tcp dport != 7100 reject with tcp reset'`);
      await n1.json(...readdress, `n1=${dataOf(n1)}`);
      await troubleIs(/n2 data-network: data for n1 takes the first network/);
      await writesGo("first");
    });
  });

  step("both copies are equal, and the traces are accepted", async () => {
    await n1.json("vm", "stop", "db", ...patience);
    const sums = n1.do("sha256sum $(find n1 n2 -name disk.raw)").split("\n");
    expect([sums.length, new Set(sums.map((line) => line.slice(0, 64))).size]).toEqual([2, 1]);
    for (const node of [n2, n1]) await node.json("node", "stop");
    succeeded(await run.cli(["verify", ...[n1, n2].map(({ name }) => join(run.directory, name, "traces"))]));
  });
});
