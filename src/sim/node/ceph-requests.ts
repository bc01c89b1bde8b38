/** Carries out the requests of the worker about volumes in Ceph. */

import { UserError } from "../../base/errors.ts";
import type { CephVolumeRecord } from "../../core/state-machine/model/disks/ceph-volume-record.ts";
import { noteGuest, performOnImage } from "../../core/loops/ceph/image-requests.ts";
import { type Task, wait } from "../../core/loops/task.ts";
import type { Request, Result, CephImageRequest } from "../../core/worker/vms/event.ts";
import type { ImageTools } from "./image-tools.ts";
import type { SimulatedNode } from "./node.ts";

type VolumeRequest = Extract<Request, { kind: "check-volume" | "make-volume" }>;
export type CephRequest = CephImageRequest | (VolumeRequest & { readonly volume: CephVolumeRecord });

export function isCephRequest(request: Request): request is CephRequest {
  return request.kind === "find-writers" || (request.kind !== "launch" && "volume" in request);
}

export function* performInCeph(node: SimulatedNode, tools: ImageTools, request: CephRequest): Task<Result> {
  const { ceph } = node.world;
  const { images } = node.host;
  const { link } = images;
  if (request.kind === "find-writers")
    return yield* wait(link.ask(() => images.clientOf(request.uuid)?.addresses ?? []));
  const { image, uuid, replacing } = request.volume;
  switch (request.kind) {
    case "make-volume":
      return void (yield* tools.make(image, "the first content"));
    case "check-volume":
      if (!(yield* wait(link.ask(() => ceph.images.has(image)))))
        return { kind: "missing", detail: "its image is missing" };
      if (replacing !== undefined) yield* tools.copyBack(image);
      return undefined;
    case "let-write": {
      const client = images.clientOf(uuid);
      if (client === undefined) throw new UserError("WRONG_STATE", "the process has ended");
      yield* noteGuest(tools.site(request.volume), request);
      return void images.letWrite(uuid, client);
    }
    case "confirm-end":
      if (images.clientOf(uuid)?.addresses.some((address) => request.addresses.includes(address)) === true)
        throw new UserError("WRONG_STATE", "the process still runs");
      return request.addresses.filter((address) => images.closed.has(address));
    case "delete-image":
      return void (yield* wait(link.change("deletes an image", () => ceph.images.delete(image))));
    default:
      return yield* performOnImage(tools.site(request.volume), request);
  }
}
