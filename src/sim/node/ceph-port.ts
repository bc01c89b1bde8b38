/** Implements the ports of `core/loops/ceph` on the simulated Ceph. */

import { UserError } from "../../base/errors.ts";
import type { ImagePort } from "../../core/loops/ceph/ceph-port.ts";
import type { Pending } from "../../core/loops/ports.ts";
import type { Ceph, Image } from "../world/ceph.ts";

/** Delivers requests to the simulated Ceph. `effect` runs on arrival, and may throw a `UserError`. */
export interface CephWay {
  ask<Value>(effect: () => Value): Pending<Value>;
  /**
   * `what` describes the change in the problem that is recorded if the sender is not allowed to change anything. If
   * `mayBeLate` is false, a timeout ends the request.
   */
  change<Value>(what: string, effect: () => Value, mayBeLate?: boolean): Pending<Value>;
}

export function imagePort(ceph: Ceph, name: string, way: CephWay): ImagePort {
  const found = (): Image | undefined => ceph.images.get(name);
  const existing = (): Image => {
    const image = found();
    if (image === undefined) throw new UserError("POOL_UNAVAILABLE", `Ceph has no image ${name}`);
    return image;
  };
  return {
    spec: name,
    pool: {
      list: () => way.ask(() => [...ceph.poolNotes].sort()),
      add: (note) => way.change("notes something", () => void ceph.poolNotes.add(note)),
      remove: (note) => way.change("forgets a note", () => void ceph.poolNotes.delete(note)),
    },
    ownNotes: () => way.ask(() => (found() === undefined ? null : new Map(existing().notes))),
    note: (key, value) => way.change(`notes ${key}`, () => void existing().notes.set(key, value)),
    forget: (key) => way.change(`forgets ${key}`, () => void found()?.notes.delete(key)),
    size: () => way.ask(() => existing().bytes),
    clients: () => way.ask(() => ceph.watchersOf(name)),
    blocklist: () => way.ask(() => ceph.blocklist()),
    block: (address, seconds) => way.change("blocks a writer", () => ceph.block(address, seconds * 1_000)),
    unblock: (address) => way.change("unblocks a writer", () => ceph.mayUnblock && ceph.unblock(address), false),
    breakLocks: () => way.change("breaks locks", () => undefined),
  };
}
