/**
 * What the kernel does with the firewall rules of a tap (row A10). A veth stands for the tap, and a namespace for the
 * guest, so that single frames can be sent and seen. `firewall.test.ts` has daemons and real guests.
 */

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { fullAnswers, mostAnswers } from "../../../src/core/state-machine/model/networks/firewall.ts";
import { allowIn } from "../../../src/drivers/network/firewall-listing.ts";
import { filterHandle } from "../../../src/drivers/network/firewall-scripts.ts";
import { TapFirewall } from "../../../src/drivers/network/tap-firewall.ts";
import { runTool } from "../../../src/drivers/network/tools.ts";
import { TunnelShield } from "../../../src/drivers/network/tunnel-shield.ts";
import { missingProgram } from "../../optional-programs.ts";
import { makeNetwork } from "../support/machine-network.ts";
import { missingForSmallMachines } from "../support/small-machine.ts";

const reason = missingProgram("ip", "nft", "tc", "python3") ?? missingForSmallMachines();
if (reason !== null) process.stdout.write(`no firewall rules are tested: ${reason}\n`);

const client = `blixard-rules-${process.pid}`;
const guest = `${client}-guest`;
const host = `${client}-bridge`;
const tap = "port1";
const children: ChildProcess[] = [];
let removeNetwork: (() => void) | undefined;

const sh = (space: string, script: string): string =>
  execFileSync("ip", ["netns", "exec", space, "sh", "-ec", script], { encoding: "utf8" });
const inHost: typeof runTool = (command, input) => runTool(["ip", "netns", "exec", host, ...command], input);
const firewall = new TapFirewall(inHost);

async function allow(...rules: readonly string[]): Promise<void> {
  expect(await firewall.keep(() => new Map([[tap, rules.length === 0 ? null : { allow: rules }]]))).toEqual(new Map());
}
const readBack = async () => allowIn((await firewall.read([tap])).get(tap)!);

/** Builds frames from 10.7.0.1 or fd07::1 to the guest. Checksums of the transport layer do not matter to a filter. */
const frames = String.raw`
import json, socket, struct, sys
link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3)); link.bind((sys.argv[2] if sys.argv[2:] else "eth0", 0))
def frame(kind, body): return b"\x02\0\0\0\0\x02\x02\0\0\0\0\x01" + struct.pack("!H", kind) + body
def v4(proto, body, source="10.7.0.1", target="10.7.0.2", fragment=0):
    body += label
    head = struct.pack("!BBHHHBBH", 0x45, 0, 20 + len(body), 1, fragment, 64, proto, 0) + socket.inet_aton(source) + socket.inet_aton(target)
    total = sum(struct.unpack("!10H", head)); total = (total & 0xffff) + (total >> 16); total = (total & 0xffff) + (total >> 16)
    return frame(0x800, head[:10] + struct.pack("!H", ~total & 0xffff) + head[12:] + body)
def v6(proto, body, source="fd07::1", target="fd07::2", fragment=None):
    if fragment is not None: proto, body = 44, struct.pack("!BBHI", proto, 0, fragment * 8 + 1, 1) + body
    body += label
    addresses = b"".join(socket.inet_pton(socket.AF_INET6, one) for one in (source, target))
    return frame(0x86dd, struct.pack("!IHBB", 6 << 28, len(body), proto, 64) + addresses + body)
def tcp(port, flags=2): return struct.pack("!HHIIBBHHH", 40000, port, 1, 1, 0x50, flags, 1000, 0, 0)
def udp(port, source=40000): return struct.pack("!HHHH", source, port, 8 + len(label), 0)
def icmp(kind): return struct.pack("!BBHI", kind, 0, 0, 0)
def tagged(inner): return inner[:12] + b"\x81\0\0\x05" + inner[12:]
def arp(): return frame(0x806, bytes(28) + label)
label = b""
`;

function python(space: string, program: string, ...args: readonly string[]): ChildProcess {
  const command = ["netns", "exec", space, "python3", "-u", "-c", frames + program, ...args];
  const child = spawn("ip", command, { stdio: ["pipe", "pipe", "inherit"] });
  children.push(child);
  return child;
}

/** An ARP frame ends each series. It passes all rules, and a veth keeps the order. */
const watcher = String.raw`
import re
link.setsockopt(socket.SOL_SOCKET, 33, 1 << 26); print("ready"); seen = []
while True:
    found = re.search(rb"<<(\w+)>>", link.recv(2000))
    if found and found[1] == b"end": break
    if found: seen.append(found[1].decode())
print(json.dumps(seen))`;
const sender = String.raw`
import os
os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
for index, source in enumerate(json.loads(sys.argv[1])):
    label = b"<<%d>>" % index
    try: link.send(eval(source))
    except OSError as error: # a filter of the sending device has dropped it
        if error.errno != 105: raise
`;
const end = `label = b"<<end>>"; link.send(arp())`;

async function watch(): Promise<() => Promise<string[]>> {
  const { stdout } = python(guest, watcher);
  await once(stdout!, "data");
  const output = text(stdout!);
  return async () => JSON.parse(await output);
}

/** Returns those of the frames that arrive at the guest. */
async function arriving(sources: readonly string[]): Promise<readonly string[]> {
  const seen = await watch();
  python(client, sender + end, JSON.stringify(sources));
  return (await seen()).map((index) => sources[Number(index)]!);
}

/** Each dropped frame is known to arrive without the rules. */
async function expectFilter(rules: readonly string[], passing: readonly string[], dropped: readonly string[]) {
  await allow();
  expect(await arriving([...passing, ...dropped])).toEqual([...passing, ...dropped]);
  await allow(...rules);
  expect(await arriving([...passing, ...dropped])).toEqual(passing);
}

describe.skipIf(reason !== null)("the firewall of a tap", () => {
  beforeAll(() => {
    removeNetwork = makeNetwork({ [client]: "10.7.0.1", [guest]: "10.7.0.2" });
    sh(guest, "ip link set eth0 address 02:00:00:00:00:02; ip address flush dev eth0");
    // With br_netfilter, the host itself would drop or join some of the frames.
    sh(host, "for file in /proc/sys/net/bridge/bridge-nf-call-*; do [ ! -e $file ] || echo 0 >$file; done");
    sh(host, "ip link set br0 type bridge mcast_snooping 0");
  });
  afterEach(() => allow());
  afterAll(() => {
    for (const child of children) child.kill("SIGKILL");
    removeNetwork?.();
  });

  test("lets only the allowed ports, senders and protocols in, with IPv4 and IPv6", async () => {
    const rules = ["ping", "proto:112", "tcp:22,from=10.7.0.0/24", "tcp:23,from=fd07::/64", "tcp:443", "udp:5000-5009"];
    await expectFilter(
      rules,
      ["v4(6, tcp(443))", "v6(6, tcp(443))", "v4(6, tcp(22))", "v6(6, tcp(23))", "v4(17, udp(5009))"]
        .concat(["v6(17, udp(5000))", "v4(1, icmp(8))", "v6(58, icmp(128))", "v4(112, bytes(8))"])
        .concat(["v6(112, bytes(8))"]),
      ["v4(6, tcp(80))", "v6(6, tcp(80))", 'v4(6, tcp(22), "10.8.0.1")', "v6(6, tcp(22))", "v4(6, tcp(23))"]
        .concat(['v6(6, tcp(23), "fd08::1")', "v4(17, udp(443))", "v4(17, udp(5010))", "v4(6, tcp(5000))"])
        .concat(["v4(47, bytes(8))", "v4(132, tcp(443))", "v4(1, icmp(13))"]),
    );
    expect(await readBack()).toEqual(rules);
  });

  test("none passes what a guest needs for its own connections, and no opening of a connection", async () => {
    await expectFilter(
      ["none"],
      ["arp()", "v4(6, tcp(80, 0x10))", "v6(6, tcp(80, 0x12))", "v4(17, udp(68, 67))", "v6(17, udp(546, 547))"]
        .concat(["v4(1, icmp(0))", "v4(1, icmp(3))", "v6(58, icmp(2))", "v6(58, icmp(134))", "v6(58, icmp(135))"])
        .concat(["v4(17, bytes(8), fragment=100)", "v6(17, bytes(8), fragment=100)"]),
      ["v4(6, tcp(80))", "v4(6, tcp(80, 0x03))", "v4(6, tcp(80, 0xc2))", "v4(1, icmp(8))", "v6(58, icmp(128))"]
        .concat(["v4(17, udp(53, 67))", "v4(17, udp(40000, 53))", 'v4(17, udp(5353), target="224.0.0.251")'])
        .concat(["v4(6, tcp(80), fragment=0x2000)", "v6(6, tcp(80), fragment=0)"])
        .concat(["v4(6, tcp(80, 0x10), fragment=1)", "v6(6, tcp(80, 0x10), fragment=1)"])
        .concat(["v6(60, bytes([6, 0, 1, 4, 0, 0, 0, 0]) + tcp(80))", "tagged(v4(6, tcp(80, 0x10)))"])
        .concat(["frame(0x88b5, bytes(40) + label)"]),
    );
    expect(await readBack()).toEqual(["none"]);
  });

  test("the answer to a datagram of the guest passes, also after a change of the rules, and only that", async () => {
    await allow("udp:123");
    const sent = ['v4(17, udp(53), "10.7.0.2", "10.7.0.1")', 'v6(17, udp(53), "fd07::2", "fd07::1")'];
    const ofServer = 'v4(17, udp(40000, 123), "10.7.0.2", "10.7.0.1")';
    const turned = [...sent, ofServer].map((source) => `(lambda f: f[6:12] + f[:6] + f[12:])(${source})`);
    await once(python(guest, sender, JSON.stringify(turned)), "exit");
    await allow("tcp:443");
    const answers = ["v4(17, udp(40000, 53))", "v6(17, udp(40000, 53))"];
    const others = ["v4(17, udp(40001, 53))", 'v4(17, udp(40000, 53), "10.7.0.3")', "v4(17, udp(123))"];
    expect(await arriving([...answers, ...others])).toEqual(answers);
  });

  test("a busy resolver gets its answers, and a full set is reported", async () => {
    const keep = () => firewall.keep(() => new Map([[tap, { allow: ["none"] }]]));
    const ask = (peers: number) => String.raw`
import time
for number in range(${peers}):
    sent = v4(17, udp(1 + number // 60000, 1024 + number % 60000), "10.7.0.2", "10.7.0.1")
    link.send(sent[6:12] + sent[:6] + sent[12:])
    if number % 500 == 0: time.sleep(0.002)`;
    await allow("none");
    await once(python(guest, ask(50_000)), "exit");
    // ARP, and the RARP with which QEMU announces a guest after its migration.
    for (const type of ["0806", "8035"])
      await once(python(guest, `link.send(bytes.fromhex("ffffffffffff525400000001${type}") + bytes(46))`), "exit");
    const answer = `v4(17, udp(${1024 + 49_999}, 1))`;
    expect([await arriving([answer]), await keep()]).toEqual([[answer], new Map()]);
    await once(python(guest, ask(mostAnswers + 20_000)), "exit");
    expect(await keep()).toEqual(new Map([[tap, fullAnswers]]));
    sh(host, "nft flush set bridge blixard_firewall full");
  }, 300_000);

  test("a guest on a bridge sends nothing into the tunnels of the nodes", async () => {
    const passing = ['v4(17, udp(7100, 900), "10.7.0.8", "10.7.0.9")', "v4(17, udp(7102, 900))", "v4(6, tcp(7100))"];
    const inner = "v4(17, udp(7100, 900))";
    const tags = (...ids: string[]) => `(lambda f: f[:12] + bytes.fromhex("${ids.join("")}") + f[12:])(${inner})`;
    const dropped = [inner, 'v4(17, udp(7101, 900), "10.7.0.3", "10.7.0.255")', "v6(17, udp(7100, 900))"]
      .concat(["v6(60, bytes([17, 0, 1, 4, 0, 0, 0, 0]) + udp(7100, 900))"])
      .concat([tags("81000000"), tags("81000000", "81000000"), tags("88a80000")]);
    const all = [...passing, ...dropped];
    expect(await arriving(all)).toEqual(all);
    // Here the client stands for the guest.
    sh(host, "ip link set port0 down name blxport; ip link set blxport up");
    const shield = new TunnelShield(inHost);
    await shield.keep(["10.7.0.2", "10.7.0.3", "fd07::2"]);
    const seen = await arriving(all);
    await shield.keep([]);
    sh(host, "ip link set blxport down name port0; ip link set port0 up");
    expect([seen, sh(host, "nft list tables")]).toEqual([passing, expect.not.stringContaining("tunnels")]);
  });

  test("while the rules change, an allowed port is never closed, and a closed one never open", async () => {
    const flood = String.raw`
import select
print("sending"); count = 0
while not select.select([sys.stdin], [], [], 0.0005)[0]:
    for port in ports: label = b"<<%d>>" % port; link.send(v4(6, tcp(port)))
    count += 1
print(count)
`;
    const during = async (ports: readonly number[], changes: readonly (readonly string[])[]) => {
      const seen = await watch();
      const child = python(client, `ports = [${ports.join()}]${sender}${flood}${end}`, "[]");
      await once(child.stdout!, "data");
      const count = text(child.stdout!);
      for (const rules of changes) await allow(...rules);
      child.stdin!.end();
      expect(await seen()).toEqual(Array.from({ length: Number(await count) }, () => "443"));
    };
    await during([443], [["tcp:443"], [], ["tcp:443"], [], ["tcp:443"]]);
    await during([443, 80], [["ping", "tcp:443"], ["tcp:400-500"], ["tcp:443", "udp:80"], ["tcp:443"]]);
  });

  const table = "bridge blixard_firewall";
  test.each([
    "nft flush ruleset",
    `nft flush table ${table}`,
    `nft flush chain ${table} to_${tap}`,
    `nft flush map ${table} to_guest`,
    `nft 'add table ${table} { flags dormant; }'`,
  ])("after `%s`, a closed port stays closed, and the next check restores the rules", async (damage) => {
    await allow("tcp:443");
    sh(host, damage);
    expect(await readBack()).toBeNull();
    const seen = await watch();
    await once(python(client, sender, JSON.stringify(["v4(6, tcp(80))", "v4(6, tcp(443))"])), "exit");
    await allow("tcp:443");
    python(client, `label = b"<<restored>>"; link.send(v4(6, tcp(443))); ${end}`);
    expect(await seen()).toEqual(["restored"]);
  });

  test("a rule that an admin has added is removed, and a deleted filter of tc returns", async () => {
    await allow("tcp:443");
    sh(host, `nft insert rule ${table} to_${tap} goto pass; tc qdisc delete dev ${tap} clsact`);
    expect(await arriving(["v4(6, tcp(80))"])).toHaveLength(1);
    await allow("tcp:443");
    expect(await arriving(["v4(6, tcp(80))"])).toEqual([]);
    expect(await firewall.read([tap])).toMatchObject(new Map([[tap, { hasMarkFilter: true }]]));
  });

  test.each([
    ["a chain", `add chain ${table} own-1 { type filter hook forward priority 0; policy drop; }`],
    ["an element", `flush map ${table} to_guest; add element ${table} to_guest { "${tap}" : drop }`],
  ])("%s that an admin has added to the table is deleted, whether the tap has rules or not", async (_, addition) => {
    for (const rules of [["tcp:443"], []]) {
      await allow("tcp:443");
      sh(host, `nft '${addition}'`);
      await allow(...rules);
      expect(await arriving(["v4(6, tcp(443))"])).toHaveLength(1);
    }
    expect(sh(host, "nft list ruleset")).toBe("");
  });

  test("the rules of a saved ruleset are deleted, also those of a tap that is gone", async () => {
    await allow("none");
    const saved = sh(host, "nft list ruleset");
    await allow();
    await inHost(["nft", "-f", "-"], saved + saved.replaceAll(tap, "gone").replaceAll(/^\t\t\S+ vmap .*/gm, ""));
    expect(await readBack()).toEqual(["none"]);
    const isGone = (name: string): boolean => name === "gone";
    expect(await firewall.keep(() => new Map([[tap, null]]), isGone)).toEqual(new Map());
    expect(sh(host, "nft list ruleset")).toBe("");
  });

  test("what a bridge sends past nftables passes, and nothing else that lacks the mark", async () => {
    await allow("none");
    const behindOptions = (next: number, body: string) => `v6(0, bytes([${next}, 0, 5, 2, 0, 0, 1, 0]) + ${body})`;
    const passing = ["arp()", "v6(58, icmp(136))", "v4(2, icmp(17))", behindOptions(58, "icmp(130)")];
    const dropped = ["v4(6, tcp(80))", "v6(6, tcp(80))", "v6(58, icmp(128))", behindOptions(58, "icmp(128)")].concat([
      behindOptions(17, "udp(53, 130 << 8)"),
      "v6(17, udp(53, 136 << 8))",
    ]);
    const sources = [...passing, ...dropped];
    const seen = await watch();
    python(host, sender + end, JSON.stringify(sources), tap);
    expect((await seen()).map((index) => sources[Number(index)])).toEqual(passing);
  });

  test.each([[["tcp:443"]], [[]]])("the filter of 0.6.0 is replaced or deleted for the rules %j", async (rules) => {
    await allow("tcp:443");
    const former = "4,32 0 0 4294963220,21 0 1 1644167169,6 0 0 0,6 0 0 2";
    sh(host, `tc filter replace dev ${tap} egress pref 1 handle ${filterHandle(tap)} bpf da bytecode "${former}"`);
    await allow(...rules);
    expect(sh(host, `tc filter show dev ${tap} egress`)).not.toContain(former);
    expect(await arriving(["v4(6, tcp(80))", "v4(6, tcp(443))"])).toHaveLength(2 - rules.length);
  });

  test("if nft refuses the rules, the tap is closed, and the cause is named", async () => {
    const refusing = new TapFirewall((command, input) =>
      inHost(command, command[0] === "nft" ? `${input}nonsense\n` : input),
    );
    const problems = await refusing.keep(() => new Map([[tap, { allow: ["tcp:443"] }]]));
    expect(problems.get(tap)).toMatch(/^nft: .*syntax error/);
    expect(await readBack()).toBeNull();
  });

  test("the rules of the host and of other daemons stay, and the last tap takes the table along", async () => {
    sh(host, "nft 'table bridge own { chain out { type filter hook postrouting priority 200; meta mark set 5; }; }'");
    const before = sh(host, "nft list ruleset");
    const other = new TapFirewall(inHost);
    await other.keep(() => new Map([["port0", { allow: ["ping"] }]]));
    await expectFilter(["tcp:443"], ["v4(6, tcp(443))"], ["v4(6, tcp(80))"]);
    await allow();
    expect(allowIn((await other.read(["port0"])).get("port0")!)).toEqual(["ping"]);
    await other.keep(() => new Map([["port0", null]]));
    expect(sh(host, "nft list ruleset")).toBe(before);
    expect(await readBack()).toEqual(["all"]);
  });
});
