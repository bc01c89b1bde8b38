/** The disks of a run with the real storage: one directory for each node, deleted at the end. */

import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { UserError } from "../base/errors.ts";
import { ignore } from "../base/os/expected-errors.ts";
import { Chance } from "./world/chance.ts";
import { simulateOnDisks } from "./simulate.ts";
import type { SimulationOptions, SimulationResult } from "./simulation.ts";
import { SqlDisk } from "./disk/sql-disk.ts";

/**
 * Uses a file system in memory if there is one, because only the content of the files matters, not the speed of the
 * hardware.
 */
const parent = existsSync("/dev/shm") ? "/dev/shm" : tmpdir();

/** Planted bugs that exist only in the simulated disk. */
const ofTheModel = ["ignoresDiskErrors", "unsyncedWrites", "trustsFailedSync", "trustsDamage", "transactions"] as const;

/**
 * Runs a simulation with the real storage. Throws `UserError INVALID_ARGUMENT` for a planted bug that needs the
 * simulated disk.
 */
export async function simulateWithSql(options: SimulationOptions): Promise<SimulationResult> {
  const { planted } = options;
  if (planted != null && ofTheModel.some((bug) => planted[bug] !== undefined)) {
    throw new UserError(
      "INVALID_ARGUMENT",
      `the bug ${planted.name} sits in the model of a disk, which the real storage replaces`,
      { next: "Use --storage memory." },
    );
  }
  const root = await mkdtemp(join(parent, "blixard-simulation-"));
  const disks: SqlDisk[] = [];
  try {
    return await simulateOnDisks({
      ...options,
      openDisk: (name, wait) => {
        const disk = new SqlDisk({
          directory: join(root, name),
          chance: new Chance(options.seed).stream(`disk ${name}`),
          wait,
        });
        disks.push(disk);
        return disk;
      },
    });
  } finally {
    for (const disk of disks) await disk.close().catch(ignore("UserError"));
    await rm(root, { recursive: true, force: true });
  }
}
