/** Creates a VM together with the content of its volume, which the command sends. */

import { UserError } from "../../base/errors.ts";
import type { Packing } from "../../base/os/packed-pieces.ts";
import type { Nic, VmSpec } from "../../core/state-machine/model/records.ts";
import type { HeldDisk, ReceiveDiskRequest, VmResponse } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

export interface NewVm {
  readonly spec: VmSpec;
  /** Size of the disk. 0: the VM has none. */
  readonly bytes: number;
  /** Size of the data in the volume, without holes, as far as it is known. */
  readonly dataBytes: number;
  /** The worker. Empty: the cluster chooses it. */
  readonly node: string;
  readonly start: boolean;
  /** The VM is a clone or is restored, so it keeps the stop timeout of its original. */
  readonly isCopy?: boolean;
  /** A daemon creates it for a user of projects. */
  readonly isForTeam?: boolean;
  /** The VM from whose backup it is restored. */
  readonly savedUuid?: string;
  /** A point-in-time view with the same content. If the new VM is placed on its worker, it is copied locally. */
  readonly like?: Pick<HeldDisk, "id" | "nodeId">;
  /** Called with the number of bytes that the worker has copied. */
  readonly onCopied?: (bytes: number) => void;
}

/**
 * Sends a piece of the volume that contains data. With `packing`, `data` is as an archive stores it, and this throws
 * `BACKUP_DAMAGED` if the worker has not got the content from it.
 */
export type SendPiece = (chunkIndex: number, sha256: Buffer, data: Buffer, packing?: Packing) => Promise<void>;

/** `sendVolume` sends all pieces that contain data. If it fails, the worker deletes what it has received. */
export function createVmWithVolume(
  daemon: DaemonSession,
  { spec, bytes, dataBytes, node, start, isCopy = false, isForTeam = false, savedUuid = "", like, onCopied }: NewVm,
  sendVolume: (send: SendPiece) => Promise<void>,
): Promise<VmResponse> {
  const asked = { spec: JSON.stringify(spec), bytes };
  const original = like === undefined ? {} : { like: like.id, likeNodeId: like.nodeId, copies: true };
  const create = (sent: SentVolume): Promise<VmResponse> =>
    daemon.write((worker, request, options) =>
      worker.vm.createWithDisk(
        { ...asked, ...sent, start, request, savedUuid, bindsDisk: true, choosesStopTimeout: !isCopy },
        options,
      ),
    );
  return withSentVolume(daemon, { ...asked, ...original, dataBytes, node, isForTeam }, sendVolume, create, onCopied);
}

interface SentVolume {
  readonly uuid: string;
  readonly nodeId: string;
  readonly chunks: number;
}

/** Sends a volume to a worker, and calls `use`. The worker deletes the volume afterwards, unless a VM has it. */
export async function withSentVolume<T>(
  daemon: DaemonSession,
  request: Partial<ReceiveDiskRequest>,
  sendVolume: (send: SendPiece) => Promise<void>,
  use: (sent: SentVolume) => Promise<T>,
  onCopied?: NewVm["onCopied"],
): Promise<T> {
  for await (const incoming of daemon.stream((worker, options) => worker.vm.receiveDisk(request, options))) {
    const { uuid, nodeId, shared, copied, unpacks } = incoming;
    if (uuid === "") {
      onCopied?.(copied);
      continue;
    }
    let chunks = 0;
    const send: SendPiece = async (chunkIndex, sha256, data, packing) => {
      if (packing !== undefined && !unpacks) throw new UserError("BACKUP_DAMAGED", "the worker unpacks no pieces");
      await daemon.read((worker, options) =>
        worker.sendChunk({ uuid, nodeId, place: chunkIndex, sha256, data, packing }, options),
      );
      chunks += 1;
    };
    if (!shared) await sendVolume(send);
    return await use({ uuid, nodeId, chunks });
  }
  throw new UserError("UNREACHABLE", "the daemon ended the stream before the worker accepted the disk", {
    next: "Try again.",
  });
}

/** Returns why the cluster cannot place this VM now, or null. A request without a volume only chooses a worker. */
export async function placeRefusal(daemon: DaemonSession, spec: VmSpec, node: string): Promise<UserError | null> {
  const nothing = (): Promise<void> => Promise.resolve();
  try {
    await withSentVolume(daemon, { spec: JSON.stringify(spec), node }, nothing, nothing);
    return null;
  } catch (error) {
    if (error instanceof UserError && (error.code === "ALREADY_EXISTS" || error.code === "NO_CAPACITY")) return error;
    throw error;
  }
}

/** Returns the specification on the same bridges and networks, but without fixed addresses and MAC addresses. */
export function withoutAddresses(spec: VmSpec): VmSpec {
  const { network, nics } = spec;
  return {
    ...spec,
    ...(network !== undefined && { network: { bridge: network.bridge } }),
    ...(nics !== undefined && { nics: nics.map(withoutAddress) }),
  };
}

function withoutAddress({ network, bridge, vlan }: Nic): Nic {
  if (network !== undefined) return { network };
  return { ...(bridge !== undefined && { bridge }), ...(vlan !== undefined && { vlan }) };
}
