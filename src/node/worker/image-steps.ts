/** Gives the work on an image the steps of `shell/ceph`. */

import type { ImageSite } from "../../shell/ceph/ceph-port.ts";
import { noteCopy, noteDone, noteWriters, readClaimed } from "../../shell/ceph/claims.ts";
import { keepLayout } from "../../shell/ceph/image-layout.ts";
import type { ImageSteps } from "../../vm/ceph/image-record.ts";
import { promiseOf } from "../host/task-promise.ts";

export function imageSteps(site: ImageSite): ImageSteps {
  return {
    requireClaim: () => promiseOf(readClaimed(site)),
    keepLayout: (layout) => promiseOf(keepLayout(site, layout)),
    noteWriters: async (addresses) => void (await promiseOf(noteWriters(site, addresses))),
    noteCopy: (before) => promiseOf(noteCopy(site, before)),
    noteDone: (number) => promiseOf(noteDone(site, number)),
  };
}
