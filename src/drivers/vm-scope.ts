/**
 * Gives a VM a scope of systemd, with a share of the processors and a limit of tasks. Cgroups below the service of the
 * daemon would keep systemd from restarting it. Memory has no limit, because the page cache of a move or a backup
 * counts towards it, and a limit that is too low kills the guest.
 *
 * The guard runs in the scope, and the watchdog in the service. So if an admin freezes the service, the guard still
 * freezes the guest at its deadline.
 */

import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { promisify } from "node:util";

import { hangMs } from "../base/time-limits.ts";
import { titleOf } from "../base/workload-name.ts";
import type { VmSpec } from "../core/state-machine/model/records.ts";
import { fallBack, ignore } from "../base/os/expected-errors.ts";
import type { RunDir, VmIdentity } from "./driver.ts";
import { runningGuard, vmEnvironment } from "./supervision/guard.ts";
import { cgroupOf } from "../base/os/cgroups.ts";
import type { VmCommand } from "./mechanism.ts";

export interface Systemd {
  /** The service of which the daemon is the main process. */
  readonly service: string;
  /** From version 254 on, `systemd-run` may replace `$NAME` in arguments. */
  readonly mayExpand: boolean;
}

type Sizes = Pick<VmSpec, "name" | "cpus" | "folders">;

/** Returns the command that runs in a new scope, or `command` itself if the daemon is no service of systemd. */
export async function inScope(command: VmCommand, spec: Sizes, uuid: string): Promise<VmCommand> {
  const systemd = await findSystemd();
  if (systemd === null) return command;
  // The scope of the former run may still exist for a moment.
  const unit = `blixard-vm-${uuid}-${randomBytes(3).toString("hex")}.scope`;
  return { ...command, scope: scopeCommand(systemd, unit, spec) };
}

/**
 * Moves the guard of a running VM into its scope, because release 0.4.0 has left guards in the service. systemd adds no
 * process to such a scope, so this writes to the cgroup. Only the unified hierarchy matters: systemd freezes no other.
 */
export async function moveGuardIntoScope({ pid, uuid }: VmIdentity, dir: RunDir): Promise<void> {
  const scope = cgroupOf(pid);
  if (!basename(scope).startsWith(`blixard-vm-${uuid}-`)) return;
  const guard = await runningGuard(dir);
  if (guard !== null) await moveWithChildren(guard, pid, scope);
}

/** A parent moves first, so that its later children begin in the scope. A child of the guard may end at any time. */
async function moveWithChildren(pid: number, guest: number, scope: string): Promise<void> {
  if (pid === guest) return;
  if (cgroupOf(pid) !== scope)
    await writeFile(join("/sys/fs/cgroup", scope, "cgroup.procs"), String(pid), { flag: "r+" }).catch(
      ignore("process-ended"),
    );
  const children = await readFile(`/proc/${pid}/task/${pid}/children`, "utf8").catch(fallBack("", "process-ended"));
  for (const child of children.match(/\d+/g) ?? []) await moveWithChildren(Number(child), guest, scope);
}

/** `systemd-run` becomes the program. The scope is removed when its last process has ended. */
export function scopeCommand({ service, mayExpand }: Systemd, unit: string, spec: Sizes): readonly string[] {
  const properties = {
    // At a shutdown the daemon stops first, and has the time to move its VMs away or to shut them down.
    Before: service,
    CPUWeight: Math.min(10_000, 100 * spec.cpus),
    // QEMU and each virtiofsd have pools of 64 threads. The threads of io_uring and vhost count, too.
    TasksMax: 1_024 + 4 * spec.cpus + 128 * (spec.folders?.length ?? 0),
  };
  return [
    "systemd-run",
    "--scope",
    "--quiet",
    "--collect",
    ...(mayExpand ? ["--expand-environment=no"] : []),
    `--unit=${unit}`,
    "--slice=blixard.slice",
    `--description=${titleOf(spec.name)}`,
    ...Object.entries(properties).map(([name, value]) => `--property=${name}=${value}`),
    "--",
  ];
}

/** Returns the system service in the text of `/proc/self/cgroup`, or null. */
export function serviceIn(cgroups: string): string | null {
  const service = /^\d+:(?:name=systemd)?:(\/.*\.service)$/m.exec(cgroups)?.[1];
  return service === undefined || service.includes("/user.slice/") ? null : basename(service);
}

/** Returns the system service of which this process is the main one; null if there is none, or it is not root's. */
export async function ownService(): Promise<string | null> {
  if (process.env["SYSTEMD_EXEC_PID"] !== String(process.pid) || process.geteuid?.() !== 0) return null;
  return serviceIn(await readFile("/proc/self/cgroup", "utf8"));
}

/** Asks at each start, because systemd may be upgraded under a running daemon. */
async function findSystemd(): Promise<Systemd | null> {
  const service = await ownService();
  if (service === null) return null;
  const { stdout } = await promisify(execFile)("systemd-run", ["--help"], { env: vmEnvironment, timeout: hangMs });
  return { service, mayExpand: stdout.includes("--expand-environment") };
}
