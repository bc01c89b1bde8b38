/**
 * Fencing epochs for the tools that write the volume of a stopped VM: creation, restore, rollback, and moves between
 * pools. The daemon requests an epoch through `core/loops/volume-writers.ts`, and starts the process itself.
 */

import { unreachable } from "../../../base/assert.ts";
import type { CephVolumeRecord } from "../../state-machine/model/disks/ceph-volume-record.ts";
import type { FencedAsk, WriterAnswer, WriterAsk } from "./event.ts";
import { RequestFailed, workBeside } from "./work.ts";
import type { Steps, FencingEpochQueue, Worker } from "./worker.ts";
import {
  accessibleRow,
  beginFencingEpoch,
  commit,
  dropDraft,
  hasProcess,
  withImageLock,
  makeDraft,
} from "./writers.ts";
import { noteAdmission, ownAddresses, release, rowOf, traceImage } from "./writers.ts";

export function receiveAsk(worker: Worker, id: number, ask: WriterAsk): void {
  switch (ask.kind) {
    case "draft":
      return workBeside(worker, answering(worker, id, whenReady(worker, makeDraft(worker, ask))));
    case "drop":
      return workBeside(worker, answering(worker, id, dropDraft(worker, ask.image)));
    case "begin":
      return workBeside(worker, runFencingEpoch(worker, id, ask.image));
    default: {
      const queue = worker.fencingEpochs.get(ask.begun);
      if (queue !== undefined) return void queue.push({ id, ask });
      answer(worker, id, { ok: false, code: "CONFLICT", message: "the work on the volume has ended" });
    }
  }
}

function answer({ effects }: Worker, id: number, outcome: WriterAnswer["outcome"]): void {
  effects.push({ kind: "answer-writer", id, outcome });
}

function* answering(worker: Worker, id: number, steps: Steps<CephVolumeRecord | void>): Steps {
  try {
    answer(worker, id, { ok: true, volume: (yield* steps) ?? undefined });
  } catch (error) {
    answerFailure(worker, id, error);
  }
}

function answerFailure(worker: Worker, id: number, error: unknown): void {
  if (!(error instanceof RequestFailed)) throw error;
  answer(worker, id, { ok: false, code: error.code ?? "CONFLICT", message: error.message });
}

/** Before the adoption has ended, neither the processes nor the rows are known. */
function* whenReady<T>(worker: Worker, steps: Steps<T>): Steps<T> {
  while (!worker.isReady) yield;
  return yield* steps;
}

function* runFencingEpoch(worker: Worker, id: number, image: string): Steps {
  const queue: FencingEpochQueue = [];
  const isOver = (): boolean => queue.some(({ ask }) => ask.kind === "end");
  worker.fencingEpochs.set(id, queue);
  try {
    yield* whenReady(worker, withImageLock(worker, image, serveFencingEpoch(worker, id, image, queue, isOver), isOver));
  } catch (error) {
    answerFailure(worker, id, error);
  }
  worker.fencingEpochs.delete(id);
  if (worker.drafts.has(image)) worker.drafts.set(image, worker.nowMs);
  for (const late of queue) if (late.ask.kind !== "end") receiveAsk(worker, late.id, late.ask);
}

function* serveFencingEpoch(
  worker: Worker,
  id: number,
  image: string,
  queue: FencingEpochQueue,
  isOver: () => boolean,
): Steps {
  const { uuid, state } = rowOf(worker, image);
  if (state === "dropped") throw new RequestFailed(`the volume ${image} in Ceph is being deleted`, "WRONG_STATE");
  if (state === "used" && hasProcess(worker, uuid))
    throw new RequestFailed("the VM runs, so no other process may write its disks", "WRONG_STATE");
  const fencingEpoch = yield* beginFencingEpoch(worker, image, isOver);
  const volume = { ...accessibleRow(worker, image), turn: fencingEpoch };
  traceImage(worker, volume, { event: "OpenImage" });
  answer(worker, id, { ok: true, volume });
  for (;;) {
    const next = queue.shift();
    if (next === undefined) yield;
    else if (next.ask.kind === "end") return;
    else yield* answering(worker, next.id, stepInFencingEpoch(worker, volume, next.ask));
  }
}

function* stepInFencingEpoch(
  worker: Worker,
  { image, turn }: CephVolumeRecord,
  ask: Exclude<FencedAsk, { kind: "end" }>,
): Steps {
  const { self: node } = worker.options;
  switch (ask.kind) {
    case "admit": {
      const { addresses } = ask;
      yield* commit(worker, { kind: "writer-admit", image, node, addresses, turn });
      return void noteAdmission(worker, image, addresses);
    }
    case "release": {
      const known = ownAddresses(worker, rowOf(worker, image));
      const addresses = ask.addresses.filter((address) => known.includes(address));
      return yield* release(worker, image, addresses, ask.isOrderly);
    }
    case "commit":
      return void (yield* commit(worker, { ...ask.step, image, node, turn }));
    default:
      return unreachable(ask);
  }
}
