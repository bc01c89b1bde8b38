/**
 * Keeps systemd from unmounting the data directory and the pools while the daemon shuts its guests down. The unit of
 * the daemon cannot name their mounts, and one with `nofail` precedes no target (systemd.mount(5)). So each mount gets
 * a transient service without a process, which is ordered between the two:
 *
 *     at a shutdown:  blixard.service stops → blixard-mount-….service stops → mnt-nvme.mount stops
 *
 * Such a service is gone after a reboot, and requires nothing. So a missing disk never delays the daemon.
 */

import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { readFile, realpath } from "node:fs/promises";
import { promisify } from "node:util";

import { hangMs } from "../base/time-limits.ts";
import { vmEnvironment } from "./supervision/guard.ts";
import type { MachinePools } from "./disks/pools/machine-pools.ts";
import { ownService } from "./vm-scope.ts";

const checkEveryMs = 2_000;
const retryMs = 60_000;

export interface MountOrderOptions {
  readonly dataDir: string;
  readonly pools: Pick<MachinePools, "all">;
  readonly clock: () => number;
  readonly warn: (problem: string) => void;
}

export class MountOrder {
  readonly #options: MountOrderOptions;
  /** The directories whose mounts are ordered. An unavailable pool is removed, because its mount may change. */
  readonly #ordered = new Set<string>();
  #checkAtMs = 0;

  constructor(options: MountOrderOptions) {
    this.#options = options;
  }

  /** Must be called periodically. Does nothing unless the daemon is a service of systemd. */
  maintain(): void {
    const { clock, warn } = this.#options;
    if (clock() < this.#checkAtMs) return;
    this.#checkAtMs = Infinity;
    this.#orderNew().then(
      () => (this.#checkAtMs = clock() + checkEveryMs),
      (error: Error) => {
        warn(error.message);
        this.#checkAtMs = clock() + retryMs;
      },
    );
  }

  async #orderNew(): Promise<void> {
    const { dataDir, pools } = this.#options;
    await this.#order(dataDir, () => realpath(dataDir));
    for (const { directory, watch } of pools.all) {
      if (watch.problem !== null) this.#ordered.delete(directory);
      else await this.#order(directory, () => watch.bounded(() => realpath(directory)));
    }
  }

  async #order(directory: string, resolve: () => Promise<string>): Promise<void> {
    if (this.#ordered.has(directory)) return;
    const service = await ownService();
    if (service !== null) {
      const points = mountPointsOf([directory, await resolve()], await readFile("/proc/self/mounts", "utf8"));
      for (const point of points) await keepMounted(service, point);
    }
    this.#ordered.add(directory);
  }
}

/** Returns the mount points that these paths cross, without the root. `mounts` has the form of fstab(5). */
export function mountPointsOf(paths: readonly string[], mounts: string): readonly string[] {
  const points = mounts.split("\n").map((line) => {
    const [, escaped = ""] = line.split(" ");
    return escaped.replaceAll(/\\([0-7]{3})/g, (_, code: string) => String.fromCharCode(parseInt(code, 8)));
  });
  return [...new Set(points)].filter(
    (point) => point.length > 1 && paths.some((path) => `${path}/`.startsWith(`${point}/`)),
  );
}

async function keepMounted(service: string, point: string): Promise<void> {
  const name = createHash("sha256").update(`${service} ${point}`).digest("hex").slice(0, 12);
  const unit = `blixard-mount-${name}.service`;
  // A former daemon may have started it.
  if ((await outputOf("systemctl", "show", "--property=LoadState", "--value", unit)) === "loaded") return;
  const mount = await outputOf("systemd-escape", "--path", "--suffix=mount", "--", point);
  await outputOf(
    "systemd-run",
    "--quiet",
    "--no-block",
    "--collect",
    "--remain-after-exit",
    `--unit=${unit}`,
    `--description=Keeps ${point} mounted until ${service} has stopped`,
    // `systemd-run` removes one level of backslashes.
    `--property=Before=${service.replaceAll("\\", "\\\\")}`,
    `--property=After=${mount.replaceAll("\\", "\\\\")}`,
    "true",
  );
}

async function outputOf(program: string, ...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(program, args, { env: vmEnvironment, timeout: hangMs });
  return stdout.trim();
}
