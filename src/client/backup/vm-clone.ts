/** Creates a VM with a copy of the disk of another one, as it is at one moment. */

import { UserError } from "../../base/errors.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import type { HeldDisk } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { shareDone, type ProgressReport } from "../session/progress.ts";
import { hashBytes, pieceBytes } from "./archive-format.ts";
import { createVmWithVolume, placeRefusal, type SendPiece } from "../disks/volume-sending.ts";
import { withoutOrigin } from "../../core/state-machine/model/vms/guest-identity.ts";
import { guestOf, withOwnMachineId } from "./copy-identity.ts";
import { poolOfCopy } from "./copy-pool.ts";
import { copyInProject } from "./copy-project.ts";
import { copyOf, liftedPin } from "./copy-settings.ts";
import type { CopiedVm } from "./copy-notes.ts";

const sectionPieces = 64;
const copyingStep = "copying the disk";

export interface CloneOptions {
  /** Another VM that has got the name `vm` is refused. */
  readonly expectedUuid?: string;
  readonly vm: string;
  readonly name: string;
  /** The worker whose copy of the disk to use; empty: use the disk itself. */
  readonly from: string;
  /** The snapshot to use instead of the disk. */
  readonly snapshot?: string;
  readonly node: string;
  /** The pool. Default: that of the original. */
  readonly storage?: string | undefined;
  /** Default: that of the original. */
  readonly project?: string | undefined;
  readonly publish: boolean | undefined;
  readonly offline?: boolean | undefined;
  readonly shares?: boolean | undefined;
  readonly runsUserData: boolean;
  readonly start: boolean;
}

export interface Clone extends CopiedVm {
  /** What the user should know about the consistency of the copy, or "". */
  readonly warning: string;
}

export async function cloneVm(
  daemon: DaemonSession,
  options: CloneOptions,
  progress = daemon.newProgress(),
): Promise<Clone> {
  const { vm, name, from, snapshot = "", node, storage, publish, runsUserData, start } = options;
  const source = { name: vm, node: from, snapshot, expectedUuid: options.expectedUuid };
  for await (const view of daemon.stream((client, options) => client.vm.holdDisk(source, options))) {
    const { cloudInit, ...others } = JSON.parse(view.spec) as VmSpec;
    const same = {
      ...others,
      ...(cloudInit && { cloudInit: withoutOrigin(cloudInit) }),
      ...(storage && { storage }),
      name,
    } as VmSpec;
    const { spec: original, leftOut: closed } = await copyInProject(daemon, same, options);
    const { isCephPool = false } = await poolOfCopy(daemon, original);
    const { spec: copy, leftOut } = await copyOf(original, {
      publish,
      shares: options.shares,
      address: false,
      isClone: true,
      isCephPool,
      skipsUserData: view.bytes > 0 && !runsUserData,
      isBeside: true,
      refusalOf: (wanted) => placeRefusal(daemon, wanted, node),
    });
    const { spec, machineId } = withOwnMachineId(copy, view.bytes > 0 ? await guestOf(daemon, copy) : "stateless");
    const onCopied = (bytes: number): void => progress.show(copyingStep, shareDone(bytes, view.bytes));
    const wanted = { spec, bytes: view.bytes, dataBytes: 0, node, start, isCopy: true, like: view, onCopied };
    try {
      const created = await createVmWithVolume(daemon, wanted, (send) => copyDisk(daemon, view, send, progress));
      return {
        spec,
        leftOut: [...closed, ...leftOut, ...liftedPin(spec, created)],
        created,
        machineId,
        warning: view.warning,
      };
    } finally {
      progress.end();
    }
  }
  throw new UserError("UNREACHABLE", `the daemon ended the stream before it described VM ${vm}`, {
    next: "Try again.",
  });
}

/** Sends the disk to another worker. */
async function copyDisk(
  daemon: DaemonSession,
  { id, nodeId, bytes }: HeldDisk,
  send: SendPiece,
  progress: ProgressReport,
): Promise<void> {
  const pieces = Math.ceil(bytes / pieceBytes);
  for (let first = 0; first < pieces; first += sectionPieces) {
    progress.show(copyingStep, shareDone(first * pieceBytes, bytes));
    // These are the hashes of zeros, so the worker sends only pieces that contain data.
    const hashes = Buffer.alloc(Math.min(sectionPieces, pieces - first) * hashBytes);
    let isWhole = false;
    for await (const piece of daemon.stream((client, options) =>
      client.vm.readHeldDisk({ id, nodeId, first, hashes }, options),
    )) {
      if (piece.kind === "chunk") await send(piece.place, piece.sha256, piece.data);
      isWhole ||= piece.kind === "end";
    }
    if (!isWhole) throw new UserError("UNREACHABLE", "the daemon sent only a part of the disk", { next: "Try again." });
  }
}
