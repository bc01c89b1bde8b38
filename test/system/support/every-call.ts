/**
 * Makes every call of the proto once, as clients and nodes make it. Calls between nodes are caused by those of clients.
 * A few would need a guest of QEMU, Ceph, another cluster or a third node. They are made so that they are refused.
 */

import { createHash, randomBytes, randomInt, randomUUID } from "node:crypto";
import { mkdirSync } from "node:fs";
import { Client, credentials } from "@grpc/grpc-js";
import { expect } from "vitest";
import type { UserError } from "../../../src/base/errors.ts";
import type { Connection } from "../../../src/transport/client.ts";
import type { VmView } from "../../../src/transport/messages.generated.ts";
import { openSession } from "../../../src/transport/session.ts";
import { askHealth, reflect } from "../../unit/transport/standard-clients.ts";
import { calls as callTable } from "./call-table.ts";
import { eventually } from "./eventually.ts";
import { kernelOf } from "./kernel-file.ts";
import type { TestNode } from "./test-node.ts";
import { connectAsWeb } from "./web-socket.ts";

/**
 * Runs `work`, which makes the `calls`: names such as `Vm.List`, with spaces between them; none if it only prepares
 * others. `at`: the daemon that gets them, if it is not the leader.
 */
export type Row = <T>(calls: string, work: () => Promise<T>, at?: TestNode) => Promise<T>;

export interface Round {
  readonly row: Row;
  /** Differs in each round. */
  readonly name: string;
  /** The leader, and the only member and worker. It has many VMs. */
  readonly node: TestNode;
  readonly client: Connection;
  /** Starts a daemon that is in no cluster. */
  readonly startNode: () => Promise<TestNode>;
  /** Runs a command that must succeed, with contexts of its own. */
  readonly command: (...args: readonly string[]) => Promise<unknown>;
}

export const newId = () => ({ request: { client: randomUUID(), sequence: 1, acknowledged: 1 } });
const patienceMs = 120_000;
const mib = 2 ** 20;
const read = { consistent: true };
const sha256 = (bytes: Buffer): Buffer => createHash("sha256").update(bytes).digest();

async function all<T>(stream: AsyncIterable<T>): Promise<readonly T[]> {
  const messages: T[] = [];
  for await (const message of stream) messages.push(message);
  return messages;
}

/** Waits for the first message of a stream, which stays open until `close`. */
async function opened<T>(stream: AsyncIterable<T>) {
  const iterator = stream[Symbol.asyncIterator]();
  const first = (await iterator.next()).value as T;
  return { first, close: () => iterator.return?.() };
}

const refused = (call: Promise<unknown>, code: string): Promise<void> => expect(call).rejects.toMatchObject({ code });

/** Waits for a change and for its effect on the worker, which belongs to the work of the call. */
async function settled(
  service: Pick<Connection["vm"], "get">,
  name: string,
  observed: string,
  change: Promise<unknown>,
  isReady = (_vm: VmView): boolean => true,
): Promise<void> {
  await change;
  const hasSettled = async (): Promise<boolean> => {
    const vm = await service.get({ name, read }).then(
      (answer) => answer.vm,
      (error: UserError) => (error.code === "NOT_FOUND" ? null : Promise.reject(error)),
    );
    return vm === null ? observed === "gone" : vm.observed === observed && isReady(vm);
  };
  await eventually(hasSettled, patienceMs, `${name} is ${observed}`);
}

export async function callEverything(round: Round): Promise<void> {
  const { row, client } = round;
  // The worker waits for seconds until it refuses a move that it does not know, so the other calls go on meanwhile.
  const move = { name: "vm-0", uuid: randomUUID(), move: 1 };
  const mirror = client.openDisk(move).on("error", () => {});
  const refusal = refused(all(client.vm.carry(move)), "CONFLICT");
  await row("Vm.Carry Vm.MirrorDisk", () => client.vm.get({ name: move.name, read }));
  for (const [name, { sample }] of Object.entries(callTable)) if (sample) await row(name, () => sample(client));
  for (const calls of [statusCalls, webCalls, userCalls, keyCalls, listCalls, imageCalls, poolCalls, programCalls])
    await calls(round);
  for (const calls of [vmCalls, volumeCalls, diskCalls, archiveCalls, validationCalls, shutdownCalls, memberCalls])
    await calls(round);
  await row("Vm.Carry Vm.MirrorDisk", () => refusal.finally(() => mirror.destroy()));
}

async function statusCalls({ row, name, node, client: { cluster } }: Round): Promise<void> {
  await row("Cluster.ReloadNode", () => cluster.reloadNode({}));
  await row("Cluster.AnnounceStop", () => cluster.announceStop({ withdraw: true }));
  await row("Cluster.Initialize", () => refused(cluster.initialize({}), "ALREADY_EXISTS"));
  await row("Cluster.RaiseLevel", () => cluster.raiseLevel({}));
  await row("Cluster.Secure", () => cluster.secure({}));
  await row("Cluster.RotateCa", () => cluster.rotateCa({}).then(() => cluster.rotateCa({ finish: true })));
  const checkpoint = { ...newId(), hash: randomBytes(32).toString("hex"), nodes: [{ node: node.id, seq: 1 }] };
  await row("Cluster.RecordCheckpoint", () => cluster.recordCheckpoint(checkpoint));
  await row("Cluster.ReadCheckpoint", () => refused(all(cluster.readCheckpoint(checkpoint)), "NOT_FOUND"));
  await row("Cluster.SetTreeLimit", () => cluster.setTreeLimit({ ...newId(), limitMib: 4_096 }));
  // A shard cannot be undone, and the other rows are meant for a node that has its keys in `meta`.
  await row("Cluster.SetShards", () => refused(cluster.setShards({ ...newId(), count: 17 }), "INVALID_ARGUMENT"));
  await row("Cluster.RecoverShard", () => refused(cluster.recoverShard({ ...newId(), group: "shard-1" }), "NOT_FOUND"));
  await row("Cluster.SetCheck", () => cluster.setCheck({ ...newId(), on: true }));
  const violation = { ...newId(), nodeId: node.id, seq: 1, law: "Example", detail: name };
  await row("Cluster.ReportViolation", () => cluster.reportViolation(violation));
  await row("Cluster.AcknowledgeViolation", () =>
    cluster.acknowledgeViolation({
      ...newId(),
      text: name,
      lines: [{ node: node.id, seq: randomInt(2, 2 ** 40), law: "Example" }],
    }),
  );
  await row("Cluster.Events", () => fromOldest((since) => cluster.events({ since, kinds: ["node", "worker"] })));
  await row("Cluster.History", () => all(cluster.history({ fromMs: 1 })));
  await row("Cluster.ReadHistory", () => all(cluster.readHistory({ upToIndex: 2 ** 40 })));
  const [held] = await row("Cluster.ListHeldFiles", () => all(cluster.listHeldFiles({})));
  await row("Cluster.ReadHeldFile", () => all(cluster.readHeldFile({ path: held?.traces[0]?.path ?? "" })));
  await row("Cluster.KeepTraces", () => cluster.keepTraces({ leaving: [] }));
  await row("Cluster.AwaitTraceEnd", () => all(cluster.awaitTraceEnd({})));
  await row("Cluster.ExportAudit", () => all(cluster.exportAudit({ fromMs: Date.now() - 1_000 })));
  await row("Cluster.Trace", () => all(cluster.trace({})));
  await row("Cluster.Backup", () => all(cluster.backup({ read })));
}

/** Reads a stream from the oldest index that the node can serve. */
function fromOldest(open: (since: number) => AsyncIterable<unknown>, since = 0): Promise<unknown> {
  return all(open(since)).catch((error: UserError) => {
    if (error.code !== "COMPACTED") throw error;
    return fromOldest(open, Number(/\d+$/.exec(error.message)?.[0]));
  });
}

async function webCalls({ row, name: round, node, client: { cluster } }: Round): Promise<void> {
  const name = `web-${round}`;
  const password = "a long password";
  await row("Cluster.SetWeb", () => cluster.setWeb({ ...newId(), isOn: true, port: 0 }));
  const serves = async () => (await cluster.getWeb({})).servers[0]?.state === "serving";
  await row("Cluster.GetWeb", () => eventually(serves, patienceMs, "the console"));
  const { token } = await cluster.addUser({ ...newId(), name, role: "viewer" });
  const connection = connectAsWeb(node, null);
  const web = connection.cluster;
  await row("Cluster.SetPassword", () => web.setPassword({ name, password, tokenSecret: token.split(".")[1] ?? "" }));
  const { secret } = await row("Cluster.PasswordLogin", () => web.passwordLogin({ name, password }));
  await row("Cluster.CheckLogin", () => web.checkLogin({ secret }));
  const ticket = await row("Cluster.CreateLoginTicket", () => web.createLoginTicket({ secret }));
  await row("Cluster.MoveLogin", () => refused(web.moveLogin(ticket), "UNAUTHENTICATED"));
  await row("Cluster.ReportRefusal", () => web.reportRefusal({ secret, call: "Vm.Stop", message: "no role" }));
  await row("Cluster.Logout", () => web.logout({ secret }));
  await row("Cluster.BeginOidcLogin", () => refused(web.beginOidcLogin({}), "WRONG_STATE"));
  await row("Cluster.FinishOidcLogin", () => refused(web.finishOidcLogin({}), "WRONG_STATE"));
  connection.close();
  await cluster.setWeb({ ...newId(), isOn: false });
}

async function userCalls({ row, name, node, command, client: { cluster } }: Round): Promise<void> {
  await row("Cluster.AddUser", () => cluster.addUser({ ...newId(), name, role: "viewer" }));
  const { token } = await row("Cluster.CreateUserToken", () => cluster.createUserToken({ ...newId(), name }));
  await row("Cluster.Login", () => command("login", node.address, "--token", token, "--context", name));
  // Answers to viewers are searched for secrets.
  await row("Vm.List", () => command("vm", "list", "--context", name));
  const { info } = await row("Cluster.CreateApiToken", () => cluster.createApiToken({ ...newId(), name }));
  await row("Cluster.RevokeApiToken", () => cluster.revokeApiToken({ ...newId(), name, id: info?.id }));
  await row("Cluster.SetUserRole", () => cluster.setUserRole({ ...newId(), name, role: "operator" }));
  await row("Cluster.ListUsers", () => cluster.listUsers({ read }));
  await row("Cluster.CreateProject", () => cluster.createProject({ ...newId(), name }));
  const limits = [{ resource: "vms", isLimited: true, limit: 1 }];
  await row("Cluster.SetProject", () => cluster.setProject({ ...newId(), name, limits }));
  await row("Cluster.ListProjects", () => cluster.listProjects({ read }));
  await row("Cluster.DeleteProject", () => cluster.deleteProject({ ...newId(), name }));
  await row("Cluster.CreateNetwork", () => cluster.createNetwork({ ...newId(), name }));
  await row("Cluster.ListNetworks", () => cluster.listNetworks({ read }));
  await row("Cluster.TunnelKey", () => refused(cluster.tunnelKey({}), "FORBIDDEN"));
  await row("Cluster.NetworkStatus", () => cluster.networkStatus({ name }));
  await row("Cluster.DeleteNetwork", () => cluster.deleteNetwork({ ...newId(), name }));
  // It is for a VM that does not exist, so no worker asks the endpoint.
  const schedule = { vms: ["nothing"], minutes: [0], zone: "Europe/Berlin", to: "s3://none", region: "none" };
  const target = {
    schedule: { ...schedule, endpoint: `http://${node.address}` },
    key: { accessKey: "a", secretKey: "s" },
  };
  await row("Cluster.SetSchedule", () => cluster.setSchedule({ ...newId(), name, ...target }));
  await row("Cluster.RunSchedule", () => cluster.runSchedule({ ...newId(), name }));
  await row("Cluster.ListBackups", () => cluster.listBackups({ read }));
  await row("Cluster.ListBackupFiles", () => refused(cluster.listBackupFiles({ schedule: "none" }), "NOT_FOUND"));
  await row("Cluster.RestoreBackup", () =>
    refused(
      cluster.restoreBackup(
        { ...newId(), schedule: name, worker: node.name, name, file: "x" },
        { timeoutMs: patienceMs },
      ),
      "INVALID_ARGUMENT",
    ),
  );
  await row("Cluster.ListRestores", () => cluster.listRestores({}));
  await row("Cluster.ForgetBackups", () => cluster.forgetBackups({ ...newId(), name, files: ["old.backup"] }));
  await row("Cluster.ReadScheduleKey", () => cluster.readScheduleKey({ name }));
  await row("Cluster.RemoveSchedule", () => cluster.removeSchedule({ ...newId(), name }));
  await row("Cluster.GetFailover", () => cluster.getFailover({}));
  await row("Cluster.GetGuestAccess", () => cluster.getGuestAccess({}));
  await row("Cluster.SetGuestAccess", () => cluster.setGuestAccess({ ...newId(), allow: ["9100"] }));
  await row("Cluster.SetDataAddresses", () =>
    cluster.setDataAddresses({ ...newId(), addresses: [{ node: node.name }] }),
  );
  await row("Cluster.SetFailover", () => cluster.setFailover({ ...newId(), afterMs: 0 }));
  await row("Cluster.PlanMaintenance", () => cluster.planMaintenance({ reboot: true }));
  await row("Cluster.StartMaintenance", () =>
    refused(cluster.startMaintenance({ ...newId(), reboot: true }), "WRONG_STATE"),
  );
  await row("Cluster.StopMaintenance", () => refused(cluster.stopMaintenance(newId()), "WRONG_STATE"));
  await row("Cluster.GetMaintenance", () => cluster.getMaintenance({ read, withWait: true }));
  await row("Cluster.ResetFactor", () => cluster.resetFactor({ ...newId(), name }));
  await row("Cluster.RemoveUser", () => cluster.removeUser({ ...newId(), name }));
}

async function keyCalls({ row, name, node, client: { kv, cluster } }: Round): Promise<void> {
  const key = `/${name}`;
  await row("Kv.PutIfAbsent", () => kv.putIfAbsent({ ...newId(), key, value: "1" }));
  await row("Kv.Put", () => kv.put({ ...newId(), key, value: "2" }));
  await row("Kv.CompareAndSwap", () => kv.compareAndSwap({ ...newId(), key, value: "3", ifValue: "2" }));
  await row("Kv.Get", () => kv.get({ key, read }));
  const { index: since } = await row("Kv.Delete", () => kv.delete({ ...newId(), key }));
  await row("Kv.Batch", () => putMany(kv, `${key}/batch`));
  // The readers below get ten batches.
  await row("", () => Promise.all(Array.from({ length: 9 }, (_, at) => putMany(kv, `${key}/${at}`))));
  await row("Cluster.Events", () => all(cluster.events({ since, kinds: ["key"] })));
  await row("Kv.List", async () => expect((await kv.list({ prefix: "/", read })).truncated).toBe(true));
  await row("Kv.Watch", () => all(kv.watch({ prefix: "/", since })));
  await row("Kv.Session", () => putEach(node, key, 1_000));
}

/** Writes keys with one entry of the log for each. */
export async function putEach({ address }: TestNode, prefix: string, count: number): Promise<void> {
  const session = openSession(address, { timeoutMs: patienceMs });
  for (let first = 0; first < count; first += 1_000) {
    const length = Math.min(1_000, count - first);
    await Promise.all(Array.from({ length }, (_, at) => session.put(`${prefix}/${first + at}`, "a value")));
  }
  session.close();
}

/** Writes a thousand keys. */
export async function putMany(kv: Connection["kv"], prefix: string): Promise<void> {
  const operations = Array.from({ length: 1_000 }, (_, at) => ({
    operation: { kind: "put", value: { key: `${prefix}/${at}`, value: "a value of some length" } } as const,
  }));
  expect((await kv.batch({ ...newId(), operations })).refusal).toBe(null);
}

async function listCalls({ row, node, client: { vm, worker } }: Round): Promise<void> {
  await row("Vm.List", async () => {
    const whole = await vm.list({ read });
    const page = await vm.list({ read, after: "" });
    expect(page.vms).toEqual(whole.vms.slice(0, page.vms.length));
  });
  await row("Worker.Usage", () => worker.usage({ name: node.id, range: "week" }));
  await row("Worker.HandOverSamples", () => refused(worker.handOverSamples({ uuid: randomUUID() }), "WRONG_STATE"));
  await row("Worker.PlanDrain", () => worker.planDrain({ node: node.id, live: true }));
  await row("Worker.PlanFailover", () => worker.planFailover({ node: node.id }));
  await row("Worker.SetAdmin", async () => {
    for (const admin of ["draining", "active"]) await worker.setAdmin({ ...newId(), node: node.id, admin });
  });
  // The refusal names the VMs of the worker.
  await row("Worker.Remove", () => refused(worker.remove({ ...newId(), node: node.id }), "WRONG_STATE"));
}

/** Sends the files of a new image, and returns its manifest. */
export async function uploadImage(image: Connection["image"]) {
  const data = kernelOf(randomBytes(4_096));
  const kernel = { sha256: sha256(data).toString("hex"), bytes: data.length };
  await image.upload({ ...kernel, data });
  return { kernel, initrd: kernel };
}

async function imageCalls({ row, name, client: { image } }: Round): Promise<void> {
  const manifest = await row("Image.Upload", () => uploadImage(image));
  await row("Image.Add", () => image.add({ ...newId(), name, manifest: JSON.stringify(manifest) }));
  await row("Image.List", () => image.list({ read }));
  await row("Image.Pull", () => all(image.pull({ name })));
  await row("Image.Fetch", () => all(image.fetch({ sha256: manifest.kernel.sha256, anywhere: true })));
  await row("Image.Remove", () => image.remove({ ...newId(), name }));
}

const run = { argv: ["tail", "-f", "/dev/null"] };

async function programCalls({ row, name, client: { service, task } }: Round): Promise<void> {
  const named = () => ({ ...newId(), name, force: true });
  await row("Service.Plan", () => service.plan({ name, run }));
  await row("Service.Start", () => settled(service, name, "running", service.start({ ...named(), run })));
  await row("Service.Get", () => service.get({ name }));
  await row("Service.Logs", () => all(service.logs({ name, tail: 10 })));
  await row("Service.Restart", () => settled(service, name, "running", service.restart(named())));
  await row("Service.Stop", () => settled(service, name, "stopped", service.stop(named())));
  await row("Task.Submit", () => settled(task, name, "running", task.submit({ ...named(), run })));
  await row("Task.Get", () => task.get({ name }));
  await row("Task.Logs", () => all(task.logs({ name, tail: 10 })));
  await row("Task.Cancel", () => settled(task, name, "stopped", task.cancel(named())));
  await row("Task.Remove", () => settled(task, name, "gone", task.remove(named())));
}

async function vmCalls({ row, name, client: { vm } }: Round): Promise<void> {
  const named = () => ({ ...newId(), name, force: true });
  const spec = { name, driver: "process", memoryMib: 128, diskMib: 1, start: true };
  await row("Vm.Plan", () => vm.plan(spec));
  await row("Vm.Create", () => settled(vm, name, "running", vm.create({ ...newId(), ...spec })));
  await row("Vm.Stop", () => settled(vm, name, "stopped", vm.stop(named())));
  await row("Vm.Start", () => settled(vm, name, "running", vm.start(named())));
  await row("Vm.Get", () => vm.get({ name }));
  await row("Vm.PlanMigrate", () => vm.planMigrate({ name }));
  await row("Vm.Inspect", () => vm.inspect({ name }));
  await row("Vm.Usage", () => vm.usage({ name, range: "week" }));
  await row("Vm.Logs", () => all(vm.logs({ name, tail: 10 })));
  await row("Vm.Type", () => refused(vm.type({ name, data: Buffer.from("\n") }), "WRONG_STATE"));
  await row("Vm.Exec Vm.Feed", async () => {
    const session = randomUUID();
    for await (const { feedable } of vm.exec({ name, argv: ["cat"], session }))
      if (feedable) await vm.feed({ session, data: Buffer.from("said"), last: true });
  });
  await row("Vm.Vnc", () => refused(all(vm.vnc({ name, session: randomUUID() })), "WRONG_STATE"));
  await row("Vm.Ssh", () => refused(all(vm.ssh({ name, session: randomUUID() })), "WRONG_STATE"));
  await row("Vm.Pause", () => settled(vm, name, "paused", vm.pause(named())));
  await row("Vm.Resume", () => settled(vm, name, "running", vm.resume(named())));
  await row("Vm.Restart", () => settled(vm, name, "running", vm.restart(named())));
  await row("Vm.Set", () => vm.set({ ...newId(), name, labels: ["app=web"] }));
  await row("Vm.Stop", () => settled(vm, name, "stopped", vm.stop(named())));
  await row("Vm.Rename", async () => {
    await vm.rename({ ...newId(), name, newName: `${name}-renamed` });
    await vm.rename({ ...newId(), name: `${name}-renamed`, newName: name });
  });
}

async function volumeCalls({ row, name, node, client: { vm } }: Round): Promise<void> {
  const { uuid = "" } = (await vm.get({ name })).vm ?? {};
  await row("Vm.GrowDisk", () => vm.growDisk({ ...newId(), name, diskMib: 2 }));
  await row("Vm.SalvageDisk", () => vm.salvageDisk({ name }));
  await row("Vm.AcknowledgeDamage", () => vm.acknowledgeDamage({ ...newId(), name }));
  await row("Vm.ImportVolume", () => refused(vm.importVolume({ ...newId(), vm: name, node: node.id }), "NOT_FOUND"));
  await row("Vm.ExtendDisk", () => vm.extendDisk({ name, uuid }));
  await row("Vm.LinkCopy", () => refused(vm.linkCopy({ step: "check", uuid, link: "none" }), "NOT_FOUND"));
  await row("Vm.ChangeSnapshot", () => all(vm.changeSnapshot({ name, snapshot: "first", action: "create" })));
  const { snapshots } = await row("Vm.ListSnapshots", () => vm.listSnapshots({ name }));
  const first = { uuid, snapshot: "first", createdMs: snapshots[0]?.createdMs ?? 0 };
  await row("Vm.ListLocalSnapshots", () => vm.listLocalSnapshots({ uuid }));
  await row("Vm.ReadLocalSnapshot", () => all(vm.readLocalSnapshot({ ...first, hashes: Buffer.alloc(32) })));
  await row("Vm.DeleteLocalSnapshot", () => vm.deleteLocalSnapshot(first));
}

/** Only VMs of QEMU have several disks. Without QEMU there is no such VM, and the calls are refused. */
async function diskCalls({ row, name: round, client: { vm, worker } }: Round): Promise<void> {
  const name = `${round}-disks`;
  const hasQemu = (await worker.list({})).workers.some(({ drivers }) => drivers.includes("qemu"));
  if (hasQemu) await row("Vm.Create", () => vm.create({ ...newId(), name, driver: "qemu", diskMib: 1 }));
  const change = (call: string, work: () => Promise<unknown>) =>
    row(call, hasQemu ? work : () => refused(work(), "NOT_FOUND"));
  const disk = () => ({ ...newId(), vm: name, disk: "data" });
  await change("Vm.CreateVolume", () => vm.createVolume({ ...disk(), disk: { name: "data", diskMib: 1 } }));
  await change("Vm.DetachVolume", () => vm.detachVolume(disk()));
  await change("Vm.AttachVolume", () => vm.attachVolume(disk()));
  await change("Vm.DetachVolume", () => vm.detachVolume(disk()));
  await change("Vm.DeleteVolume", () => vm.deleteVolume(disk()));
  await change("Vm.Delete", () => settled(vm, name, "gone", vm.delete({ ...newId(), name })));
}

async function poolCalls({ row, name, node, client: { worker } }: Round): Promise<void> {
  const path = `${node.dataDir}-pool-${name}`;
  mkdirSync(path);
  await row("Worker.AddPool", () => worker.addPool({ name, path }));
  await row("Worker.RemovePool", () => worker.removePool({ name }));
  await row("Worker.ConfirmPool", () => refused(worker.confirmPool({ name }), "NOT_FOUND"));
  await row("Worker.TryCeph", () => refused(worker.tryCeph({ name, ceph: {} }), "INVALID_ARGUMENT"));
}

async function archiveCalls({ row, name, client }: Round): Promise<void> {
  const { vm } = client;
  const held = await row("Vm.HoldDisk", () => opened(vm.holdDisk({ name })));
  const { id, nodeId, bytes } = held.first;
  await row("Vm.ReadHeldDisk", () => all(vm.readHeldDisk({ id, nodeId, hashes: Buffer.alloc(32) })));
  await held.close();
  const copy = `${name}-copy`;
  const spec = JSON.stringify({ ...JSON.parse(held.first.spec), name: copy });
  const incoming = await row("Vm.ReceiveDisk", () => opened(vm.receiveDisk({ spec, bytes, dataBytes: mib })));
  const { uuid } = incoming.first;
  const data = randomBytes(mib);
  await row("Vm.WriteDisk", () => vm.writeDisk({ uuid, nodeId, place: 0, sha256: sha256(data), data }));
  await row("Vm.WriteChunks", () => client.sendChunk({ uuid, nodeId, place: 0, sha256: sha256(data), data }));
  await row("Vm.CreateWithDisk", () => vm.createWithDisk({ ...newId(), spec, uuid, nodeId, bytes, chunks: 1 }));
  await incoming.close();
  const saved = { name: copy, spec, savedUuid: uuid };
  const { layout } = await row("Vm.ReplaceDisk", () => vm.replaceDisk(saved));
  const replacement = { node: nodeId, bytes: JSON.parse(layout).diskMib * mib, replaces: true };
  const empty = await row("Vm.ReceiveDisk", () => opened(vm.receiveDisk(replacement)));
  await row("Vm.ReplaceDisk", () => vm.replaceDisk({ ...saved, layout, uuid: empty.first.uuid }));
  await empty.close();
  await row("Vm.Delete", () => settled(vm, copy, "gone", vm.delete({ ...newId(), name: copy })));
}

async function validationCalls({ row, name: run, client: { cluster } }: Round): Promise<void> {
  await row("Cluster.BeginValidation", () => cluster.beginValidation({ ...newId(), run }));
  await row("Cluster.ContinueValidation", () => cluster.continueValidation({ run }));
  await row("Cluster.EndValidation", () => cluster.endValidation({ ...newId(), run, outcome: "interrupted" }));
  await row("Cluster.GetValidation", () => cluster.getValidation({}));
}

async function shutdownCalls({ row, client: { cluster } }: Round): Promise<void> {
  const reach = async (phase: string, change: Promise<unknown>): Promise<void> => {
    await change;
    await eventually(
      async () => (await cluster.getShutdown({})).phase === phase,
      patienceMs,
      `the cluster is ${phase}`,
    );
  };
  await row("Cluster.BeginShutdown", () => reach("stopped", cluster.beginShutdown(newId())));
  await row("Cluster.GetShutdown", () => cluster.getShutdown({ read }));
  await row("Cluster.BeginStartup", () => reach("running", cluster.beginStartup(newId())));
}

/** Adds a node, moves a VM and a service to it, lets it lead, and removes it. */
async function memberCalls({ row, name, node, client, startNode }: Round): Promise<void> {
  const { cluster, vm, service, worker } = client;
  const other = await startNode();
  const to = other.id;
  const { token } = await row("Cluster.CreateToken", () => cluster.createToken({ ...newId(), name: other.name }));
  await row("Cluster.JoinCluster Cluster.AddMember Peer.Connect Peer.PullSnapshot", async () => {
    await other.ask((joiner) => joiner.cluster.joinCluster({ seedAddress: node.address, token, standby: true }));
    await eventually(
      () => other.ask((joiner) => joiner.cluster.clusterStatus({ read })),
      patienceMs,
      "it has the state",
    );
    expect((await other.groupStatus()).firstLogIndex, "it got a snapshot").toBeGreaterThan(1_000);
  });
  // The first of these calls is the expensive one, so each round makes them at the new daemon.
  const standard = new Client(`ipv4:${other.address}`, credentials.createInsecure());
  await row("Health.Check", () => askHealth(standard, "Check"), other);
  await row("ServerReflection.ServerReflectionInfo", () => reflect(standard, "v1", [{ listServices: "" }]), other);
  standard.close();
  await row("Worker.Register", () => worker.register({ ...newId(), node: to }));
  const isThere = ({ ownerId }: VmView): boolean => ownerId === to;
  const moved = () => ({ ...newId(), name, to });
  await row("Vm.Migrate Vm.ReadDisk", () => settled(vm, name, "stopped", vm.migrate(moved()), isThere));
  await row("Service.Migrate", () => settled(service, name, "stopped", service.migrate(moved()), isThere));
  await row("Vm.ForgetVolume", () => vm.forgetVolume({ ...newId(), vm: name, node: node.id }));
  await row("Vm.Delete", () => settled(vm, name, "gone", vm.delete({ ...newId(), name })));
  await row("Service.Remove", () => settled(service, name, "gone", service.remove({ ...newId(), name })));
  await row("Worker.SetAdmin", () => drainForAMoment(worker, node.id, to));
  await row("Worker.Remove", () => worker.remove({ ...newId(), node: to }));
  await row("Cluster.PromoteMember", () => cluster.promoteMember({ node: to }));
  const replacement = { leaving: [node.id], entering: [to] };
  await row("Cluster.ReplaceMembers", () => refused(cluster.replaceMembers(replacement), "ALREADY_EXISTS"));
  await row("Cluster.TransferLeadership", async () => {
    for (const id of [to, node.id]) await cluster.transferLeadership({ node: id });
  });
  await row("Cluster.SetNotifyTarget", () =>
    cluster.setNotifyTarget({ ...newId(), name: "ops", webhook: `http://${node.address}/nowhere` }),
  );
  await row("Cluster.TestNotifyTarget", () => refused(cluster.testNotifyTarget({ name: "ops" }), "FAILED"));
  await row("Cluster.ListNotifyTargets", () => cluster.listNotifyTargets({}));
  await row("Cluster.RemoveNotifyTarget", () => cluster.removeNotifyTarget({ ...newId(), name: "ops" }));
  await row("Cluster.Readdress", () => cluster.readdress({ addresses: [{ node: node.id, address: node.address }] }));
  await row("Cluster.PreferLeader", () => cluster.preferLeader({ node: node.id }));
  await row("Cluster.SetVoters", async () => {
    await cluster.setVoters({ ...newId(), count: 1 });
    const isAlone = async () => (await node.groupStatus()).members.some(({ role }) => role === "learner");
    await eventually(isAlone, patienceMs, `${other.name} does not vote`);
  });
  await row("Cluster.StopNode", () => other.ask((member) => member.cluster.stopNode({})));
  await other.ended;
  await row("Cluster.RemoveMember", () => cluster.removeMember({ node: to }));
  await row("Cluster.SetVoters", () => cluster.setVoters({ ...newId(), count: 5 }));
}

/** Drains a worker until the first of its VMs have arrived at the other one, and moves them back. */
async function drainForAMoment(worker: Connection["worker"], from: string, to: string): Promise<void> {
  const setAdmin = (node: string, admin: string) => worker.setAdmin({ ...newId(), node, admin });
  const target = async () => (await worker.list({ read })).workers.find(({ nodeId }) => nodeId === to);
  await setAdmin(from, "draining");
  await eventually(async () => (await target())?.vms !== 0, patienceMs, "the first VMs have moved");
  await setAdmin(from, "active");
  await setAdmin(to, "draining");
  await eventually(async () => (await target())?.admin === "drained", patienceMs, "all VMs are back");
}
