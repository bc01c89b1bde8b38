/**
 * Transfers the memory of VMs between two workers, as a stream of bytes over gRPC. For a VM with a volume, the target
 * first opens a second stream, over which the volume comes (`volume-arrival.ts`).
 */

import type { Duplex } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";

import { UserError } from "../../../base/errors.ts";
import { hangMs, within } from "../../../base/time-limits.ts";
import { fallBack, reportedElsewhere } from "../../../base/os/expected-errors.ts";
import type { VmCarryChunk, VmCarryRequest } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import type { MemoryQuestion, Request, ResultOf, VmEffect, VmEvent } from "../../../core/worker/vms/event.ts";
import type { MemoryProgress, SendOptions } from "../../../drivers/driver.ts";
import { monotonicClock } from "../../host/clocks.ts";
import { Convergence, progressText } from "./memory-progress.ts";
import { VolumeArrival } from "./volume-arrival.ts";
import type { VolumeTransfers } from "./volume-transfers.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import type { LocalVms, WatchedVm } from "../local-vms.ts";

const dialMs = 5_000;

/** Time within which the end of a process is noticed after its connections have broken. */
const endWithinMs = 1_000;

async function untilEndIsKnown(handle: WatchedVm): Promise<void> {
  await within(endWithinMs, handle.ended, null);
  // On a slow disk, it takes longer to record the end.
  if ((await handle.status(1)) === "gone") await within(hangMs, handle.ended, null);
}

/** A promise that is settled from outside. A rejection need not be handled. */
class Signal<T = void> {
  readonly promise: Promise<T>;
  resolve!: (value: T) => void;
  reject!: (error: unknown) => void;

  constructor() {
    this.promise = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    this.promise.catch(reportedElsewhere);
  }
}

/** The state of a transfer at the source. */
interface Transfer {
  /** Resolves when the worker allows the transfer. */
  readonly allowed: Signal<SendOptions>;
  /** Resolves when all of the memory was sent and the guest is suspended. */
  readonly sent: Signal;
  /** Resolves when the trace contains that. */
  readonly confirmed: Signal;
}

export class MemoryTransfers {
  readonly #options: Pick<ExecutorOptions, "trace" | "dataNetwork" | "self" | "runs">;
  readonly #vms: LocalVms;
  readonly #progress: Pick<VolumeTransfers, "show" | "showText" | "hide">;
  readonly #report: (event: VmEvent) => void;
  /** Connections for volumes, by uuid and move, until the volumes are sent. */
  readonly #connections = new Map<string, Signal<Duplex>>();
  readonly #transfers = new Map<number, Transfer>();
  #lastId = 0;

  constructor(
    options: Pick<ExecutorOptions, "trace" | "dataNetwork" | "self" | "runs">,
    vms: LocalVms,
    progress: Pick<VolumeTransfers, "show" | "showText" | "hide">,
    report: (event: VmEvent) => void,
  ) {
    this.#options = options;
    this.#vms = vms;
    this.#progress = progress;
    this.#report = report;
  }

  /** At the target: receives the volume, if there is one, and all of the memory into the process that waits for it. */
  async fetch(
    { from, question, diskMib }: Extract<Request, { kind: "fetch-memory" }>,
    signal: AbortSignal,
  ): Promise<ResultOf<"fetch-memory">> {
    const { dataNetwork, trace, runs } = this.#options;
    const handle = this.#vms.handleOf(question.uuid);
    const memory = handle?.memory;
    const source = memory === undefined ? null : await dataNetwork.dial(from, dialMs);
    if (memory === undefined || source === null)
      throw new UserError("UNREACHABLE", `node ${from} cannot be asked for the memory`);
    signal.addEventListener("abort", () => source.close(), { once: true });
    let bytes = 0;
    let pausedSinceMs: number | null = null;
    let bitmaps: Uint8Array = new Uint8Array();
    const pieces = async function* (): AsyncIterable<Uint8Array> {
      for await (const chunk of source.vm.carry({ ...question, clock: trace.clock })) {
        bytes += chunk.memory.length;
        if (chunk.memory.length > 0) yield chunk.memory;
        if (!chunk.sent) continue;
        pausedSinceMs = monotonicClock() - chunk.stillMs;
        trace.observe(chunk.clock);
        bitmaps = chunk.backupMarks;
        if (chunk.comparedMs > 0) void handle?.link?.noteCompared(chunk.comparedMs);
      }
    };
    const openDisk = (): Duplex => source.openDisk({ ...question, clock: trace.clock });
    let arrival: VolumeArrival | null = null;
    try {
      signal.throwIfAborted();
      if (diskMib > 0) arrival = await VolumeArrival.begin(runs.of(question.uuid), memory, openDisk);
      await memory.receive(pieces());
      if (pausedSinceMs === null) throw new UserError("DRIVER_FAILED", "the source did not send all of the memory");
      if (bitmaps.length > 0) await handle?.bitmapTracker?.arrive(bitmaps);
      await arrival?.complete(this.#vms.disks, question.uuid, signal);
      return { pausedMs: monotonicClock() - pausedSinceMs, bytes };
    } catch (error) {
      const failure = await arrival?.abandon();
      // If the process has ended, its last output has the cause. The worker reads it when it learns of the exit.
      if (failure == null && handle !== undefined) await untilEndIsKnown(handle);
      throw failure ?? error;
    } finally {
      source.close();
    }
  }

  /** At the source: handles the request of a target for the memory of a VM. */
  async *serve({ name, uuid, move, clock }: VmCarryRequest, signal: AbortSignal): AsyncGenerator<Init<VmCarryChunk>> {
    const { trace } = this.#options;
    trace.observe(clock);
    const id = ++this.#lastId;
    const transfer: Transfer = { allowed: new Signal<SendOptions>(), sent: new Signal(), confirmed: new Signal() };
    this.#transfers.set(id, transfer);
    this.#report({ kind: "memory-asked", question: { id, name, uuid, move } });
    try {
      const options = await transfer.allowed.promise;
      const { memory, link, bitmapTracker } = this.#vms.handleOf(uuid) ?? {};
      if (memory === undefined) throw new UserError("CONFLICT", "this VM cannot be moved with its memory");
      const comparedMs = options.linkedSince === undefined ? 0 : Math.round((await link?.comparedMs()) ?? 0);
      const lastBitmaps = await bitmapTracker?.depart();
      for await (const piece of memory.send({ ...options, signal: AbortSignal.any([signal, options.signal]) }))
        yield { memory: piece };
      transfer.sent.resolve();
      const sentMs = monotonicClock();
      const bitmaps = (await lastBitmaps?.()) ?? new Uint8Array();
      const bitmapsMs = Math.round(monotonicClock() - sentMs);
      await transfer.confirmed.promise;
      const pausedMs = ((await memory.sent())?.pausedMs ?? 0) + bitmapsMs;
      yield { sent: true, clock: trace.clock, stillMs: pausedMs, comparedMs, backupMarks: bitmaps };
    } catch (error) {
      transfer.sent.reject(error);
      throw error;
    } finally {
      // The target may have closed the connection.
      transfer.sent.reject(new UserError("UNREACHABLE", "the target did not receive all of the memory"));
      this.#transfers.delete(id);
    }
  }

  /** At the source: the target has opened the connection for the volume of a VM. */
  connectVolume({ uuid, move }: VmCarryRequest, connection: Duplex): void {
    const key = `${uuid}/${move}`;
    this.#connectionOf(key).resolve(connection);
    connection.once("close", () => this.#connections.delete(key));
  }

  #connectionOf(key: string): Signal<Duplex> {
    const connection = this.#connections.get(key) ?? new Signal<Duplex>();
    this.#connections.set(key, connection);
    return connection;
  }

  /** Sends the volume. Resolves when the target has all of it, apart from what the guest writes from then on. */
  async mirror({ id, uuid, move }: MemoryQuestion, signal: AbortSignal): Promise<void> {
    const memory = this.#vms.handleOf(uuid)?.memory;
    if (memory === undefined || !this.#transfers.has(id)) throw new UserError("UNREACHABLE", "the target has hung up");
    const key = `${uuid}/${move}`;
    const late = delay(hangMs, null, { signal, ref: false }).catch(fallBack(null, "AbortError"));
    const connection = await Promise.race([this.#connectionOf(key).promise, late]);
    if (connection === null) {
      this.#connections.delete(key);
      throw new UserError("UNREACHABLE", "the target has opened no connection for the disk");
    }
    try {
      await memory.mirrorDisk(connection, signal, (progress) => this.#progress.show(uuid, progress));
    } finally {
      this.#progress.hide(uuid);
    }
  }

  /** Allows the transfer. Resolves when all of the memory was sent. */
  send({ question, linkedSince }: Extract<Request, { kind: "send-memory" }>, signal: AbortSignal): Promise<void> {
    const { id, uuid } = question;
    const transfer = this.#transfers.get(id);
    if (transfer === undefined) throw new UserError("UNREACHABLE", "the target closed the connection");
    const convergence = new Convergence();
    const onProgress = (progress: MemoryProgress): void => {
      this.#progress.showText(uuid, progressText(progress));
      if (convergence.advances(progress)) this.#report({ kind: "memory-advanced", uuid });
    };
    signal.addEventListener("abort", () => transfer.sent.reject(signal.reason), { once: true });
    transfer.allowed.resolve({ signal, onProgress, linkedSince });
    return transfer.sent.promise.finally(() => this.#progress.hide(uuid));
  }

  answer(effect: Extract<VmEffect, { kind: "confirm-memory" | "refuse-memory" }>): void {
    const transfer = this.#transfers.get(effect.question.id);
    if (effect.kind === "confirm-memory") return transfer?.confirmed.resolve();
    const error = new UserError("CONFLICT", effect.reason, { node: this.#options.self });
    transfer?.allowed.reject(error);
    transfer?.confirmed.reject(error);
  }
}
