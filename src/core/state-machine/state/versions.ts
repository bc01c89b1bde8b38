/**
 * The versions of the objects that users create and change. A version is a hash of the identity and the settings of an
 * object, so no row stores it. It leaves out what changes without a user, such as the state of a VM or the last run of
 * a schedule. It also leaves out secrets, because viewers could test guesses against it.
 *
 * The log compares versions, so all releases must compute the same ones at one level.
 */

import { userSubject } from "../model/access/credential-record.ts";
import { isObject } from "../model/check-value.ts";
import { runningRound } from "../model/cluster/round-record.ts";
import { withNextSettings } from "../model/vms/vm-size.ts";
import { hashRow, tableSeed } from "../tables/hash.ts";
import type { ReplicatedState } from "./state.ts";

/** Each returns what the version covers, or undefined if there is no object with this name. */
const contents = {
  workload(state: ReplicatedState, name: string) {
    const vm = state.vms.peek(name);
    if (vm === undefined) return undefined;
    const { cloudInit, run: _, ...spec } = withNextSettings(vm).spec;
    return [vm.uuid, spec, cloudInit?.hostname, cloudInit?.sshKeys];
  },
  schedule(state: ReplicatedState, name: string) {
    const schedule = state.schedules.peek(name);
    if (schedule === undefined) return undefined;
    const { s3, ...settings } = schedule.settings;
    return [schedule.id, settings, s3?.endpoint, s3?.region, schedule.encryption?.keyId];
  },
  "notification target": (state: ReplicatedState, name: string) => state.targets.peek(name)?.sinceIndex,
  project: (state: ReplicatedState, name: string) => state.projects.peek(name),
  network: (state: ReplicatedState, name: string) => state.networks.peek(name)?.number,
  image: (state: ReplicatedState, name: string) => state.images.peek(name)?.digest,
  /** There is only one at a time, so it has no name. */
  "maintenance round": (state: ReplicatedState, _name: string) => runningRound(state)?.sinceIndex,
  user(state: ReplicatedState, name: string) {
    const user = state.credentials.peek(userSubject(name))?.user;
    return user && [user.number, user.role, user.projects];
  },
};

export type ObjectKind = keyof typeof contents;

const seed = tableSeed("version");

/** Returns undefined if there is no such object. */
export function versionOf(state: ReplicatedState, kind: ObjectKind, name: string): string | undefined {
  const content = contents[kind](state, name);
  if (content === undefined) return undefined;
  const hash = { low: 0, high: 0 };
  hashRow(hash, seed, kind, JSON.stringify(content, withSortedFields));
  return [hash.high, hash.low].map((lane) => (lane >>> 0).toString(16).padStart(8, "0")).join("");
}

/** A row that was read from the disk may have its fields in another order. */
function withSortedFields(_name: string, value: unknown): unknown {
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([one], [other]) => (one < other ? -1 : 1)));
}
