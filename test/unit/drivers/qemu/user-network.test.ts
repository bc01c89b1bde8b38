import { execFileSync, spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";

import { resolversIn } from "../../../../src/base/os/resolv-conf.ts";
import { guestRules, missingCapabilities } from "../../../../src/drivers/qemu/network/user-network.ts";
import { missingProgram } from "../../../optional-programs.ts";

describe("the firewall for guests on the user network", () => {
  test("admits the resolvers before it rejects this machine and link-local addresses", () => {
    const lines = guestRules(["127.0.0.53", "2001:db8::53"])
      .split("\n")
      .map((line) => line.trim());
    const index = (line: string): number => {
      expect(lines).toContain(line);
      return lines.indexOf(line);
    };
    const resolver = index("ip daddr 127.0.0.53 meta l4proto { tcp, udp } th dport 53 accept");
    expect(index("ip6 daddr 2001:db8::53 meta l4proto { tcp, udp } th dport 53 accept")).toBe(resolver + 1);
    for (const rejected of [
      'oifname "lo" reject',
      "fib daddr type { local, broadcast, multicast } reject",
      "ip daddr 169.254.0.0/16 reject",
      "ip6 daddr { fe80::/10, fd00:ec2::254 } reject",
    ])
      expect(index(rejected)).toBeGreaterThan(resolver);
    // Only what others have begun and the link to a copy are exempt, not each established connection: the guest may
    // have begun it while there was no table.
    expect(lines.filter((line) => line.startsWith("ct "))).toEqual([
      "ct direction reply accept",
      "ct mark 0x626c7863 accept",
    ]);
  });

  test("rejects metadata services without a link-local address, but not the resolver of Azure", () => {
    const lines = guestRules(["168.63.129.16"]).split("\n");
    const resolver = lines.findIndex((line) =>
      line.endsWith("168.63.129.16 meta l4proto { tcp, udp } th dport 53 accept"),
    );
    expect(resolver).toBeGreaterThan(0);
    const rejected = lines.slice(resolver).flatMap((line) => /daddr \{ (.*) \} reject$/.exec(line)?.[1]?.split(", "));
    expect(rejected).toEqual(expect.arrayContaining(["100.100.100.200", "168.63.129.16", "fd20:ce::254"]));
  });

  test("applies to a group above the dynamic users of systemd, and below nogroup", () => {
    const group = Number(/skgid (\d+) jump/.exec(guestRules([]))?.[1]);
    expect(group).toBeGreaterThan(65519);
    expect(group).toBeLessThan(65532);
  });

  test("uses only addresses from resolv.conf", () => {
    const text =
      "# nameserver 192.0.2.9\nsearch example\nnameserver 192.0.2.1\n nameserver fe80::1%eth0\nnameserver x; drop\nnameserver 192.0.2.1\n";
    expect(resolversIn(text)).toEqual(["192.0.2.1", "fe80::1%eth0"]);
    expect(guestRules(resolversIn(text))).toContain("ip6 daddr fe80::1 meta");
  });

  test("names the capabilities that the daemon lacks", () => {
    expect(missingCapabilities("Name:\tnode\nCapEff:\t000001ffffffffff\n")).toEqual([]);
    // The capabilities that Docker gives.
    expect(missingCapabilities("CapEff:\t00000000a80425fb\n")).toEqual(["CAP_NET_ADMIN", "CAP_SYS_PTRACE"]);
    expect(missingCapabilities("")).toHaveLength(3);
  });
});

const PATH = `${process.env["PATH"]}:/usr/sbin:/sbin`;
const hasNft = spawnSync("unshare", ["--net", "setpriv", "nft", "list", "tables"], { env: { PATH } }).status === 0;

test.skipIf(!hasNft)("the table is there as long as a guest of any daemon runs (needs root and nftables)", () => {
  const program = fileURLToPath(new URL("./shared-table.ts", import.meta.url));
  const printed = execFileSync("unshare", ["--net", process.execPath, program], { env: { PATH } });
  expect(JSON.parse(String(printed))).toEqual({
    "two guests": ["65525"],
    "the guest of the other daemon": ["65525"],
    "no guest": null,
    "a guest that is about to start": ["65525"],
    "its start has failed": null,
    "a guest of an older version": ["64999", "65525"],
    "it has ended while no daemon ran": null,
  });
});

test.skipIf(!hasNft || missingProgram("ip") !== null)(
  "QEMU reaches only the server of its copy (needs root, ip and nftables)",
  () => {
    const program = fileURLToPath(new URL("./allowed-link.ts", import.meta.url));
    const printed = execFileSync("unshare", ["--net", process.execPath, program], { env: { PATH } });
    expect(JSON.parse(String(printed))).toEqual({
      before: false,
      "the server": true,
      "another port meanwhile": false,
      "the same connection later": true,
      "a new connection later": false,
    });
  },
);

const lacksForTrials = !hasNft || missingProgram("ip", "perl") !== null;

test.skipIf(lacksForTrials)(
  "only a socket like Ceph's passes, whatever an admin does to the table or the kernel (needs root, ip and nftables)",
  () => {
    const program = fileURLToPath(new URL("./changed-filter.ts", import.meta.url));
    const printed = execFileSync("unshare", ["--net", process.execPath, program], { env: { PATH } });
    expect(JSON.parse(String(printed))).toEqual({
      "no guest in Ceph": [],
      "a guest in Ceph": ["ceph"],
      "flush ruleset": ["ceph"],
      "flush table inet blixard_guests": ["ceph"],
      "add table inet blixard_guests { flags dormant; }": ["ceph"],
      "insert rule inet blixard_guests guests accept": ["ceph"],
      "a connection from a time without the table": "reset",
      "a reload just after the table is set": ["another program changes the table inet blixard_guests of nftables"],
      "the next check": ["ceph"],
      "small buffers for all": ["net.ipv4.tcp_rmem ends below 2097152"],
      "a small window for all": ["the filter cannot tell the connections of the guest from those of its disk"],
    });
  },
  60_000,
);
