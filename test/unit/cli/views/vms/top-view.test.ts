import { expect, test } from "vitest";
import { type Sample, top } from "../../../../../src/cli/views/vms/top-view.ts";
import type { MachineUse, WorkerView } from "../../../../../src/transport/messages.generated.ts";
import { parseStat } from "../../../../../src/daemon/services/monitoring/machine-use.ts";

const gib = 1024 ** 3;
const idle: MachineUse = {
  processors: 4,
  busySeconds: 100,
  memoryBytes: 8 * gib,
  freeMemoryBytes: 6 * gib,
  diskBytes: 100 * gib,
  usedDiskBytes: null,
  freeDiskBytes: 50 * gib,
  vms: [],
};
const vm = (name: string, cpuSeconds: number, memoryBytes = gib) => ({ uuid: name, name, cpuSeconds, memoryBytes });

function sample(timeMs: number, use: MachineUse | null): Sample {
  const node = { id: "1", name: "n1", address: "", memberRole: "voter", failure: null };
  const silent = { ...node, id: "2", name: "n2", status: null };
  return { timeMs, nodes: [{ ...node, status: { use } } as unknown as Sample["nodes"][number], silent] };
}

test("the use of processors is that between two answers", () => {
  const before = sample(0, { ...idle, vms: [vm("db", 10), vm("service/web", 20)] });
  const after = sample(2_000, { ...idle, busySeconds: 104, vms: [vm("db", 11), vm("service/web", 20), vm("new", 5)] });
  const worker = { nodeId: "1", cpus: 4, freeCpus: 1, memoryMib: 100, freeMemoryMib: 40, diskMib: 0, freeDiskMib: 0 };
  const answer = top(before, after, [worker as WorkerView], "cpu");
  expect(answer.json).toMatchObject({
    machines: [
      { name: "n1", cpuPercent: 50, reserved: { cpus: 3, memoryMib: 60 } },
      { name: "n2", processors: null, reserved: null },
    ],
    vms: [
      { kind: "vm", name: "db", cpuPercent: 50 },
      { kind: "service", name: "web", cpuPercent: 0 },
      { kind: "vm", name: "new", cpuPercent: 0 },
    ],
  });
  expect(answer.notes).toEqual(["no answer from n2"]);
  expect(answer.text((_tone, text) => text)).toMatch(/^n2 +- +- +-/m);
});

test("the counters of a process are read behind its name, whatever that is", () => {
  const rest = "S 7 1 1 0 -1 4194560 0 0 0 0 150 50 0 0 20 0 1 0 100 1000000 256 0";
  expect(parseStat(`12 (a) b (x 1 2) ${rest}`)).toEqual({ parent: 7, cpuSeconds: 2, memoryBytes: 256 * 4_096 });
  expect(parseStat("")).toBeNull();
});
