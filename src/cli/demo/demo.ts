/**
 * The main features with real parts, step by step: a cluster, a VM, a killed leader, a lost machine, and the check of
 * the traces. Every step is a command that a user could type.
 */

import { cpSync } from "node:fs";
import { join } from "node:path";
import { UserError } from "../../base/errors.ts";
import { ignore } from "../../base/os/expected-errors.ts";
import type { Answer } from "../terminal/answer.ts";
import { DemoCluster, type DemoNode, assertResult, eventually } from "./cluster.ts";
import { DemoProcesses, isAlive } from "./processes.ts";
import { DemoReport } from "./report.ts";
import { requireUserError } from "../../client/session/user-error.ts";
import { hasCopyServer, loseMachine, type VmStatus } from "./lost-machine.ts";

export interface DemoOptions {
  /** The executable file of the program. */
  readonly program: string;
  readonly json: boolean;
  readonly timeoutMs: number | undefined;
  /** Directory for a copy of the traces. */
  readonly traces: string | undefined;
  /** Serve the web page, and keep the cluster until a signal or the time limit ends the demo. */
  readonly web: boolean;
}

interface Driver {
  readonly name: string;
  readonly available: boolean;
  readonly detail: string;
}

/** Runs the demo. When it fails, its processes are ended and its data is kept. */
export async function runDemo(options: DemoOptions, print: (answer: Answer) => Promise<void>): Promise<void> {
  const { program, json, timeoutMs, traces, web } = options;
  const processes = new DemoProcesses(program);
  const demo = new Demo(processes, new DemoReport(json), web);
  const timer = setTimeout(() => demo.expire(), timeoutMs ?? 2 ** 31 - 1);
  try {
    const answer = await Promise.race([demo.run(), demo.expired]);
    if (traces !== undefined) demo.copyTraces(traces);
    await print(answer);
    if (web) await demo.expired.catch(ignore("UserError"));
  } catch (thrown) {
    processes.keepsData = true;
    const error = requireUserError(thrown);
    const kept = `Data, logs and traces are in ${processes.directory}.`;
    throw new UserError(error.code, error.message, {
      next: error.place.next === undefined ? kept : `${error.place.next} ${kept}`,
    });
  } finally {
    clearTimeout(timer);
    processes.end();
  }
}

class Demo {
  readonly #processes: DemoProcesses;
  readonly #report: DemoReport;
  readonly #cluster: DemoCluster;
  readonly #hasPage: boolean;
  expire: () => void = () => undefined;
  readonly expired = new Promise<never>((_, reject) => {
    this.expire = () => reject(new UserError("TIMEOUT", "the demo took longer than --timeout allows"));
  });

  constructor(processes: DemoProcesses, report: DemoReport, hasPage: boolean) {
    this.#hasPage = hasPage;
    this.#processes = processes;
    this.#report = report;
    this.#cluster = new DemoCluster(processes, hasPage);
  }

  async run(): Promise<Answer> {
    await this.#formCluster();
    const url = this.#hasPage ? await this.#servePage() : null;
    const driver = await this.#chooseDriver();
    const hasCopy = driver === "qemu" && hasCopyServer();
    const { pid, owner } = await this.#createVm(driver, hasCopy);
    await this.#killLeader(pid, owner);
    const lastPid = hasCopy ? await loseMachine(this.#cluster, this.#report, owner, url !== null) : pid;
    if (url !== null) return this.#report.answer(driver, url);
    await this.#end(
      lastPid,
      this.#cluster.nodes.filter((node) => !hasCopy || node !== owner),
    );
    await this.#verify();
    return this.#report.answer(driver);
  }

  copyTraces(directory: string): void {
    for (const { name, traces } of this.#cluster.nodes) cpSync(traces, join(directory, name), { recursive: true });
  }

  get #first(): DemoNode {
    const [first] = this.#cluster.nodes;
    assertResult(first !== undefined, "the cluster has no nodes");
    return first;
  }

  async #formCluster(): Promise<void> {
    const { nodes } = this.#cluster;
    await this.#report.step("start three daemons", async () => {
      await Promise.all(nodes.map((node) => this.#cluster.startNew(node)));
      return nodes.map(({ name, pid, address }) => `${name} (pid ${pid}) on ${address}`).join(", ");
    });
    await this.#report.step(
      "create a cluster on n1",
      async () =>
        `cluster ${(await this.#cluster.ask<{ clusterId: string }>(this.#first, "cluster", "init")).clusterId}`,
    );
    for (const node of nodes.slice(1)) {
      await this.#report.step(`${node.name} joins: first as a learner, then as a voter`, async () => {
        const { token } = await this.#cluster.ask<{ token: string }>(this.#first, "cluster", "token", node.name);
        await this.#cluster.ask(node, "cluster", "join", this.#first.address, "--token", token, "--timeout", "20s");
        const { members } = await this.#cluster.ask<{ members: readonly { role: string }[] }>(
          this.#first,
          "cluster",
          "members",
          "--consistent",
        );
        return `${members.length} members, ${members.filter(({ role }) => role.includes("voter")).length} voters`;
      });
    }
    await this.#report.step("register three workers", async () => {
      for (const node of nodes) await this.#cluster.ask(node, "worker", "register");
      const { workers } = await this.#cluster.ask<{ workers: readonly { name: string; drivers: readonly string[] }[] }>(
        this.#first,
        "worker",
        "list",
        "--consistent",
      );
      assertResult(workers.length === 3, `${workers.length} workers instead of 3`);
      return workers.map(({ name, drivers }) => `${name} (${drivers.join(", ")})`).join(", ");
    });
  }

  async #servePage(): Promise<string> {
    let url = "";
    await this.#report.step("serve the web console: open this address in a browser", async () => {
      url = await this.#processes.start(["web", "--addr", this.#first.address]);
      return url;
    });
    return url;
  }

  async #chooseDriver(): Promise<string> {
    let chosen = "process";
    await this.#report.step("choose what runs the VM", async () => {
      const { drivers } = await this.#cluster.ask<{ drivers: readonly Driver[] }>(this.#first, "node", "status");
      const qemu = drivers.find(({ name }) => name === "qemu");
      if (qemu?.available === true) chosen = "qemu";
      return qemu?.available === true
        ? `driver qemu: a real microVM (${qemu.detail})`
        : `driver process: a plain process, since QEMU cannot be used here (${qemu?.detail ?? "not known"})`;
    });
    return chosen;
  }

  /** Creates the VM on a follower, since the demo kills the leader. */
  async #createVm(driver: string, hasCopy: boolean): Promise<{ readonly pid: number; readonly owner: DemoNode }> {
    const leader = await this.#cluster.leader(this.#cluster.nodes);
    const owner = this.#cluster.nodes.find((node) => node !== leader) ?? leader;
    let pid = 0;
    await this.#report.step(`create VM web on ${owner.name}, and wait until its guest is up`, async () => {
      await this.#cluster.ask(
        this.#first,
        "vm",
        "create",
        "web",
        "--driver",
        driver,
        "--memory",
        "128",
        ...(hasCopy ? ["--disk", "16", "--replicas", "2"] : []),
        "--node",
        owner.name,
        "--wait",
        "--timeout",
        "75s",
      );
      const vm = await this.#vm(owner);
      assertResult(vm.observed === "running" && isAlive(vm.pid), `VM web is ${vm.observed}, pid ${vm.pid}`);
      pid = vm.pid;
      const running = `running on ${vm.ownerName}, pid ${pid}`;
      if (hasCopy) return `${running}; ${vm.secondCopy?.worker} has a replica of its disk`;
      return driver === "qemu" ? `${running}; install qemu-utils to see it survive the loss of its machine` : running;
    });
    return { pid, owner };
  }

  #vm(node: DemoNode): Promise<VmStatus> {
    return this.#cluster.ask<VmStatus>(node, "vm", "status", "web", "--consistent");
  }

  async #killLeader(pid: number, owner: DemoNode): Promise<void> {
    const leader = await this.#cluster.leader(this.#cluster.nodes);
    const others = this.#cluster.nodes.filter((node) => node !== leader);
    await this.#report.step("write five keys", () => this.#write("before", this.#first, 1));
    let killedAtMs = 0;
    await this.#report.step(`kill the leader, ${leader.name}, with SIGKILL`, async () => {
      killedAtMs = performance.now();
      await this.#cluster.kill(leader);
      return `pid ${leader.pid} has ended`;
    });
    await this.#report.step("write under a new leader", async () => {
      const [writer = owner] = others;
      await this.#cluster.ask(writer, "kv", "put", "/demo/after-1", "1", "--timeout", "20s");
      const tookMs = Math.round(performance.now() - killedAtMs);
      await this.#write("after", writer, 2);
      return `${(await this.#cluster.leader(others)).name} leads; the first write succeeded ${tookMs} ms after the kill`;
    });
    await this.#report.step("the VM still runs", async () => {
      const vm = await this.#vm(owner);
      assertResult(
        vm.observed === "running" && vm.pid === pid && isAlive(pid),
        `VM web is ${vm.observed}, pid ${vm.pid}; its pid was ${pid}`,
      );
      return `still pid ${pid}`;
    });
    await this.#report.step(`start ${leader.name} again, and wait until it has caught up`, async () => {
      await this.#cluster.start(leader);
      const state = await this.#cluster.equalState(leader, owner);
      const { items } = await this.#cluster.ask<{ items: readonly unknown[] }>(leader, "kv", "ls", "/demo/");
      assertResult(items.length === 10, `${leader.name} has ${items.length} of 10 acknowledged writes`);
      return `${state}, all 10 writes are there`;
    });
  }

  async #write(name: string, node: DemoNode, from: number): Promise<string> {
    for (let n = from; n <= 5; n += 1) await this.#cluster.ask(node, "kv", "put", `/demo/${name}-${n}`, `${n}`);
    return `${6 - from} writes acknowledged`;
  }

  async #end(pid: number, nodes: readonly DemoNode[]): Promise<void> {
    const [first = this.#first] = nodes;
    await this.#report.step("stop and delete the VM", async () => {
      await this.#cluster.ask(first, "vm", "stop", "web", "--wait", "--timeout", "30s");
      await this.#cluster.ask(first, "vm", "delete", "web", "--yes", "--wait", "--timeout", "30s");
      await eventually("the process of the VM to end", async () => !isAlive(pid) || null);
      return `pid ${pid} has ended`;
    });
    await this.#report.step("stop the daemons", async () => {
      for (const node of nodes) await this.#cluster.ask(node, "node", "stop");
      for (const { name, pid: daemon } of nodes)
        await eventually(`${name} to end`, async () => !isAlive(daemon) || null);
      return "all have ended";
    });
  }

  async #verify(): Promise<void> {
    await this.#report.step("check the traces of all nodes against the TLA+ specification", async () => {
      const verdict = await this.#processes.run<{ kind: string; steps: number }>([
        "verify",
        // The lost machine stays off, and its kill may have cut off a line.
        "--allow-torn",
        ...this.#cluster.nodes.map(({ traces }) => traces),
      ]);
      assertResult(verdict.kind === "accepted", `the verdict is ${verdict.kind}`);
      return `${verdict.steps} steps accepted; every invariant holds in every state`;
    });
  }
}
