/**
 * Client of QMP, the QEMU Machine Protocol: greeting, capabilities, commands with a time limit, events. QEMU serves one
 * client at a time; a second one gets no greeting until the first has disconnected.
 */

import type { Socket } from "node:net";

import { parseObject } from "../../base/json.ts";
import type { RunDir } from "../driver.ts";
import { connectIn } from "../run-directory.ts";
import { type QmpAnswer, type QmpArguments, QmpError } from "./qmp-commands.ts";

interface Waiting {
  readonly resolve: (answer: QmpAnswer) => void;
  readonly timer: NodeJS.Timeout | undefined;
}

export interface QmpEvent {
  readonly event: string;
  readonly data: QmpArguments;
  /** When it happened, in milliseconds since the epoch. */
  readonly timeMs: number;
}

const messageLimitBytes = 1024 * 1024;
/** With 8 commands in its queue QEMU reads no more, also none that is out of band. So further ones wait here. */
const mostUnanswered = 6;

/** One side has closed the connection, or QEMU has not greeted in time. */
export class ConnectionEnded extends Error {}

/** Returns whether this greeting offers commands that overtake others. A client may enable only what is offered. */
export function offersOutOfBand(greeting: Readonly<Record<string, unknown>>): boolean {
  const { capabilities } = { ...(greeting["QMP"] as { readonly capabilities?: unknown } | undefined) };
  return Array.isArray(capabilities) && capabilities.includes("oob");
}

export class QmpClient {
  readonly #socket: Socket;
  readonly #waiting = new Map<number, Waiting>();
  #lastId = 0;
  #buffer = "";
  #greetingReceived: () => void = () => undefined;
  readonly #greeted: Promise<void>;
  #over: Error | null = null;
  #hasOutOfBand = false;
  readonly #unanswered = new Set<number>();
  readonly #unsent = new Map<number, string>();
  /** Called for every event. */
  onEvent: (event: QmpEvent) => void = () => undefined;

  private constructor(socket: Socket, onEnd: () => void) {
    this.#socket = socket;
    this.#greeted = new Promise((resolve) => (this.#greetingReceived = resolve));
    socket.setEncoding("utf8");
    socket.on("data", (text: string) => this.#receive(text));
    // After `quit` the connection may end with ECONNRESET although the command succeeded, so errors are handled like
    // any other end.
    socket.on("error", (error) => this.#end(error));
    socket.on("close", () => {
      this.#end(new ConnectionEnded("QEMU closed the QMP connection"));
      onEnd();
    });
    socket.unref();
  }

  /**
   * Connects and negotiates capabilities. `onEnd` is called once, when the connection has ended for any reason.
   * `signal` ends it at any time.
   */
  static async connect(
    dir: RunDir,
    socketName: string,
    deadlineMs: number,
    onEnd: () => void,
    signal?: AbortSignal,
  ): Promise<QmpClient> {
    const client = new QmpClient(connectIn(dir, socketName), onEnd);
    const close = (): void => client.close();
    signal?.addEventListener("abort", close);
    client.#socket.once("close", () => signal?.removeEventListener("abort", close));
    const late = new ConnectionEnded(`no QMP greeting within ${Math.round(deadlineMs)} ms`);
    const timer = setTimeout(() => client.#socket.destroy(late), deadlineMs);
    try {
      await client.#awaitGreeting();
      await client.execute("qmp_capabilities", { enable: client.#hasOutOfBand ? ["oob"] : [] }, deadlineMs);
      return client;
    } catch (error) {
      client.close();
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  get over(): boolean {
    return this.#over !== null;
  }

  /** Like `ask`, but returns the result, or throws `QmpError`. */
  async execute(command: string, args: QmpArguments, silenceMs: number): Promise<unknown> {
    const answer = await this.ask(command, args, silenceMs);
    if (answer.kind !== "ok") throw new QmpError(command, answer);
    return answer.value;
  }

  /** See `AskQemu`. Here `ended` says only that this connection has ended. */
  ask(command: string, args: QmpArguments, silenceMs: number, isOutOfBand = false): Promise<QmpAnswer> {
    if (this.#over !== null) return Promise.resolve({ kind: "ended", text: this.#over.message });
    if (isOutOfBand && !this.#hasOutOfBand)
      return Promise.resolve({ kind: "refused", text: "it lacks the QMP capability oob" });
    const id = ++this.#lastId;
    return new Promise((resolve) => {
      const giveUp = (): void => {
        this.#waiting.delete(id);
        this.#unsent.delete(id);
        resolve({ kind: "late", text: `nothing came within ${Math.round(silenceMs)} ms` });
      };
      this.#waiting.set(id, { resolve, timer: silenceMs === Infinity ? undefined : setTimeout(giveUp, silenceMs) });
      const line = `${JSON.stringify({ [isOutOfBand ? "exec-oob" : "execute"]: command, arguments: args, id })}\n`;
      if (isOutOfBand) return void this.#socket.write(line);
      this.#unsent.set(id, line);
      this.#sendNext();
    });
  }

  #sendNext(): void {
    for (const [id, line] of this.#unsent) {
      if (this.#unanswered.size >= mostUnanswered) return;
      this.#unsent.delete(id);
      this.#unanswered.add(id);
      this.#socket.write(line);
    }
  }

  close(): void {
    this.#socket.destroy();
    this.#end(new ConnectionEnded("the QMP connection was closed"));
  }

  #receive(text: string): void {
    const lines = (this.#buffer + text).split("\n");
    this.#buffer = lines.pop() ?? "";
    if (this.#buffer.length > messageLimitBytes) this.#socket.destroy(new Error("a QMP message is too long"));
    for (const line of lines) if (line.trim() !== "") this.#handle(line);
  }

  #handle(line: string): void {
    const message = parseObject(line);
    if (message === undefined) {
      this.#socket.destroy(new Error(`not a QMP message: ${line.slice(0, 80)}`));
    } else if ("QMP" in message) {
      this.#hasOutOfBand = offersOutOfBand(message);
      this.#greetingReceived();
    } else if (typeof message["id"] === "number") {
      this.#handleAnswer(message["id"], message);
    } else if (typeof message["event"] === "string") {
      const { seconds = 0, microseconds = 0 } = { ...(message["timestamp"] as Record<string, number> | undefined) };
      const data = { ...(message["data"] as object | undefined) };
      this.onEvent({ event: message["event"], data, timeMs: seconds * 1_000 + microseconds / 1_000 });
    }
  }

  #handleAnswer(id: number, message: Readonly<Record<string, unknown>>): void {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    clearTimeout(waiting?.timer);
    // QEMU is making progress, so restart the timeouts of the commands that are queued behind this one.
    if (this.#unanswered.delete(id)) for (const [other, { timer }] of this.#waiting) if (other > id) timer?.refresh();
    this.#sendNext();
    if ("return" in message) return waiting?.resolve({ kind: "ok", value: message["return"] });
    const error = { ...(message["error"] as { readonly class?: string; readonly desc?: string } | undefined) };
    waiting?.resolve({ kind: "refused", text: error.desc ?? error.class ?? "it gives no reason" });
  }

  async #awaitGreeting(): Promise<void> {
    const ended = new Promise<never>((_, reject) => {
      this.#socket.once("close", () => reject(this.#over ?? new ConnectionEnded("QEMU closed the QMP connection")));
    });
    await Promise.race([this.#greeted, ended]);
  }

  #end(error: Error): void {
    this.#over ??= error;
    for (const waiting of this.#waiting.values()) {
      clearTimeout(waiting.timer);
      waiting.resolve({ kind: "ended", text: this.#over.message });
    }
    this.#waiting.clear();
  }
}
