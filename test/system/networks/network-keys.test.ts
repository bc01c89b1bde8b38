/**
 * Two daemons exchange the keys of an encrypted network. Many kernels lack ESP, so a script in place of `ip` keeps the
 * keys in files; all else is real. To the kernel no key exists, and it must send nothing.
 * `network-encryption.test.ts` has a kernel with ESP.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { missingProgram } from "../../optional-programs.ts";
import { steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { makeNetwork } from "../support/machine-network.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { missingForSmallMachines, SmallMachine } from "../support/small-machine.ts";

const reason = missingForQemu() ?? missingProgram("ip", "nft") ?? missingForSmallMachines();
if (reason !== null) process.stdout.write(`no keys of networks are exchanged: ${reason}\n`);

const run = useRun();
const prefix = `blixard-keys-${process.pid}`;
const [n1, n2] = [1, 2].map(
  (at) => new SmallMachine(`n${at}`, `192.0.2.${at}`, `${prefix}-n${at}`, run.directory, "192.0.2.1"),
) as [SmallMachine, SmallMachine];
const nodes = [n1, n2];
const flags = steadyVms.flags ?? [];
let removeNetwork: (() => void) | undefined;

const ip = `#!/bin/sh
case "$*" in
"xfrm state list"*) cat /run/keys/* 2>/dev/null; exit 0 ;;
*-batch*) lines=$(cat) ;;
*) exec /run/ip "$@" ;;
esac
case "$1 $lines" in
"-force xfrm state"*) echo "$lines" | while read -r _ _ verb _ from _ to _ _ _ spi rest; do
  if [ $verb = add ]; then printf 'src %s dst %s proto esp spi 0x%x %s\\n' $from $to $spi "$rest" >/run/keys/$spi
  else rm /run/keys/$spi; fi
done ;;
*) echo "$lines" | grep -v '^xfrm state' | /run/ip "$@" ;;
esac
`;

/** Waits until both machines have the same two keys, none of which is among `former`. */
function sameKeys(former: readonly string[] = []): Promise<readonly string[]> {
  const agreed = (): readonly string[] | null => {
    const [here = "", there] = nodes.map((node) => node.do("cat /run/keys/* 2>/dev/null || true"));
    const keys = here.match(/\b0x\w{72}\b/g) ?? [];
    return here === there && keys.length === 2 && !keys.some((key) => former.includes(key)) ? keys : null;
  };
  return eventually(agreed, 180_000, "both machines have the same keys");
}

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.switchOff()));
  removeNetwork?.();
});

test.skipIf(reason !== null)(
  "daemons exchange keys, replace lost ones, and leave nothing",
  { timeout: 600_000 },
  async () => {
    removeNetwork = makeNetwork(Object.fromEntries(nodes.map(({ name, host }) => [`${prefix}-${name}`, host])));
    const script = join(run.directory, "ip");
    writeFileSync(script, ip, { mode: 0o755 });
    const wire =
      "table netdev wire { chain in { type filter hook ingress device eth0 priority 0; udp dport 7101 counter; }; }";
    for (const node of nodes) {
      await node.switchOn();
      node.do(`mkdir /run/keys; cp $(command -v ip) /run/ip; mount --bind ${script} $(command -v ip); nft '${wire}'`);
    }
    await Promise.all(nodes.map((node) => node.startDaemon(flags)));
    await n1.json("cluster", "init");
    await n2.json("cluster", "join", n1.address, "--token", (await n1.json("cluster", "token", "n2")).token);
    await Promise.all(nodes.map((node) => node.json("worker", "register")));
    expect(await n1.json("network", "create", "safe", "--encrypted")).toMatchObject({ absentWorkers: [] });
    // With a published port, all workers are in the network.
    await n1.json("vm", "create", "web", "--network", "safe", "--publish", "8080:80", "--no-start");
    const first = await sameKeys();
    n2.do("rm /run/keys/*");
    const second = await sameKeys(first);
    const secrets = [...first, ...second].map((key) => `-e ${key.slice(2)}`).join(" ");
    expect(n1.do(`grep -rl ${secrets} n1 n2 || true`)).toBe("");

    const { findings } = (await n1.cli("network", "status", "safe", "--json")).json;
    expect(findings).toMatchObject(nodes.map(() => ({ kind: "blocked", next: expect.stringContaining("ESP") })));
    for (const node of nodes) expect(node.do("nft list table netdev wire")).toContain("counter packets 0 ");

    await n1.json("vm", "delete", "web", "--wait");
    const isClean = (): boolean => nodes.every((node) => node.do("ls /run/keys; /run/ip xfrm policy") === "");
    await eventually(isClean, 180_000, "no key and no policy is left");
  },
);
