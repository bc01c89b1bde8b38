/** The greeting that a real mail server gets (row X7). */

import { execFileSync, spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { addressLiteral } from "../../../../src/monitoring/notify/greeting.ts";

const spaces = ["--net", "--uts", "--mount"];
const env = { PATH: `${process.env["PATH"]}:/usr/sbin:/sbin` };
const hasSpaces = spawnSync("unshare", [...spaces, "ip", "link", "set", "lo", "up"], { env }).status === 0;

const setUp = `
ip link set lo up
ip address add 192.0.2.25/32 dev lo
mount -t tmpfs tmpfs /mnt
printf '127.0.0.1 localhost alias\\n127.0.1.1 server1.example.org server1\\n127.0.1.2 plain\\n' >/mnt/hosts
mount --bind /mnt/hosts /etc/hosts
umount -l /mnt
exec "$@"`;

test.skipIf(!hasSpaces)("a machine greets with its full name, or else with its address", { timeout: 60_000 }, () => {
  const greetingByName = {
    server1: "server1.example.org",
    "n1.example.net": "n1.example.net",
    plain: "[192.0.2.25]",
    alias: "[192.0.2.25]",
    unknown: "[192.0.2.25]",
    "localhost.localdomain": "[192.0.2.25]",
  };
  const trials = Object.keys(greetingByName).map((name) => [name, "192.0.2.25"]);
  const program = [process.execPath, fileURLToPath(new URL("greeting-trial.ts", import.meta.url))];
  const printed = execFileSync("unshare", [...spaces, "sh", "-ec", setUp, "sh", ...program, JSON.stringify(trials)], {
    env,
  });
  expect(JSON.parse(String(printed))).toEqual(Object.values(greetingByName));
});

test("an address of IPv6 has its tag, and no zone", () => {
  expect(["2001:db8::1", "fe80::1%eth0"].map(addressLiteral)).toEqual(["[IPv6:2001:db8::1]", "[IPv6:fe80::1]"]);
});
