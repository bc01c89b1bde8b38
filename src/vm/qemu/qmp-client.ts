/**
 * Client of QMP, the QEMU Machine Protocol: greeting, capabilities, commands with a time limit, events. QEMU serves one
 * client at a time; a second one gets no greeting until the first has disconnected.
 */

import type { Socket } from "node:net";

import type { RunDir } from "../driver.ts";
import { connectIn } from "../run-directory.ts";

/** Error for a refused command, an invalid or late answer, or a closed connection. */
class QmpError extends Error {
  override readonly name = "QmpError";
}

interface Waiting {
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: Error) => void;
  readonly timer: NodeJS.Timeout;
}

export type QmpArguments = Readonly<Record<string, unknown>>;

export interface QmpEvent {
  readonly event: string;
  readonly data: QmpArguments;
  /** When it happened, in milliseconds since the epoch. */
  readonly timeMs: number;
}

/** Runs a QMP command; null if QEMU refused it or did not answer. */
export type AskQemu = (
  command: string,
  args: Readonly<Record<string, unknown>>,
  deadlineMs: number,
) => Promise<unknown>;

const messageLimitBytes = 1024 * 1024;
/** With 8 commands in its queue QEMU reads no more, also none that is out of band. So further ones wait here. */
const mostUnanswered = 6;

export class QmpClient {
  readonly #socket: Socket;
  readonly #waiting = new Map<number, Waiting>();
  #lastId = 0;
  #buffer = "";
  #greetingReceived: () => void = () => undefined;
  readonly #greeted: Promise<void>;
  #over: Error | null = null;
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
      this.#end(new QmpError("QEMU closed the QMP connection"));
      onEnd();
    });
    socket.unref();
  }

  /** Connects and negotiates capabilities. `onEnd` is called once, when the connection has ended for any reason. */
  static async connect(dir: RunDir, socketName: string, deadlineMs: number, onEnd: () => void): Promise<QmpClient> {
    const client = new QmpClient(connectIn(dir, socketName), onEnd);
    const late = new QmpError(`no QMP greeting within ${Math.round(deadlineMs)} ms`);
    const timer = setTimeout(() => client.#socket.destroy(late), deadlineMs);
    try {
      await client.#awaitGreeting();
      await client.execute("qmp_capabilities", { enable: ["oob"] }, deadlineMs);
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

  /**
   * Runs a command. Rejects with QmpError if QEMU refuses it, has ended, or does not answer in time. A command that is
   * out of band overtakes the others, and runs also while QEMU waits for a disk.
   */
  execute(command: string, args: QmpArguments, deadlineMs: number, isOutOfBand = false): Promise<unknown> {
    if (this.#over !== null) return Promise.reject(this.#over);
    const id = ++this.#lastId;
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        this.#waiting.delete(id);
        this.#unsent.delete(id);
        reject(new QmpError(`QEMU did not answer ${command} within ${deadlineMs} ms`));
      }, deadlineMs);
      this.#waiting.set(id, { resolve, reject, timer });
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
    this.#end(new QmpError("the QMP connection was closed"));
  }

  #receive(text: string): void {
    const lines = (this.#buffer + text).split("\n");
    this.#buffer = lines.pop() ?? "";
    if (this.#buffer.length > messageLimitBytes) this.#socket.destroy(new QmpError("a QMP message is too long"));
    for (const line of lines) if (line.trim() !== "") this.#handle(line);
  }

  #handle(line: string): void {
    const message = parseObject(line);
    if (message === null) {
      this.#socket.destroy(new QmpError(`not a QMP message: ${line.slice(0, 80)}`));
    } else if ("QMP" in message) {
      this.#greetingReceived();
    } else if (typeof message["id"] === "number") {
      const waiting = this.#waiting.get(message["id"]);
      this.#waiting.delete(message["id"]);
      this.#unanswered.delete(message["id"]);
      this.#sendNext();
      clearTimeout(waiting?.timer);
      if ("return" in message) waiting?.resolve(message["return"]);
      else waiting?.reject(new QmpError(JSON.stringify(message["error"])));
    } else if (typeof message["event"] === "string") {
      const { seconds = 0, microseconds = 0 } = { ...(message["timestamp"] as Record<string, number> | undefined) };
      const data = { ...(message["data"] as object | undefined) };
      this.onEvent({ event: message["event"], data, timeMs: seconds * 1_000 + microseconds / 1_000 });
    }
  }

  async #awaitGreeting(): Promise<void> {
    const ended = new Promise<never>((_, reject) => {
      this.#socket.once("close", () => reject(this.#over ?? new QmpError("QEMU closed the QMP connection")));
    });
    await Promise.race([this.#greeted, ended]);
  }

  #end(error: Error): void {
    this.#over ??= error;
    for (const waiting of this.#waiting.values()) {
      clearTimeout(waiting.timer);
      waiting.reject(this.#over);
    }
    this.#waiting.clear();
  }
}

function parseObject(line: string): Readonly<Record<string, unknown>> | null {
  try {
    const value: unknown = JSON.parse(line);
    return typeof value === "object" && value !== null ? { ...value } : null;
  } catch {
    return null;
  }
}
