/** The machine of the operator. It is no member, and reaches the cluster by the key of a user. */

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { within } from "../../system/support/eventually.ts";
import { type Outcome, parseJson, programFile, programUnderTest } from "../../system/support/program.ts";
import { stretched } from "./conditions.ts";

interface HttpsCall {
  readonly url: string;
  /** The certificate that the client trusts, in PEM. */
  readonly authority: string;
  readonly token: string;
  /** Without it, the method is GET. */
  readonly body?: object | undefined;
}

export class Workstation {
  readonly #network: string;
  readonly #directory: string;
  readonly #server: ChildProcess;
  #last: Promise<unknown>;

  /** `network` is a network namespace. Commands work in `directory`. */
  constructor(network: string, directory: string) {
    this.#network = `--net=/run/netns/${network}`;
    this.#directory = directory;
    const script = fileURLToPath(new URL("command-server.mjs", import.meta.url));
    this.#server = spawn("nsenter", [this.#network, process.execPath, script, programUnderTest], {
      ...this.#surroundings,
      stdio: ["ignore", "ignore", "inherit", "ipc"],
    });
    this.#last = once(this.#server, "message");
  }

  get #surroundings(): { readonly cwd: string; readonly env: NodeJS.ProcessEnv } {
    const own = { XDG_CONFIG_HOME: join(this.#directory, "config"), NO_COLOR: "1" };
    return { cwd: this.#directory, env: { PATH: process.env["PATH"], ...own } };
  }

  /** Runs a command that reads no input and ends by itself. */
  cli(args: readonly string[], deadlineMs: number): Promise<Outcome> {
    const command = `blixard ${args.join(" ")}`;
    const outcome = this.#last.then(async (): Promise<Outcome> => {
      const start = performance.now();
      this.#server.send([...args]);
      const [answer] = await within(once(this.#server, "message"), deadlineMs, command);
      return { ...answer, command, json: parseJson(answer.stdout), tookMs: performance.now() - start };
    });
    this.#last = outcome;
    return outcome;
  }

  /** Starts a command in a process of its own. */
  start(args: readonly string[]): ChildProcess {
    return spawn("nsenter", [this.#network, process.execPath, programFile, ...args], this.#surroundings);
  }

  /** Returns the page at a URL. */
  async page(url: string): Promise<string> {
    const seconds = String(stretched(60));
    const wget = [this.#network, "busybox", "timeout", seconds, "busybox", "wget", "-q", "-O", "-", url];
    return (await promisify(execFile)("nsenter", wget)).stdout;
  }

  /** Calls the HTTP API. */
  async https(call: HttpsCall): Promise<{ readonly status: number; readonly text: string }> {
    const script = fileURLToPath(new URL("https-call.mjs", import.meta.url));
    const args = [this.#network, process.execPath, script, JSON.stringify(call)];
    return JSON.parse((await promisify(execFile)("nsenter", args, { timeout: stretched(200_000) })).stdout);
  }

  end(): void {
    this.#server.kill("SIGKILL");
  }
}
