import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import type { Mechanism } from "../../../src/drivers/mechanism.ts";
import { runDirectory } from "../../../src/drivers/run-directory.ts";
import { SupervisedVm } from "../../../src/drivers/supervised-vm.ts";
import { processState } from "../../../src/drivers/vm-process.ts";
import { Watchdog } from "../../../src/drivers/supervision/watchdog.ts";

const uuid = "0b5c0d6e-7a8f-4b1c-9d2e-3f4a5b6c7d8e";
const root = mkdtempSync(join(tmpdir(), "blixard-supervised-"));

afterAll(() => rmSync(root, { recursive: true, force: true }));

/** A driver whose functions are not called in these tests. */
const silent: Mechanism = {
  name: "process",
  probe: () => Promise.reject(new Error("probe must not be called")),
  prepare: () => Promise.reject(new Error("prepare must not be called")),
  control: () => ({
    askToStop: async () => {},
    quit: async () => {},
    pause: async () => {},
    resume: async () => {},
    close: () => {},
    status: async () => "running",
  }),
  exitRecord: async () => ({ shutdown: null, signal: null }),
};

test.each([
  ["exit 3", { how: "crash", code: 3, signal: null }],
  ["kill -SEGV $$", { how: "crash", code: null, signal: "SIGSEGV" }],
])(
  "a process that ends before its supervision begins is reported with its exit: %s",
  async (line, exit) => {
    const dir = runDirectory(root, uuid);
    const child = spawn("sh", ["-c", line], { stdio: "ignore" });
    const pid = child.pid ?? 0;
    const identity = { name: "web", uuid, generation: 1, pid, startTime: processState(pid)?.startTime ?? "" };
    // The program ends while its identity is still being written to disk.
    await once(child, "exit");
    const vm = new SupervisedVm(identity, dir, silent, child, new Watchdog(dir));
    expect(await vm.ended).toEqual(exit);
    expect(await vm.status(1_000)).toBe("gone");
    rmSync(dir.path, { recursive: true, force: true });
  },
  30_000,
);
