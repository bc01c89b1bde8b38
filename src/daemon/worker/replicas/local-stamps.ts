/** Connects the stamps of volumes (`core/loops/stamps.ts`) to the files here, to other workers, and to the log. */

import { stat } from "node:fs/promises";

import { UserError } from "../../../base/errors.ts";
import { briefMs, hangMs } from "../../../base/time-limits.ts";
import { isOneOf, isTrue, shape, shapeProblem } from "../../../core/state-machine/model/check-value.ts";
import type { NodeId, VmRecord } from "../../../core/state-machine/model/records.ts";
import {
  isMismatch,
  type Sample,
  type StampedFile,
  stampVerdict,
} from "../../../core/state-machine/model/disks/stamp-note.ts";
import { isStamp, recordedStamp, type StampReport } from "../../../core/state-machine/model/disks/stamp-record.ts";
import type { CopyRecord } from "../../../core/state-machine/model/disks/volume-record.ts";
import { getVmByUuid, workerName } from "../../../core/state-machine/state/query.ts";
import type { GivenStamp, StampAnswer, StampPorts, StampQuestion } from "../../../core/loops/stamp-ports.ts";
import type { Connection } from "../../../transport/client.ts";
import type { RunDir } from "../../../drivers/driver.ts";
import { CopyServer } from "../../../drivers/qemu/links/copy-server.ts";
import { renewEqualMarker } from "../../../drivers/disks/copies/equal-marker.ts";
import { readStamped, writeStampNote } from "../../../drivers/disks/copies/stamp-file.ts";
import { digestOfData } from "../../../drivers/disks/copies/volume-digest.ts";
import { volumePath } from "../../../drivers/run-directory.ts";
import { unlessStalled } from "../../../drivers/disks/volumes/volume-directory.ts";
import { hasArrivingVolume } from "../../../drivers/disks/volumes/volume-file.ts";
import { inspectVolume } from "../../../drivers/disks/volumes/volume-integrity.ts";
import { isFileError, listDataAt, syncVolume } from "../../../drivers/disks/volumes/volume-transfer.ts";
import { callAndClose } from "../../host/member-call.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import type { ExecutorOptions } from "../executor-options.ts";

export type StampOptions = Pick<
  ExecutorOptions,
  "self" | "runs" | "state" | "requests" | "dialNode" | "restoredIndex" | "lastingIndex"
>;
type Users = Pick<StampPorts, "keep" | "report"> & {
  readonly isRunning: (uuid: string) => boolean;
  /** Gets for people how far a comparison has come, and null at its end. */
  readonly onComparison: (uuid: string, text: string | null) => void;
};

/** A start or a stop waits this long for the worker of the copy. */
const askMs = 2_000;
/** A sample has at most this many chunks. */
const sampleChunks = 64;

const questionShape = shape(
  { kind: isOneOf("show", "take", "distrust", "verify") },
  { stamp: isStamp, confirmed: isStamp, seals: isTrue, isCompared: isTrue },
);

export function encodeGiven(given: GivenStamp | undefined): string {
  return given === undefined ? "" : JSON.stringify({ kind: "take", ...given });
}

/** Returns undefined if the owner gives no stamp. */
export function parseGiven(text: string): GivenStamp | undefined {
  const question = text === "" ? undefined : parseQuestion(text);
  return question?.kind === "take" ? question : undefined;
}

export function parseQuestion(text: string): StampQuestion {
  try {
    const question = JSON.parse(text) as StampQuestion;
    if (shapeProblem(question, questionShape) === null && (question.kind !== "take" || "stamp" in question))
      return question;
  } catch {
    // Thrown below.
  }
  throw new UserError("INVALID_ARGUMENT", "the request about the stamp of a disk is malformed");
}

export function localStampPorts(options: StampOptions, users: Users): StampPorts {
  const { isRunning, keep, report, onComparison } = users;
  const { self, runs, state, restoredIndex, lastingIndex } = options;
  const explain = (error: unknown): never => {
    if (!isFileError(error)) throw error;
    throw new UserError("DISK_FAILED", `the disk cannot be checked against its stamp: ${error.message}`, {
      node: self,
      next: "Check the file system of the disk, and its free space.",
    });
  };
  const onFiles = <T>(uuid: string, work: () => Promise<T>): Promise<T> =>
    unlessStalled(runs.of(uuid), work).catch(explain);
  const settle = async (uuid: string): Promise<void> => {
    await new CopyServer(runs.of(uuid)).end();
    await syncVolume(volumePath(runs.of(uuid)));
  };
  return {
    self,
    state,
    restoredIndex,
    lastingIndex,
    report,
    keep: (uuid, prefix) => onFiles(uuid, async () => keep(uuid, prefix)),
    pathOf: (uuid) => volumePath(runs.of(uuid)),
    read: (uuid) => onFiles(uuid, () => readFile(options, uuid, isRunning(uuid))),
    write: (uuid, note) => onFiles(uuid, () => writeStampNote(runs.of(uuid), note)),
    settle: (uuid) => settle(uuid).catch(explain),
    forgetBase: (uuid) => new CopyServer(runs.of(uuid)).forgetBase(),
    isEqual: (copy) =>
      isEqual(options, copy, (text) => onComparison(copy.uuid, text))
        .catch(explain)
        .finally(() => onComparison(copy.uuid, null)),
    sample: (copy) => sample(options, copy).catch(explain),
    ask: (node, uuid, question) => ask(options, node, uuid, question),
    record: (uuid, stamps) => record(options, uuid, stamps),
    catchUp: () => options.requests.linearize(briefMs),
  };
}

/** Returns whether the stamp of a file that was adopted from `former` proves that the log expects another file. */
export async function isMismatchOf(dir: RunDir, vm: VmRecord, former: NodeId): Promise<boolean> {
  const file = await readStamped(dir);
  return file !== null && isMismatch(stampVerdict(vm.uuid, recordedStamp(vm, former), { ...file, isOpen: false }));
}

async function readFile(options: StampOptions, uuid: string, isRunning: boolean): Promise<StampedFile | null> {
  const dir = options.runs.of(uuid);
  // A guest that arrives with its volume has another file open, until that replaces this one.
  const isOwner = getVmByUuid(options.state(), uuid)?.owner === options.self;
  const isUsed = isRunning && (isOwner || !(await hasArrivingVolume(dir)));
  const isOpen = isUsed || (await new CopyServer(dir).isServing());
  if (!isOpen && (await inspectVolume(dir, false)) !== null) return null;
  const file = await readStamped(dir);
  return file && { ...file, isOpen };
}

async function record({ self: node, requests }: StampOptions, uuid: string, stamps: StampReport): Promise<void> {
  await requests.execute(oneTimeEnvelope({ kind: "volume-stamp", uuid, node, stamps }), hangMs);
}

function ask(options: StampOptions, node: NodeId, uuid: string, question: StampQuestion): Promise<StampAnswer> {
  const timeoutMs = { show: askMs, take: askMs, distrust: hangMs, verify: Infinity }[question.kind];
  return withPeer(options, node, async (peer) => {
    const request = { step: "stamp", uuid, owner: options.self, stamp: JSON.stringify(question) };
    return JSON.parse((await peer.vm.linkCopy(request, { timeoutMs })).stamp) as StampAnswer;
  });
}

/** Compares the volume with its replica. If they match, renews the marker that spares the next start a comparison. */
function isEqual(options: StampOptions, { uuid, node, sinceIndex }: CopyRecord, show: (text: string) => void) {
  const { runs, state } = options;
  return withPeer(options, node, async (peer) => {
    const path = volumePath(runs.of(uuid));
    const { size } = await stat(path);
    if ((await peer.vm.linkCopy({ step: "inspect", uuid })).bytes !== size) return false;
    for (let first = 0; first * 2 ** 20 < size;) {
      const percent = Math.floor((first * 2 ** 20 * 100) / size);
      show(`comparing its disk with the copy on ${workerName(state(), node)}, ${percent} %`);
      // Each request covers one section of data, and any holes.
      const listed = peer.vm.linkCopy({ step: "hash", uuid, listsData: true, first });
      const [data, { dataUntil }] = await Promise.all([listDataAt(path, first), listed]);
      const until = Math.min(data.until, dataUntil);
      if (until <= first) return false;
      const asked = peer.vm.linkCopy({ step: "digest", uuid, places: [first, until] });
      const [own, { hashes }] = await Promise.all([digestFrom(options, uuid, [first, until]), asked]);
      if (!own.equals(hashes)) return false;
      first = until;
    }
    await renewEqualMarker(runs.of(uuid), sinceIndex);
    return true;
  });
}

/** Divides the volume into equal parts, and compares the first chunk of each in which either file has data. */
function sample(options: StampOptions, { uuid, node }: CopyRecord): Promise<Sample> {
  return withPeer(options, node, async (peer) => {
    const path = volumePath(options.runs.of(uuid));
    const count = Math.ceil((await stat(path)).size / 2 ** 20);
    const partChunks = Math.ceil(count / sampleChunks);
    const found = { compared: 0, differing: 0 };
    for (let first = 0; first < count; first += partChunks) {
      const listed = peer.vm.linkCopy({ step: "hash", uuid, listsData: true, first });
      const [data, { dataPlaces }] = await Promise.all([listDataAt(path, first), listed]);
      const index = Math.min(data.places[0] ?? count, dataPlaces[0] ?? count);
      if (index >= Math.min(count, first + partChunks)) continue;
      const places = [index, index + 1];
      const asked = peer.vm.linkCopy({ step: "digest", uuid, places });
      const [own, { hashes }] = await Promise.all([digestFrom(options, uuid, places), asked]);
      found.compared += 1;
      if (!own.equals(hashes)) found.differing += 1;
    }
    return found;
  });
}

/** Returns one hash of a part of the durable file, without deleted disks, which workers free at different times. */
export async function digestFrom(
  { runs, state }: Pick<StampOptions, "runs" | "state">,
  uuid: string,
  [first = 0, until = 0]: readonly number[],
) {
  const path = volumePath(runs.of(uuid));
  if (first === 0) await syncVolume(path);
  return digestOfData(path, getVmByUuid(state(), uuid)?.spec ?? { diskMib: 0 }, first, until);
}

async function withPeer<T>({ dialNode }: StampOptions, node: NodeId, use: (peer: Connection) => Promise<T>) {
  const peer = dialNode(node, hangMs);
  if (peer === null) throw new UserError("UNREACHABLE", `node ${node} is not a member of the cluster`);
  return callAndClose(peer, use);
}
