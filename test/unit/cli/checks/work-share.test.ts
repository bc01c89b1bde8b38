import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { processorTimes, workShare } from "../../../../src/cli/checks/work-share.ts";

/** Returns the shares of a busy check on two processors, of which others want `loads`, each for a second. */
function sharesUnder(loads: readonly number[]): readonly number[] {
  const times = { nowMs: 0, ownMs: 0, idleMs: 0 };
  const share = workShare(() => ({ ...times }));
  return loads.map((load) => {
    const own = share();
    times.nowMs += 1000;
    times.ownMs += own * 1000;
    times.idleMs += Math.max(0, 2 - load - own) * 1000;
    return Number(own.toFixed(2));
  });
}

test("the check takes the idle time, up to one processor, and at least a quarter", () => {
  expect(sharesUnder([0, 0, 0])).toEqual([0.25, 1, 1]);
  expect(sharesUnder([1.3, 1.3, 1.3])).toEqual([0.25, 0.6, 0.6]);
  expect(sharesUnder([2, 2, 2])).toEqual([0.25, 0.25, 0.25]);
});

test("when others need the processors, the check returns to its quarter, also if the kernel does not prefer them", () => {
  const shares = sharesUnder([0, ...Array<number>(10).fill(2)]);
  expect(shares.slice(1, 4)).toEqual([1, 0.9, 0.8]);
  expect(shares.at(-1)).toBe(0.25);
});

test("a measurement of a few milliseconds changes nothing, and without idle times the share is a quarter", () => {
  let nowMs = 0;
  expect(workShare(() => ({ nowMs: (nowMs += 10), ownMs: 0, idleMs: nowMs * 2 }))()).toBe(0.25);
  expect(workShare(() => ({ nowMs: (nowMs += 1000), ownMs: nowMs, idleMs: undefined }))()).toBe(0.25);
});

function idleMsWith(files: Readonly<Record<string, string>>): number | undefined {
  const root = mkdtempSync(join(tmpdir(), "blixard-share-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return processorTimes(root).idleMs;
}

test("idle time is that of the kernel, unless a CPU quota limits the daemon and its check together", () => {
  const machine = { "proc/stat": "cpu  10 20 30 400 5 0 7 8 0 0\n", "proc/self/cgroup": "0::/a/b\n" };
  expect(idleMsWith({ ...machine, "sys/fs/cgroup/a/b/cpu.max": "max 100000\n" })).toBe(4050);
  expect(idleMsWith({ ...machine, "sys/fs/cgroup/a/cpu.max": "50000 100000\n" })).toBeUndefined();
  expect(idleMsWith({ ...machine, "sys/fs/cgroup/cpu.max": "50000 100000\n" })).toBeUndefined();
  expect(idleMsWith({})).toBeUndefined();
});
