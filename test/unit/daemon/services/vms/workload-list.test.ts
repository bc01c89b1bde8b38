/** Lists of VMs, services and tasks that exceed the size of a message, and how `task list` combines them. */

import { expect, test, vi } from "vitest";
import { DaemonSession } from "../../../../../src/client/session/daemon-session.ts";
import { listWorkloads } from "../../../../../src/client/vms/workload-list.ts";
import { taskService } from "../../../../../src/daemon/services/vms/program-service.ts";
import type { VmServiceParts } from "../../../../../src/daemon/services/vms/vm-service-parts.ts";
import { listKind } from "../../../../../src/daemon/services/vms/vm-service.ts";
import { maxMessageBytes } from "../../../../../src/transport/channel.ts";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { volumeLevel } from "../../../../../src/core/state-machine/model/level.ts";
import type { Name } from "../../../../../src/core/state-machine/model/records.ts";
import { emptyState } from "../../../../../src/core/state-machine/state/state.ts";
import type { Connection } from "../../../../../src/transport/client.ts";
import { local } from "../../../../../src/transport/access/caller.ts";
import {
  taskMethods,
  type VmListRequest,
  type VmListResponse,
} from "../../../../../src/transport/messages.generated.ts";
import { joined } from "../../../../../src/transport/server.ts";
import type { CallContext, InParts, ServiceHandlers } from "../../../../../src/transport/service.ts";
import type { Init } from "../../../../../src/transport/wire.ts";
import { create, StateLog, report, worker } from "../../../core/state-machine/state-log.ts";

const reports = { guests: async () => () => ({}) };
const nameOf = (at: number): string => `t-${String(at).padStart(4, "0")}`;

/** Makes a daemon with `count` tasks, each with an environment of 40,000 characters. */
function daemonWith(count: number): ServiceHandlers["task"] {
  const log = StateLog.started();
  log.accept({ kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 1_000, killBudgetMs: 0 });
  log.accept(worker("n1", { memoryMib: 2 ** 30 }));
  const run = { argv: ["true"], env: Array.from({ length: 10 }, (_, at) => `V${at}=${"v".repeat(4_000)}`) };
  for (let at = 0; at < count; at++) log.accept(create(`task/${nameOf(at)}`, { run, cpus: 0, timeoutMs: 1_000 }));
  const groupMember = { appliedIndex: count, state: log.state, raft: { self: "n1" }, lagMs: () => 0 };
  return taskService({
    clusterId: () => "cluster",
    groupMember,
    localPid: () => 0,
    reports,
  } as unknown as VmServiceParts);
}

const whole = async (parts: InParts<VmListResponse>) =>
  taskMethods.list.responseDeserialize(await joined(taskMethods.list, parts));
const ask = (task: ServiceHandlers["task"], request: Partial<VmListRequest>) =>
  whole(
    task.list({ read: null, after: null, typed: false, onlyTroubled: false, ...request }, {
      caller: local,
    } as CallContext),
  );

/** Makes the session of a command with this daemon. Requests and answers are encoded and decoded. */
function sessionWith(list: (request: VmListRequest) => Promise<VmListResponse>): DaemonSession {
  const call = async (request: Init<VmListRequest>): Promise<unknown> => {
    const bytes = taskMethods.list.responseSerialize(
      await list(taskMethods.list.requestDeserialize(taskMethods.list.requestSerialize(request))),
    );
    expect(bytes.length).toBeLessThanOrEqual(maxMessageBytes);
    return taskMethods.list.responseDeserialize(bytes);
  };
  const connection = { task: { list: call }, close: () => {} } as unknown as Connection;
  return new DaemonSession({ address: "127.0.0.1:1", timeoutMs: null, notify: () => {}, connect: () => connection });
}

test("250 tasks of 40 KB are listed, each once and in order, in messages that clients accept", async () => {
  const task = daemonWith(250);
  const { vms, truncated } = await listWorkloads(
    sessionWith((request) => ask(task, request)),
    "task",
    false,
  );
  expect(vms.map(({ name }) => name)).toEqual(Array.from({ length: 250 }, (_, at) => nameOf(at)));
  expect(truncated).toBe(false);
});

test("a client without support for pages gets the whole list or an error", async () => {
  const { vms, truncated } = await ask(daemonWith(100), { read: null, after: null });
  expect([vms?.length, truncated ?? false]).toEqual([100, false]);
  await expect(ask(daemonWith(250), { read: null, after: null })).rejects.toMatchObject({ code: "MESSAGE_TOO_LARGE" });
});

test("a list has the typed fields only on request, and its pages count their size", async () => {
  const task = daemonWith(100);
  const { vms: plain } = await ask(task, {});
  expect(plain.filter(({ settings, status, placed }) => (settings ?? status ?? placed) !== null)).toEqual([]);
  await expect(ask(task, { typed: true })).rejects.toMatchObject({ code: "MESSAGE_TOO_LARGE" });
  const session = sessionWith((request) => ask(task, { ...request, typed: true }));
  const { vms } = await listWorkloads(session, "task", false);
  expect(vms.map(({ settings }) => [settings?.name, settings?.run?.env.length])).toEqual(
    plain.map(({ name }) => [name, 10]),
  );
});

test("a daemon without support for pages gets one request", async () => {
  const task = daemonWith(3);
  let asked = 0;
  const former = (request: VmListRequest) => ((asked += 1), ask(task, { ...request, after: null }));
  expect((await listWorkloads(sessionWith(former), "task", false)).vms).toHaveLength(3);
  expect(asked).toBe(1);
});

test("a list of the troubled VMs has only these, also if only the leader knows their trouble", async () => {
  const log = StateLog.started();
  log.accept(worker("n1"));
  for (const vm of ["fine", "frozen"])
    for (const command of [create(vm), report(vm, "running", 1)]) log.accept(command);
  const frozen = log.state.vms.get("frozen")!.uuid;
  const guests = async () => (_worker: string, uuid: string) => (uuid === frozen ? { blocked: "full" } : {});
  const groupMember = { appliedIndex: 1, state: log.state, raft: { self: "n1" }, lagMs: () => 0 };
  const parts = {
    clusterId: () => "c",
    groupMember,
    localPid: () => 0,
    reports: { guests },
  } as unknown as VmServiceParts;
  const request = { read: null, after: "", typed: false, onlyTroubled: true };
  const { vms } = await whole(listKind(parts, "vm", request, { caller: local } as CallContext));
  expect(vms).toMatchObject([
    { name: "frozen", observed: "paused", troubles: [{ kind: "disk-wait", reason: "full" }] },
  ]);
});

/** Returns how many rows of the state are read for a list of `count` VMs with two disks each, which have all moved. */
async function rowsReadFor(count: number): Promise<number> {
  const log = new StateLog(emptyState(), volumeLevel);
  log.accept({ kind: "cluster-init", clusterId: "c", level: volumeLevel });
  for (const node of ["n1", "n2"])
    log.accept(worker(node, { drivers: ["qemu"], cpus: 255, memoryMib: 2 ** 30, diskMib: 2 ** 30 }));
  for (let at = 0; at < count; at += 1) {
    const made = create(nameOf(at), { driver: "qemu", diskMib: 10, node: "n1" });
    log.accept({ ...made, start: false, volumes: [{ name: "data", diskMib: 10 }] } as Command);
    log.accept({
      kind: "volume-found",
      name: nameOf(at) as Name,
      uuid: log.state.vms.get(nameOf(at))!.uuid,
      node: "n2",
    });
  }
  const reads = [log.state.vms, log.state.copies, log.state.workers].map((table) => vi.spyOn(table, "get"));
  const groupMember = { appliedIndex: 1, state: log.state, raft: { self: "n1" }, lagMs: () => 0 };
  const parts = { clusterId: () => "cluster", groupMember, localPid: () => 0, reports } as unknown as VmServiceParts;
  const { vms } = await whole(
    listKind(parts, "vm", { read: null, after: "", typed: true, onlyTroubled: false }, {
      caller: local,
    } as CallContext),
  );
  expect(vms).toHaveLength(count);
  return reads.reduce((total, { mock }) => total + mock.calls.length, 0);
}

test("the work for a list of VMs grows with their number, not faster", async () => {
  const few = await rowsReadFor(40);
  const many = await rowsReadFor(160);
  expect(few).toBeGreaterThanOrEqual(40);
  expect(many).toBeLessThanOrEqual(4 * few);
});
