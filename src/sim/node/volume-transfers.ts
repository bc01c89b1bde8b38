/** Copies disks of VMs between two simulated hosts. The target repeats requests that the network loses. */

import { isFree } from "../../core/state-machine/decisions/migrations/migration.ts";
import { getVm } from "../../core/state-machine/state/query.ts";
import type { Stamps } from "../../core/loops/stamps.ts";
import { run, type Task } from "../../core/loops/task.ts";
import type { VolumeReceived, Request } from "../../core/worker/vms/event.ts";
import { beforeFill, runFor } from "./virtual-stamps.ts";
import type { Waiting } from "./virtual-vms.ts";
import type { SimulatedNode } from "./node.ts";

const answerWithinMs = 1_500;
const copyMs = { least: 20, most: 800 };
const fullChance = 0.03;

type CopyRequest = Extract<Request, { kind: "copy-volume" }>;
type Sent = { readonly records: number; readonly origin: string | undefined } | VolumeReceived;

/** Copies the disk to this host, or reports why that failed. */
export function fetchVolume(node: SimulatedNode, stamps: Stamps, request: CopyRequest, waiting: Waiting): void {
  const { uuid } = request;
  function* prepare(): Task<boolean> {
    const isInSync = (yield* stamps.copies.beforeMove(uuid)) && request.isInSync;
    if (!isInSync) yield* beforeFill(node, uuid);
    return isInSync;
  }
  runFor(waiting, prepare(), (isInSync) => {
    let isOpen = true;
    const done = (received: VolumeReceived): void => {
      if (!isOpen || !waiting.isOpen()) return;
      isOpen = false;
      if (received.kind !== "complete" || isInSync) return waiting.done(received);
      runFor(waiting, stamps.own.advance(uuid, "placed"), (report) => waiting.done({ ...received, stamps: report }));
    };
    transfer(node, { ...request, isInSync }, () => isOpen && waiting.isOpen(), done);
  });
}

function transfer(
  node: SimulatedNode,
  request: CopyRequest,
  isOpen: () => boolean,
  done: (received: VolumeReceived) => void,
): void {
  const { network, nodes } = node.world;
  const { incarnation, chance } = node;
  node.host.links.endServer(request.uuid);
  if (request.isInSync && node.host.volumes.has(request.uuid)) {
    node.host.volumes.sync(request.uuid);
    return done({ kind: "complete" });
  }
  node.later(answerWithinMs, () => done({ kind: "interrupted", reason: "no answer", hasAdvanced: false }));
  if (chance.happens(fullChance)) return done({ kind: "impossible", reason: "the disk here is full" });
  const receive = (sent: Sent): void => {
    if (!isOpen()) return;
    if ("kind" in sent) return done(sent);
    node.host.volumes.receive(request.uuid, sent.records, sent.origin);
    node.world.stats.diskCopies += 1;
    done({ kind: "complete" });
  };
  const answer = (source: SimulatedNode, sent: Sent): void => {
    const clock = source.traceClock;
    source.later(chance.between(copyMs.least, copyMs.most), () =>
      network.carry(request.from, node.id, () =>
        node.runInIncarnation(incarnation, () => {
          node.observe(clock);
          receive(sent);
        }),
      ),
    );
  };
  network.carry(node.id, request.from, () => {
    const source = nodes.get(request.from);
    source?.enter(() => run(send(source, request), (sent) => answer(source, sent), throwError));
  });
}

function throwError(error: unknown): never {
  throw error;
}

/** Returns the content of a disk that is not in use, or why it cannot be sent. */
function* send({ id, host, parts, world }: SimulatedNode, { name, uuid, move }: CopyRequest): Task<Sent> {
  const isSendable = (): boolean => {
    const vm = parts === null ? undefined : getVm(parts.groupMember.state, name);
    const isOpen = vm?.uuid === uuid && vm.owner === id && vm.migration?.sinceIndex === move && isFree(vm);
    return isOpen && !host.processes.has(uuid) && host.volumes.has(uuid);
  };
  const damage = parts !== null && isSendable() ? yield* parts.vms.stamps.own.check(uuid) : null;
  if (damage !== null) return { kind: "impossible", reason: damage.detail };
  if (!isSendable()) return { kind: "interrupted", reason: "refused", hasAdvanced: false };
  const sent = { records: host.volumes.sync(uuid), origin: host.volumes.fileOf(uuid)?.origin };
  if (world.planted?.disks === "deleted-when-sent") host.volumes.drop(uuid);
  return sent;
}
