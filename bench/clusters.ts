/**
 * A running cluster of etcd or blixard. All nodes are processes on this machine, by default with their default
 * settings.
 */

import type { ChildProcess } from "node:child_process";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { connectClient } from "../src/transport/client.ts";
import { endChild, freePorts, run, startChild } from "./children.ts";
import { Http2Connection, openTls } from "./http2-connection.ts";
import { loadContext } from "./load-order.ts";
import { etcdLeads, etcdStatusPath } from "./messages.ts";

export interface Cluster {
  /** Processes of the running nodes. */
  readonly pids: readonly number[];
  /** Client ports of all nodes, running or not. */
  readonly ports: readonly number[];
  /** Returns the process id of the node at `port`. */
  pidOf(port: number): number;
  /** Returns the port of the current leader. */
  leader(): Promise<number>;
  /** Sends a signal to the node at `port`. The promise resolves when its process has exited. */
  end(port: number, signal: NodeJS.Signals): Promise<void>;
  /** Restarts the node at `port` with its data. */
  revive(port: number): void;
  stop(): Promise<void>;
}

const nodes = [0, 1, 2] as const;
const patienceMs = 20_000;
/** The root directory of this program. */
export const programRoot = fileURLToPath(new URL("..", import.meta.url));
const programIn = (root: string): string => join(root, "bin", "blixard.js");
const program = programIn(programRoot);

/**
 * Returns the options of Node and the environment with which `bin/blixard.js` in `root` starts a daemon. They are read
 * from that file, because they differ between versions. Only former releases set a variable.
 */
export function launchOptions(root = programRoot): {
  readonly options: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
} {
  const text = readFileSync(programIn(root), "utf8");
  const options = /exec node (--.+?) "/.exec(text)?.[1]?.split(" ") ?? [];
  const tunables = /GLIBC_TUNABLES:-(.+?)\}/.exec(text)?.[1];
  return { options, environment: tunables === undefined ? {} : { GLIBC_TUNABLES: tunables } };
}

/** Starts a daemon as `bin/blixard.js` in `root` does. */
function startDaemon(root: string, nodeOptions: readonly string[], args: readonly string[], log: string): ChildProcess {
  const { options, environment } = launchOptions(root);
  return startChild(process.execPath, [...options, ...nodeOptions, programIn(root), "node", "start", ...args], log, {
    environment,
  });
}

/** Makes the `Cluster` of these processes. `start` starts the process of one node. */
function clusterOf(
  ports: readonly number[],
  children: ChildProcess[],
  start: (node: number) => ChildProcess,
  leader: () => Promise<number>,
): Cluster {
  const childOf = (port: number): ChildProcess => children[ports.indexOf(port)] as ChildProcess;
  return {
    get pids() {
      return children.filter(isRunning).map((child) => child.pid ?? 0);
    },
    ports,
    pidOf: (port) => childOf(port).pid ?? 0,
    leader,
    end(port, signal) {
      const child = childOf(port);
      const gone = new Promise<void>((resolve) => void child.once("exit", () => resolve()));
      child.kill(signal);
      return gone;
    },
    revive(port) {
      children[ports.indexOf(port)] = start(ports.indexOf(port));
    },
    async stop() {
      await Promise.all(children.map(endChild));
    },
  };
}

function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null;
}

/** Repeats `ask` until it returns a value. After 20 seconds it throws an error with the end of the log. */
async function until<T>(what: string, log: string, ask: () => Promise<T | undefined>): Promise<T> {
  const deadline = performance.now() + patienceMs;
  for (;;) {
    const answer = await ask();
    if (answer !== undefined) return answer;
    if (performance.now() > deadline)
      throw new Error(`${what} did not happen in ${patienceMs / 1000} s:\n${readFileSync(log, "utf8").slice(-2000)}`);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

/**
 * Starts three etcd members. Apart from addresses, directories and `options`, all settings are the defaults. `isTls`:
 * members and clients connect by TLS.
 */
export async function startEtcd(directory: string, options: readonly string[] = [], isTls = false): Promise<Cluster> {
  const ports = await freePorts(6);
  const scheme = isTls ? "https" : "http";
  const security = isTls ? ["--auto-tls", "--peer-auto-tls"] : [];
  const client = (node: number): string => `${scheme}://127.0.0.1:${ports[node]}`;
  const peer = (node: number): string => `${scheme}://127.0.0.1:${ports[node + 3]}`;
  const initial = nodes.map((node) => `e${node + 1}=${peer(node)}`).join(",");
  const log = join(directory, "etcd.log");
  const start = (node: number): ChildProcess => {
    const own = ["--name", `e${node + 1}`, "--data-dir", join(directory, `e${node + 1}`)];
    const clients = ["--listen-client-urls", client(node), "--advertise-client-urls", client(node)];
    const peers = ["--listen-peer-urls", peer(node), "--initial-advertise-peer-urls", peer(node)];
    return startChild(
      "etcd",
      [...own, ...clients, ...peers, "--initial-cluster", initial, ...security, ...options],
      log,
    );
  };
  const children = nodes.map(start);
  const leader = (): Promise<number> =>
    until("an etcd leader", log, async () => {
      for (const node of nodes) if (await leads(ports[node] as number, isTls)) return ports[node];
      return undefined;
    });
  await leader();
  return clusterOf(ports.slice(0, 3), children, start, leader);
}

/**
 * Starts a daemon that can join the cluster at `seed`, and creates its join token. The promise resolves when the daemon
 * answers.
 */
export async function startJoiner(
  directory: string,
  seed: number,
  name: string,
  nodeOptions: readonly string[] = [],
): Promise<{ readonly port: number; readonly join: () => Promise<void>; readonly leave: () => Promise<void> }> {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const log = join(directory, `${name}.log`);
  mkdirSync(directory, { recursive: true });
  const child = startDaemon(
    programRoot,
    nodeOptions,
    ["--id", name, "--listen", address, "--data-dir", join(directory, name)],
    log,
  );
  await until("the start of the joiner", log, async () =>
    readFileSync(log, "utf8").includes(`"address":"${address}"`) ? true : undefined,
  );
  const { token } = JSON.parse(
    run(process.execPath, [program, "cluster", "token", name, "--addr", `127.0.0.1:${seed}`, "--json"]),
  ) as { token: string };
  return {
    port: port as number,
    // Joins by a direct request, because a command line process would compete with the daemon for the processor.
    join: async () => {
      const daemon = connectClient(address, { timeoutMs: 120_000 });
      await daemon.cluster
        .joinCluster({ seedAddress: `127.0.0.1:${seed}`, token, standby: false })
        .finally(() => daemon.close());
    },
    leave: () => {
      run(process.execPath, [program, "cluster", "remove", name, "--yes", "--addr", `127.0.0.1:${seed}`]);
      return endChild(child);
    },
  };
}

function leads(port: number, isTls: boolean): Promise<boolean> {
  return new Promise((resolve) => {
    const over = (): void => resolve(false);
    const connection = new Http2Connection(port, etcdStatusPath, over, isTls ? openTls : undefined);
    connection.call(Buffer.alloc(0), (status) => {
      resolve(status !== undefined && etcdLeads(status));
      connection.close();
    });
  });
}

interface RaftStatus {
  readonly groups: readonly { readonly role: string }[];
}

export interface BlixardOptions {
  /** Number of nodes, 3 by default. */
  readonly nodes?: number;
  /** Options for the daemons. */
  readonly options?: readonly string[];
  /** Root directory of another version of the program. */
  readonly root?: string;
  /** A cluster that has ended, and whose data and addresses this one takes over. */
  readonly former?: Cluster;
}

/** Starts daemons and forms a cluster through the command line. `nodeOptions` are options for Node. */
export async function startBlixard(
  directory: string,
  nodeOptions: readonly string[],
  { nodes: count = 3, options = [], root = programRoot, former }: BlixardOptions = {},
): Promise<Cluster> {
  const members = Array.from({ length: count }, (_, node) => node);
  const ports = former?.ports ?? (await freePorts(count));
  const address = (node: number): string => `127.0.0.1:${ports[node]}`;
  const log = join(directory, former === undefined ? "blixard.log" : "upgraded.log");
  mkdirSync(directory, { recursive: true });
  const start = (node: number): ChildProcess => {
    const own = ["--id", `n${node + 1}`, "--listen", address(node), "--data-dir", join(directory, `n${node + 1}`)];
    return startDaemon(root, nodeOptions, [...own, ...options], log);
  };
  const children = members.map(start);
  const leader = (): Promise<number> =>
    until("a blixard leader", log, async () => {
      const node = members.find((one) => isRunning(children[one] as ChildProcess) && leadsHere(address(one)));
      return node === undefined ? undefined : ports[node];
    });
  await until("the start of the daemons", log, async () => {
    return members.every((node) => readFileSync(log, "utf8").includes(`"address":"${address(node)}"`))
      ? true
      : undefined;
  });
  if (former === undefined) formCluster(members.map(address));
  return clusterOf(ports, children, start, leader);
}

/** Runs a command against the daemon at `address`. Returns its JSON output. */
export function blixard(address: string, ...words: string[]): string {
  return run(process.execPath, [program, ...words, "--addr", address, "--json"]);
}

/** Creates a user for the load generator. Its context is below `XDG_CONFIG_HOME`. */
export function logIn(port: number): void {
  const address = `127.0.0.1:${port}`;
  const { token } = JSON.parse(blixard(address, "user", "add", loadContext, "--role", "operator")) as { token: string };
  run(process.execPath, [program, "login", address, "--token", token, "--context", loadContext]);
}

function leadsHere(address: string): boolean {
  try {
    return (JSON.parse(blixard(address, "raft", "status")) as RaftStatus).groups[0]?.role === "leader";
  } catch {
    // The daemon may just have been restarted. The caller asks again soon, and asks the other nodes too.
    return false;
  }
}

function formCluster([first, ...others]: readonly string[]): void {
  if (first === undefined) throw new RangeError("a cluster has a node");
  blixard(first, "cluster", "init");
  for (const [at, other] of others.entries()) {
    const { token } = JSON.parse(blixard(first, "cluster", "token", `n${at + 2}`)) as { token: string };
    blixard(other, "cluster", "join", first, "--token", token);
  }
  blixard(first, "cluster", "wait", "--formed", String(others.length + 1), "--leader");
}
