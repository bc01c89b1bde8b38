/**
 * Runs commands in a guest, by its agent channel: a socket that QEMU connects to a virtio port, or that the guest of
 * the process driver opens itself. The protocol consists of ASCII lines, because the agent in the guest is a shell
 * script:
 *
 *     ID hello                          the agent answers with the same line
 *     ID run .ARGUMENT .ARGUMENT …      run a command; each argument is in base64, after a point so that none is empty
 *     ID pipe .ARGUMENT …               the same for a command with stdin
 *     ID a                              from the agent: ready for the next piece of stdin
 *     ID i DATA, ID z                   a piece of stdin in base64; the end of stdin
 *     ID kill                           kill the command
 *     ID o DATA, ID e DATA              from the agent: output of the command on stdout and stderr, in base64
 *     ID x CODE                         from the agent: the exit code; 128 + number after a signal
 *     0 net                             the agent answers with `0 net MAC,RECEIVED,SENT …`: the bytes of each interface
 */

import { randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";

import { UserError } from "../../base/errors.ts";
import { hangMs } from "../../base/time-limits.ts";
import { isError, logUnexpected } from "../../base/os/expected-errors.ts";
import type { DeviceCount } from "../../monitoring/usage/meter.ts";
import type { GuestInput, GuestOutput, RunDir } from "../driver.ts";
import { type ClockAgent, dateCommand, lagBetween } from "./guest-clock.ts";
import type { GuestInterface } from "./guest-addresses.ts";
import type { Freeze } from "./freeze-result.ts";
import { connectIn } from "../run-directory.ts";

/** Runs commands in a guest. */
export interface Agent extends ClockAgent {
  /** Yields the output of a command, then its exit code. */
  run(argv: readonly string[], signal: AbortSignal, input?: GuestInput): AsyncIterable<GuestOutput>;
  /** Calls `capture` while the file systems are frozen. Without this function, a command in the guest freezes them. */
  whileFrozen?(capture: () => Promise<void>): Promise<Freeze>;
  /** Returns the network interfaces of the guest; none if it does not answer. */
  interfaces?(): Promise<readonly GuestInterface[]>;
  /** Returns the traffic of each interface by its MAC address. Without an agent: none, within a minute. */
  traffic(): Promise<readonly DeviceCount[]>;
  /** Called when a daemon adopts the VM, whose file systems may be frozen. */
  thaw?(): Promise<void>;
  close(): void;
}

const agentSocket = "agent.sock";
/** How long to wait for the answer to `hello`. The agent checks for a connection once a second. */
const helloMs = 15_000;
/** A connection over which nothing has come for this time is opened again, once. */
const firstHelloMs = 3_000;
const retryMs = 100;
/** Former agents, and guests without one, never answer `net`. They are asked again after this time. */
const trafficMs = 60_000;
const argumentBytes = 64 * 1024;
const lineLimitBytes = 256 * 1024;
/** Limit of the output that waits for the reader. Beyond it, the guest has to wait. */
const mostBufferedBytes = 1024 * 1024;

const wordsOf = (argv: readonly string[]): readonly string[] =>
  argv.map((argument) => `.${Buffer.from(argument).toString("base64")}`);

/** A command in progress. */
interface Run {
  readonly pieces: GuestOutput[];
  bufferedBytes: number;
  failure: UserError | null;
  wake: () => void;
  /** Sends the next piece of stdin, for which the guest is ready. */
  more: () => void;
}

/** The connection to the agent of a VM. There is only one, because the channel serves one client at a time. */
export class GuestAgent implements Agent {
  readonly #dir: RunDir;
  readonly #name: string;
  readonly #runs = new Map<string, Run>();
  #socket: Socket | null = null;
  #buffer = "";
  #hasHeard = false;
  #closed = false;
  #onTraffic: (words: readonly string[]) => void = () => undefined;

  constructor(name: string, dir: RunDir) {
    this.#name = name;
    this.#dir = dir;
  }

  /**
   * Runs a command. Yields its output as it arrives, then its exit code. Without `input` the command has no stdin. It
   * is killed when `signal` aborts or the caller stops reading. Throws `UserError TIMEOUT` if no agent answers, and
   * `INVALID_ARGUMENT` for arguments that a command line cannot contain.
   */
  async *run(argv: readonly string[], signal: AbortSignal, input?: GuestInput): AsyncGenerator<GuestOutput> {
    checkArguments(argv);
    await this.#greet(signal);
    yield* this.#ask(input === undefined ? "run" : "pipe", wordsOf(argv), signal, input);
  }

  /**
   * Greets the agent, and reconnects once if it is silent. If a daemon dies while the guest writes, QEMU may withhold
   * all output until the next disconnection, so the first connection of the next daemon gets no answer.
   */
  async #greet(signal: AbortSignal): Promise<void> {
    const endMs = performance.now() + helloMs;
    try {
      const firstEndMs = this.#socket !== null && this.#hasHeard ? endMs : performance.now() + firstHelloMs;
      await this.#ask("hello", [], signal, undefined, firstEndMs).next();
    } catch (error) {
      if (!(error instanceof UserError) || error.code !== "TIMEOUT" || performance.now() >= endMs) throw error;
      this.#dropSilentConnection();
      await this.#ask("hello", [], signal, undefined, endMs).next();
    }
  }

  #dropSilentConnection(): void {
    // Another greeting may wait on this connection.
    if (this.#hasHeard || this.#runs.size > 0) return;
    this.#socket?.removeAllListeners("close").destroy();
    this.#socket = null;
  }

  /** Only for a guest with a kernel of its own. In a guest of the process driver, this would set the host's clock. */
  readonly clockSetters = [async () => (await this.#runBriefly(dateCommand)) !== null];

  async readLag(): Promise<number | null> {
    const answer = await this.#runBriefly(() => ["date", "+%s"]);
    if (answer === null || !/^\d+\n$/.test(answer.output)) return null;
    // The guest has dropped the fraction of its second.
    return lagBetween(answer.askedMs - 1_000, Number(answer.output) * 1_000, Date.now());
  }

  /**
   * Returns null if the guest does not answer. `argv` is called after the greeting, which a slow guest answers late.
   */
  async #runBriefly(
    argv: () => readonly string[],
  ): Promise<{ readonly askedMs: number; readonly output: string } | null> {
    const signal = AbortSignal.timeout(2 * helloMs);
    try {
      await this.#greet(signal);
      const askedMs = Date.now();
      let output = "";
      for await (const piece of this.#ask("run", wordsOf(argv()), signal)) {
        if (piece.kind === "exit") return { askedMs, output };
        if (piece.kind === "stdout") output = `${output}${piece.data.toString()}`.slice(0, 100);
      }
    } catch (error) {
      if (!signal.aborted && !(error instanceof UserError)) logUnexpected(error);
    }
    return null;
  }

  /** Calls must not overlap. */
  async traffic(): Promise<readonly DeviceCount[]> {
    const socket = await this.#connect(performance.now() + firstHelloMs, new AbortController().signal);
    const words = await new Promise<readonly string[] | null>((resolve) => {
      const timer = setTimeout(resolve, trafficMs, null).unref();
      this.#onTraffic = (answer) => (clearTimeout(timer), resolve(answer));
      socket.write("0 net\n");
    });
    if (words === null) this.#dropSilentConnection();
    const timeMs = performance.now();
    return (words ?? []).map((word) => {
      const [device = "", input, output] = word.split(",");
      return { device, timeMs, input: Number(input), output: Number(output) };
    });
  }

  close(): void {
    this.#closed = true;
    this.#socket?.destroy();
    this.#fail("the daemon has closed its connection to the VM");
  }

  async *#ask(
    verb: "hello" | "run" | "pipe",
    words: readonly string[],
    signal: AbortSignal,
    input?: GuestInput,
    endMs = Infinity,
  ): AsyncGenerator<GuestOutput> {
    const id = randomBytes(8).toString("hex");
    const run: Run = { pieces: [], bufferedBytes: 0, failure: null, wake: () => undefined, more: () => undefined };
    const deaf = input === undefined ? undefined : this.#pump(id, run, input);
    this.#runs.set(id, run);
    const aborted = (): void => run.wake();
    signal.addEventListener("abort", aborted);
    let over = false;
    try {
      const socket = await this.#connect(endMs, signal);
      socket.write(`${[id, verb, ...words].join(" ")}\n`);
      while (!over) {
        const piece = run.pieces.shift();
        if (piece === undefined) {
          await this.#nextPiece(run, endMs, signal);
          continue;
        }
        run.bufferedBytes -= piece.kind === "exit" ? 0 : piece.data.length;
        if (run.bufferedBytes < mostBufferedBytes) socket.resume();
        over = piece.kind === "exit";
        yield piece;
      }
    } finally {
      signal.removeEventListener("abort", aborted);
      this.#runs.delete(id);
      clearTimeout(deaf);
      run.more = () => undefined;
      if (!over && verb !== "hello") this.#socket?.write(`${id} kill\n`);
      this.#socket?.resume();
    }
  }

  /**
   * Sends a piece of stdin for each request of the guest. Returns a timer, which reports an error if the guest never
   * requests any.
   */
  #pump(id: string, run: Run, input: GuestInput): NodeJS.Timeout {
    const deaf = setTimeout(() => {
      run.failure ??= new UserError(
        "NOT_IMPLEMENTED",
        `the agent in the guest of VM ${this.#name} does not support stdin for commands`,
      );
      run.wake();
    }, hangMs);
    run.more = () => {
      clearTimeout(deaf);
      input.next().then(
        (piece) => this.#socket?.write(piece === null ? `${id} z\n` : `${id} i ${piece.toString("base64")}\n`),
        () => this.#socket?.write(`${id} z\n`),
      );
    };
    return deaf;
  }

  async #nextPiece(run: Run, endMs: number, signal: AbortSignal): Promise<void> {
    if (run.failure !== null) throw run.failure;
    signal.throwIfAborted();
    const leftMs = endMs - performance.now();
    if (leftMs <= 0) throw silent(this.#name);
    await new Promise<void>((resolve) => {
      const timer = leftMs === Infinity ? undefined : setTimeout(resolve, leftMs);
      run.wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  async #connect(endMs: number, signal: AbortSignal): Promise<Socket> {
    for (;;) {
      signal.throwIfAborted();
      if (this.#closed) throw new UserError("WRONG_STATE", `VM ${this.#name} has ended`);
      if (this.#socket !== null) return this.#socket;
      const socket = await open(this.#dir);
      if (socket !== null && this.#socket === null) return this.#use(socket);
      socket?.destroy();
      await delay(retryMs, undefined, { ref: false });
      if (performance.now() > endMs) throw silent(this.#name);
    }
  }

  #use(socket: Socket): Socket {
    this.#socket = socket;
    this.#buffer = "";
    this.#hasHeard = false;
    socket.setEncoding("latin1");
    socket.on("data", (text: string) => this.#receive(text));
    socket.on("error", () => undefined); // `close` follows
    socket.on("close", () => {
      this.#socket = null;
      this.#fail("the agent channel of the guest was closed");
    });
    socket.unref();
    return socket;
  }

  #receive(text: string): void {
    this.#hasHeard = true;
    const lines = (this.#buffer + text).split("\n");
    this.#buffer = lines.pop() ?? "";
    if (this.#buffer.length > lineLimitBytes) this.#socket?.destroy();
    for (const line of lines) this.#handle(line);
  }

  /** Handles a line of the agent. Ignores lines with an unknown id, such as answers to a previous daemon. */
  #handle(line: string): void {
    const [id = "", kind, ...words] = line.trim().split(" ");
    if (kind === "net") return this.#onTraffic(words);
    const [word = ""] = words;
    const run = this.#runs.get(id);
    if (run === undefined) return;
    if (kind === "a") return run.more();
    if (kind === "hello") run.pieces.push({ kind: "exit", code: 0 });
    else if (kind === "x" && /^\d{1,3}$/.test(word)) run.pieces.push({ kind: "exit", code: Number(word) });
    else if (kind === "o" || kind === "e") {
      const data = Buffer.from(word, "base64");
      run.pieces.push({ kind: kind === "o" ? "stdout" : "stderr", data });
      run.bufferedBytes += data.length;
      if (run.bufferedBytes >= mostBufferedBytes) this.#socket?.pause();
    }
    run.wake();
  }

  #fail(why: string): void {
    this.#onTraffic([]);
    for (const run of this.#runs.values()) {
      run.failure ??= new UserError(
        "OUTCOME_UNKNOWN",
        `VM ${this.#name}: ${why}; whether the command went on is not known`,
      );
      run.wake();
    }
  }
}

/** Throws `INVALID_ARGUMENT` for a command that no guest can run. */
export function checkArguments(argv: readonly string[]): void {
  const [program = ""] = argv;
  const refuse = (why: string): never => {
    throw new UserError("INVALID_ARGUMENT", `the guest cannot run this: ${why}`);
  };
  if (program === "") refuse("no program is named");
  if (argv.some((argument) => argument.includes("\0"))) refuse("an argument holds a NUL character");
  if (Buffer.byteLength(argv.join(" ")) > argumentBytes) refuse(`its arguments are longer than ${argumentBytes} bytes`);
}

function silent(name: string): UserError {
  return new UserError("TIMEOUT", `no agent answers in the guest of VM ${name}; the command was not run`, {
    next: "Is the guest up, and does its image have an agent on the virtio port blixard.agent.0?",
  });
}

/** Connects to the agent's socket. Returns null if this is not possible yet. */
function open(dir: RunDir): Promise<Socket | null> {
  return new Promise((resolve) => {
    try {
      const socket = connectIn(dir, agentSocket);
      socket.once("connect", () => resolve(socket));
      socket.once("error", () => resolve(null));
    } catch (error) {
      if (!isError(error, "absent")) logUnexpected(error);
      resolve(null);
    }
  });
}
