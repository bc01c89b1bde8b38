/** Copies disks of VMs between two simulated hosts. The target repeats requests that the network loses. */

import { isFree } from "../../machine/decisions/migration.ts";
import { getVm } from "../../machine/state/query.ts";
import type { VolumeReceived, Request } from "../../worker/vms/event.ts";
import type { Waiting } from "./virtual-vms.ts";
import type { SimulatedNode } from "./node.ts";

const answerWithinMs = 1_500;
const copyMs = { least: 20, most: 800 };
const fullChance = 0.03;

type CopyRequest = Extract<Request, { kind: "copy-volume" }>;

/** Copies the disk to this host, or reports why that failed. */
export function fetchVolume(node: SimulatedNode, request: CopyRequest, waiting: Waiting): void {
  const { network, nodes } = node.world;
  const { incarnation, chance } = node;
  const done = (received: VolumeReceived): void => {
    if (waiting.isOpen()) waiting.done(received);
  };
  if (request.isInSync && node.host.volumes.has(request.uuid)) {
    node.host.links.endServer(request.uuid);
    node.host.volumes.sync(request.uuid);
    return done({ kind: "complete" });
  }
  node.later(answerWithinMs, () => done({ kind: "interrupted", reason: "no answer", hasAdvanced: false }));
  if (chance.happens(fullChance)) return done({ kind: "impossible", reason: "the disk here is full" });
  network.carry(node.id, request.from, () => {
    const source = nodes.get(request.from);
    source?.enter(() => {
      const records = send(source, request);
      const clock = source.traceClock;
      source.later(chance.between(copyMs.least, copyMs.most), () =>
        network.carry(request.from, node.id, () =>
          node.runInIncarnation(incarnation, () => {
            node.observe(clock);
            if (!waiting.isOpen()) return;
            if (records === null) return done({ kind: "interrupted", reason: "refused", hasAdvanced: false });
            node.host.volumes.receive(request.uuid, records);
            node.world.stats.diskCopies += 1;
            done({ kind: "complete" });
          }),
        ),
      );
    });
  });
}

/** Returns the records of a disk that is not in use. Null if it cannot be sent now. */
function send({ id, host, parts, world }: SimulatedNode, { name, uuid, move }: CopyRequest): number | null {
  const vm = parts === null ? undefined : getVm(parts.replica.machine, name);
  const isOpen = vm?.uuid === uuid && vm.owner === id && vm.migration?.sinceIndex === move && isFree(vm);
  if (!isOpen || host.processes.has(uuid) || !host.volumes.has(uuid)) return null;
  const records = host.volumes.sync(uuid);
  if (world.planted?.disks === "deleted-when-sent") host.volumes.drop(uuid);
  return records;
}
