/**
 * Machines that can restart: each daemon runs in a process namespace of its own, so all processes of the machine end at
 * once, and the next start is another boot for blixard.
 */

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import type { LaunchOptions, TestNode } from "./test-node.ts";
import { eventually } from "./eventually.ts";
import { isAlive, killIfThere } from "./own-processes.ts";

const namespace = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"];

/** The first process only waits, so that the others can end in any order when the machine shuts down. */
const init = ["sh", "-c", '"$@" & exec sleep infinity', "init"];

/** Options for a daemon on a machine of its own. End it by `losePower` or `shutDown` only. */
export const ownMachine: LaunchOptions = { under: [...namespace, ...init] };

/** Returns why this machine cannot have others inside, or null. The reason is also printed. */
export function missingForMachines(): string | null {
  const tried = spawnSync("unshare", [...namespace.slice(1), "true"], { encoding: "utf8" });
  if (tried.status === 0) return null;
  const reason = tried.error === undefined ? tried.stderr.trim() : "unshare of util-linux is not installed";
  process.stdout.write(`no machine is restarted: ${reason}\n`);
  return reason;
}

/** Ends all processes of the machine at once. */
export async function losePower(node: TestNode): Promise<void> {
  const [init] = childrenOf(node.pid);
  await node.kill9();
  // The kernel ends the first process of the namespace after all others.
  await eventually(() => init === undefined || !isAlive(init), 60_000, `the machine of ${node.name} is off`);
}

/** Shuts the machine down like an init system: all processes get a SIGTERM, and a SIGKILL when the daemon has ended. */
export async function shutDown(node: TestNode): Promise<void> {
  const [init = 0] = childrenOf(node.pid);
  const all = descendantsOf(init);
  const daemon = all.find((pid) => commandLine(pid).includes("--data-dir"));
  for (const pid of all) killIfThere(pid, "SIGTERM");
  await eventually(() => daemon !== undefined && !isAlive(daemon), 60_000, `the daemon of ${node.name} has stopped`);
  await losePower(node);
}

function descendantsOf(pid: number): readonly number[] {
  return childrenOf(pid)
    .flatMap((child) => [child, ...descendantsOf(child)])
    .sort((a, b) => a - b);
}

function childrenOf(pid: number): readonly number[] {
  return read(`/proc/${pid}/task/${pid}/children`).split(" ").filter(Boolean).map(Number);
}

function commandLine(pid: number): string {
  return read(`/proc/${pid}/cmdline`);
}

function read(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
