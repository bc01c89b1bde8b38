/**
 * A real Debian on the machine of `--os windows` (row X9): Secure Boot, a TPM, SATA and e1000e. After its first boot,
 * only a boot entry in the UEFI variables leads to its boot loader.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect } from "vitest";
import { type Cluster, steadyVms } from "../system/support/cluster.ts";
import { eventually } from "../system/support/eventually.ts";
import { endProcessesIn } from "../system/support/own-processes.ts";
import { succeeded } from "../system/support/program.ts";
import { useRun } from "../system/support/run.ts";
import { story } from "../system/support/story.ts";
import { debianImage } from "./guest.ts";

const run = useRun();
const waitMs = 1_800_000;
let cluster: Cluster;

async function blixard(...words: readonly string[]): Promise<string> {
  const options = { environment: { BLIXARD_ADDR: cluster.any.address }, deadlineMs: waitMs };
  const at = words.includes("--") ? words.indexOf("--") : words.length;
  return succeeded(await run.cli(words.toSpliced(at, 0, "--timeout", "30m"), options)).stdout.trim();
}

async function inGuest(vm: string, script: string): Promise<string> {
  await eventually(
    async () => (await blixard("vm", "exec", vm, "--", "echo", "up")) === "up",
    waitMs,
    "the agent runs",
  );
  return blixard("vm", "exec", vm, "--", "sh", "-ec", script);
}

const inSync = (): Promise<unknown> =>
  eventually(async () => (await cluster.vm("pc")).secondCopy.state === "in-sync", waitMs, "the copy is in sync");

/** The sealed object is persistent in the TPM, and bound to the state of Secure Boot. */
const seal = `cd /tmp
tpm2_createprimary -Q -G ecc -c primary
tpm2_createpolicy -Q --policy-pcr -l sha256:7 -L policy
printf 'correct horse' | tpm2_create -Q -C primary -L policy -i - -u public -r private
tpm2_load -Q -C primary -u public -r private -c sealed
tpm2_evictcontrol -Q -c sealed 0x81000001`;

/** A booting guest extends other PCRs. The TPM then answers `TPM_RC_PCR_CHANGED` (0x128), and only that is retried. */
const unseal = `for attempt in 1 2 3 4 5; do
  tpm2_unseal -c 0x81000001 -p pcr:sha256:7 2>/run/unseal && break
  cat /run/unseal >&2
  grep -qF '(0x128)' /run/unseal
  sleep 5
done`;

const installLoader = `mount /dev/sda2 /mnt
mv /mnt/EFI/BOOT/BOOTX64.EFI /mnt/EFI/debian/shimx64.efi
mv /mnt/EFI/BOOT/grubx64.efi /mnt/EFI/debian/
rmdir /mnt/EFI/BOOT
umount /mnt
efibootmgr --quiet --create --disk /dev/sda --part 2 --label debian --loader '\\EFI\\debian\\shimx64.efi'`;

async function expectWhole(vm = "pc"): Promise<void> {
  const script = `${unseal}; echo; mokutil --sb-state; efibootmgr`;
  const answer = await inGuest(vm, script);
  expect(answer).toMatch(/^correct horse\nSecureBoot enabled\n/);
  expect(answer).toContain(`Boot${/BootCurrent: (\w+)/.exec(answer)?.[1]}* debian`);
}

beforeAll(async () => {
  const image = debianImage("pc");
  cluster = await run.cluster(3, steadyVms);
  await cluster.work("--memory", "2048");
  await blixard("image", "import", image, "--name", "debian");
});

const step = story("a Debian keeps its boot entry and its sealed secret", { stepMs: 2 * waitMs });

step("it boots with Secure Boot from SATA, and gets an address by e1000e", async () => {
  const flags = ["--image", "debian", "--os", "windows", "--memory", "512", "--replicas", "2"];
  await blixard("vm", "create", "pc", "--node", "n1", ...flags, "--boot-deadline", "30m", "--wait");
  const drivers = "readlink -f /sys/class/net/e*/device/driver /sys/block/sda";
  expect(await inGuest("pc", drivers)).toMatch(/\/e1000e\n.*\/ata\d+\//);
  await eventually(async () => (await inGuest("pc", "ip -4 address")).includes("10.0.2.15/24"), waitMs, "an address");
  expect(await inGuest("pc", "cat /sys/class/input/*/name")).toContain("QEMU USB Tablet");
  await inGuest("pc", `${installLoader}\n${seal}\ntouch /etc/cloud/cloud-init.disabled; sync`);
});

step("memory that it frees returns to the worker", async () => {
  const { pid } = await cluster.vm("pc");
  const residentMib = (): number =>
    Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024;
  await inGuest("pc", "head -c 200M /dev/zero >/dev/shm/filler");
  const filledMib = residentMib();
  // Linux reports only free blocks of 2 MiB.
  await inGuest("pc", "rm /dev/shm/filler; echo 1 >/proc/sys/vm/compact_memory");
  await eventually(() => residentMib() < filledMib - 100, 120_000, "QEMU has returned half of it");
});

step("after a restart", async () => {
  await blixard("vm", "restart", "pc", "--grace", "10m", "--wait");
  await expectWhole();
});

step("after a live migration", async () => {
  await inSync();
  await blixard("vm", "migrate", "pc", "--live", "--wait");
  await expectWhole();
  await blixard("vm", "backup", "pc", join(run.directory, "pc.vmbackup"));
});

step("after a failover", async () => {
  await inSync();
  const owner = cluster.node((await cluster.vm("pc")).ownerName);
  await owner.kill9();
  await endProcessesIn(owner.dataDir);
  await eventually(
    () => blixard("worker", "drain", owner.name, "--dead", "--yes", "--assert", "it is off"),
    waitMs,
    "a drain",
  );
  await blixard("vm", "wait", "pc");
  await expectWhole();
  await blixard("vm", "stop", "pc", "--force", "--wait");
});

step("after a restore", async () => {
  await blixard("vm", "restore", join(run.directory, "pc.vmbackup"), "--name", "again", "--start", "--wait");
  await expectWhole("again");
});

step("a kernel without its signature does not boot", async () => {
  const { ownerName, uuid } = await cluster.vm("again");
  const text = (): string => readFileSync(join(cluster.node(ownerName).dataDir, "vms", uuid, "console.log"), "latin1");
  const from = text().length;
  await inGuest("again", "sbattach --remove /boot/vmlinuz-*; sync; (sleep 3; reboot -f) >/dev/null 2>&1 &");
  await eventually(() => /bad shim (lock )?signature|invalid signature/.test(text().slice(from)), waitMs, "a refusal");
  expect(text().slice(from)).not.toContain("Linux version");
});
