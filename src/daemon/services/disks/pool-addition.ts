/** `pool add` on its worker: adds the pool, lists the disks that other nodes have left in its path, and adopts them. */

import { UserError } from "../../../base/errors.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { isAlive, workerName } from "../../../core/state-machine/state/query.ts";
import { isMember } from "../../../core/raft/configuration.ts";
import { configurationInForce } from "../../../core/raft/state.ts";
import type { PoolResponse } from "../../../transport/messages.generated.ts";
import type { NewPool } from "../../../drivers/disks/pools/machine-pools.ts";
import type { LeftDisk, Members } from "../../worker/disks/left-disks.ts";
import type { PoolDuty, SubmitReport } from "../../worker/disks/pool-duty.ts";
import type { ServiceParts } from "../service-parts.ts";
import { type AskedPool, deathNote, foundDiskView, leftDiskNotes } from "./left-disk-view.ts";

export interface AdditionParts extends ServiceParts {
  readonly poolDuty: Pick<PoolDuty, "add" | "left" | "formerPools" | "findLeft" | "bring">;
}

const mebibyte = 2 ** 20;
/** Maximum number of listed disks, so that the response fits into one message. */
const mostListed = 2_000;

export function membersOf({ groupMember, clusterId }: ServiceParts): Members {
  const { configuration } = configurationInForce(groupMember.raft);
  const { leases, former } = groupMember.state;
  // The state machine goes by `leases` and `former`, so a removal is complete only when these show it, too.
  const isPresent = (node: NodeId): boolean => isMember(configuration, node) || (leases.has(node) && !former.has(node));
  return { clusterId: clusterId(), isMember: isPresent };
}

export async function addLocalPool(
  parts: AdditionParts,
  asked: NewPool & { readonly keepsDisks: boolean },
  submit: SubmitReport,
): Promise<Pick<PoolResponse, "sharesBlocks" | "notes" | "foundDisks">> {
  const { poolDuty, groupMember } = parts;
  const named = { name: asked.pool, path: asked.path, worker: workerName(groupMember.state, asked.node) };
  const before = await poolDuty.findLeft(asked, membersOf(parts));
  const wanted = asked.keepsDisks ? await disksToBring(parts, before, named) : [];
  const usable = before.filter(({ state, node }) => state !== "member" || !isAlive(groupMember.state, node ?? ""));
  const foundBytes = usable.reduce((sum, { usedBytes }) => sum + usedBytes, 0);
  const { sharesBlocks, notes } = await poolDuty.add({ ...asked, foundMib: Math.floor(foundBytes / mebibyte) }, submit);
  if (wanted.length > 0) await poolDuty.bring(asked.pool, wanted, parts.epoch());
  const left = wanted.length > 0 ? await poolDuty.findLeft(asked, membersOf(parts)) : before;
  const staying = new Set(left.map(({ directory }) => directory));
  const brought = wanted.filter(({ directory }) => !staying.has(directory));
  const found = [...brought.map((disk): LeftDisk => ({ ...disk, state: "brought" })), ...left];
  const { state } = groupMember;
  return {
    sharesBlocks,
    notes: [
      ...notes,
      ...(asked.keepsDisks && brought.length === 0 ? [`no disk in ${asked.path} was left to bring`] : []),
      ...leftDiskNotes(state, found, named),
      ...poolDuty.formerPools.awaited.map((former) => deathNote(state, former)),
    ],
    foundDisks: found.slice(0, mostListed).map((disk) => foundDiskView(state, disk)),
  };
}

/** Returns the disks of former members, or throws before anything is changed. */
async function disksToBring(parts: AdditionParts, found: readonly LeftDisk[], pool: AskedPool) {
  const disks = found.filter(({ node, state }) => node !== null && state !== "member");
  const ofMembers = found.filter(({ state }) => state === "member");
  if (disks.length === 0 && ofMembers.length > 0)
    throw new UserError("WRONG_STATE", `the disks in ${pool.path} belong to a node that is still a member`, {
      next: `${leftDiskNotes(parts.groupMember.state, ofMembers, pool).join(". ")}.`,
    });
  const other = disks.find(({ parent }) => parent.pool !== pool.name)?.parent;
  if (other !== undefined)
    throw new UserError("CONFLICT", `the VMs expect the disks of ${other.directory} in the pool ${other.pool}`, {
      next: `Call the pool ${other.pool}. If you have added ${pool.name} at this path, remove it first.`,
    });
  await parts.poolDuty.left.requireUnused(disks);
  return disks;
}
