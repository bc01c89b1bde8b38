/** Carries out the requests of the worker about volumes in Ceph. `core/worker/vms/writers.ts` decides their order. */

import { UserError } from "../../../base/errors.ts";
import type { CephVolumeRecord } from "../../../core/state-machine/model/disks/ceph-volume-record.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import { cephVolumeOf } from "../../../core/state-machine/state/ceph-volumes.ts";
import { noteGuest, performOnImage } from "../../../core/loops/ceph/image-requests.ts";
import { findAddresses } from "../../../drivers/ceph/image-client.ts";
import type { VmAdmission } from "../../../drivers/driver.ts";
import { closedAddresses } from "../../../drivers/qemu/disks/qemu-admission.ts";
import type { Result, CephImageRequest } from "../../../core/worker/vms/event.ts";
import { promiseOf } from "../../host/task-promise.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import type { LocalVms } from "../local-vms.ts";

type Options = Pick<ExecutorOptions, "runs" | "state" | "cephVolumes">;

export class CephRequests {
  readonly #options: Options;
  readonly #vms: Pick<LocalVms, "handleOf">;

  constructor(options: Options, vms: Pick<LocalVms, "handleOf">) {
    this.#options = options;
    this.#vms = vms;
  }

  async perform(request: CephImageRequest, signal: AbortSignal): Promise<Result> {
    const { cephVolumes } = this.#options;
    switch (request.kind) {
      case "find-writers":
        return this.#find(request.uuid);
      case "let-write": {
        // Look up the process first: another one may replace it while Ceph is slow.
        const admission = this.#admissionOf(request.uuid);
        await promiseOf(noteGuest(cephVolumes.site(request.volume), request));
        return void (await admission.admit(request.addresses));
      }
      case "confirm-end":
        return this.#confirmEnd(request.volume, request.addresses);
      case "delete-image":
        return void (await cephVolumes.image(request.volume).remove(signal));
      default:
        return promiseOf(performOnImage(cephVolumes.site(request.volume), request));
    }
  }

  async #find(uuid: string): Promise<readonly string[]> {
    const { state, runs, cephVolumes } = this.#options;
    const volume = cephVolumeOf(state(), getVmByUuid(state(), uuid));
    if (volume === undefined) throw new UserError("WRONG_STATE", "the VM has no volume in Ceph any more");
    const connections = await this.#admissionOf(uuid).connections();
    return findAddresses(runs.of(uuid), cephVolumes.image(volume), connections);
  }

  /** Checks only QEMU: the tools that write a stopped VM's volume end with their daemon. */
  async #confirmEnd({ uuid }: CephVolumeRecord, addresses: readonly string[]): Promise<readonly string[]> {
    const closed = await closedAddresses(this.#options.runs.of(uuid));
    return addresses.filter((address) => closed.includes(address));
  }

  #admissionOf(uuid: string): VmAdmission {
    const admission = this.#vms.handleOf(uuid)?.admission;
    if (admission === undefined) throw new UserError("WRONG_STATE", "its process has ended");
    return admission;
  }
}
