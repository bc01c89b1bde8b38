/** A data directory with pools, in a temporary directory. */

import { randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, renameSync, rmdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import type { RunDir } from "../../../../../src/drivers/driver.ts";
import { MachinePools } from "../../../../../src/drivers/disks/pools/machine-pools.ts";
import { withRecords } from "../../../../conformance/vm/disk-records.ts";

export class TestPools {
  readonly root = mkdtempSync(join(tmpdir(), "blixard-pools-"));
  readonly dataDir = join(this.root, "data");
  readonly warnings: string[] = [];
  readonly recovered: string[] = [];
  pools!: MachinePools;

  static async with(names: readonly string[], stallMs?: number): Promise<TestPools> {
    const made = new TestPools();
    onTestFinished(() => rmSync(made.root, { recursive: true, force: true }));
    mkdirSync(made.dataDir);
    await made.open(stallMs);
    for (const name of names) {
      mkdirSync(made.path(name));
      await made.add(name, made.path(name));
    }
    return made;
  }

  /** As a daemon that starts. */
  async open(stallMs?: number): Promise<void> {
    const recover = async (directory: string): Promise<void> => void this.recovered.push(directory);
    this.pools = await MachinePools.open({ dataDir: this.dataDir, recover, stallMs }, (it) => this.warnings.push(it));
  }

  add(pool: string, path: string, sizeMib?: number) {
    return this.pools.add({ pool, path, sizeMib, cluster: "c1", node: "n1" });
  }

  path(name: string): string {
    return join(this.root, name);
  }

  directory(name: string): string {
    return join(this.path(name), "blixard-n1");
  }

  runDir(pool: string | null, uuid: string = randomUUID()): RunDir {
    return withRecords({ path: join(this.dataDir, "vms", uuid), pools: this.pools.access(() => pool) });
  }

  /** Leaves an empty mount point. Returns a function that brings the pool back, unless something was written there. */
  unmount(name: string): () => void {
    renameSync(this.path(name), `${this.path(name)}.away`);
    mkdirSync(this.path(name));
    return () => {
      rmdirSync(this.path(name));
      renameSync(`${this.path(name)}.away`, this.path(name));
    };
  }
}
