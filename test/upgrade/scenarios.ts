/**
 * Logs for code that neither the unit tests of the first release nor random commands reach. The generations in them
 * were counted by hand.
 */

import type { Command } from "../../src/machine/model/commands.ts";
import type { Name, VmSpec } from "../../src/machine/model/records.ts";
import { create, name, report, uuidFor, worker } from "../unit/machine/machine-log.ts";
import type { LogWriter } from "./log-writer.ts";

type Scenario = (log: LogWriter) => void;

const init: Command = { kind: "cluster-init", clusterId: "cluster-1" };
const sha256 = "0".repeat(64);
const fleet = (...nodes: readonly string[]): readonly Command[] => [
  init,
  ...nodes.map((node) => worker(node, { drivers: ["qemu", "process"] })),
];
const at = (
  vm: string,
  generation: number,
): { readonly name: Name; readonly uuid: string; readonly generation: number } => ({
  name: name(vm),
  uuid: uuidFor(vm),
  generation,
});
const expire = (log: LogWriter, node: string): void => {
  log.run({ kind: "lease-acquire", node, epoch: 0, leaseMs: 10_000, killBudgetMs: 3_000 });
  log.run({ kind: "lease-expire", node, epoch: log.index });
};
const drain = (node: string): Command => ({ kind: "worker-admin", node, admin: "draining" });
const task = (vm: string, options: Partial<VmSpec> = {}): Command =>
  create(vm, { run: { argv: ["true"] }, timeoutMs: 1_000, ...options });

export const scenarios: Readonly<Record<string, Scenario>> = {
  "sessions are displaced by newer ones, and the keys of the tree fill several runs": (log) => {
    log.restart();
    log.run(init);
    log.series(9_999, { kind: "kv-put", key: "/k/#", value: "v#" });
    log.run({ kind: "kv-put", key: "/k", value: "" });
    log.restart();
    log.run({ kind: "kv-delete", key: "/k/7" }, { kind: "kv-delete", key: "/k/8", ifVersion: 2 });
    const command: Command = { kind: "kv-put", key: "/k", value: "" };
    log.send({ client: "s0-2", sequence: 2, acknowledged: 2, command });
    log.send({ client: "s0-2", sequence: 2, acknowledged: 1, opened: 0, command });
    log.send({ client: "fresh", sequence: 1, acknowledged: 1, opened: log.index, command });
  },
  "the oldest events are forgotten": (log) => {
    log.run(init);
    log.series(4_100, {
      kind: "worker-register",
      node: "n1",
      name: "n1",
      cpus: 1,
      memoryMib: "#",
      diskMib: 0,
      drivers: ["process"],
    });
    log.restart();
    log.run(drain("n1"));
    // More members than are kept from one entry.
    const after = Array.from({ length: 1_010 }, (_, index) => ({
      id: `m${index}`,
      name: "m",
      address: "10.0.0.1:7201",
      role: "learner" as const,
    }));
    log.push((at) => ({ step: "members", ...at, before: [], after }));
  },
  "join tokens are bounded in number, and forgotten an hour after they expired": (log) => {
    log.run(init);
    log.series(1_024, { kind: "token-create", tokenId: "t#", sha256, name: "n2", ttlMs: 1_000 });
    const one: Command = { kind: "token-create", tokenId: "one", sha256, name: name("n2"), ttlMs: 1_000 };
    log.run(one);
    log.timeMs += 3_601_000;
    log.run(one);
  },
  "a refusal names 64 workers and counts the others": (log) => {
    log.run(init);
    log.series(66, {
      kind: "worker-register",
      node: "n#",
      name: "n#",
      cpus: 1,
      memoryMib: 100,
      diskMib: 0,
      drivers: ["process"],
    });
    log.run(create("a", { cpus: 2 }), create("b", { cpus: 1, memoryMib: 100 }));
  },
  "an image is used by more VMs than are named": (log) => {
    const blob = { sha256, bytes: 1 };
    log.run(...fleet("n1"), {
      kind: "image-add",
      name: name("web"),
      digest: sha256,
      manifest: { kernel: blob, initrd: blob },
      node: "n1",
    });
    for (const vm of ["a", "b", "c", "d", "e"])
      log.run(create(vm, { driver: "qemu", image: name("web"), memoryMib: 10 }));
    log.run({ kind: "image-remove", name: name("web"), force: false }, { kind: "worker-remove", node: "n1" });
  },
  "values that are read later than their entry": (log) => {
    log.run(init);
    for (const value of ["a".repeat(100), "b".repeat(101), "é".repeat(50), `${"c".repeat(100)}é`]) {
      log.run(
        { kind: "kv-put", key: "/a", value },
        { kind: "kv-cas", key: "/a", value: "1", ifValue: value },
        { kind: "kv-put-if-absent", key: `/${value.length}`, value },
      );
    }
    log.run({ kind: "kv-put", key: "no key", value: "d".repeat(100) });
    log.restart();
  },
  "indexes and times of more than 31 bits": (log) => {
    log.index = 5_000_000_000;
    log.timeMs = 1_797_000_000_000;
    log.run(
      ...fleet("n1"),
      { kind: "kv-put", key: "/a", value: "1" },
      { kind: "kv-put", key: "/a", value: "2" },
      create("a"),
    );
    log.restart();
    log.run({ kind: "kv-put", key: "/a", value: "3" });
  },
  "an event's text is cut, and not in the middle of a character": (log) => {
    log.run(...fleet("n1"), create("a"), create("b"));
    log.run(
      report("a", "failed", 1, { failure: `${"x".repeat(399)}😀 and more` }),
      report("b", "failed", 1, { failure: "y".repeat(500) }),
    );
  },
  "of equal VMs the first by name makes way, and of equal workers the first": (log) => {
    log.run(init, worker("n1", { cpus: 2, memoryMib: 200 }), worker("n2", { cpus: 2, memoryMib: 200 }));
    for (const vm of ["b", "a", "d", "c"]) log.run(create(vm, { memoryMib: 100 }));
    log.run(create("e", { memoryMib: 100, priority: 1, preempt: true }));
    log.run({ kind: "vm-restart", name: name("e"), force: false }, { kind: "vm-migrate", name: name("e") });
  },
  "no more VMs make way than are needed": (log) => {
    log.run(init, worker("n1", { cpus: 6, memoryMib: 690 }));
    log.run(
      create("x", { cpus: 3, memoryMib: 100 }),
      create("y", { cpus: 1, memoryMib: 300 }),
      create("z", { cpus: 2, memoryMib: 290 }),
    );
    log.run(create("a", { cpus: 4, memoryMib: 400, priority: 1, preempt: true }));
    log.run(worker("n2", { cpus: 3, memoryMib: 300 }));
    for (const vm of ["p", "q", "r"]) log.run(create(vm, { memoryMib: 100, node: "n2" }));
    log.run(create("b", { cpus: 2, memoryMib: 200, priority: 1, preempt: true, node: "n2" }));
  },
  "a VM with a published port waits for room and gets it": (log) => {
    log.run(init, worker("n1", { cpus: 1, drivers: ["qemu"] }), create("a", { driver: "qemu" }));
    const publish = [{ protocol: "tcp", address: "0.0.0.0", port: 80, guestPort: 80 }] as const;
    log.run(create("b", { driver: "qemu", publish, priority: 1, preempt: true }), {
      kind: "vm-preempt",
      ...at("a", 1),
      by: name("b"),
    });
    log.run(report("a", "stopped", 2), { kind: "vm-admit", ...at("b", 1) }, { kind: "vm-switch", ...at("a", 2) });
  },
  "a VM that is being deleted refuses every other wish": (log) => {
    const a = name("a");
    log.run(
      ...fleet("n1"),
      create("a"),
      { kind: "vm-delete", name: a },
      { kind: "vm-start", name: a },
      { kind: "vm-stop", name: a, force: false },
    );
    log.run(
      { kind: "vm-pause", name: a },
      { kind: "vm-resume", name: a },
      { kind: "vm-restart", name: a, force: false },
      { kind: "vm-migrate", name: a },
      create("a"),
    );
  },
  "a paused VM loses its memory with its worker": (log) => {
    log.run(
      ...fleet("n1"),
      create("a"),
      report("a", "running", 1),
      { kind: "vm-pause", name: name("a") },
      report("a", "paused", 2),
      worker("n2"),
    );
    expire(log, "n1");
    log.run({ kind: "vm-reassign", ...at("a", 2), from: "n1" });
  },
  "a stopped VM was to move and has no other place": (log) => {
    log.run(
      ...fleet("n1"),
      create("a", { start: false }),
      worker("n2"),
      { kind: "vm-migrate", name: name("a") },
      drain("n2"),
      { kind: "vm-switch", ...at("a", 1) },
    );
  },
  "a VM that had ended was to move, and its own place is taken meanwhile": (log) => {
    log.run(init, worker("n1", { cpus: 1 }), create("a"), report("a", "stopped", 1), worker("n2"), {
      kind: "vm-migrate",
      name: name("a"),
    });
    log.run(report("a", "stopped", 2), create("b", { node: "n1" }), drain("n2"), { kind: "vm-switch", ...at("a", 2) });
  },
  "tasks lose their worker: one waits, one was cancelled": (log) => {
    log.run(
      ...fleet("n1"),
      task("task/a", { restart: { when: "on-failure", limit: 3, backoffMs: 1 } }),
      task("task/b"),
      { kind: "vm-stop", name: name("task/b"), force: false },
    );
    expire(log, "n1");
    log.run(
      { kind: "vm-reassign", ...at("task/a", 1), from: "n1" },
      { kind: "vm-reassign", ...at("task/b", 2), from: "n1" },
    );
  },
  "a move with memory is handed over at the wrong generation, and to the wrong node": (log) => {
    log.run(
      ...fleet("n1"),
      create("a", { driver: "qemu" }),
      report("a", "running", 1),
      worker("n2", { drivers: ["qemu"] }),
      { kind: "vm-carry", name: name("a") },
    );
    const move = log.index;
    for (const [generation, node] of [
      [2, "n2"],
      [1, "n1"],
      [1, "n2"],
    ] as const)
      log.run({ kind: "vm-hand-over", ...at("a", generation), node, move });
  },
  "the target of a move with memory cannot be removed": (log) => {
    log.run(
      ...fleet("n1"),
      create("a", { driver: "qemu" }),
      report("a", "running", 1),
      worker("n2", { drivers: ["qemu"] }),
    );
    log.run({ kind: "vm-carry", name: name("a") }, { kind: "worker-remove", node: "n2" });
  },
};
