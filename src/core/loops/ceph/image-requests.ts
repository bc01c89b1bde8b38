/** Carries out the requests of the worker that need only Ceph. `core/worker/vms/writers.ts` decides their order. */

import { unreachable } from "../../../base/assert.ts";
import type { ImageRequest, Request, Result } from "../../worker/vms/event.ts";
import { type Task, wait } from "../task.ts";
import type { ImageSite } from "./ceph-port.ts";
import { noteWriters } from "./claims.ts";
import { fenceWriters, releaseWriters } from "./fence.ts";
import { requireLayout } from "./image-layout.ts";
import { surveyImage } from "./image-survey.ts";

export function* performOnImage(site: ImageSite, request: ImageRequest): Task<Result> {
  switch (request.kind) {
    case "read-notes":
      return yield* surveyImage(site);
    case "fence-writers":
      return void (yield* fenceWriters(site, request.volume, request.addresses, request.others));
    case "note-claim":
      return void (yield* wait(site.ceph.note(request.key, request.value)));
    case "release-writers":
      return void (yield* releaseWriters(site, request.addresses, request.isOrderly));
    default:
      return unreachable(request);
  }
}

/** The part of `let-write` in Ceph. The VM may have got other disks since its process was started. */
export function* noteGuest(site: ImageSite, { addresses, spec }: Extract<Request, { kind: "let-write" }>): Task<void> {
  const notes = yield* noteWriters(site, addresses);
  if (notes !== null) requireLayout(site, notes, spec);
}
