/** Runs the process of the web console. It gets its orders on stdin, and ends when that is closed. */

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { parseJson } from "../../base/json.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { ChildProgram } from "./child-program.ts";
import type { Log } from "./log.ts";

export interface WebAccount {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
}

/** The first line on stdin: settings that cannot change while the process runs. */
export interface WebStartOptions {
  readonly host: string;
  readonly port: number;
  /** Null: the process keeps the user of the daemon. */
  readonly account: WebAccount | null;
  /** The address of the daemon, for messages, and the socket at which the process reaches it. */
  readonly address: string;
  readonly socket: string;
}

/** Each further line on stdin: settings that can change. */
export interface WebOrders {
  readonly key: string;
  readonly cert: string;
  readonly urls: readonly string[];
  readonly proxies: readonly string[];
  /** The host of the provider of OpenID Connect. Empty: there is none. */
  readonly provider: string;
}

/** The only line that the process prints. */
export type WebReport = { readonly port: number } | { readonly problem: string };

/** The process serves unauthenticated clients, so the daemon reads only this much of its output. */
const mostPrinted = 16_384;
const run = promisify(execFile);

/** Returns an unprivileged user for the process, or why there is none. The Debian package creates `blixard-web`. */
export async function findWebAccount(): Promise<WebAccount | string> {
  if (process.geteuid?.() !== 0) return "the daemon does not run as root, so it cannot start a process as another user";
  for (const name of ["blixard-web", "nobody"]) {
    const ask = async (option: string): Promise<string> => (await run("id", [option, "--", name])).stdout.trim();
    const [uid = "0", gid = "0", group] = await Promise.all(["-u", "-g", "-gn"].map(ask)).catch(fallBack([], 1));
    // The group `blixard` administers the daemon.
    if (uid !== "0" && gid !== "0" && group !== "blixard") return { name, uid: Number(uid), gid: Number(gid) };
  }
  return "this machine has no user blixard-web; create it with `useradd --system blixard-web`";
}

export class WebProcess {
  /** Null while it starts. */
  report: WebReport | null = null;
  hasEnded = false;
  hasServed = false;
  readonly ended: Promise<void>;
  readonly #child: ChildProgram;
  #orders = "";

  constructor(command: readonly string[], startOptions: WebStartOptions, log: Log) {
    const child = (this.#child = new ChildProgram(command, { cwd: "/", env: webEnvironment() }));
    let printed = "";
    let said = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      if (this.report !== null || printed.length > mostPrinted) return;
      printed += text;
      if (printed.includes("\n")) this.report = reportIn(printed);
      this.hasServed = this.report !== null && "port" in this.report;
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      if (said.length > mostPrinted) return;
      said += text;
      log.warn("the web process has printed an error", { error: text.slice(0, mostPrinted) });
    });
    this.ended = child.ended.then(({ how }) => {
      if (this.report === null || "port" in this.report) this.report = { problem: `its process ${how}` };
      this.hasEnded = true;
    });
    child.send(startOptions);
  }

  /** Sends the orders if they have changed. */
  order(orders: WebOrders): void {
    const text = JSON.stringify(orders);
    if (text !== this.#orders) this.#child.send(orders);
    this.#orders = text;
  }

  stop(): Promise<void> {
    this.#child.kill();
    return this.ended;
  }
}

/** What downloads and conversions of images need. Other variables of the daemon may be secrets. */
function webEnvironment(): NodeJS.ProcessEnv {
  const needed =
    /^(PATH|LANG|TZ|TMPDIR|NODE_EXTRA_CA_CERTS|SSL_CERT_(FILE|DIR)|BLIXARD_IMAGE_CATALOGUE|(HTTPS?|ALL|NO)_PROXY)$/i;
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => needed.test(name)));
}

function reportIn(printed: string): WebReport {
  const { port, problem } = parseJson<Record<string, unknown>>(printed) ?? {};
  if (Number.isInteger(port)) return { port: port as number };
  return { problem: typeof problem === "string" ? problem.slice(0, 400) : "its process gave no answer" };
}
