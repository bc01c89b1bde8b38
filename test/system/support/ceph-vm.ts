/** A running VM on the Ceph of a test, as its QEMU and Ceph's admin see it. */

import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";

import type { TestCeph } from "./ceph.ts";

/** The options of QEMU's driver `rbd`. */
export interface RbdOptions {
  readonly pool: string;
  readonly namespace: string;
  readonly image: string;
  readonly user: string;
}

export function argumentsOf(pid: number): readonly string[] {
  return readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0").slice(0, -1);
}

export class OpenedImage {
  readonly options: RbdOptions;
  readonly #ceph: TestCeph;

  /** `pid` is that of a QEMU that has the image open. */
  constructor(ceph: TestCeph, pid: number) {
    this.#ceph = ceph;
    this.options = JSON.parse(argumentsOf(pid).find((word) => word.includes('"driver":"rbd"')) ?? "").file;
  }

  get spec(): string {
    const { pool, namespace, image } = this.options;
    return `${pool}/${namespace}/${image}`;
  }

  async content(): Promise<Buffer> {
    const file = join(this.#ceph.directory, "exported.raw");
    rmSync(file, { force: true });
    await this.#ceph.admin("rbd", "export", "--no-progress", this.spec, file);
    return readFileSync(file);
  }

  async watchers(): Promise<readonly string[]> {
    const { watchers } = JSON.parse(await this.#ceph.admin("rbd", "status", "--format", "json", this.spec));
    return watchers.map(({ address }: { readonly address: string }) => address);
  }
}

/**
 * Returns the rounds that a guest of `boot-disk.ts` has completed in this run directory. It prints its text when its
 * write is done, and QEMU has no cache for Ceph, so each of these writes is flushed.
 */
export function roundsIn(runDirectory: string): number {
  return readFileSync(join(runDirectory, "console.log"), "latin1").split("login: ").length - 1;
}

export function eventsIn(runDirectory: string): string {
  return readFileSync(join(runDirectory, "events.out"), "utf8");
}
