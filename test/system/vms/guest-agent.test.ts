/** A guest agent is judged by its result, not by its word (row X4). These tests use the real `qemu-ga`. */

import { execFileSync, spawn } from "node:child_process";
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { findKernel } from "../../../src/drivers/qemu/guests/guest-image.ts";
import { guestAgentSocket, QemuGuestAgent } from "../../../src/drivers/qemu/guests/qemu-guest-agent.ts";
import { guestPrograms, missingGuestPrograms } from "../../optional-programs.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";

const run = useRun();
const reason = missingGuestPrograms() ?? missingForQemu("grub-mkimage", "modprobe");
const qemuGa = join(guestPrograms, "usr/sbin/qemu-ga");
const waitMs = 300_000;

test.skipIf(reason !== null)("output that the agent has cut at 16 MiB is an error, whatever it says", async () => {
  // An emulated guest would need minutes for this much output, so this agent runs on the host.
  const path = join(run.directory, "agent");
  mkdirSync(path);
  const words = ["-m", "unix-listen", "-p", join(path, guestAgentSocket), "-t", path, "-f", join(path, "pid")];
  const child = spawn(qemuGa, words, { cwd: path, stdio: "ignore" });
  const agent = new QemuGuestAgent("db", { path });
  onTestFinished(() => void (agent.close(), child.kill()));
  await eventually(() => existsSync(join(path, guestAgentSocket)), waitMs, "the agent listens");
  const dump = async (bytes: number): Promise<number> => {
    const pieces = await Array.fromAsync(
      agent.run(["head", "-c", `${bytes}`, "/dev/zero"], new AbortController().signal),
    );
    return pieces.reduce((sum, piece) => sum + (piece.kind === "stdout" ? piece.data.length : 0), 0);
  };
  expect(await dump(2 ** 24 - 1)).toBe(2 ** 24 - 1);
  await expect(dump(2 ** 24 + 2 ** 20)).rejects.toMatchObject({ code: "MESSAGE_TOO_LARGE" });
});

/** Makes `os.raw`: GRUB, the kernel `$2`, and an initrd with BusyBox and the agent `$1`, which may not set the time. */
const imageScript = `set -e
mkdir -p root/{bin,dev,proc,sys,modules,tmp}
cp /bin/busybox "$1" root/bin/
cp -L --parents $(ldd "$1" | grep -o '/[^ ]*') root/
{
  echo '#!/bin/busybox sh'
  echo '/bin/busybox --install -s /bin; export PATH=/bin; mount -t devtmpfs x /dev; mount -t proc x /proc; mount -t sysfs x /sys'
  modprobe -S "\${2#/boot/vmlinuz-}" --show-depends -a virtio_pci virtio_console | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
    while read -r module; do cp "$module" root/modules/; echo "insmod /modules/\${module##*/}"; done
  echo 'until port=$(grep -l guest_agent /sys/class/virtio-ports/*/name); do sleep 1; done; port=\${port%/name}'
  echo 'exec qemu-ga -b guest-set-time -p /dev/\${port##*/} -t /tmp -f /tmp/pid'
} >root/init
chmod +x root/init
(cd root && find . | busybox cpio -o -H newc 2>/dev/null) >initrd
sectors() { echo $((($(stat -c %s "$1") + 511) / 512)); }
printf 'linux (hd0)2048+%s console=ttyS0 quiet\\ninitrd (hd0)65536+%s\\nboot\\n' "$(sectors "$2")" "$(sectors initrd)" >grub.cfg
grub-mkimage -O i386-pc -c grub.cfg -p / -o core.img biosdisk linux boot
cat /usr/lib/grub/i386-pc/boot.img core.img >os.raw
dd if="$2" of=os.raw bs=1M seek=1 status=none
dd if=initrd of=os.raw bs=1M seek=32 status=none
truncate -s 56M os.raw`;

const step = story("the clock of a guest whose agent refuses to set it", { skip: reason !== null });
let cluster: Cluster;

const give = (line: string) => cluster.any.json([...line.split(" "), "--timeout", `${waitMs}ms`]);
const inGuest = async (...argv: string[]) =>
  succeeded(await cluster.any.process(["vm", "exec", "db", "--", ...argv])).stdout;
const clockTrouble = async () => (await cluster.vm("db")).troubles?.find(({ kind }: Json) => kind === "guest-clock");

/** A clock that is late by an hour cannot be taken for the delay of a busy machine. */
async function loseTime(date: string): Promise<void> {
  await inGuest(...date.split(" "), "-u", "-s", `@${Math.round(Date.now() / 1_000) - 3_600}`);
  await give("vm pause db --wait");
  await delay(3_500);
  await give("vm resume db --wait");
}

step("is set by `date` after a pause", async () => {
  execFileSync("bash", ["-c", imageScript, "image", qemuGa, await findKernel("/boot")], { cwd: run.directory });
  cluster = await run.cluster(1, steadyVms);
  await cluster.work();
  await give(`image import ${join(run.directory, "os.raw")} --name os`);
  await give("vm create db --image os --memory 256 --offline --boot-deadline 280s --wait");
  await loseTime("date");
  const isSet = async () => Date.now() / 1_000 - Number(await inGuest("date", "+%s")) < 60;
  await eventually(isSet, waitMs, "the clock is set");
});

step("is a trouble if the guest has no `date` either", async () => {
  await inGuest("rm", "/bin/date");
  await loseTime("busybox date");
  const isReported = async () => /^its clock is 3\d{3} s behind after a pause/.test((await clockTrouble())?.reason);
  await eventually(isReported, waitMs, "the VM has a trouble");
});

step("is no trouble any more when the guest has corrected it", async () => {
  const isOver = async (): Promise<boolean> => {
    await inGuest("busybox", "date", "-u", "-s", `@${Math.round(Date.now() / 1_000)}`);
    return (await clockTrouble()) === undefined;
  };
  await eventually(isOver, waitMs, "the trouble ends");
  await give("vm stop db --force --wait");
});
