/**
 * What 64 firewall rules cost TCP: `npm run bench -- firewall --rounds 9`. It needs root, and stays in namespaces.
 *
 * A real guest on a bridge receives and sends, in turns with and without rules. An emulated guest is so slow that it
 * hides the cost in the kernel. So the same rules are also set on a veth without offloads, where each frame of 1,500
 * bytes passes them and nothing else takes time.
 */

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";

import { ruleLimit } from "../src/core/state-machine/model/networks/firewall.ts";
import { TapFirewall } from "../src/drivers/network/tap-firewall.ts";
import { runTool } from "../src/drivers/network/tools.ts";
import { makeNetwork } from "../test/system/support/machine-network.ts";
import { succeeded } from "../test/system/support/program.ts";
import { SmallMachine } from "../test/system/support/small-machine.ts";
import { median } from "./medians.ts";

const { values } = parseArgs({ options: { rounds: { type: "string", default: "9" } } });
const directory = mkdtempSync(join(tmpdir(), "blixard-bench-firewall-"));
const prefix = `blixard-bench-${process.pid}`;
const worker = new SmallMachine("n1", "192.0.2.1", `${prefix}-n1`, directory, "192.0.2.9");
const client = new SmallMachine("client", "192.0.2.9", `${prefix}-client`, directory, "192.0.2.9");
const guestAddress = "192.0.2.50";
const seconds = 2;

/** The rule of the two ports of the benchmark is the last one. */
const rules = [
  ...Array.from({ length: ruleLimit - 1 }, (_, index) => `tcp:${1_000 + index},from=10.${index}.0.0/16`),
  "tcp:9000-9001",
];
const servers = `setsid busybox nc -ll -p 9000 -e sh -c 'exec cat >/dev/null' </dev/null >/dev/null 2>&1 &
  setsid busybox nc -ll -p 9001 -e busybox dd if=/dev/zero bs=64k </dev/null >/dev/null 2>&1 &`;

type Way = "receives" | "sends";

/** Returns Mbit/s. The first half second fills the buffers, and does not count. */
function rateOf(address: string, way: Way): number {
  const program = `const socket = net.connect(${way === "receives" ? 9000 : 9001}, "${address}"), block = Buffer.alloc(65536);
    let bytes = 0;
    const send = () => socket.write(block, () => ((bytes += block.length), setImmediate(send)));
    ${way === "receives" ? "send()" : 'socket.on("data", ({ length }) => (bytes += length))'};
    setTimeout(() => {
      const before = bytes, start = performance.now();
      setTimeout(() => (console.log((bytes - before) / 125 / (performance.now() - start)), process.exit()), ${seconds * 1_000});
    }, 500)`;
  const [file = "", ...rest] = client.under;
  return Number(execFileSync(file, [...rest, process.execPath, "-e", program], { encoding: "utf8" }));
}

async function compare(title: string, address: string, set: (hasRules: boolean) => Promise<unknown>): Promise<void> {
  for (const way of ["receives", "sends"] as const) {
    const pairs: { open: number; filtered: number }[] = [];
    for (let round = 0; round < Number(values.rounds); round++) {
      const pair = { open: 0, filtered: 0 };
      for (const hasRules of round % 2 === 0 ? [false, true] : [true, false]) {
        await set(hasRules);
        pair[hasRules ? "filtered" : "open"] = rateOf(address, way);
      }
      pairs.push(pair);
    }
    const rate = (name: "open" | "filtered"): string => `${Math.round(median(pairs.map((pair) => pair[name])))} Mbit/s`;
    const ratio = median(pairs.map(({ open, filtered }) => filtered / open)).toFixed(2);
    console.log(`| ${title} ${way} | ${rate("open")} | ${rate("filtered")} | × ${ratio} |`);
  }
}

async function measureGuest(): Promise<void> {
  await worker.startDaemon([]);
  await worker.json("cluster", "init");
  await worker.json("worker", "register");
  await worker.json("vm", "create", "web", "--network", `bridge=br0,address=${guestAddress}/24`, "--wait");
  succeeded(await worker.cli("vm", "exec", "web", "--", "sh", "-c", servers));
  await compare("a guest", guestAddress, (hasRules) =>
    worker.json("vm", "set", "web", ...(hasRules ? rules : ["all"]).flatMap((rule) => ["--allow", rule])),
  );
  await worker.json("vm", "delete", "web", "--yes", "--wait");
}

/** The worker stands for the guest, and its port of the switch for the tap. */
async function measureVeth(): Promise<void> {
  const firewall = new TapFirewall((command, input) =>
    runTool(["ip", "netns", "exec", `${prefix}-n1-bridge`, ...command], input),
  );
  worker.do(servers);
  for (const machine of [worker, client]) machine.do("ethtool -K eth0 tso off gso off >/dev/null");
  await compare("a veth", worker.host, (hasRules) =>
    firewall.keep(() => new Map([["port0", hasRules ? { allow: rules } : null]])),
  );
}

const removeNetwork = makeNetwork({ [`${prefix}-n1`]: worker.host, [`${prefix}-client`]: client.host });
try {
  await Promise.all([worker.switchOn(), client.switchOn()]);
  worker.do(`mount -t sysfs sysfs /sys; ip link add br0 type bridge; ip address flush dev eth0
    ip link set eth0 master br0; ip address add ${worker.host}/24 dev br0; ip link set br0 up`);
  console.log(`| TCP | without rules | with ${rules.length} rules | ratio |`);
  await measureGuest();
  await measureVeth();
} finally {
  await Promise.all([worker.switchOff(), client.switchOff()]);
  removeNetwork();
  rmSync(directory, { recursive: true, force: true });
}
