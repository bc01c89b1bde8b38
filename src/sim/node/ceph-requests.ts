/** Carries out the requests of the worker about volumes in Ceph. */

import { unreachable } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import type { SharedVolumeRecord } from "../../machine/model/shared-volume-record.ts";
import type { Task } from "../../shell/task.ts";
import type { Request, Result, SharedRequest } from "../../worker/vms/event.ts";
import type { ImageTools } from "./image-tools.ts";
import type { SimulatedNode } from "./node.ts";

const hourMs = 3_600_000;
const tenYearsMs = 10 * 365 * 24 * hourMs;

type VolumeRequest = Extract<Request, { kind: "check-volume" | "make-volume" }>;
export type CephRequest = SharedRequest | (VolumeRequest & { readonly volume: SharedVolumeRecord });

export function isCephRequest(request: Request): request is CephRequest {
  return request.kind === "find-writers" || (request.kind !== "launch" && "volume" in request);
}

export function* performInCeph(node: SimulatedNode, tools: ImageTools, request: CephRequest): Task<Result> {
  const { ceph } = node.world;
  const { images } = node.host;
  const { link } = images;
  if (request.kind === "find-writers") return yield* link.call(() => images.clientOf(request.uuid)?.addresses ?? []);
  const { image, uuid, replacing } = request.volume;
  switch (request.kind) {
    case "make-volume":
      return void (yield* tools.make(image, "the first content"));
    case "check-volume":
      if (!(yield* link.call(() => ceph.images.has(image)))) return { kind: "missing", detail: "its image is missing" };
      if (replacing !== undefined) yield* tools.copyBack(image);
      return undefined;
    case "fence-writers":
      return void (yield* link.change("blocks writers", () => {
        for (const address of request.addresses) ceph.block(address, tenYearsMs);
      }));
    case "let-write": {
      const client = images.clientOf(uuid);
      if (client === undefined) throw new UserError("WRONG_STATE", "the process has ended");
      yield* link.change("notes a writer", () => request.addresses.forEach((one) => client.image.addresses.add(one)));
      return void images.letWrite(uuid, client);
    }
    case "confirm-end":
      if (images.clientOf(uuid)?.addresses.some((address) => request.addresses.includes(address)) === true)
        throw new UserError("WRONG_STATE", "the process still runs");
      return request.addresses.filter((address) => images.closed.has(address));
    case "release-writers":
      return void (yield* link.change("releases writers", () => {
        for (const address of request.addresses) {
          if (request.blocks) ceph.block(address, hourMs);
          ceph.images.get(image)?.addresses.delete(address);
        }
      }));
    case "read-notes":
      return yield* link.call(() => ceph.notesOf(image));
    case "delete-image":
      return void (yield* link.change("deletes an image", () => ceph.images.delete(image)));
    default:
      return unreachable(request);
  }
}
