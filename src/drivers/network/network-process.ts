/** Starts the process of a network (`network-program.ts`), keeps its tables up to date, and asks it. */

import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { SerialQueue } from "../../base/serial-queue.ts";
import { fallBack, recover } from "../../base/os/expected-errors.ts";

import { hangMs } from "../../base/time-limits.ts";
import type { NetworkPlan, PeerProbe } from "../../core/state-machine/model/networks/network-plan.ts";
import { connectIn } from "../run-directory.ts";
import type { Namespace } from "./namespace.ts";
import type { ProcessRequest, ProcessStatus, Tables } from "./process-messages.ts";
import { controlSocket, readLine, writeLine } from "./process-messages.ts";
import { programCommand } from "../../base/os/program-command.ts";
import { machineObstacle } from "../confinement/confinement-support.ts";

const logFile = "process.log";

export interface ProcessOptions {
  /** Version of the program. A process of another version is replaced. */
  readonly version: string;
  /** Returns the name servers to which the questions of guests go. */
  readonly resolvers: () => Promise<readonly string[]>;
  /** Whether the process gives up root, if this machine allows that. Default: no. */
  readonly confines?: boolean;
  /** Called when a process has ended that this daemon has started. */
  readonly onEnd: () => void;
}

export class NetworkProcess {
  readonly #namespace: Namespace;
  readonly #options: ProcessOptions;
  readonly #queue = new SerialQueue();
  /** The update that has not begun yet, with the latest plan. */
  #next: { plan: NetworkPlan; readonly done: Promise<ProcessStatus> } | null = null;

  constructor(namespace: Namespace, options: ProcessOptions) {
    this.#namespace = namespace;
    this.#options = options;
  }

  /** Makes sure that a process runs with the tables of this plan. */
  update(plan: NetworkPlan): Promise<ProcessStatus> {
    if (this.#next !== null) return Object.assign(this.#next, { plan }).done;
    const done = this.#queue.run(() => {
      const latest = this.#next?.plan ?? plan;
      this.#next = null;
      return this.#update(latest);
    });
    this.#next = { plan, done };
    return done;
  }

  /** Resolves when no update is under way. */
  async settled(): Promise<void> {
    await this.#queue.settled();
  }

  async probe({ workerRange, peers }: NetworkPlan): Promise<readonly PeerProbe[]> {
    const namespace = this.#namespace;
    // Where /proc/sys cannot be written, the kernel forgets a former MTU after ten minutes.
    await namespace.run(["sh", "-c", 'ip route flush cache 2>/dev/null; ip neighbour flush to "$0"', workerRange]);
    const probes = (await this.#ask({ kind: "probe" })) as readonly Omit<PeerProbe, "pathMtu">[];
    const limits = (await namespace.run(["ip", "-oneline", "route", "show", "cache"])).matchAll(
      /^(\S+) .* mtu (\d+)/gm,
    );
    const mtus = new Map([...limits].map(([, address, mtu]) => [address, Number(mtu)]));
    const addresses = new Map(peers.map(({ node, address }) => [node, address]));
    return probes.map((probe) => ({ ...probe, pathMtu: mtus.get(addresses.get(probe.node)) ?? 0 }));
  }

  /**
   * Returns a connection to a port of a guest. Unlike a published port, it fails if the guest does not listen.
   * `from` is the source address, if it is not that of this worker in the network.
   */
  async connect(address: string, port: number, signal: AbortSignal, from?: string): Promise<Socket> {
    const socket = this.#send({ kind: "connect", address, port, ...(from !== undefined && { from }) });
    signal.addEventListener("abort", () => socket.destroy(), { once: true });
    const error = await readLine(socket);
    if (error === null) return socket.setTimeout(0);
    socket.destroy();
    throw new Error(String(error));
  }

  async #update(plan: NetworkPlan): Promise<ProcessStatus> {
    const { name, range, peers, guests, names, ports } = plan;
    const tables: Tables = { name, range, peers, guests, names, ports, resolvers: await this.#options.resolvers() };
    const version = createHash("sha256").update(JSON.stringify(tables)).digest("hex");
    const isConfined = this.#options.confines === true && (await machineObstacle()) === null;
    const words = [plan.serviceAddress, plan.self.address, this.#options.version, ...(isConfined ? ["confined"] : [])];
    let status = await this.#askStatus();
    if (status !== null && status.identity !== words.join(" ")) {
      await this.#ask({ kind: "retire" });
      status = null;
    }
    status ??= await this.#start(words);
    if (status.version !== version) status = (await this.#ask({ kind: "update", version, tables })) as ProcessStatus;
    return status;
  }

  /** Returns null if no process listens. */
  #askStatus(): Promise<ProcessStatus | null> {
    return (this.#ask({ kind: "status" }) as Promise<ProcessStatus>).catch(recover(null, "ENOENT", "ECONNREFUSED"));
  }

  async #start(words: readonly string[]): Promise<ProcessStatus> {
    const prefix = words.includes("confined") ? ["setpriv", "--no-new-privs"] : [];
    const command = [...prefix, ...programCommand(import.meta.url, "network-program"), ...words];
    const child = this.#namespace.start(command, logFile);
    const endMs = performance.now() + hangMs;
    while (child.exitCode === null && child.signalCode === null && performance.now() < endMs) {
      await delay(25);
      const status = await this.#askStatus();
      if (status === null) continue;
      child.once("exit", this.#options.onEnd);
      return status;
    }
    child.kill("SIGKILL");
    const log = await readFile(join(this.#namespace.directory, logFile), "utf8").catch(fallBack("", "absent"));
    throw new Error(`the network process does not start: ${/^\w*Error.*|^nsenter.*/m.exec(log)?.[0] ?? "no answer"}`);
  }

  async #ask(request: ProcessRequest): Promise<unknown> {
    const socket = this.#send(request);
    return readLine(socket).finally(() => socket.destroy());
  }

  #send(request: ProcessRequest): Socket {
    const socket = connectIn({ path: this.#namespace.directory }, controlSocket);
    socket.setTimeout(hangMs, () => socket.destroy(new Error("the network process does not answer")));
    writeLine(socket, request);
    return socket;
  }
}
