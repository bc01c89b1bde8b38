/** Handlers for storage pools. */

import { atNode, UserError } from "../../../base/errors.ts";
import { flag, withFlags } from "../../../base/flagged-text.ts";
import { poolUsers } from "../../../core/state-machine/decisions/placement/pool-capacity.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import { addedPools, defaultPool, mostPools, poolOn } from "../../../core/state-machine/model/disks/pool-record.ts";
import type { Name, NodeId, WorkerRecord } from "../../../core/state-machine/model/records.ts";
import type { AddPoolRequest, PoolResponse, RemovePoolRequest } from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { clientEnvelope } from "../../requests/client-envelope.ts";
import type { PoolDuty, SubmitReport } from "../../worker/disks/pool-duty.ts";
import { forwardCall } from "../forwarded-call.ts";
import { readAs, timeoutOf } from "../service-parts.ts";
import { addCephPool, type CephParts, changeCephPool, tryCeph } from "./ceph-pool-service.ts";
import { addLocalPool, type AdditionParts } from "./pool-addition.ts";
import { poolView, poolViews } from "./pool-view.ts";

export type PoolHandlers = Pick<
  ServiceHandlers["worker"],
  "addPool" | "listPools" | "removePool" | "confirmPool" | "tryCeph"
>;

interface Parts extends CephParts {
  readonly resolveNode: (node: string) => NodeId;
  readonly poolDuty: AdditionParts["poolDuty"] & Pick<PoolDuty, "remove" | "cephPools">;
}

const namedUsers = 5;

export function poolHandlers(parts: Parts): PoolHandlers {
  return {
    addPool: (asked, context) => addPool(parts, asked, context),
    removePool: (asked, context) => removePool(parts, asked, context),
    confirmPool: async (asked, context) =>
      changeCephPool(parts, { kind: "pool-confirm", name: await nameAskedFor(parts, asked, context) }, context),
    tryCeph: (asked) => tryCeph(parts, asked),
    async listPools({ read }, context) {
      return { freshness: await readAs(parts, read, context), pools: poolViews(parts.groupMember.state) };
    },
  };
}

async function addPool(parts: Parts, asked: AddPoolRequest, context: CallContext): Promise<Init<PoolResponse>> {
  const name = await nameAskedFor(parts, asked, context);
  if (asked.ceph !== null && asked.keepDisks)
    throw new UserError("INVALID_ARGUMENT", "a Ceph pool has no disks of former members", {
      next: withFlags`Leave out ${flag("keep-disks")}.`,
    });
  if (asked.ceph !== null) return addCephPool(parts, name, asked, context);
  if (parts.groupMember.state.cephPools.has(name))
    throw new UserError("ALREADY_EXISTS", `${name} is the name of a Ceph pool`, { next: "Choose another name." });
  const worker = workerAskedFor(parts, asked);
  const { node } = worker;
  if (node !== parts.self.id) return forwardCall(parts, node, context, (to) => to.worker.addPool({ ...asked, node }));
  if (poolOn(worker, name) === undefined && addedPools(worker).length >= mostPools)
    throw new UserError("OVERLOADED", `worker ${worker.name} has ${mostPools} pools, which is the limit`, {
      next: "Join disks to larger pools, for example with LVM.",
    });
  const pool = { pool: name, cluster: parts.clusterId(), node, path: asked.path, isNewDisk: asked.newDisk };
  const wishes = { sizeMib: asked.sizeMib || undefined, keepsDisks: asked.keepDisks };
  const added = await addLocalPool(parts, { ...pool, ...wishes }, submitAs(parts, context)).catch((error: unknown) =>
    Promise.reject(atNode(node, error)),
  );
  const { state } = parts.groupMember;
  const view = poolView(state, state.workers.get(node) ?? worker, name);
  return { index: state.lastIndex, pool: view, ...added };
}

async function removePool(parts: Parts, asked: RemovePoolRequest, context: CallContext): Promise<Init<PoolResponse>> {
  const name = await nameAskedFor(parts, asked, context);
  if (parts.groupMember.state.cephPools.has(name)) {
    if (asked.node !== "")
      throw new UserError("INVALID_ARGUMENT", `the Ceph pool ${name} belongs to the whole cluster`, {
        next: withFlags`Leave out ${flag("node")}.`,
      });
    return changeCephPool(
      parts,
      { kind: "pool-remove", name, ...(asked.leavesImages && { leavesImages: true }) },
      context,
    );
  }
  const worker = workerAskedFor(parts, asked);
  const { node } = worker;
  if (node !== parts.self.id)
    return forwardCall(parts, node, context, (to) => to.worker.removePool({ ...asked, node }));
  if (poolOn(worker, name) === undefined)
    throw new UserError("NOT_FOUND", `worker ${worker.name} has no pool ${name}`, { next: "See `blixard pool list`." });
  const users = poolUsers(parts.groupMember.state, node, name);
  if (users.length > 0) {
    const named = `${users.slice(0, namedUsers).join(", ")}${users.length > namedUsers ? " and others" : ""}`;
    throw new UserError("WRONG_STATE", `the pool ${name} of worker ${worker.name} has disks or copies of ${named}`, {
      next: "Move the VMs with `blixard vm migrate --storage`. `blixard volume list` shows the older copies.",
    });
  }
  const pool = poolView(parts.groupMember.state, worker, name);
  await parts.poolDuty.remove(name, submitAs(parts, context)).catch((error) => Promise.reject(atNode(node, error)));
  return { index: parts.groupMember.state.lastIndex, pool };
}

async function nameAskedFor(parts: Parts, asked: { readonly name: string }, context: CallContext): Promise<Name> {
  await readAs(parts, { consistent: true }, context);
  const name = parseName(asked.name, "pool name");
  if (name === defaultPool)
    throw new UserError("INVALID_ARGUMENT", "the pool default is the data directory, which every worker has", {
      next: "Choose another name. `blixard worker register --disk 0` keeps new disks out of the data directory.",
    });
  return name;
}

function workerAskedFor(parts: Parts, asked: { readonly node: string }): WorkerRecord {
  const worker = parts.groupMember.state.workers.get(asked.node === "" ? parts.self.id : parts.resolveNode(asked.node));
  if (worker !== undefined) return worker;
  throw new UserError("NOT_FOUND", `node ${asked.node || parts.self.name} is not a worker`, {
    next: withFlags`Name a worker with ${flag("node")}, or run \`blixard worker register\` first.`,
  });
}

function submitAs({ requests, groupMember }: Parts, context: CallContext): SubmitReport {
  return (command) => requests.execute(clientEnvelope(groupMember.state, command, context.caller), timeoutOf(context));
}
