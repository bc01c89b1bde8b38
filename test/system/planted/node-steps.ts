/** What the tests of planted bugs do with one node, and ask it. Nothing here reads a trace. */

import { randomUUID } from "node:crypto";
import { openStorageIn } from "../../../src/daemon/host/node-storage.ts";
import type { StoredGroup } from "../../../src/log-store/storage.ts";
import type { GroupStatus } from "../../../src/transport/messages.generated.ts";
import { eventually } from "../support/eventually.ts";
import { processesIn } from "../support/own-processes.ts";
import type { Json } from "../support/program.ts";
import type { TestNode } from "../support/test-node.ts";
import { waitMs } from "./planted-cluster.ts";

/** Runs a command that must succeed, with enough time for a busy machine. */
export function command(node: TestNode, ...args: readonly string[]): Promise<Json> {
  return node.json([...args, "--timeout", `${waitMs}ms`]);
}

/** Waits until the status of the node satisfies the condition, and returns it. */
export function statusWhen(
  node: TestNode,
  what: string,
  holds: (status: GroupStatus) => boolean,
): Promise<GroupStatus> {
  const status = async (): Promise<GroupStatus | false> => {
    const present = await node.groupStatus();
    return holds(present) && present;
  };
  return eventually(status, waitMs, `${node.name} ${what}`);
}

export function leads(node: TestNode): Promise<GroupStatus> {
  return statusWhen(node, "leads", ({ role }) => role === "leader");
}

/** Waits until `node` has applied what `leader` has applied now. */
export async function catchesUp(node: TestNode, leader: TestNode): Promise<GroupStatus> {
  const { appliedIndex: index } = await leader.groupStatus();
  return statusWhen(node, `has applied entry ${index}`, ({ appliedIndex }) => appliedIndex >= index);
}

/** Returns the names of the voters that the node uses. */
export async function votersAt(node: TestNode): Promise<readonly string[]> {
  const { members } = await node.groupStatus();
  return members.flatMap(({ name, role }) => (role === "voter" ? [name] : [])).sort();
}

/** Returns the keys in the node's own state. */
export async function keysAt(node: TestNode): Promise<readonly string[]> {
  const { items } = await command(node, "kv", "ls", "/");
  return items.map(({ key }: Json) => key);
}

export async function registerWorkers(...nodes: readonly TestNode[]): Promise<void> {
  for (const node of nodes) await command(node, "worker", "register", "--cpus", "4", "--memory", "512", "--disk", "64");
}

/** Creates a VM whose guest is a process, and returns its uuid. */
export async function createVm(node: TestNode, name: string, ...flags: readonly string[]): Promise<string> {
  await command(node, "vm", "create", name, "--driver", "process", ...flags);
  return (await command(node, "vm", "status", name, "--consistent")).uuid;
}

/** Returns the processes of the node that `startStubbornService` has caused. */
export function stubbornProcesses(node: TestNode): readonly number[] {
  const all = processesIn(node.dataDir);
  return all.filter(({ commandLine }) => commandLine.join(" ") === "sleep 7200").map(({ pid }) => pid);
}

/** Starts the service `stubborn` on the only worker, and returns its process. It ignores every request to stop. */
export async function startStubbornService(worker: TestNode): Promise<number> {
  const program = ["sh", "-c", 'trap "" TERM; exec sleep 7200'];
  await worker.json(["service", "start", "stubborn", "--wait", "--timeout", `${waitMs}ms`, "--", ...program]);
  return eventually(() => stubbornProcesses(worker)[0], waitMs, "the service ignores SIGTERM");
}

/** Makes the node write its rows to its disk. A backup waits for that. */
export async function writeRows(node: TestNode): Promise<void> {
  await command(node, "cluster", "backup", `${node.dataDir}-${randomUUID()}.backup`);
}

/** Reads what a node that has ended has on its disk. */
export async function storedAt(node: TestNode): Promise<StoredGroup> {
  const storage = await openStorageIn(node.dataDir);
  try {
    const [group] = await storage.load();
    if (group === undefined) throw new Error(`${node.name} has stored no group`);
    return group;
  } finally {
    await storage.close();
  }
}

/**
 * Kills the node after a write, so that the log on its disk has the entry, and the rows do not. `write` gets a new name
 * and returns the index of its entry. The rows follow after half a second, or later on a busy machine. If the kill
 * comes too late, the node starts again for another attempt. Returns the name of the last write.
 */
export async function killBeforeRows(node: TestNode, write: (name: string) => Promise<number>): Promise<string> {
  for (let attempt = 1; attempt <= 20; attempt++) {
    const name = `written-${attempt}`;
    const index = await write(name);
    await node.kill9();
    if ((await storedAt(node)).applied.index < index) return name;
    await node.start();
  }
  throw new Error(`${node.name} has always written its rows before it was killed`);
}
