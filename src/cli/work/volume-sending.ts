/** Creates a VM together with the content of its volume, which the command sends. */

import { UserError } from "../../base/errors.ts";
import type { Nic, VmSpec } from "../../machine/model/records.ts";
import type { HeldDisk, VmResponse } from "../../transport/messages.generated.ts";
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
  /** A held volume with this content. If the new volume comes to its worker, that copies it, and nothing is sent. */
  readonly like?: Pick<HeldDisk, "id" | "nodeId">;
  /** Called with the number of bytes that the worker has copied. */
  readonly onCopied?: (bytes: number) => void;
}

/** Sends a piece of the volume that contains data. */
export type SendPiece = (place: number, sha256: Buffer, data: Buffer) => Promise<void>;

/** `sendVolume` sends all pieces that contain data. If it fails, the worker deletes what it has received. */
export async function createVmWithVolume(
  daemon: DaemonSession,
  { spec, bytes, dataBytes, node, start, like, onCopied }: NewVm,
  sendVolume: (send: SendPiece) => Promise<void>,
): Promise<VmResponse> {
  const asked = { spec: JSON.stringify(spec), bytes };
  const original = like === undefined ? {} : { like: like.id, likeNodeId: like.nodeId, copies: true };
  const request = { ...asked, ...original, dataBytes, node };
  for await (const incoming of daemon.stream((worker, options) => worker.vm.receiveDisk(request, options))) {
    const { uuid, nodeId, shared, copied } = incoming;
    if (uuid === "") {
      onCopied?.(copied);
      continue;
    }
    let chunks = 0;
    const send: SendPiece = async (place, sha256, data) => {
      await daemon.read((worker, options) => worker.vm.writeDisk({ uuid, nodeId, place, sha256, data }, options));
      chunks += 1;
    };
    if (!shared) await sendVolume(send);
    // The worker deletes the volume when the stream ends, so the VM must exist before that.
    return await daemon.write((worker, request, options) =>
      worker.vm.createWithDisk({ ...asked, uuid, nodeId, chunks, start, request, bindsDisk: true }, options),
    );
  }
  throw new UserError("UNREACHABLE", `the daemon ended the stream before VM ${spec.name} was created`, {
    next: "Try again.",
  });
}

/** What a new VM shares with the original, which may still exist. */
export interface Kept {
  readonly publish: boolean;
  /** Fixed addresses and MAC addresses on bridges and in networks. */
  readonly address: boolean;
}

/** Returns the specification with another name, without the settings that are not kept. */
export function renamed(original: VmSpec, name: string, kept: Kept): VmSpec {
  const { publish, cloudInit, network, nics, ...others } = original;
  const { hostname: _hostname, ...settings } = cloudInit ?? {};
  return {
    ...others,
    ...(cloudInit !== undefined && { cloudInit: settings }),
    ...(kept.publish && publish !== undefined ? { publish } : {}),
    ...(network !== undefined && { network: kept.address ? network : { bridge: network.bridge } }),
    ...(nics !== undefined && { nics: kept.address ? nics : nics.map(withoutAddress) }),
    name: name as VmSpec["name"],
  };
}

function withoutAddress({ network, bridge, vlan }: Nic): Nic {
  if (network !== undefined) return { network };
  return { ...(bridge !== undefined && { bridge }), ...(vlan !== undefined && { vlan }) };
}
