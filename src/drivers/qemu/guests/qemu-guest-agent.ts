/**
 * Speaks to QEMU's own guest agent, which most images for clouds contain: JSON lines over a virtio port. QEMU accepts
 * connections even if no agent runs in the guest, so every answer has a time limit. It serves one connection at a time,
 * so each request has one of its own and waits for the one before.
 */

import { randomInt } from "node:crypto";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { nextBackoffMs } from "../../../base/backoff.ts";
import { fallBack, reportedElsewhere, sleep } from "../../../base/os/expected-errors.ts";

import { UserError } from "../../../base/errors.ts";
import { SerialQueue } from "../../../base/serial-queue.ts";
import { hangMs } from "../../../base/time-limits.ts";
import type { DeviceCount } from "../../../monitoring/usage/meter.ts";
import type { GuestInput, GuestOutput, RunDir } from "../../driver.ts";
import { type Agent, checkArguments } from "../../guests/guest-agent.ts";
import { dateCommand, lagBetween } from "../../guests/guest-clock.ts";
import { type Freeze, freezeResult } from "../../guests/freeze-result.ts";
import type { GuestInterface } from "../../guests/guest-addresses.ts";
import { connectIn } from "../../run-directory.ts";

export const guestAgentSocket = "ga.sock";

/** A guest whose agent does not answer within this time counts as having none. */
const presenceMs = 10_000;
const freezeMs = 10_000;
/** A guest without an agent never answers, and other requests wait for this one. */
const interfacesMs = 2_000;
/** After an unanswered traffic request, no further one is sent for this long. */
const silentMs = 60_000;
const inputLimit = 1024 * 1024;
const outputLimit = 16 * 1024 * 1024;
/** The output of a command is passed on in pieces, because a message has at most 4 MiB. */
const pieceBytes = 256 * 1024;
const thawing = "guest-fsfreeze-thaw";
const poll = { firstMs: 20, lastMs: 500 };

interface CommandState {
  readonly exited: boolean;
  readonly exitcode?: number;
  readonly signal?: number;
  readonly "out-data"?: string;
  readonly "err-data"?: string;
  /** The agent keeps only the first 16 MiB of each stream. */
  readonly "out-truncated"?: boolean;
  readonly "err-truncated"?: boolean;
}

interface AgentInterface {
  readonly "hardware-address"?: string;
  readonly "ip-addresses"?: readonly { readonly "ip-address": string }[];
  readonly statistics?: { readonly "rx-bytes": number; readonly "tx-bytes": number };
}

/** A function is called just before the request is sent. */
type Arguments = object | (() => object);

/** The agent has answered with an error. */
class AgentError extends Error {}

export class QemuGuestAgent implements Agent {
  readonly #name: string;
  readonly #dir: RunDir;
  readonly #queue = new SerialQueue();
  #socket: Socket | null = null;
  #isClosed = false;
  #trafficFromMs = 0;
  /** Settles when the present freeze has ended. */
  #freeze: Promise<unknown> | null = null;
  /** Whether a request to freeze was sent, and none to thaw was answered since. */
  #mayBeFrozen = false;
  #isThawing = false;

  constructor(name: string, dir: RunDir) {
    this.#name = name;
    this.#dir = dir;
  }

  /** Returns whether the agent answers within this time. */
  async answers(withinMs: number): Promise<boolean> {
    return this.#ask("guest-ping", {}, withinMs).then(() => true, fallBack(false, UserError, AgentError));
  }

  /** Runs a command. Its output is complete when it has ended, so it comes at once. */
  async *run(argv: readonly string[], signal: AbortSignal, input?: GuestInput): AsyncGenerator<GuestOutput> {
    checkArguments(argv);
    const [path, ...arg] = argv;
    const data = input === undefined ? {} : { "input-data": (await wholeInput(input)).toString("base64") };
    let pid: number;
    try {
      const started = await this.#askThawed("guest-exec", { path, arg, "capture-output": true, ...data }, presenceMs);
      pid = (started as { readonly pid: number }).pid;
    } catch (error) {
      if (!(error instanceof AgentError)) throw error;
      yield { kind: "stderr", data: Buffer.from(`${error.message}\n`) };
      return yield { kind: "exit", code: 127 };
    }
    const state = await this.#end(pid, signal);
    yield* piecesOf("stdout", state["out-data"]);
    yield* piecesOf("stderr", state["err-data"]);
    const code = state.exitcode ?? 128 + (state.signal ?? 0);
    // Agents before late 2025 say that they have cut nothing.
    const isCut = (stream: "out" | "err"): boolean =>
      state[`${stream}-truncated`] === true ||
      Buffer.byteLength(state[`${stream}-data`] ?? "", "base64") >= outputLimit;
    const cut = isCut("out") ? "stdout" : isCut("err") ? "stderr" : null;
    if (cut === null) return yield { kind: "exit", code };
    const problem = `the output is incomplete: the guest agent of VM ${this.#name} keeps only 16 MiB of ${cut}`;
    throw new UserError("MESSAGE_TOO_LARGE", `${problem}; the command has exited with ${code}`, {
      next: "Run it with `blixard vm ssh`, or let it write to a file in the guest.",
    });
  }

  async readLag(): Promise<number | null> {
    let askedMs = 0;
    const noteTime = (): object => ((askedMs = Date.now()), {});
    const nanoseconds = await this.#askThawed("guest-get-time", noteTime, presenceMs).catch(
      fallBack(null, UserError, AgentError),
    );
    return typeof nanoseconds === "number" ? lagBetween(askedMs, nanoseconds / 1e6, Date.now()) : null;
  }

  // The time is read when the agent listens, which may be seconds later.
  readonly clockSetters = [
    () => hasAnswered(this.#askThawed("guest-set-time", () => ({ time: Date.now() * 1e6 }), presenceMs)),
    () => hasAnswered(this.#runDate()),
  ];

  async #runDate(): Promise<void> {
    const date = (): object => ({ path: "date", arg: dateCommand().slice(1) });
    const { pid } = (await this.#askThawed("guest-exec", date, presenceMs)) as { readonly pid: number };
    await this.#end(pid, AbortSignal.timeout(presenceMs)).catch(fallBack(null, "TimeoutError", UserError, AgentError));
  }

  /** Waits for the end of a command, which is killed when `signal` aborts. */
  async #end(pid: number, signal: AbortSignal): Promise<CommandState> {
    for (let pauseMs = poll.firstMs; ; pauseMs = nextBackoffMs(poll, pauseMs)) {
      const state = (await this.#askThawed("guest-exec-status", { pid }, hangMs)) as CommandState;
      if (state.exited) return state;
      await sleep(pauseMs, { signal, ref: false });
      if (!signal.aborted) continue;
      await this.#askThawed("guest-exec", { path: "kill", arg: [String(pid)] }, presenceMs);
      signal.throwIfAborted();
    }
  }

  /** Calls `capture` while the file systems are frozen, or as well if they cannot be. */
  async whileFrozen(capture: () => Promise<void>): Promise<Freeze> {
    const freeze = this.#whileFrozen(capture);
    this.#freeze = freeze.catch(reportedElsewhere);
    try {
      return await freeze;
    } finally {
      this.#freeze = null;
      if (!this.#isThawing) void this.#keepThawing();
    }
  }

  async #whileFrozen(capture: () => Promise<void>): Promise<Freeze> {
    let problem: string | null = null;
    let wasSent = false;
    const frozen = await this.#ask("guest-fsfreeze-freeze", {}, freezeMs, () => {
      wasSent = true;
      this.#mayBeFrozen = true;
    }).catch((error: Error) => {
      problem = error.message;
      return 0;
    });
    if (!wasSent) {
      // Nothing is frozen, and a request to thaw would wait for the missing agent once more.
      await capture();
      return freezeResult(problem);
    }
    const early = setTimeout(() => {
      problem ??= "they were thawed too early";
      this.thaw();
    }, freezeMs);
    try {
      await capture();
    } finally {
      clearTimeout(early);
      await this.thaw();
    }
    return frozen === 0 && problem === null ? { frozen: false, warning: "" } : freezeResult(problem);
  }

  async interfaces(): Promise<readonly GuestInterface[]> {
    const found = await this.#ask("guest-network-get-interfaces", {}, interfacesMs).catch(
      fallBack([], UserError, AgentError),
    );
    return (found as readonly AgentInterface[]).map(
      ({ "hardware-address": mac = "", "ip-addresses": addresses = [] }) => ({
        mac,
        addresses: addresses.map((address) => address["ip-address"]),
      }),
    );
  }

  async traffic(): Promise<readonly DeviceCount[]> {
    if (performance.now() < this.#trafficFromMs) return [];
    const found = await this.#ask("guest-network-get-interfaces", {}, interfacesMs).catch((error: unknown) => {
      if (!(error instanceof AgentError)) this.#trafficFromMs = performance.now() + silentMs;
      return fallBack([], UserError, AgentError)(error);
    });
    const timeMs = performance.now();
    return (found as readonly AgentInterface[]).flatMap(({ "hardware-address": mac = "", statistics: counted }) =>
      counted ? [{ device: mac.toLowerCase(), timeMs, input: counted["rx-bytes"], output: counted["tx-bytes"] }] : [],
    );
  }

  /** Thaws the file systems. A former daemon may have ended while they were frozen. */
  async thaw(): Promise<void> {
    const isAnswered = await this.#ask(thawing, {}, presenceMs).then(
      () => true,
      (error: unknown) => error instanceof AgentError,
    );
    if (isAnswered) this.#mayBeFrozen = false;
  }

  /** Repeats the thaw request until the agent answers, because an unresponsive QEMU may not have delivered it. */
  async #keepThawing(): Promise<void> {
    this.#isThawing = true;
    while (this.#mayBeFrozen && !this.#isClosed) {
      await delay(poll.lastMs, undefined, { ref: false });
      if (this.#freeze === null) await this.thaw();
    }
    this.#isThawing = false;
  }

  close(): void {
    this.#isClosed = true;
    this.#socket?.destroy();
  }

  /** While the file systems are frozen, the agent refuses everything about commands. */
  async #askThawed(execute: string, args: Arguments, withinMs: number): Promise<unknown> {
    while (this.#freeze !== null) await this.#freeze;
    return this.#ask(execute, args, withinMs);
  }

  /** Sends a request after those before. Throws `AgentError` if the agent refuses it. */
  #ask(execute: string, args: Arguments, withinMs: number, onSent?: () => void): Promise<unknown> {
    return this.#queue.run(() => this.#exchange(execute, args, withinMs, onSent));
  }

  async #exchange(execute: string, args: Arguments, withinMs: number, onSent?: () => void): Promise<unknown> {
    if (this.#isClosed) throw new UserError("WRONG_STATE", `VM ${this.#name} has ended`);
    const socket = connectIn(this.#dir, guestAgentSocket);
    this.#socket = socket;
    let timer = setTimeout(() => socket.destroy(), withinMs);
    let mayRun = false;
    try {
      const answers = answersOf(socket);
      const id = randomInt(2 ** 31);
      const request = (): Buffer => lineOf({ execute, arguments: typeof args === "function" ? args() : args });
      // Send a thaw request without waiting for the sync: an agent that is still freezing answers too late, but then
      // finds the request in the guest's buffer.
      const isSentAtOnce = execute === thawing;
      // The first byte makes the agent drop what remains of an interrupted request.
      socket.write(Buffer.of(0xff));
      socket.write(lineOf({ execute: "guest-sync-delimited", arguments: { id } }));
      if (isSentAtOnce) socket.write(request());
      // Answers to former requests may come before this one.
      while ((await answers()).return !== id);
      if (!isSentAtOnce) socket.write(request());
      onSent?.();
      if (execute === "guest-exec") {
        // The agent is there, and a slow guest needs long to start a process.
        mayRun = true;
        clearTimeout(timer);
        timer = setTimeout(() => socket.destroy(), hangMs);
      }
      // An answer with long output takes minutes in a slow guest, and the agent gives it only once.
      if (execute === "guest-exec-status") socket.on("data", () => timer.refresh());
      const { error, return: result } = await answers();
      if (error !== undefined) throw new AgentError(error.desc);
      return result;
    } catch (error) {
      if (error instanceof AgentError) throw error;
      if (mayRun)
        throw new UserError(
          "OUTCOME_UNKNOWN",
          `the guest agent of VM ${this.#name} got the command, but has not answered`,
          {
            next: "Check in the guest whether the command has run, before you repeat it.",
          },
        );
      throw new UserError("TIMEOUT", `no guest agent answers in VM ${this.#name}`, {
        next: "Is the guest up, and does the service qemu-guest-agent run in it?",
      });
    } finally {
      clearTimeout(timer);
      socket.destroy();
    }
  }
}

/** A refusal is an answer, too. */
function hasAnswered(request: Promise<unknown>): Promise<boolean> {
  return request.then(() => true, fallBack(true, AgentError)).catch(fallBack(false, UserError));
}

interface AgentAnswer {
  readonly return?: unknown;
  readonly error?: { readonly desc: string };
}

/** Returns a function that reads the next answer. It throws when the connection ends. */
function answersOf(socket: Socket): () => Promise<AgentAnswer> {
  const lines = createInterface({ input: socket });
  const next = lines[Symbol.asyncIterator]();
  socket.on("error", () => undefined); // `close` follows
  socket.on("close", () => lines.close());
  return async () => {
    const { done, value } = await next.next();
    if (done === true) throw new Error("the connection has ended");
    // The answer to a sync begins with a byte that is not text.
    return JSON.parse((value as string).slice((value as string).indexOf("{"))) as AgentAnswer;
  };
}

function* piecesOf(kind: "stdout" | "stderr", base64 = ""): Generator<GuestOutput> {
  const data = Buffer.from(base64, "base64");
  for (let at = 0; at < data.length; at += pieceBytes) yield { kind, data: data.subarray(at, at + pieceBytes) };
}

function lineOf(request: object): Buffer {
  return Buffer.from(`${JSON.stringify(request)}\n`);
}

/** Reads all input, because the agent takes it with the command. */
async function wholeInput(input: GuestInput): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let bytes = 0;
  for (let piece = await input.next(); piece !== null; piece = await input.next()) {
    pieces.push(piece);
    bytes += piece.length;
    if (bytes > inputLimit)
      throw new UserError("MESSAGE_TOO_LARGE", "the input of the command is longer than 1 MiB", {
        next: "QEMU's guest agent takes no more. Copy the data by SSH.",
      });
  }
  return Buffer.concat(pieces);
}
