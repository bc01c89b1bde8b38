/**
 * Requests as programs of `7f81afda` send them. `former-meaning.test.ts` sends each one whole, and with zeros and
 * missing fields. Never adapt one to a later release: it stands for programs that nobody changes.
 */

import type { Json } from "../system/support/program.ts";
import type { Topic } from "./cluster-effects.ts";

export type Call = readonly [method: string, request: Json];

export interface RecordedRequest {
  readonly method: string;
  /** The fields that stay in every variant. */
  readonly fixed?: Json;
  readonly fields: Json;
  /** Fields that are tried in all combinations of absent, zero and given. */
  readonly crossed?: readonly string[];
  readonly before?: readonly Call[];
  /** The part of the cluster that shows the effect. */
  readonly topic: Topic;
}

export const largeWorker = { cpus: 1_000, memoryMib: 1_000_000, diskMib: 100_000 };

/** The VM that is created with these fields does not run. */
const stoppedVm = { driver: "qemu", cpus: 2, memoryMib: 200, diskMib: 2, labels: ["app=old"], priority: 3 };

/** Returns the requests for an object of this name. `number` differs for each name. Mail would go to `smtpServer`. */
export function recordedRequests(name: string, number: number, smtpServer = ""): readonly RecordedRequest[] {
  const key = `/${name}`;
  const vm: Call = ["Vm.Create", { name, ...stoppedVm, restart: "always", restartLimit: 4, description: "old" }];
  const withVolume: readonly Call[] = [vm, ["Vm.CreateVolume", { vm: name, disk: { name: "logs", diskMib: 1 } }]];
  const ofVm = { fixed: { name }, before: [vm], topic: "vm" } as const;
  const ofProcess = { ...ofVm, before: [["Vm.Create", { name, driver: "process" }]] } as const;
  const ofVolume = { fixed: { vm: name }, fields: { disk: "logs" }, before: withVolume, topic: "vm" } as const;
  const detach: Call = ["Vm.DetachVolume", { vm: name, disk: "logs" }];
  const ofKey = { fixed: { key }, before: [["Kv.Put", { key, value: "old" }]], topic: "key" } as const;
  const limits = [{ resource: "cpus", isLimited: true, limit: 4 }];
  const project: Call = ["Cluster.CreateProject", { name, limits: [{ resource: "cpus", isLimited: true, limit: 9 }] }];
  const plainSchedule = { all: true, minutes: [quietMinute], zone: "UTC", to: "/nonexistent", local: true };
  const schedule: Call = ["Cluster.SetSchedule", { name, schedule: { ...plainSchedule, keep: { latest: 9 } } }];
  const mail = { mailTo: ["a@example.org"], mailFrom: "b@example.org" };
  const program = { run: { argv: ["true"], env: ["A=b"], cwd: "/" } };
  return [
    {
      method: "Worker.Register",
      fields: { cpus: 77, memoryMib: 512, diskMib: 777, reset: true, labels: ["zone=b"], clearLabels: true },
      crossed: ["cpus", "memoryMib", "diskMib"],
      before: [["Worker.Register", { ...largeWorker, labels: ["zone=a"] }]],
      topic: "worker",
    },
    {
      method: "Worker.SetAdmin",
      fields: { node: "n1", admin: "draining", live: true },
      before: [["Worker.SetAdmin", { node: "n1", admin: "active" }]],
      topic: "worker",
    },
    { method: "Kv.Put", ...ofKey, fields: { value: "new" } },
    { method: "Kv.PutIfAbsent", fixed: { key }, fields: { value: "new" }, topic: "key" },
    {
      method: "Kv.CompareAndSwap",
      ...ofKey,
      fields: { value: "new", ifVersion: 1, ifValue: "old" },
      crossed: ["ifVersion", "ifValue"],
    },
    { method: "Kv.Delete", ...ofKey, fields: { ifVersion: 1 } },
    {
      method: "Kv.Batch",
      ...ofKey,
      fixed: {},
      fields: { operations: [{ compareAndSwap: { key, value: "new", ifVersion: 1 } }] },
    },
    { method: "Cluster.CreateProject", fixed: { name }, fields: { limits }, topic: "project" },
    { method: "Cluster.SetProject", fixed: { name }, fields: { limits }, before: [project], topic: "project" },
    { method: "Cluster.DeleteProject", fields: { name }, before: [project], topic: "project" },
    { method: "Cluster.CreateNetwork", fixed: { name }, fields: { settings: { internal: true } }, topic: "network" },
    {
      method: "Cluster.CreateNetwork",
      fixed: { name },
      fields: { settings: poolIn(`172.${16 + (number >> 8)}.${number % 256}`) },
      topic: "network",
    },
    {
      method: "Cluster.DeleteNetwork",
      fields: { name },
      before: [["Cluster.CreateNetwork", { name }]],
      topic: "network",
    },
    {
      method: "Cluster.SetSchedule",
      fixed: { name: "nightly" },
      fields: {
        schedule: {
          ...plainSchedule,
          all: false,
          vms: ["absent"],
          cluster: true,
          keep: { latest: 2, days: 3 },
          parallel: 2,
          bandwidthMib: 5,
          test: "weekly",
        },
      },
      before: [[schedule[0], { ...schedule[1], name: "nightly" }]],
      topic: "schedules",
    },
    { method: "Cluster.RemoveSchedule", fields: { name }, before: [schedule], topic: "schedules" },
    {
      method: "Cluster.SetNotifyTarget",
      fixed: { name: "team", smtpServer },
      fields: { ...mail, everyMs: 3_600_000 },
      before: [["Cluster.RemoveNotifyTarget", { name: "team" }]],
      topic: "targets",
    },
    {
      method: "Cluster.RemoveNotifyTarget",
      fields: { name: "team" },
      before: [["Cluster.SetNotifyTarget", { name: "team", smtpServer, ...mail }]],
      topic: "targets",
    },
    {
      method: "Cluster.SetTreeLimit",
      fields: { limitMib: 50 },
      before: [["Cluster.SetTreeLimit", { limitMib: 70 }]],
      topic: "cluster",
    },
    {
      method: "Cluster.SetVoters",
      fields: { count: 3, hold: true },
      before: [["Cluster.SetVoters", { count: 1 }]],
      topic: "cluster",
    },
    { method: "Cluster.SetFailover", fields: { afterMs: 900_000 }, topic: "failover" },
    {
      method: "Vm.Create",
      fixed: { name },
      fields: {
        ...stoppedVm,
        image: "default",
        node: "n1",
        publish: [{ protocol: "udp", address: "127.0.0.1", port: 20_000 + number, guestPort: 53 }],
        restart: "on-failure",
        restartLimit: 4,
        restartBackoffMs: 500,
        bootDeadlineMs: 20_000,
        startWithinMs: 200_000,
        health: { kind: "console", text: "up", intervalMs: 5_000, timeoutMs: 1_000, threshold: 2 },
        place: { strategy: "spread", label: "zone", preferApart: ["app=db"] },
        preempt: true,
        cloudInit: {
          hostname: "shop",
          sshKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl anna"],
          userData: "#!/bin/sh\n",
        },
        disks: [{ name: "logs", diskMib: 1 }],
        cpu: "host",
        description: "shop",
        failover: "lease",
        bindsDisk: true,
        replicas: 1,
      },
      topic: "vm",
    },
    {
      method: "Vm.Set",
      ...ofVm,
      fields: {
        cpus: 3,
        memoryMib: 300,
        diskMib: 4,
        disk: "root",
        labels: ["app=new"],
        clearLabels: true,
        restart: "on-failure",
        restartLimit: 2,
        restartBackoffMs: 500,
      },
    },
    {
      method: "Vm.Set",
      ...ofVm,
      fields: {
        settings: ["cpus", "memory", "description", "priority", "label", "restart"],
        values: { cpus: 3, memoryMib: 300, description: "new", priority: 5, labels: ["app=new"], restart: "always" },
      },
    },
    { method: "Vm.Rename", ...ofVm, fields: { newName: `${name}-new` } },
    { method: "Vm.GrowDisk", ...ofVm, fields: { diskMib: 4, disk: "root" } },
    { method: "Vm.CreateVolume", ...ofVm, fixed: { vm: name }, fields: { disk: { name: "logs", diskMib: 1 } } },
    { method: "Vm.DetachVolume", ...ofVolume },
    { method: "Vm.AttachVolume", ...ofVolume, before: [...withVolume, detach] },
    { method: "Vm.DeleteVolume", ...ofVolume, before: [...withVolume, detach] },
    { method: "Vm.Delete", ...ofVm, fields: { uuid: "00000000-0000-4000-8000-000000000000" } },
    { method: "Vm.Start", ...ofProcess, fixed: {}, fields: { name } },
    { method: "Vm.Restart", ...ofProcess, fields: { force: true } },
    {
      method: "Vm.Stop",
      ...ofVm,
      fields: { force: true, graceMs: 700 },
      before: [["Vm.Create", { name, driver: "process", start: true }]],
    },
    { method: "Service.Start", fixed: { name }, fields: { ...program, memoryMib: 20 }, topic: "service" },
    {
      method: "Task.Submit",
      fixed: { name, run: { argv: ["true"] } },
      fields: { taskTimeoutMs: 9_000 },
      topic: "task",
    },
  ];
}

/** No schedule runs during the test. */
export const quietMinute = ((new Date().getUTCHours() + 12) % 24) * 60;

function poolIn(prefix: string): Json {
  const addresses = {
    poolFirst: `${prefix}.10`,
    poolLast: `${prefix}.20`,
    gateway: `${prefix}.1`,
    dns: [`${prefix}.2`],
  };
  return { range: `${prefix}.0/24`, bridge: "br9", vlan: 7, ...addresses };
}

/** The changes with a request id that are not replayed, by the reason. */
export const notReplayed: Readonly<Record<string, readonly string[]>> = {
  "needs a cluster with keys": [
    "Cluster.AddUser",
    "Cluster.CreateApiToken",
    "Cluster.CreateUserToken",
    "Cluster.RemoveUser",
    "Cluster.RevokeApiToken",
    "Cluster.SetUserRole",
    "Cluster.SetWeb",
  ],
  "needs further nodes": [
    "Cluster.CreateToken",
    "Cluster.RecoverShard",
    "Cluster.StartMaintenance",
    "Cluster.StopMaintenance",
    "Service.Migrate",
    "Vm.ForgetVolume",
    "Vm.Migrate",
    "Worker.Remove",
  ],
  "starts long work, or needs its result": [
    "Cluster.AcknowledgeViolation",
    "Cluster.BeginShutdown",
    "Cluster.BeginStartup",
    "Cluster.BeginValidation",
    "Cluster.EndValidation",
    "Cluster.RecordCheckpoint",
    "Cluster.ReportViolation",
    "Cluster.RestoreBackup",
    "Cluster.RunSchedule",
    "Cluster.SetCheck",
    "Cluster.SetShards",
    "Cluster.TestNotifyTarget",
    "Image.Add",
    "Image.Remove",
    "Vm.CreateWithDisk",
  ],
  "needs a damaged disk, or one of a former worker": ["Vm.AcknowledgeDamage", "Vm.ImportVolume", "Vm.SalvageDisk"],
  "has the request of a call that is replayed": [
    "Service.Remove",
    "Service.Restart",
    "Service.Stop",
    "Task.Cancel",
    "Task.Remove",
    "Vm.Pause",
    "Vm.Resume",
  ],
  "changes nothing": ["Cluster.PlanMaintenance", "Cluster.ReadScheduleKey", "Service.Plan", "Vm.Inspect", "Vm.Plan"],
};
