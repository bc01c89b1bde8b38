/** Names the disks that `pool add` has found, and says how an admin can use them. */

import { join } from "node:path";

import { groupBy } from "../../../base/lists.ts";
import { defaultPool, poolOn, presentPoolOf } from "../../../core/state-machine/model/disks/pool-record.ts";
import type { NodeId, VmRecord } from "../../../core/state-machine/model/records.ts";
import { getVmByUuid, isAlive, workerName } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import type { FoundDisk } from "../../../transport/messages.generated.ts";
import type { LeftDisk } from "../../worker/disks/left-disks.ts";

const mostNamed = 10;

/** The pool that the command has named. */
export interface AskedPool {
  readonly name: string;
  readonly path: string;
  readonly worker: string;
}

export function foundDiskView(replicated: ReplicatedState, disk: LeftDisk): FoundDisk {
  const { uuid, directory, description, state, modifiedMs, node } = disk;
  const vm = node === null ? undefined : getVmByUuid(replicated, uuid);
  return {
    vm: vm?.spec.name ?? description?.spec.name ?? "",
    uuid,
    path: join(directory, "disk.raw"),
    worker: nameOfNode(replicated, disk),
    state,
    isCopy: vm === undefined ? description?.isCopy === true : vm.owner !== node,
    modifiedMs,
  };
}

/** Returns a sentence for each kind of disks of each node. */
export function leftDiskNotes(state: ReplicatedState, disks: readonly LeftDisk[], pool: AskedPool): readonly string[] {
  const groups = groupBy(disks, ({ parent, state }) => `${parent.directory} ${state}`);
  return [...groups.values()].map((group) => noteOn(state, group, pool));
}

function noteOn(state: ReplicatedState, disks: readonly [LeftDisk, ...LeftDisk[]], pool: AskedPool): string {
  const [first] = disks;
  const { vm, uuid, path, worker } = foundDiskView(state, first);
  const what = `${disks.length === 1 ? "the disk" : "the disks"} of ${namesOf(state, disks)}`;
  const has = `${first.parent.directory} has ${what}`;
  const bring = `\`blixard pool add ${first.parent.pool} ${pool.path} --node ${pool.worker} --keep-disks\``;
  const origin = first.node === null ? "another cluster" : `the former member ${worker}`;
  switch (first.state) {
    case "brought":
      return `${pool.worker} has taken ${what} from ${origin}; \`blixard vm status ${vm}\` says whether the VM starts by itself`;
    case "former":
      return `${has}, from ${origin}. If its data directory is lost, ${bring} brings them`;
    case "member":
      return isAlive(state, first.node ?? "")
        ? `${has}. They belong to the living member ${worker}, and stay there`
        : `${has}, from the failed member ${worker}. If its data directory is lost, run \`blixard cluster remove ${worker} --keep-disks\`; then ${bring} brings them`;
    case "importable": {
      const other = state.vms.has(vm) ? " --as NEW-NAME" : "";
      return `${has}, from ${origin}. \`blixard volume import ${vm || uuid} ${pool.worker}${other}\` creates a stopped VM with a disk and its former settings`;
    }
    case "raw":
      return `${has}, from ${origin}, without their present settings. On ${pool.worker}, \`blixard image import ${path} --name NAME\` makes an image of such a file`;
  }
}

/** Returns a further sentence for a VM whose worker is lost, or "" if its disks are in no pool of that worker. */
export function survivingPoolAdvice(state: ReplicatedState, vm: VmRecord): string {
  const pool = poolOn(state.workers.get(vm.owner), presentPoolOf(vm));
  if (pool?.kind !== "directory" || pool.name === defaultPool || vm.disk !== "made") return "";
  return `. If the system disk of that machine is lost, the pool ${pool.name} may still have the disk: on the new node, \`blixard pool add ${pool.name} ${pool.path}\` says how to bring it`;
}

export function deathNote(state: ReplicatedState, former: NodeId): string {
  const name = state.workers.get(former)?.name ?? state.formerWorkers.get(former)?.name ?? former;
  return `the VMs of ${name} wait until you have added all its pools again, and have declared it dead: \`blixard worker drain ${name} --dead --assert "installed again" --confirm ${name}\``;
}

function nameOfNode(state: ReplicatedState, { node, parent, description }: LeftDisk): string {
  if (node !== null && state.workers.has(node)) return workerName(state, node);
  return description?.worker ?? state.formerWorkers.get(node ?? "")?.name ?? node ?? parent.node;
}

function namesOf(state: ReplicatedState, disks: readonly LeftDisk[]): string {
  const names = disks
    .map((disk) => foundDiskView(state, disk))
    .map(({ vm, uuid, isCopy }) => `${vm || uuid}${isCopy ? " (a copy, which may be behind)" : ""}`)
    .sort();
  const more = names.length > mostNamed ? ` and ${names.length - mostNamed} more, which --json lists` : "";
  return `${names.slice(0, mostNamed).join(", ")}${more}`;
}
