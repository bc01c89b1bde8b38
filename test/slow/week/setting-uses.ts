/** The place of each setting in the week. `test/unit/cli/program/week-settings.test.ts` fails if one has no row. */

import type { SettingName } from "../../../src/core/state-machine/model/vms/vm-settings.ts";

export type Workload = "db" | "pc" | "api";

/** The flags with which workloads are created, or why none has the setting. `$SITE` is the directory of the site. */
type SettingUse = Readonly<Partial<Record<Workload, string>>> | { readonly reason: string };

const both = (flags: string): SettingUse => ({ db: flags, pc: flags });
const health = "--health-interval 5s --health-timeout 60s";

export const settingUses: Readonly<Record<SettingName, SettingUse>> = {
  description: both("--description of-the-week"),
  driver: both("--driver qemu"),
  image: { db: "--image linux", pc: "--image loader" },
  cpus: { db: "--cpus 1", pc: "--cpus 2" },
  cpu: { pc: "--cpu host" },
  memory: { db: "--memory 96", pc: "--memory 32" },
  disk: both("--disk 4"),
  volume: both("--volume data=2"),
  replicas: both("--replicas 2"),
  storage: both("--storage fast"),
  "disk-bus": { pc: "--disk-bus virtio" },
  cdrom: { reason: "The week has no ISO image. pc.test.ts changes the CD, and moves the VM with it." },
  firmware: { pc: "--firmware bios" },
  tpm: { pc: "--tpm" },
  hyperv: { pc: "--hyperv" },
  clock: { pc: "--clock local" },
  "machine-type": { pc: "--machine-type pc-q35-7.1" },
  "nic-model": { pc: "--nic-model virtio" },
  network: both("--network lan"),
  publish: { db: "--publish 0.0.0.0:8080:80", pc: "--publish 0.0.0.0:2323:23" },
  allow: both("--allow tcp:1-8999 --allow ping"),
  offline: { reason: "It excludes a network and a port. The copy that `backup test` boots has it." },
  share: { pc: "--share files=$SITE/shared" },
  device: { reason: "It needs a PCI device and an IOMMU, which the machines of a test lack." },
  restart: { ...both("--restart always"), api: "--restart always" },
  failover: { db: "--failover lease", pc: "--failover never" },
  health: { db: `--health http:80/ ${health}`, pc: `--health console:login ${health}` },
  "boot-deadline": both("--boot-deadline 4m"),
  "start-within": both("--start-within 10m"),
  "stop-timeout": { db: "--stop-timeout 1m", pc: "--stop-timeout 10s" },
  "start-order": { db: "--start-order 1", pc: "--start-order 2" },
  project: { ...both("--project shop"), api: "--project shop" },
  label: { db: "--label app=db", pc: "--label app=pc" },
  placement: { db: "--strategy most-available --prefer-apart app=pc", pc: "--prefer-apart app=db" },
  priority: both("--priority 5"),
  preempt: both("--preempt"),
  protect: { db: "--protect" },
  hostname: { pc: "--hostname desktop" },
  "ssh-key": { pc: "--ssh-key key.pub" },
  "password-file": { pc: "--password-file password" },
  "user-data": { pc: "--user-data user-data" },
  "meta-data": { pc: "--meta-data meta-data" },
  "network-config": { pc: "--network-config network-config" },
  // All words after `--` belong to the program, so this row is the last.
  program: { api: "-- tail -f /etc/passwd" },
};

/** Returns the settings that a workload has, each with its flags. */
export function settingsOf(workload: Workload): readonly (readonly [SettingName, string])[] {
  return Object.entries(settingUses).flatMap(([name, use]) =>
    "reason" in use || use[workload] === undefined ? [] : [[name as SettingName, use[workload]] as const],
  );
}
