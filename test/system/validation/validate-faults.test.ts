/** Faults on three machines: each must fail its own check of `cluster validate`, and no other one (row O13). */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import type { SmallMachine } from "../support/small-machine.ts";
import { story } from "../support/story.ts";
import { expectFailures, patience, reason, ValidatedMachines } from "../support/validated-machines.ts";

const fakeTime = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1";
if (!existsSync(fakeTime)) process.stdout.write("no fault is planted: libfaketime is not installed\n");

const machines = new ValidatedMachines();
const { n1, n2, n3 } = machines;

const drop = (packets: string): string =>
  `nft 'table inet test { chain in { type filter hook input priority 0; ${packets} drop; }; }'`;

/** Refuses the firewall rules of guests in private networks, and nothing else. */
const refusingNft = `#!/bin/sh
[ "$1" = -f ] || exec /run/nft "$@"
script=$(cat)
case $script in *to_bln*) echo planted refusal >&2; exit 1 ;; esac
printf '%s\\n' "$script" | /run/nft "$@"
`;

/** Returns the run directory of the only guest of the machine. */
function guestDirectory(machine: SmallMachine): string {
  const [directory = "", ...others] = machines
    .runDirectories(machine)
    .filter((one) => existsSync(join(one, "watchdog.json")));
  expect(others).toEqual([]);
  return directory;
}

function suspendWatchdog(machine: SmallMachine): void {
  machine.do(`kill -STOP ${JSON.parse(readFileSync(join(guestDirectory(machine), "watchdog.json"), "utf8")).pid}`);
}

/** Replaces each deadline of the guest by a far one, until its directory is gone. The timer follows that, too. */
function misleadKeepers(machine: SmallMachine): void {
  const lease = join(guestDirectory(machine), "lease");
  const far = "9".repeat(14).padStart(15, "0");
  const timer = setInterval(() => {
    try {
      writeFileSync(lease, `${far} ${far}\n`, { flag: "r+" });
    } catch {
      clearInterval(timer);
    }
  }, 200).unref();
}

/** By the check that must fail: its cause and its advice. */
const expected: Readonly<Record<string, RegExp>> = {
  "replica n3 → n1": /192\.0\.2\.1 accepts no connection at port 72\d\d.*--disk-ports/,
  "replica n1 → n2": /qemu-nbd cannot be run.*qemu-utils/,
  // The source of a live migration gets the replica.
  "live-migration n2 → n3": /qemu-nbd cannot be run.*both workers need qemu-nbd/,
  "network n2 → n3": /n2 → n3: nothing arrives.*Open UDP port 7100/,
  "network n1 → n2": /not those of 1380 bytes.*Raise the MTU/,
  "network n3 → n1": /the link loses [\d.]+ % of its packets.*Check the cables/,
  "disk n3, pool full": /in pool full of n3 is paused: the disk of its worker is full.*free space/,
  "disk n2, pool fast": /read-only.*is mounted and writable/,
  "clock n3": /runs at 1\.(49|50)\d times the speed/,
  "fence n1": /the watchdog does not kill/,
  "fence n2": /the watchdog hangs.*the guard/,
  "firewall n1": /the rule is not in force: .*nft: planted refusal.*worker status n1/,
};

const step = story("a validation finds planted faults", { skip: reason !== null || !existsSync(fakeTime) });

step("three machines get their faults", async () => {
  n3.environment = { ...n3.environment, LD_PRELOAD: fakeTime, FAKETIME: "+0 x1.5" };
  await machines.form();
  n2.do(`mount -o remount,bind,ro ${await machines.addPool(n2)}`);
  n1.do(drop("tcp dport 7200-7299"));
  n3.do(drop(`ip saddr ${n2.host} udp dport 7100`));
  n1.do(drop(`ip saddr ${n3.host} udp dport 7100 numgen inc mod 10 == 0`));
  const refusing = join(machines.directory, "refusing-nft");
  writeFileSync(refusing, refusingNft, { mode: 0o755 });
  n1.do(`cp /usr/sbin/nft /run/nft; mount --bind ${refusing} /usr/sbin/nft`);
  const full = join(machines.directory, "pool-full");
  n3.do(`mkdir ${full}; mount -t tmpfs -o size=100M tmpfs ${full}`);
  await n3.json("pool", "add", "full", full, ...patience);
  // What is left suffices for the start of a guest, but not for its writes.
  n3.do(`cat /dev/zero >${full}/filler 2>/dev/null || truncate -s -48K ${full}/filler`);
  n1.do(`ip route add ${n2.host} dev eth0 mtu 1300`);
  n2.do(`ip route add ${n1.host} dev eth0 mtu 1300`);
  // In an overlay, this device hides the file of the same name, and only from this machine.
  n2.do(
    "mkdir /run/hidden; mknod /run/hidden/qemu-nbd c 0 0; mount -t overlay overlay -o lowerdir=/run/hidden:/usr/bin /usr/bin",
  );
});

step(
  "each fault fails its check, with its cause",
  async () => {
    const run = machines.validate();
    // Earlier, the check of the freeze would end the guest, and the fence would get one with a new watchdog.
    await run.prints("freeze n1");
    misleadKeepers(n1);
    await run.prints("freeze n2");
    suspendWatchdog(n2);
    const validated = await run.ended;
    // The guest on n3 gets no packet of the other one, with or without rules.
    expectFailures(validated, Object.keys(expected), ["firewall n3"]);
    for (const [subject, cause] of Object.entries(expected))
      expect.soft(`${validated.checks[subject]?.text} ${validated.checks[subject]?.next}`).toMatch(cause);
    expect(await machines.events()).toMatch(/validation-failed.*12 failed.*fence n1/);
    await machines.expectNothingLeft();
  },
  2_400_000,
);
