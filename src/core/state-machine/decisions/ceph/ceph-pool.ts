/** Decisions about the pools in Ceph (`ceph-pool-record.ts`). */

import { type Decision, refuse, type Refused, type Write, written } from "../../model/decision.ts";
import { defaultPool, poolOn, presentPoolOf, storageOf } from "../../model/disks/pool-record.ts";
import type { Name, VmRecord } from "../../model/records.ts";
import { mostCephPools, type CephPoolCommand, type CephPoolRecord } from "../../model/disks/ceph-pool-record.ts";
import { recordEvent } from "../../state/events.ts";
import { listVms, listWorkers } from "../../state/query.ts";
import { imageLeftEvent, poolEvent } from "../../state/ceph-recovery.ts";
import { listCephPools, listCephVolumes } from "../../state/ceph-volumes.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";
import { titleOf } from "../../../../base/workload-name.ts";

type Of<K extends CephPoolCommand["kind"]> = Extract<CephPoolCommand, { kind: K }>;

export function decideCephPool(state: ReplicatedState, command: CephPoolCommand): Decision {
  if (command.kind === "pool-set") return decideSet(state, command);
  const { name } = command;
  const pool = state.cephPools.get(name);
  if (pool === undefined) return refuse("NOT_FOUND", "ceph-pool-missing", name);
  if (command.kind === "pool-remove") return decideRemove(state, command);
  const { isUnconfirmed, ...record } = pool;
  if (isUnconfirmed !== true) return written();
  const event = recordEvent(poolEvent("confirmed", name, phrase("pool-named", name)));
  return written({ table: "shared-pool", key: name, record }, event);
}

function decideSet(state: ReplicatedState, command: Of<"pool-set">): Decision {
  const { name, fsid, cephPool, user, secretKey, sizeMib } = command;
  const before = state.cephPools.get(name);
  const refusal = before === undefined ? nameRefusal(state, name) : changeRefusal(state, before, command);
  if (refusal !== null) return refusal;
  const same = listCephPools(state).find((other) => other.name !== name && isSameLocation(other, command));
  if (same !== undefined) return refuse("ALREADY_EXISTS", "ceph-pool-twice", cephPool, same.name);
  const config = Object.fromEntries(Object.entries(command.config).sort(([one], [other]) => (one < other ? -1 : 1)));
  const record: CephPoolRecord = {
    name,
    fsid,
    cephPool,
    user,
    secretKey,
    config,
    sizeMib,
    ...(before?.isUnconfirmed === true && { isUnconfirmed: true }),
  };
  if (JSON.stringify(before) === JSON.stringify(record)) return written();
  const text = phrase("ceph-pool", name, cephPool, fsid, sizeMib);
  const event = recordEvent(poolEvent(before === undefined ? "added" : "changed", name, text));
  return written({ table: "shared-pool", key: name, record }, event);
}

function isSameLocation(one: CephPoolRecord, other: CephPoolRecord): boolean {
  return one.fsid === other.fsid && one.cephPool === other.cephPool;
}

/** A VM can still name a local pool whose worker has left. */
function nameRefusal(state: ReplicatedState, name: Name): Refused | null {
  if (name === defaultPool) return refuse("ALREADY_EXISTS", "pool-name-local", name, "every worker");
  const local = listWorkers(state).find(({ worker }) => poolOn(worker, name)?.kind === "directory");
  if (local !== undefined) return refuse("ALREADY_EXISTS", "pool-name-local", name, `worker ${local.worker.name}`);
  const user = firstUser(state, name);
  if (user !== undefined) return refuse("ALREADY_EXISTS", "pool-name-local", name, titleOf(user.spec.name));
  return state.cephPools.size < mostCephPools ? null : refuse("WRONG_STATE", "too-many-ceph-pools", mostCephPools);
}

function changeRefusal(state: ReplicatedState, before: CephPoolRecord, wanted: CephPoolRecord): Refused | null {
  const { name, cephPool, fsid } = before;
  if (isSameLocation(before, wanted) || listCephVolumes(state).every(({ pool }) => pool !== name)) return null;
  return refuse("WRONG_STATE", "ceph-pool-differs", name, cephPool, fsid);
}

function firstUser(state: ReplicatedState, name: Name): VmRecord | undefined {
  return listVms(state).find((vm) => storageOf(vm.spec) === name || presentPoolOf(vm) === name);
}

function decideRemove(state: ReplicatedState, { name, leavesImages }: Of<"pool-remove">): Decision {
  const user = firstUser(state, name);
  if (user !== undefined) return refuse("WRONG_STATE", "ceph-pool-in-use", name, user.spec.name);
  const left = listCephVolumes(state).filter(({ pool }) => pool === name);
  if (left.length > 0 && leavesImages !== true) return refuse("WRONG_STATE", "ceph-pool-has-images", name, left.length);
  return written(
    { table: "shared-pool", key: name, record: null },
    recordEvent(poolEvent("removed", name, phrase("pool-named", name))),
    ...left.map(({ image }): Write => ({ table: "shared-volume", key: image, record: null })),
    ...left.map((volume) => recordEvent(imageLeftEvent(volume))),
  );
}
