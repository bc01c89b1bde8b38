/**
 * The notes of a cluster about a whole pool, as the keys of one object. Unlike the metadata of an image, they need no
 * lock, and the key of a VM cannot reach them. The object stays when the pool is removed, because a former machine of
 * the cluster may still boot.
 */

import { ifAbsent } from "./ceph-error.ts";
import type { CephRunner } from "./ceph-runner.ts";

export class PoolObject {
  readonly #ceph: CephRunner;
  readonly name: string;

  constructor(ceph: CephRunner, clusterId: string) {
    this.#ceph = ceph;
    this.name = `blixard-${clusterId}`;
  }

  async list(): Promise<readonly string[]> {
    const output = await this.#rados("listomapkeys").catch(ifAbsent);
    return output?.split("\n").filter((line) => line !== "") ?? [];
  }

  async add(note: string): Promise<void> {
    await this.#rados("setomapval", note, "yes");
  }

  async remove(note: string): Promise<void> {
    await this.#rados("rmomapkey", note).catch(ifAbsent);
  }

  #rados(verb: string, ...words: readonly string[]): Promise<string> {
    return this.#ceph.rados(["--pool", this.#ceph.access.cephPool, verb, this.name, ...words]);
  }
}
