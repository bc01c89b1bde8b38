/** For each attribute of each resource of the provider: a change, in all spellings that are accepted. */

import { createHash } from "node:crypto";
import type { Value, Values } from "../../../src/cli/provider/values.ts";
import { BackupKey } from "../../../src/base/os/backup-key.ts";
import { bootDisk } from "../support/boot-disk.ts";

export interface Sample {
  /**
   * One value in its spellings and orders. The first is the one that an import gives; the others are no change. `$ROOT`
   * is the folder of the test, and `$SERVER` and `$PORT` are the URL and the port of its HTTP server.
   */
  readonly to: readonly Value[];
  /** Further spellings, for which the plan shows an update: only the cluster knows that they mean the same. */
  readonly alike?: readonly Value[];
  /** Spellings of the value that the attribute has when it is omitted. */
  readonly usual?: readonly Value[];
  /** Further attributes, before and after the change. */
  readonly beside?: Values;
  /** The attributes that the plan may leave unknown. */
  readonly unknown?: readonly string[];
  readonly replaces?: true;
  /** The number of workers that the change needs. Default: one. */
  readonly workers?: 0 | 2;
  /** An import does not give the value: it is a secret, or only the provider uses it. */
  readonly isUnread?: true;
  /** The change cannot be undone. */
  readonly isFinal?: true;
  /** Of a VM: a running one gets the value at its next start. */
  readonly waits?: true;
  /** Of a VM: the change stops or starts it, or needs more than a shared running VM has. */
  readonly needsOwnVm?: true;
}

export interface ResourceSamples {
  readonly base: Values;
  readonly samples: Readonly<Record<string, Sample>>;
}

export const firstKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl anna";
export const secondKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGb0QkR8m1yZkq0q0w1mXh7R0p7m6YQm0b9cJQ5m1Q2x ben";
export const baseDisk = bootDisk("base login: ");
const baseHash = createHash("sha256").update(baseDisk).digest("hex");

const labels = (key: string): Sample => ({
  to: [
    [`${key}1=a`, `${key}2=b`],
    [`${key}2=b`, `${key}1=a`],
  ],
  usual: [[]],
});
const on = { to: [true], usual: [false] } as const;
const checked = { health: "process" };

const vm: Readonly<Record<string, Sample>> = {
  name: { to: ["renamed"], unknown: ["state"], needsOwnVm: true },
  driver: { to: ["process"], usual: ["qemu"], beside: { image: null, disk: null }, replaces: true, needsOwnVm: true },
  image: { to: ["other"], replaces: true, needsOwnVm: true },
  cpus: { to: [2], usual: [1], waits: true },
  cpu: { to: ["host"], waits: true },
  memory: { to: ["1GiB", "1024", "1024MiB", "1G"], usual: ["128MiB"], waits: true },
  disk: { to: ["16MiB", "16"], isFinal: true },
  volume: {
    to: [
      ["data=2MiB", "logs=1MiB"],
      ["logs=1", "data=2"],
    ],
    usual: [[]],
    isFinal: true,
  },
  replicas: { to: [2], usual: [1], workers: 2, needsOwnVm: true },
  storage: { to: ["fast"], usual: ["default"], needsOwnVm: true },
  disk_bus: { to: ["sata"], usual: ["virtio"], waits: true },
  cdrom: { to: ["drivers"], usual: [""] },
  firmware: { to: ["bios"], isFinal: true, waits: true },
  tpm: { ...on, needsOwnVm: true },
  hyperv: { ...on, waits: true },
  clock: { to: ["local"], usual: ["utc"], waits: true },
  allow: {
    to: [
      ["ping", "tcp:22,from=fd00::/64"],
      ["TCP:22,from=fd00:0::0/64", "ping"],
    ],
    isFinal: true,
  },
  machine_type: { to: ["pc-q35-7.1"], isFinal: true, waits: true },
  nic_model: { to: ["e1000e"], usual: ["virtio"], waits: true },
  network: {
    to: [
      ["lan,address=10.100.0.9,mac=52:54:00:aa:00:01", "user"],
      ["lan,mac=52-54-00-AA-00-01,address=10.100.0.9", "user"],
    ],
    alike: [["lan,address=10.100.0.9,mac=52:54:00:aa:00:01"], ["lan,mac=52:54:00:aa:00:01"]],
    usual: [["user"], []],
    unknown: ["addresses"],
    needsOwnVm: true,
  },
  publish: {
    to: [
      ["127.0.0.1:28080:80", "udp:127.0.0.1:28053:53"],
      ["28053:53/udp", "28080:80"],
    ],
    usual: [[]],
  },
  offline: { ...on, unknown: ["addresses"], waits: true },
  share: {
    to: [
      ["a=$ROOT", "b=$ROOT/n1"],
      ["b=$ROOT/n1", "a=$ROOT"],
    ],
    usual: [[]],
    waits: true,
  },
  device: { to: [["0000:7f:1f.7"]], usual: [[]], waits: true },
  restart: { to: ["always"], usual: ["never"] },
  restart_limit: { to: [3], usual: [0], beside: { restart: "always" } },
  restart_backoff: { to: ["2m", "120s", "120000ms"], usual: ["1s"], beside: { restart: "always" } },
  failover: { to: ["lease"], usual: ["never"], isFinal: true, waits: true },
  health: { to: ["process"] },
  health_interval: { to: ["1m", "60s"], usual: ["10s"], beside: checked },
  health_timeout: { to: ["5s", "5000ms"], usual: ["2s"], beside: checked },
  health_threshold: { to: [5], usual: [3], beside: checked },
  boot_deadline: { to: ["4m", "240s"], usual: ["5m"] },
  start_within: { to: ["20m", "1200s"] },
  stop_timeout: { to: ["1s", "1000ms"], usual: ["3m"], isFinal: true },
  start_order: { to: [2], usual: [0] },
  project: { to: ["shop"], usual: [""] },
  protect: on,
  description: { to: ["two\nlines"], usual: [""] },
  label: labels("app"),
  near: labels("near"),
  apart: labels("apart"),
  prefer_near: labels("near"),
  prefer_apart: labels("apart"),
  strategy: { to: ["bin-pack"], usual: ["most-available"] },
  spread: { to: ["zone"] },
  prefer: { to: ["zone=a"] },
  priority: { to: [5], usual: [0] },
  preempt: on,
  hostname: { to: ["shop"], usual: [""] },
  ssh_key: {
    to: [[firstKey, secondKey], [`${firstKey}\n${secondKey}\n`], [`${secondKey}\r\n`, firstKey]],
    usual: [[]],
  },
  password: { to: ["open sesame"], isUnread: true },
  user_data: { to: ["#!/bin/sh\ntrue\n"], alike: ["\n#!/bin/sh\r\ntrue\r\n"], usual: [""], isUnread: true },
  meta_data: { to: ["zone: a"], alike: ['{"zone": "a"}'], usual: [""], isUnread: true },
  network_config: { to: ["version: 2\n"], usual: [""], isUnread: true },
  node: { to: ["n1"], isUnread: true },
  start: { to: [true], unknown: ["worker", "state"], beside: { stop_timeout: "100ms" }, needsOwnVm: true },
  wait: { to: [false], usual: [true], isUnread: true },
};

const content = { unknown: ["digest", "file_sha256"], isUnread: true } as const;
const kernel = { source: "$ROOT/kernel", initrd: "$ROOT/initrd" };

const image: Readonly<Record<string, Sample>> = {
  name: { to: ["renamed"], replaces: true },
  source: { ...content, to: ["$ROOT/other.raw"], alike: ["$ROOT/./other.raw"] },
  initrd: { ...content, to: ["$ROOT/initrd2"], beside: kernel },
  disk: { ...content, to: ["$ROOT/base.raw"], beside: kernel },
  cmdline: { to: ["quiet"], unknown: content.unknown, beside: kernel },
  memory: { to: ["1GiB", "1024"], unknown: content.unknown },
  ready: { to: ["base"], unknown: content.unknown },
  sha256: {
    to: [baseHash, baseHash.toUpperCase()],
    beside: { source: "$SERVER/base.raw" },
    isUnread: true,
    isFinal: true,
  },
  checksums: { to: ["$ROOT/SHA256SUMS"], isUnread: true },
  no_checksum: { ...on, isUnread: true },
};

const pool = { range: "10.9.0.0/24", bridge: "br9", pool: "10.9.0.10-10.9.0.20" };
const ofPool = { beside: pool, replaces: true } as const;

const network: Readonly<Record<string, Sample>> = {
  name: { to: ["renamed"], replaces: true },
  range: { to: ["10.8.0.0/24"], replaces: true, isFinal: true },
  internal: { ...on, replaces: true },
  // The kernel of a worker may lack the cipher.
  encrypted: { ...on, replaces: true, workers: 0 },
  project: { to: ["shop"], replaces: true },
  bridge: { ...ofPool, to: ["br8"] },
  pool: { ...ofPool, to: ["10.9.0.30-10.9.0.40"] },
  vlan: { ...ofPool, to: [7] },
  gateway: { ...ofPool, to: ["10.9.0.1"] },
  // The order of name servers matters, so another one is another value.
  dns: { ...ofPool, to: [["10.9.0.3", "10.9.0.2"]], usual: [[]] },
};

const project: Readonly<Record<string, Sample>> = {
  ports: { to: ["8000-8099,9000", "9000,8000-8099"], usual: ["none"] },
  name: { to: ["renamed"], replaces: true },
  cpus: { to: [0] },
  memory: { to: ["2GiB", "2048"], usual: ["none"] },
  disk: { to: ["1024GiB", "1TiB"], usual: ["none"] },
  vms: { to: [3] },
  snapshots: { to: ["2GiB", "2048"], usual: ["none"] },
  pools: { to: ["default,fast", "fast,default"], usual: ["none"] },
};

const s3 = { to: "s3://backups", endpoint: "$SERVER", access_key: "access", secret_key: "secret" };
const getsKey = { unknown: ["recovery_key", "if_destroyed"], isFinal: true } as const;

const schedule: Readonly<Record<string, Sample>> = {
  name: { to: ["renamed"], replaces: true },
  vms: { to: [["db", "web"], ["web", "db"], ["db, web"]], usual: [[]] },
  project: { to: ["shop"] },
  cluster: { to: [true], beside: { vms: ["db"], cluster: false } },
  at: { to: [["04:30", "15:00"], ["3pm", "4:30"], ["15:00,04:30"]] },
  zone: { to: ["Europe/Berlin"], usual: ["UTC"] },
  to: { to: ["$ROOT/other", "$ROOT/other/"] },
  local: on,
  endpoint: { to: ["http://localhost:$PORT", "http://localhost:$PORT/"], beside: s3 },
  region: { to: ["eu-west-1"], usual: ["us-east-1"], beside: s3 },
  keep: { to: ["7d,4w", "4w,7d"], usual: ["all"] },
  encrypt: { ...on, ...getsKey, beside: { forget_key: true } },
  lock: { to: ["30d"], usual: ["none"], beside: s3, isFinal: true },
  parallel: { to: [3], usual: [8] },
  bandwidth: { to: ["50MiB", "50"] },
  test: { to: ["weekly"], usual: ["never"] },
  access_key: { to: ["other"], beside: s3, isUnread: true },
  secret_key: { to: ["other"], beside: s3, isUnread: true },
  forget_key: { ...on, isUnread: true },
  recovery_key: { ...getsKey, beside: { forget_key: true }, to: [BackupKey.random().recoveryKey], isUnread: true },
};

export const resourceSamples: Readonly<Record<string, ResourceSamples>> = {
  blixard_vm: { base: { name: "one", image: "base", disk: "8MiB", start: false }, samples: vm },
  blixard_image: { base: { name: "one", source: "$ROOT/base.raw" }, samples: image },
  blixard_network: { base: { name: "one" }, samples: network },
  blixard_project: { base: { name: "one" }, samples: project },
  // No run of a schedule may begin during the test.
  blixard_backup_schedule: {
    base: { name: "one", cluster: true, at: [`${(new Date().getUTCHours() + 12) % 24}:00`], to: "$ROOT/backups" },
    samples: schedule,
  },
  blixard_key: {
    base: { key: "/one", value: "1" },
    samples: { key: { to: ["/other"], replaces: true }, value: { to: [""], unknown: ["version"] } },
  },
};
