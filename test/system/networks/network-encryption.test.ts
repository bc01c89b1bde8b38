/**
 * Encrypted networks in Debian's kernel, because the kernels of many development machines lack ESP. A guest has two
 * machines as namespaces. The code of the daemon runs here, and each of its commands runs there. A table on the wire
 * between the machines counts what passes.
 */

import { afterAll, describe, expect } from "vitest";
import type { NetworkPlan } from "../../../src/core/state-machine/model/networks/network-plan.ts";
import { askEveryMs, keyLifeMs, TunnelKeys } from "../../../src/daemon/worker/networks/tunnel-keys.ts";
import { encryptedPort as port } from "../../../src/core/state-machine/model/networks/nic.ts";
import { Esp, newKey } from "../../../src/drivers/network/esp.ts";
import { machineRules } from "../../../src/drivers/network/filter-rules.ts";
import { changesFor } from "../../../src/drivers/network/namespace-changes.ts";
import { findGuestParts } from "../../../src/drivers/qemu/guests/guest-image.ts";
import { missingProgram } from "../../optional-programs.ts";
import { eventually } from "../support/eventually.ts";
import { KernelGuest } from "../support/kernel-guest.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";

const run = useRun();
const programs = ["ip", "bridge", "nft"];
const reason =
  missingProgram("qemu-system-x86_64", "busybox", ...programs) ??
  (await findGuestParts().then(
    () => null,
    (error: Error) => error.message,
  ));
if (reason !== null) process.stdout.write(`encrypted networks are not tested: ${reason}\n`);

const modules = [
  "drivers/net/veth",
  "net/bridge/bridge",
  "drivers/net/vxlan/vxlan",
  "crypto/crc32c_generic",
  "net/netfilter/nf_tables",
  "net/xfrm/xfrm_user",
  "net/ipv4/esp4",
  "net/ipv6/esp6",
  ...["sha512_generic", "jitterentropy_rng", "ctr", "drbg", "ghash-generic", "gcm", "seqiv"].map(
    (it) => `crypto/${it}`,
  ),
];
let booted: Promise<KernelGuest> | undefined;
let nowMs = 1;
/** Every key that a kernel has got for sending. */
const sendingKeys: string[] = [];

async function shell(script: string): Promise<string> {
  return (await (booted ??= KernelGuest.boot(run.directory, programs, modules))).shell(script);
}

/** Busybox has an `ip` of its own, which its shell prefers. */
const runIn =
  (namespace: string) =>
  (words: readonly string[], input = ""): Promise<string> => {
    const command = words.map((word) => `'${word === "ip" ? "/sbin/ip" : word}'`).join(" ");
    return shell(`/sbin/ip netns exec ${namespace} ${command} <<'END'\n${input}END\n`);
  };

afterAll(async () => (await booted)?.end());

class Machine {
  readonly name: string;
  readonly number: number;
  readonly host: string;
  readonly run: ReturnType<typeof runIn>;
  readonly esp: Esp;
  keys: TunnelKeys;
  other: Machine = this;
  losesAnswers = false;

  constructor(name: string, number: number, host: string) {
    this.name = name;
    this.number = number;
    this.host = host;
    this.run = runIn(name);
    this.esp = new Esp((words, input = "") => {
      if (input.includes(`state add src ${host} `)) sendingKeys.push(/0x\w{72}/.exec(input)![0]);
      return this.run(words, input);
    });
    this.keys = this.newDaemon();
  }

  newDaemon(): TunnelKeys {
    return (this.keys = new TunnelKeys({
      esp: this.esp,
      newKey,
      clock: () => nowMs,
      log: { warn: () => undefined },
      ask: async (_node, request) => {
        const answer = await this.other.keys.answer(this.name, request);
        if (this.losesAnswers) throw new Error("the answer is lost");
        return answer;
      },
    }));
  }

  get plan(): NetworkPlan {
    const [self, peer] = [this, this.other].map(({ name: node, host, number }) => ({
      node,
      host,
      address: `10.100.255.${number}`,
      mac: `02:b1:0a:64:ff:0${number}`,
    }));
    return {
      name: "safe",
      number: 1,
      isEncrypted: true,
      port,
      range: "10.100.0.0/16",
      workerRange: "10.100.128.0/17",
      serviceAddress: "10.100.0.1",
      self: self!,
      peers: [peer!],
      guests: [],
      places: {},
      names: {},
      ports: [],
    };
  }

  protect = (): Promise<string> => this.run(["nft", "-f", "-"], machineRules([this.plan])!.script);

  async makeTunnel(): Promise<void> {
    const namespace = `${this.name}-safe`;
    const found = { devices: [], forwardings: [], outside: new Set<string>() };
    const { prepare, bring, connect, flood } = changesFor(this.plan, found, { namespace, ownsHost: true });
    const inside = runIn(namespace);
    await inside(["ip", "-batch", "-"], `${prepare.join("\n")}\n`);
    await this.run(["ip", "-batch", "-"], `${bring.join("\n")}\n`);
    await inside(["ip", "-batch", "-"], `${connect.join("\n")}\n`);
    await inside(["bridge", "-batch", "-"], `${flood.join("\n")}\n`);
    // So each ping is one packet, also while no ARP arrives.
    const { address, mac } = this.other.plan.self;
    await inside(["ip", "neighbour", "replace", address, "lladdr", mac, "dev", "br0"]);
  }

  /** Returns whether the largest packet of a guest gets an answer. */
  reaches(seconds = 60): Promise<boolean> {
    const ping = ["ping", "-c", "1", "-W", String(seconds), "-s", "1352", this.other.plan.self.address];
    return runIn(`${this.name}-safe`)(ping).then(
      () => true,
      () => false,
    );
  }

  async spis(): Promise<readonly number[]> {
    return (await this.esp.associations()).map(({ spi }) => spi).sort();
  }
}

describe.skipIf(reason !== null).each([
  ["IPv4", "192.0.2.", "24"],
  ["IPv6", "2001:db8:0::", "64 nodad"],
])("between machines with %s", (family, prefix, bits) => {
  const [one, two] = [1, 2].map((at) => new Machine(`${family}-${at}`, at, `${prefix}${at}`)) as [Machine, Machine];
  one.other = two;
  two.other = one;
  const both = [one, two];

  /** Returns how many packets have come to the second machine, before it decrypts or filters anything. */
  async function onWire(): Promise<{ readonly plain: number; readonly encrypted: number }> {
    const listed = await two.run(["nft", "list", "table", "netdev", "wire"]);
    const [plain = 0, encrypted = 0] = [...listed.matchAll(/packets (\d+)/g)].map(([, count]) => Number(count));
    return { plain, encrypted };
  }

  /** Lets time pass until both kernels have the same two keys. Returns them. */
  function settled(): Promise<readonly number[]> {
    const agreed = async (): Promise<readonly number[] | null> => {
      nowMs += askEveryMs;
      await Promise.all(both.map(({ keys }) => keys.maintain()));
      const here = await one.spis();
      const there = await two.spis();
      return here.length === 2 && here.join() === there.join() ? here : null;
    };
    return eventually(agreed, 120_000, "both machines have the same keys");
  }

  const step = story("an encrypted network from its first keys to its end");

  step(
    "nothing passes without keys, and with them only encrypted packets",
    async () => {
      const ip = "/sbin/ip";
      const links = both.map(({ name, host }) => `${ip} -n ${name} address add ${host}/${bits} dev eth0`);
      await shell(`set -e
      for name in ${both.map(({ name }) => `${name} ${name}-safe`).join(" ")}; do ${ip} netns add $name; done
      ${ip} link add eth0 netns ${one.name} type veth peer name eth0 netns ${two.name}
      ${links.join("\n")}
      for name in ${one.name} ${two.name}; do ${ip} -n $name link set eth0 up; done`);
      const counters = `udp dport ${port} counter; meta l4proto 50 counter;`;
      const wire = `table netdev wire { chain in { type filter hook ingress device eth0 priority 0; ${counters} }; }\n`;
      await two.run(["nft", "-f", "-"], wire);
      expect(await one.esp.obstacle(one.host)).toBeNull();
      for (const machine of both) await machine.protect();
      await one.keys.follow([one.plan]);
      for (const machine of both) await machine.makeTunnel();
      expect(await one.reaches(1)).toBe(false);
      await eventually(() => one.keys.problems().length > 0, 60_000, "the first machine says that it has no key");
      await two.keys.follow([two.plan]);
      await settled();
      expect([await one.reaches(), await two.reaches(), one.keys.problems()]).toEqual([true, true, []]);
      expect(await onWire()).toEqual({ plain: 0, encrypted: expect.toSatisfy((count) => count >= 2) });
    },
    600_000,
  );

  step("the policies and the table each keep plain packets from leaving and from entering", async () => {
    const delivered = async (): Promise<string> =>
      runIn(`${two.name}-safe`)(["cat", "/sys/class/net/vx/statistics/rx_packets"]);
    const withoutPolicies = ({ run }: Machine) => run(["ip", "xfrm", "policy", "flush"]);
    const withoutTable = ({ run }: Machine) => run(["nft", "delete", "table", "inet", "blixard_networks"]);
    await withoutPolicies(one);
    expect([await one.reaches(1), (await onWire()).plain]).toEqual([false, 0]);
    await withoutTable(one);
    const before = await delivered();
    await withoutTable(two);
    expect([await one.reaches(1), await delivered()]).toEqual([false, before]);
    await two.protect();
    await withoutPolicies(two);
    expect([await one.reaches(1), await delivered()]).toEqual([false, before]);
    const { plain } = await onWire();
    expect(plain).toBeGreaterThanOrEqual(2);
    for (const { keys, plan } of both) await keys.follow([plan]);
    expect([await one.reaches(), (await onWire()).plain]).toEqual([true, plain]);
  });

  // The rest does not depend on the kind of addresses.
  if (family === "IPv6") return;

  step("keys change after 8 hours without a gap, also if answers are lost", async () => {
    const first = await settled();
    expect(await settled()).toEqual(first);
    one.losesAnswers = true;
    for (const passingMs of [keyLifeMs, askEveryMs]) {
      nowMs += passingMs;
      await one.keys.maintain();
      expect([await one.reaches(), (await two.spis()).length]).toEqual([true, 3]);
    }
    one.losesAnswers = false;
    nowMs += askEveryMs;
    for (const { keys } of both) await keys.maintain();
    expect(await one.reaches()).toBe(true);
    expect((await settled()).filter((spi) => first.includes(spi))).toEqual([]);
  });

  step("a new daemon interrupts nothing, and a machine that lost its keys gets new ones", async () => {
    await two.keys.stop();
    expect(await one.reaches()).toBe(true);
    await two.newDaemon().follow([two.plan]);
    expect(await one.reaches()).toBe(true);
    await settled();
    await two.run(["ip", "xfrm", "state", "flush"]);
    // No time passes: the first machine need not wait for its next question.
    await two.keys.follow([two.plan]);
    const isRepaired = async (): Promise<boolean> => (await one.keys.maintain(), one.reaches(1));
    await eventually(isRepaired, 120_000, "the machines reach each other again");
    expect(new Set(sendingKeys).size).toBe(sendingKeys.length);
  });

  step("a worker that leaves loses its keys, and nothing stays after the last network", async () => {
    await one.keys.follow([{ ...one.plan, peers: [] }]);
    expect(await one.spis()).toEqual([]);
    await expect(one.keys.answer(two.name, { spi: 0, renew: true, lacksKey: false })).rejects.toThrow(/not joined/);
    await two.keys.stop();
    await two.esp.clear();
    expect(await two.run(["sh", "-c", "/sbin/ip xfrm policy; /sbin/ip xfrm state"])).toBe("");
  });
});
