/**
 * Guests on the user network reach no service of a node (row W11). Two machines, a third one outside the cluster, and
 * all listeners are in namespaces of the test. The cluster begins at level 9, with a guest that 0.6.0 has started.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { afterAll, beforeAll, describe, expect } from "vitest";
import { missingProgram } from "../../optional-programs.ts";
import { formerBuild, level9Commit } from "../../upgrade/former-build.ts";
import { steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { missingForFreezer } from "../support/freezer-here.ts";
import { makeNetwork } from "../support/machine-network.ts";
import { expectRefusal, type Json } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { missingForSmallMachines, SmallMachine } from "../support/small-machine.ts";
import { story } from "../support/story.ts";

const { directory: former = "", missing } = await formerBuild(level9Commit);
const reason =
  missingForQemu() ??
  missingProgram("ip", "nft") ??
  missingForSmallMachines() ??
  missingForFreezer() ??
  missing ??
  null;
if (reason !== null) process.stdout.write(`no guest is kept from the nodes: ${reason}\n`);

const run = useRun();
const prefix = `blixard-wall-${process.pid}`;
const machine = (name: string, host: string) =>
  new SmallMachine(name, host, `${prefix}-${name}`, run.directory, "192.0.2.9");
const n1 = machine("n1", "192.0.2.1");
const n2 = machine("n2", "192.0.2.2");
const world = machine("world", "192.0.2.9");
const secondAddress = "192.0.2.102";
const flags = [...(steadyLeader.flags ?? []), "--worker-lease", "200s", "--failover-after", "4m"];
const waitMs = 180_000;
const patience = ["--wait", "--timeout", `${waitMs}ms`];
let removeNetwork: (() => void) | undefined;

/** Starts a web server that answers with the name of its machine. It ends with the machine. */
async function serve({ under: [file = "", ...rest], name }: SmallMachine, port: number): Promise<void> {
  const program = `http.createServer((_, answer) => answer.end("${name}")).listen(${port}, () => console.log())`;
  await once(spawn(file, [...rest, process.execPath, "-e", program], { stdio: "pipe" }).stdout, "data");
}

async function inGuest(vm: string, script: string): Promise<string> {
  return (await n1.cli("vm", "exec", vm, "--timeout", `${waitMs}ms`, "--", "sh", "-c", script)).stdout.trim();
}

/** Returns what the guest gets from each address; `-` for nothing. */
const fetched = (vm: string, ...addresses: readonly string[]): Promise<string> =>
  inGuest(vm, `echo $(for at in ${addresses.join(" ")}; do timeout 6 wget -q -O - http://$at/ || echo -; echo; done)`);

const gets = (vm: string, addresses: readonly string[], wanted: string) =>
  eventually(async () => (expect(await fetched(vm, ...addresses)).toBe(wanted), true), waitMs, `${vm} gets ${wanted}`);

const troubleOf = async (vm: string): Promise<string> =>
  (await n2.json("vm", "status", vm)).troubles?.find(({ kind }: Json) => kind === "reaches-nodes")?.reason ?? "";

const services = [`${n1.host}:9100`, `${n2.host}:9100`, `${secondAddress}:9100`, `${world.host}:9100`];

describe.skipIf(reason !== null)("guests and the services of nodes", () => {
  beforeAll(async () => {
    const all = [n1, n2, world];
    removeNetwork = makeNetwork(Object.fromEntries(all.map(({ name, host }) => [`${prefix}-${name}`, host])));
    await Promise.all(all.map((one) => one.switchOn()));
    n2.do(`ip address add ${secondAddress}/24 dev eth0`);
    await Promise.all([...all.map((one) => serve(one, 9100)), serve(n2, 9200)]);
    for (const node of [n1, n2]) node.program = former;
    await Promise.all([n1, n2].map((node) => node.startDaemon(flags)));
    await n1.json("cluster", "init");
    const { token } = await n1.json("cluster", "token", "n2");
    await n2.json("cluster", "join", n1.address, "--token", token, "--learner");
    await Promise.all([n1, n2].map((node) => node.json("worker", "register")));
    await n1.json("vm", "create", "old", "--node", "n1", "--disk", "8", "--replicas", "2", ...patience);
  }, 2 * waitMs);

  afterAll(async () => {
    await Promise.all([n1, n2, world].map((one) => one.switchOff()));
    removeNetwork?.();
  });

  const step = story("are kept apart, also through a reload of the firewall", { stepMs: 2 * waitMs });
  const inSync = () => n1.json("cluster", "wait", "--caught-up", "--timeout", `${waitMs}ms`);

  step("an upgraded cluster names the connections that it would refuse", async () => {
    for (const node of [n2, n1]) {
      await node.json("node", "stop");
      node.program = undefined;
      await node.startDaemon(flags);
    }
    await eventually(() => n1.json("cluster", "upgrade", "--finish"), waitMs, "the level is raised");
    const { isEnforced, trialUntilMs } = await n1.json("cluster", "guest-access");
    expect([isEnforced, Math.round((trialUntilMs - Date.now()) / 86_400_000)]).toEqual([false, 7]);
    const named = async () => {
      expect(await fetched("old", ...services)).toBe("- n2 n2 world");
      expect(await troubleOf("old")).toContain(`it has reached ${secondAddress}:9100/tcp, ${n2.host}:9100/tcp; allow`);
      return true;
    };
    await eventually(named, waitMs, "the trouble names both addresses of n2, and not the replica");
  });

  step("an exception ends the trouble, and works on the guest's own worker", async () => {
    expectRefusal(await n1.cli("cluster", "guest-access", "--allow", "n7:445"), 3, "NOT_FOUND", /no node n7/);
    expectRefusal(await n1.cli("cluster", "guest-access", "--allow", "n2:smb"), 2, "INVALID_ARGUMENT", /n2:445/);
    expect(await n1.json("cluster", "guest-access", "--allow", "9100")).toMatchObject({ allowed: ["9100/tcp"] });
    await gets("old", services, "n1 n2 n2 world");
    await eventually(async () => (await troubleOf("old")) === "", waitMs, "the trouble is over");
  });

  step("the rule closes every address of a node, except for exceptions and published ports", async () => {
    await n1.json("cluster", "guest-access", "--remove", "9100", "--allow", "n2:9200", "--enforce");
    const pinned = ["--failover", "never", "--publish", "0.0.0.0:8080:80"];
    await n1.json("vm", "create", "new", "--node", "n2", ...pinned, ...patience);
    await inGuest("new", "mkdir /tmp/www; echo guest >/tmp/www/index.html; httpd -p 80 -h /tmp/www");
    const open = [`${n2.host}:9200`, `${n2.host}:8080`];
    for (const vm of ["old", "new"]) await gets(vm, [...services, ...open], "- - - world n2 guest");
    expect(await troubleOf("old")).toBe("");
  });

  step("publishing the port of a node's service in a private network does not open that service", async () => {
    await n1.json("network", "create", "lan");
    const ports = ["--publish", "0.0.0.0:9100:80", "--publish", "0.0.0.0:8081:80"];
    await n1.json("vm", "create", "team", "--node", "n1", "--network", "lan", ...ports, ...patience);
    await inGuest("team", "mkdir /tmp/www; echo team >/tmp/www/index.html; httpd -p 80 -h /tmp/www");
    await gets("old", [`${n2.host}:8081`, ...services], "team - - - world");
    await n1.json("vm", "delete", "team", "--wait");
  });

  step("QEMU opens a new link to its replica, also through a tunnel between the nodes", async () => {
    for (const [node, peer] of [
      [n1, n2],
      [n2, n1],
    ] as const)
      node.do(`ip link add wrap type vxlan id 7 remote ${peer.host} dstport 4789; ip link set wrap up
        echo 0 >/proc/sys/net/ipv4/conf/all/rp_filter; echo 0 >/proc/sys/net/ipv4/conf/wrap/rp_filter
        ip route add default dev wrap table 7
        ip rule add ipproto tcp dport 7200-7299 table 7; ip rule add ipproto tcp sport 7200-7299 table 7`);
    await n1.json("vm", "restart", "old", "--force", ...patience);
    await inSync();
    expect((await n1.json("vm", "status", "old")).troubles ?? []).toEqual([]);
    expect(Number(JSON.parse(n1.do("ip -j -s link show wrap"))[0].stats64.tx.packets)).toBeGreaterThan(20);
  });

  step("without a daemon, a flush closes everything, and a saved ruleset loads", async () => {
    const trying = `setsid sh -c 'while :; do for at in 10.0.2.2:9100 ${n1.host}:9100 ${world.host}:9300; do
      timeout 2 wget -q -O /dev/null http://$at/; done; sleep 0.2; done' >/dev/null 2>&1 </dev/null &`;
    const counter = "chain in { type filter hook input priority 0; tcp dport 9300 counter; }";
    world.do(`nft 'table inet test { ${counter}; }'`);
    const outside = (): number => Number(/packets (\d+)/.exec(world.do("nft list ruleset"))![1]);
    const accepted = (node: SmallMachine): string => node.do("nstat -asz TcpPassiveOpens | grep -o ' [0-9]* '");
    const reachesOutside = (before = outside()) => eventually(() => outside() > before + 1, waitMs, "it gets out");
    await inGuest("new", trying);
    await reachesOutside();
    for (const node of [n2, n1]) node.killDaemon();
    n2.do("(echo flush ruleset; nft list ruleset) >saved.nft; nft flush ruleset; sleep 1");
    const before = [outside(), accepted(n1), accepted(n2)];
    n2.do("sleep 10");
    expect([outside(), accepted(n1), accepted(n2)]).toEqual(before);
    n2.do("nft -f saved.nft; nft -f saved.nft");
    await reachesOutside();
    expect([accepted(n1), accepted(n2)]).toEqual(before.slice(1));

    n2.do("nft flush ruleset");
    await Promise.all([n1, n2].map((node) => node.startDaemon(flags)));
    await gets("new", services, "- - - world");
    for (const vm of ["old", "new"]) await n1.json("vm", "delete", vm, "--wait");
    await eventually(() => !/guests|nodes/.test(n2.do("nft list tables")), waitMs, "the tables go with the last guest");
  });
});
