/** Keeps the description of each disk in a pool up to date (`drivers/disks/pools/disk-description.ts`). */

import { setImmediate as nextTurn } from "node:timers/promises";

import { withAdvice } from "../../../base/errors.ts";
import { findImage } from "../../../core/state-machine/decisions/vms/image.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { withNextSettings } from "../../../core/state-machine/model/vms/vm-size.ts";
import { copyKey } from "../../../core/state-machine/model/disks/volume-record.ts";
import { getVmByUuid, workerName } from "../../../core/state-machine/state/query.ts";
import { type DiskDescription, writeDescription } from "../../../drivers/disks/pools/disk-description.ts";
import { linkTarget, poolOf, unlessStalled } from "../../../drivers/disks/volumes/volume-directory.ts";
import type { ExecutorOptions } from "../executor-options.ts";

type Options = Pick<ExecutorOptions, "self" | "runs" | "pools" | "state" | "log">;

/** Number of disks after which the review yields, so that the daemon answers heartbeats and calls. */
const disksPerTurn = 100;

export class DiskDescriptions {
  readonly #options: Options;
  /** For each uuid: the directory and the version of the VM that its description has. */
  readonly #written = new Map<string, string>();
  readonly #writes = new Map<string, Promise<void>>();
  #isReviewing = false;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Must be called periodically, with the uuids of all run directories. Never rejects. */
  async review(uuids: readonly string[]): Promise<void> {
    if (this.#isReviewing) return;
    this.#isReviewing = true;
    const present = new Set(uuids);
    for (const uuid of this.#written.keys()) if (!present.has(uuid)) this.#written.delete(uuid);
    for (const [at, uuid] of uuids.entries()) {
      if (at % disksPerTurn === 0) await nextTurn();
      await this.update(uuid);
    }
    this.#isReviewing = false;
  }

  /** Never rejects, because a VM must also start in a full pool. The next review tries again. */
  update(uuid: string): Promise<void> {
    const write = (this.#writes.get(uuid) ?? Promise.resolve())
      .then(() => this.#write(uuid))
      .catch((error: unknown) => this.#options.log.debug("a disk is not described", { uuid, error: withAdvice(error) }))
      .finally(() => this.#writes.get(uuid) === write && this.#writes.delete(uuid));
    this.#writes.set(uuid, write);
    return write;
  }

  async #write(uuid: string): Promise<void> {
    const { runs, pools, state, self } = this.#options;
    const vm = pools.all.length === 0 ? undefined : getVmByUuid(state(), uuid);
    if (vm === undefined || vm.desired === "deleted") return;
    if (state().copies.get(copyKey(uuid, self))?.isForgotten === true) return;
    const dir = runs.of(uuid);
    const directory = linkTarget(dir);
    // Write the description again when an unavailable pool returns, because its disk may have been replaced.
    if (directory === null || pools.at(poolOf(dir) ?? "")?.watch.problem !== null)
      return void this.#written.delete(uuid);
    const version = `${directory} ${vm.changedIndex}`;
    if (this.#written.get(uuid) === version) return;
    await unlessStalled(dir, () => writeDescription(directory, this.#descriptionOf(vm)));
    this.#written.set(uuid, version);
  }

  #descriptionOf(vm: VmRecord): DiskDescription {
    const { state, self: node } = this.#options;
    const { spec } = withNextSettings(vm);
    const image = spec.imageDigest === undefined ? undefined : findImage(state(), spec.image, spec.imageDigest);
    return {
      node,
      worker: workerName(state(), node),
      spec,
      ...(image !== undefined && { manifest: image.manifest }),
      ...(vm.owner !== node && { isCopy: true }),
    };
  }
}
