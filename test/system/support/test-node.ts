/** A daemon as a separate process. It is started by the real command line, and can be killed, paused and restarted. */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type Connection, connectClient } from "../../../src/transport/client.ts";
import type { GroupStatus } from "../../../src/transport/messages.generated.ts";
import { isOlderThanPromised } from "../../upgrade/former-build.ts";
import { answerOf, outcomeHere } from "./command-here.ts";
import { dropCutLine } from "./cut-line.ts";
import { eventually, within } from "./eventually.ts";
import { killIfThere } from "./own-processes.ts";
import { type Json, type Outcome, blixard, programFileIn, succeeded } from "./program.ts";

/** How the process of a daemon ended. */
export interface ProcessEnd {
  readonly status: number | null;
  readonly signal: string | null;
}

/** More than ten times the duration of a start or a stop on an idle machine. */
const startMs = 60_000;

/** The environment of the daemon. It is read at each start. */
export interface LaunchOptions {
  /**
   * Directory of the daemon's program, if it is not the one under test, such as a former release. Commands always use
   * the program under test.
   */
  readonly program?: string;
  /** A command prefix such as `ip netns exec NAME`. */
  readonly under?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** Whether the daemon cannot be reached from outside, so that its commands need the same prefix. */
  readonly isolated?: boolean;
  /** Additional flags of `node start`. */
  readonly flags?: readonly string[];
}

export class TestNode {
  readonly name: string;
  readonly address: string;
  readonly dataDir: string;
  launchOptions: LaunchOptions = {};
  readonly #directory: string;
  #child: ChildProcess | null = null;
  #end: Promise<ProcessEnd> | null = null;
  #id = "";
  #startedAt = 0;
  #client: ReturnType<typeof connectClient> | null = null;

  /**
   * `directory` is that of the run. The daemon works there, so that the run can find its process. */ /** The program
   * whose commands the running daemon needs; undefined: the present one.
   */
  #commands: string | undefined;

  constructor(name: string, address: string, directory: string, dataDir = join(directory, name)) {
    this.name = name;
    this.address = address;
    this.dataDir = dataDir;
    this.#directory = directory;
  }

  get pid(): number {
    const pid = this.#child?.pid;
    if (pid === undefined) throw new Error(`${this.name} does not run`);
    return pid;
  }

  /** The id of the node. It is known after the first start. */
  get id(): string {
    return this.#id;
  }

  get isUp(): boolean {
    return this.#child !== null;
  }

  get traces(): string {
    return join(this.dataDir, "traces");
  }

  /** The output of the daemon on stderr since its last start. */
  get log(): string {
    return readFileSync(this.#logPath, "utf8").slice(this.#startedAt);
  }

  get #logPath(): string {
    return join(this.#directory, `${this.name}.log`);
  }

  /** Starts the daemon and waits until it listens. If it fails, the error contains its output. */
  async start(): Promise<this> {
    const { pid, stdout } = this.#spawn();
    const ended = this.ended.then(({ status, signal }) => {
      throw new Error(`${this.name} ended with ${status ?? signal} instead of starting\n${this.log}`);
    });
    const said = eventually(() => stdout().endsWith("}\n"), startMs, `${this.name} (pid ${pid}) listens`);
    await Promise.race([said, ended]);
    ended.catch(() => undefined);
    this.#id = (JSON.parse(stdout()) as { nodeId: string }).nodeId;
    return this;
  }

  /** Starts the daemon without waiting, for tests in which it should exit by itself. */
  launch(): void {
    this.#spawn();
  }

  #spawn(): { readonly pid: number; readonly stdout: () => string } {
    if (this.#child !== null) throw new Error(`${this.name} runs already`);
    const log = openSync(this.#logPath, "a");
    this.#startedAt = readFileSync(this.#logPath).length;
    const args = ["node", "start", "--id", this.name, "--listen", this.address, "--data-dir", this.dataDir, "--json"];
    const { program, under = [], environment = {}, flags = [] } = this.launchOptions;
    const file = programFileIn(program);
    this.#commands = isOlderThanPromised(program) ? program : undefined;
    // Started through its executable file like by an operator, because this file sets options for Node.
    const [command = file, ...rest] = [...under, file, ...args, ...flags];
    // The traces of all tests are checked at the end. A further process would disturb those that measure or count.
    const env = { ...process.env, BLIXARD_CHECK_AFTER: "1h", ...environment };
    const child = spawn(command, rest, { cwd: this.#directory, stdio: ["ignore", "pipe", log], env });
    closeSync(log);
    let stdout = "";
    child.stdout?.setEncoding("utf8").on("data", (text: string) => (stdout += text));
    this.#child = child;
    this.#end = new Promise((resolve) => {
      child.once("exit", (status, signal) => {
        this.#child = null;
        this.#disconnect();
        if (signal === "SIGKILL") dropCutLine(this.traces);
        resolve({ status, signal });
      });
    });
    return { pid: child.pid ?? 0, stdout: () => stdout };
  }

  /** How the process ended; pending while it runs. */
  get ended(): Promise<ProcessEnd> {
    return this.#end ?? Promise.reject(new Error(`${this.name} was never started`));
  }

  async kill9(): Promise<void> {
    killIfThere(this.pid, "SIGKILL");
    await this.ended;
  }

  /** Stops the daemon gracefully and returns its exit status. */
  async stop(): Promise<number | null> {
    killIfThere(this.pid, "SIGTERM");
    return (await within(this.ended, 90_000, `${this.name} stops when asked to`)).status;
  }

  async restart(): Promise<void> {
    if (this.isUp) await this.stop();
    await this.start();
  }

  pause(): void {
    process.kill(this.pid, "SIGSTOP");
  }

  resume(): void {
    process.kill(this.pid, "SIGCONT");
  }

  /** Runs a command with this daemon: in this process if possible, otherwise in one of its own. */
  async cli(args: readonly string[]): Promise<Outcome> {
    return (this.#needsProcess ? null : await outcomeHere(args, this.address)) ?? this.process(args);
  }

  get #needsProcess(): boolean {
    return this.launchOptions.isolated === true || this.#commands !== undefined;
  }

  /** Runs a command with this daemon in a process of its own. */
  process(args: readonly string[]): Promise<Outcome> {
    return blixard(args, {
      under: this.launchOptions.isolated === true ? (this.launchOptions.under ?? []) : [],
      directory: this.#directory,
      environment: { BLIXARD_ADDR: this.address },
      ...(this.#commands !== undefined && { program: this.#commands }),
    });
  }

  /**
   * Runs a command that must succeed and returns its JSON. The command runs in this process, unless the daemon can only
   * be reached from another one.
   */
  async json(args: readonly string[]): Promise<Json> {
    if (!this.#needsProcess) return answerOf(args, this.address);
    const outcome = succeeded(await this.cli([...args, "--json"]));
    if (outcome.json === null) throw new Error(`${outcome.command} printed no JSON:\n${outcome.stdout}`);
    return outcome.json;
  }

  /** Returns the status of the group according to this daemon. */
  async groupStatus(): Promise<GroupStatus> {
    const { groups } = await this.ask((client) => client.cluster.nodeStatus({}));
    const [group] = groups;
    if (group === undefined) throw new Error(`${this.name} has no group`);
    return group;
  }

  /**
   * Makes a direct request, for what tests ask repeatedly. All these requests share a connection, because a new one
   * takes more processor time than a request.
   */
  async ask<T>(request: (client: Connection) => Promise<T>): Promise<T> {
    const client = (this.#client ??= connectClient(this.address, { timeoutMs: 60_000 }));
    try {
      return await request(client);
    } catch (error) {
      // Another request may have made a new connection already.
      if (client === this.#client) this.#disconnect();
      throw error;
    }
  }

  #disconnect(): void {
    this.#client?.close();
    this.#client = null;
  }
}
