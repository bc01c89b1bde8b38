/** Reads the effect of a change through the API of 0.6.0, without ids, times and whatever a worker does later. */

import type { FormerClient } from "../system/support/former-client.ts";
import type { Json } from "../system/support/program.ts";

type Ask = (method: string, request?: Json) => Promise<Json>;

const only = (object: Json, ...fields: readonly string[]): Json =>
  object && Object.fromEntries(fields.map((field) => [field, object[field]]));

const named = (list: readonly Json[] = [], name: string): Json => list.find((one) => one.name === name);

/** Whether a program runs depends on the moment. */
async function programOf(ask: Ask, service: string, name: string): Promise<Json> {
  const { vm } = await ask(`${service}.Get`, { name });
  return vm && { ...vm.settings, start: undefined };
}

const topics = {
  async worker(ask: Ask) {
    const [worker] = (await ask("Worker.List")).workers;
    // The machine's own offer depends on its free space at the moment.
    const diskMib = [undefined, 777, 100_000].includes(worker.diskMib) ? worker.diskMib : "of the machine";
    const admin = worker.admin === "drained" ? "draining" : worker.admin;
    return { ...only(worker, "cpus", "memoryMib", "labels"), admin, diskMib };
  },
  key: async (ask: Ask, name: string) => only((await ask("Kv.Get", { key: `/${name}` })).item, "value", "version"),
  async project(ask: Ask, name: string) {
    const project = named((await ask("Cluster.ListProjects")).projects, name);
    return project && { ...project, id: undefined, createdMs: undefined };
  },
  network: async (ask: Ask, name: string) => named((await ask("Cluster.ListNetworks")).networks, name)?.settings,
  async schedules(ask: Ask) {
    const { schedules = [] } = await ask("Cluster.ListBackups");
    return schedules.map((schedule: Json) => ({ ...schedule, id: undefined, nextRunMs: undefined }));
  },
  async targets(ask: Ask) {
    const { targets = [] } = await ask("Cluster.ListNotifyTargets");
    return targets.map((target: Json) => only(target, "name", "kind", "destination", "everyMs"));
  },
  async cluster(ask: Ask) {
    const status = await ask("Cluster.ClusterStatus");
    return { ...only(status, "wantedVoters", "votersHeld"), tree: status.tree };
  },
  failover: async (ask: Ask) => only(await ask("Cluster.GetFailover"), "afterMs", "leaseMs", "killBudgetMs"),
  async vm(ask: Ask, name: string) {
    const { vm } = await ask("Vm.Get", { name });
    if (vm === undefined || vm.desired === "deleted") return undefined;
    const { graceMs, disks } = JSON.parse(vm.details);
    return { ...only(vm, "desired", "diskMib", "settings", "nextSettings", "hiddenSettings"), graceMs, disks };
  },
  service: (ask: Ask, name: string) => programOf(ask, "Service", name),
  task: (ask: Ask, name: string) => programOf(ask, "Task", name),
};

export type Topic = keyof typeof topics;

/** `name` is that of the object, if the topic has several. Undefined: there is no such object. */
export function effectOf(client: FormerClient, address: string, topic: Topic, name: string): Promise<Json> {
  const ask: Ask = async (method, request) =>
    (await client.call(address, method, { ...request, read: { consistent: true } })).messages[0] ?? {};
  return topics[topic](ask, name);
}
