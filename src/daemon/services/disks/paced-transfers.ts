/** Passes the bulk data that this node sends to other nodes through its `TransferPacer`. */

import type { Caller } from "../../../transport/access/caller.ts";
import type { VmDiskPiece } from "../../../transport/messages.generated.ts";
import type { ServiceHandlers } from "../../../transport/service.ts";
import type { PacedPiece } from "../../../transport/volume-sections.ts";
import type { Init } from "../../../transport/wire.ts";
import type { LocalExecutor } from "../../worker/local-executor.ts";

type Portions = (data: Uint8Array) => AsyncIterable<Uint8Array>;

export function paceTransfers(
  handlers: ServiceHandlers,
  executor: Pick<LocalExecutor, "pacer" | "isSendingVolume">,
): ServiceHandlers {
  const { vm, image } = handlers;
  // Nodes that connect without TLS are on this machine.
  const portionsFor = (caller: Caller, isLimited = (): boolean => true): Portions =>
    executor.pacer.stream({ to: caller.kind === "node" ? caller.id : null, isLimited });
  return {
    ...handlers,
    vm: {
      ...vm,
      async *carry(request, context) {
        const portions = portionsFor(context.caller);
        for await (const chunk of vm.carry(request, context)) {
          if (chunk.memory === undefined) yield chunk;
          else for await (const memory of portions(chunk.memory)) yield { memory };
        }
      },
      mirrorDisk(move, disk) {
        // When the volume has been sent, the connection carries only what the guest writes.
        disk.portions = portionsFor(disk.caller, () => executor.isSendingVolume(move.uuid));
        vm.mirrorDisk(move, disk);
      },
      readDisk: (request, context) => inPortions(vm.readDisk(request, context), portionsFor(context.caller)),
      // For clones and backups, which the limit does not cover.
      readHeldDisk: (request, context) =>
        inPortions(
          vm.readHeldDisk(request, context),
          portionsFor(context.caller, () => false),
        ),
    },
    image: {
      ...image,
      async *fetch(request, context) {
        const pieces = image.fetch(request, context);
        if (request.anywhere) return yield* pieces; // for a backup
        const portions = portionsFor(context.caller);
        for await (const piece of pieces)
          if (piece.data === undefined) yield piece;
          else for await (const data of portions(piece.data)) yield { data };
      },
    },
  };
}

async function* inPortions(pieces: AsyncIterable<Init<VmDiskPiece>>, portions: Portions): AsyncGenerator<PacedPiece> {
  for await (const piece of pieces)
    yield piece.data === undefined ? piece : { ...piece, portions: portions(piece.data) };
}
