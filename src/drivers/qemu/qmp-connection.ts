/** Keeps the QMP connection to one process of QEMU open. Only the end of the process counts as `ended`. */

import { setTimeout as delay } from "node:timers/promises";

import { nextBackoffMs } from "../../base/backoff.ts";
import { hangMs, within } from "../../base/time-limits.ts";
import { fallBack, logUnexpected } from "../../base/os/expected-errors.ts";
import type { RunDir, VmIdentity } from "../driver.ts";
import { isRunning } from "../vm-process.ts";
import { ConnectionEnded, QmpClient, type QmpEvent } from "./qmp-client.ts";
import { type AskQemu, isQmpError, QmpError, type QmpFailure } from "./qmp-commands.ts";
import { RepeatedRefusals } from "./repeated-refusals.ts";

/** The socket appears some tens of milliseconds after the process. */
const retry = { firstMs: 20, lastMs: 500, factor: 1.05 };
/** QEMU is starting, busy or ending. */
const notOpen = fallBack(null, "absent", "ECONNREFUSED", "ECONNRESET", "EPIPE", "EAGAIN", ConnectionEnded, QmpError);
const handshake = "qmp_capabilities";

interface Listener {
  /** Events may have been missed before. All commands wait for the result, which must not reject. */
  onConnect(): Promise<void> | void;
  onEvent(event: QmpEvent): void;
  /** The VM may have ended. */
  onLoss(): void;
}

export class QmpConnection {
  readonly #dir: RunDir;
  readonly #process: Pick<VmIdentity, "pid" | "startTime">;
  readonly #listener: Listener;
  readonly #closed = new AbortController();
  readonly refusals = new RepeatedRefusals((problem) => logUnexpected(`${this.#dir.path}: ${problem}`));
  #opening: Promise<QmpClient | QmpFailure> | null = null;

  constructor(dir: RunDir, process: Pick<VmIdentity, "pid" | "startTime">, listener: Listener) {
    this.#dir = dir;
    this.#process = process;
    this.#listener = listener;
  }

  get isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  readonly ask: AskQemu = async (command, args, silenceMs, isOutOfBand) => {
    const client = await this.connect(silenceMs);
    if (!(client instanceof QmpClient)) return client;
    const answer = await client.ask(command, args, silenceMs, isOutOfBand);
    this.refusals.note(command, answer);
    if (answer.kind !== "ended") return answer;
    const next = await this.connect(silenceMs);
    return next instanceof QmpClient ? { kind: "late", text: answer.text } : next;
  };

  /** Waits for the connection. The attempts to open it go on after `withinMs`. */
  async connect(withinMs: number): Promise<QmpClient | QmpFailure> {
    const found = await within(withinMs, this.#current(), null);
    const silence = `it has accepted no connection for ${withinMs / 1_000} s`;
    return found ?? { kind: "late", text: [silence, ...this.refusals.problems].join("; ") };
  }

  close(): void {
    this.#closed.abort();
  }

  async #current(): Promise<QmpClient | QmpFailure> {
    const opening = (this.#opening ??= this.#open());
    const client = await opening;
    if (!(client instanceof QmpClient) || !client.over) return client;
    if (this.#opening === opening) this.#opening = null;
    return this.#current();
  }

  async #open(): Promise<QmpClient | QmpFailure> {
    for (let pauseMs = retry.firstMs; ; pauseMs = nextBackoffMs(retry, pauseMs)) {
      if (this.isClosed) return { kind: "ended", text: "the daemon has closed its connection" };
      if (!isRunning(this.#process)) return { kind: "ended", text: "its process is gone" };
      let client: QmpClient | null = null;
      const onEnd = (): void => void (client !== null && this.#listener.onLoss());
      client = await QmpClient.connect(this.#dir, "qmp.sock", hangMs, onEnd, this.#closed.signal).catch(
        (error: unknown) => {
          if (isQmpError(error, "refused")) this.refusals.note(handshake, { kind: "refused", text: error.reason });
          return notOpen(error);
        },
      );
      if (client !== null) {
        this.refusals.note(handshake, { kind: "ok", value: {} });
        client.onEvent = (event) => this.#listener.onEvent(event);
        await this.#listener.onConnect();
        return client;
      }
      await delay(pauseMs);
    }
  }
}
