import { expect, test } from "vitest";
import { plain } from "../../../../src/cli/terminal/paint.ts";
import { usageView } from "../../../../src/cli/views/vms/usage-view.ts";
import type { UsageResponse } from "../../../../src/transport/messages.generated.ts";

const minute = 60_000;
const pointAt = (step: number) => ({
  timeMs: step * 30_000,
  cpuPercent: step < 60 ? 2 : 100,
  memoryBytes: 2 ** 29,
  diskRead: 0,
  diskWritten: step * 2 ** 20,
  received: null,
  sent: null,
});
const annotationAt = (minutes: number, kind: string, vm: string) => ({
  timeMs: minutes * minute,
  kind,
  vm,
  from: "n1",
  to: "n2",
});
const usage: UsageResponse = {
  name: "web",
  worker: "n2",
  range: "hour",
  fromMs: 0,
  untilMs: 60 * minute,
  stepMs: 30_000,
  cpus: 2,
  memoryBytes: 2 ** 30,
  latest: pointAt(119),
  missing: ["n1 is away"],
  points: Array.from({ length: 120 }, (_, step) => pointAt(step)).filter((_, step) => step < 80 || step >= 90),
  marks: [annotationAt(10, "move", "web"), annotationAt(44, "failover", "web")],
};

test("a terminal of 80 columns has a curve for each series, with gaps and marks at their times", () => {
  const { text, notes } = usageView(usage, false);
  const shown = text(Object.assign((_tone: unknown, words: string) => words, { columns: 80 }));
  expect(shown).toMatchInlineSnapshot(`
    "web on n2, 2 CPUs, 1 GiB

                            NOW     AVERAGE       PEAK  LAST HOUR
    processor             100 %        47 %      100 %  ▁▁▁▁▁▁▁▁▁▁▁▁████  ██████
    memory              512 MiB     512 MiB    512 MiB  ▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅  ▅▅▅▅▅▅
    disk read             0 B/s       0 B/s      0 B/s  ▁▁▁▁▁▁▁▁▁▁▁▁▁▁▁▁  ▁▁▁▁▁▁
    disk written      119 MiB/s  57.2 MiB/s  119 MiB/s  ▁▁▂▂▂▃▃▃▄▄▄▄▅▅▅▆  ▇▇▇▇██
    network received          -           -          -
    network sent              -           -          -
    moves                                                   M            F

    1970-01-01T00:10:00Z  Move from n1 to n2
    1970-01-01T00:44:00Z  Failover from n1 to n2"
  `);
  expect(notes).toEqual(["n1 is away"]);
});

test("the moves of a drain are one mark of the worker", () => {
  const annotations = ["a", "b", "c", "d"].map((vm, at) => annotationAt(10 + at / 10, "move", vm));
  const lines = usageView({ ...usage, marks: [...annotations, annotationAt(30, "move", "e")] }, true)
    .text(plain)
    ?.split("\n");
  expect(lines?.slice(-2)).toEqual([
    "1970-01-01T00:10:00Z  Move of 4 VMs from n1 to n2",
    "1970-01-01T00:30:00Z  Move of e from n1 to n2",
  ]);
});
