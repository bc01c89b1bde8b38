import { appendFileSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import type { VmRecord } from "../../../../../src/core/state-machine/model/records.ts";
import { consoleOf } from "../../../../../src/daemon/services/consoles/console-stream.ts";
import type { VmServiceParts } from "../../../../../src/daemon/services/vms/vm-service-parts.ts";
import { connectClient } from "../../../../../src/transport/client.ts";
import type { CallContext } from "../../../../../src/transport/service.ts";
import { eventually } from "../../../../system/support/eventually.ts";
import { handlersOf, startServer, type ServerOfTest } from "../../../transport/loopback.ts";

let root: string;
beforeEach(() => void (root = mkdtempSync(join(tmpdir(), "blixard-follow-"))));
afterEach(() => rmSync(root, { recursive: true, force: true }));

const running = {
  uuid: "u",
  owner: "a",
  generation: 1,
  observedGeneration: 1,
  desired: "running",
  observed: "running",
  spec: { name: "web", diskMib: 0 },
} as VmRecord;

/** Two nodes with the same records of `vms`, each with its own directory for VMs. */
class TwoNodes {
  readonly vms = new Map<string, VmRecord>();
  readonly #servers = new Map<string, ServerOfTest>();
  readonly #context = { deadlineMs: 60_000, signal: new AbortController().signal } as CallContext;

  async start(node: string): Promise<void> {
    mkdirSync(join(root, node), { recursive: true });
    const handlers = handlersOf({ vm: { logs: (request, context) => consoleOf(this.#parts(node), request, context) } });
    this.#servers.set(node, await startServer(handlers));
  }

  stop(node: string): Promise<void> {
    return this.#servers.get(node)?.close() ?? Promise.resolve();
  }

  #parts(self: string): VmServiceParts {
    const requests = {
      linearize: () => Promise.resolve(),
      nextChange: () => new Promise((resolve) => setTimeout(resolve, 20)),
    };
    const own = {
      self,
      runDirectory: () => ({ path: join(root, self) }),
      dialNode: (node: string, timeoutMs: number) => {
        const address = this.#servers.get(node)?.address;
        return address === undefined ? null : connectClient(address, { timeoutMs });
      },
    };
    return {
      ...own,
      requests,
      clusterId: () => "cluster",
      groupMember: { state: { vms: this.vms } },
    } as unknown as VmServiceParts;
  }

  /** Returns the output that a client receives that follows the workload from `node`. */
  follow(node: string, name: string): { text: string; over: boolean } {
    const seen = { text: "", over: false };
    const read = async (): Promise<void> => {
      for await (const { text } of consoleOf(
        this.#parts(node),
        { name, tail: 0, follow: true, interactive: false },
        this.#context,
      ))
        seen.text += Buffer.from(text as Uint8Array).toString();
    };
    void read().then(
      () => (seen.over = true),
      (error: unknown) => (seen.text += String(error)),
    );
    onTestFinished(() => void this.vms.clear());
    return seen;
  }
}

function write(node: string, text: string): void {
  appendFileSync(join(root, node, "console.log"), text);
}

async function twoNodes(vm: VmRecord): Promise<TwoNodes> {
  const nodes = new TwoNodes();
  nodes.vms.set(vm.spec.name, vm);
  await nodes.start("a");
  await nodes.start("b");
  return nodes;
}

test.each(["a", "b"])("the console of a VM, followed at node %s, continues at its next worker", async (node) => {
  const nodes = await twoNodes(running);
  write("a", "ready\n");
  const seen = nodes.follow(node, "web");
  await eventually(() => seen.text === "ready\n", 10_000, "the first worker answers");
  write("a", "bye\n");
  nodes.vms.set("web", { ...running, owner: "b", generation: 2 });
  write("b", "ready\n");
  await eventually(() => seen.text === "ready\nbye\nready\n", 10_000, "the next worker answers");
  nodes.vms.delete("web");
  await eventually(() => seen.over, 10_000, "it ends with the VM");
});

test("the console of a VM continues at its new worker if its worker fails", async () => {
  const nodes = await twoNodes(running);
  await nodes.start("c");
  write("a", "ready\n");
  const seen = nodes.follow("c", "web");
  await eventually(() => seen.text === "ready\n", 10_000, "the first worker answers");
  await nodes.stop("a");
  nodes.vms.set("web", { ...running, owner: "b", generation: 2 });
  write("b", "ready\n");
  await eventually(() => seen.text === "ready\nready\n", 10_000, "the next worker answers");
});

test("the console has neither gaps nor repetitions if the daemon of its worker restarts", async () => {
  const nodes = await twoNodes(running);
  write("a", "one\ntwo\n");
  const seen = nodes.follow("b", "web");
  await eventually(() => seen.text === "one\ntwo\n", 10_000, "it is followed");
  await nodes.stop("a");
  write("a", "three\n");
  await nodes.start("a");
  await eventually(() => seen.text === "one\ntwo\nthree\n", 10_000, "it goes on");
});

test.each(["a", "b"])("the console of a task, followed at node %s, ends with the task", async (node) => {
  const task = { ...running, spec: { ...running.spec, name: "task/report" } } as VmRecord;
  const nodes = await twoNodes(task);
  write("a", "working\n");
  const seen = nodes.follow(node, "task/report");
  await eventually(() => seen.text !== "", 10_000, "it is followed");
  write("a", "done\n");
  nodes.vms.set("task/report", { ...task, observed: "stopped" });
  await eventually(() => seen.over, 10_000, "it returns");
  expect(seen.text).toBe("working\ndone\n");
});

test("the console shows the output of each start, also if it is the same", async () => {
  const nodes = await twoNodes(running);
  write("a", "no database\n");
  const seen = nodes.follow("a", "web");
  await eventually(() => seen.text !== "", 10_000, "it is followed");
  renameSync(join(root, "a/console.log"), join(root, "a/console.previous.log"));
  write("a", "no database\n");
  await eventually(() => seen.text === "no database\nno database\n", 10_000, "the second start is shown");
});
