/**
 * Fetches names from a daemon for completion. There is one short attempt, so that the shell does not wait for a daemon
 * that does not answer.
 */

import { defaultAddress } from "../../../transport/address.ts";
import { connectCommand } from "../../../transport/admin-socket.ts";
import { type Connection, connectClient } from "../../../transport/client.ts";
import type { NameKind } from "../../../client/settings/completes.ts";
import { onlyLocalDaemon } from "../../../transport/local-daemons.ts";
import { listContexts, readContext } from "../../../client/logins/context.ts";
import type { GivenDaemon } from "../../terminal/completion.ts";

const requestTimeoutMs = 1_000;
const keyLimit = 200;
const local = { read: { consistent: false } };
/** The first page of VMs, services or tasks. */
const firstPage = { ...local, after: "" };

/** Names that begin with `prefix`; empty if the daemon does not answer in time. */
export async function namesFrom(choice: GivenDaemon, kind: NameKind, prefix: string): Promise<readonly string[]> {
  if (kind === "context") return listContexts();
  let daemon: Connection | null = null;
  try {
    daemon = await connect(choice);
    return await ask(daemon, kind, prefix);
  } catch {
    // Completion runs while the user types, so it must not print any error.
    return [];
  } finally {
    daemon?.close();
  }
}

/** Chooses the daemon as commands do. */
async function connect({ address, context: name }: GivenDaemon): Promise<Connection> {
  if (name === null)
    return connectCommand(address ?? onlyLocalDaemon() ?? defaultAddress, { timeoutMs: requestTimeoutMs });
  const { security, addresses } = await readContext(name);
  const [first, ...others] = address === null ? addresses : ([address] as const);
  return connectClient(first, { timeoutMs: requestTimeoutMs, security, others });
}

async function ask(daemon: Connection, kind: Exclude<NameKind, "context">, prefix: string): Promise<readonly string[]> {
  switch (kind) {
    case "vm":
      return (await daemon.vm.list(firstPage)).vms.map(({ name }) => name);
    case "service":
      return (await daemon.service.list(firstPage)).vms.map(({ name }) => name.split("/").at(-1) ?? "");
    case "task":
      return (await daemon.task.list(firstPage)).vms.map(({ name }) => name.split("/").at(-1) ?? "");
    case "image":
      return (await daemon.image.list(local)).images.map(({ name }) => name);
    case "network":
      return (await daemon.cluster.listNetworks(local)).networks.map(({ name }) => name);
    case "pool":
      return [...new Set((await daemon.worker.listPools(local)).pools.map(({ name }) => name))];
    case "schedule":
      return (await daemon.cluster.listBackups({ ...local, prefix: "/" })).schedules.map(({ name }) => name);
    case "node":
      return ((await daemon.cluster.clusterStatus(local)).group?.members ?? []).map(({ name }) => name);
    case "key":
      return (await daemon.kv.list({ ...local, prefix: prefix === "" ? "/" : prefix, limit: keyLimit })).items.map(
        ({ key }) => key,
      );
  }
}
