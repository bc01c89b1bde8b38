/** The life of one VM, among others that had its names. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { seededRandom } from "../../../src/core/raft/random.ts";
import { create, name, report } from "../../unit/core/state-machine/state-log.ts";
import { keepAll, RecordedLog } from "../../unit/monitoring/event-log/recorded-log.ts";

function remove(one: RecordedLog, vm: string): void {
  one.run({ kind: "vm-delete", name: name(vm) });
  const left = one.log.state.vms.get(vm);
  if (left !== undefined) one.run(report(vm, "gone", left.generation, { uuid: left.uuid }));
}

function add(one: RecordedLog, vm: string, uuid: string): void {
  one.run(create(vm, { start: false, uuid, memoryMib: 64 }));
}

const rename = (one: RecordedLog, vm: string, to: string) =>
  one.run({ kind: "vm-rename", name: name(vm), newName: name(to) });

async function story(one: RecordedLog, id: string): Promise<readonly string[]> {
  const [life = null] = await one.lives(id);
  const { events } = await one.read({ life });
  return life === null ? [] : events.map(({ subject, what }) => `${subject} ${what}`);
}

test.each([6, 7])("a VM is followed through renames and after its deletion, at level %d", async (level) => {
  const one = await RecordedLog.start(level);
  add(one, "db", "first");
  one.fill(1_100);
  rename(one, "db", "db-old");
  add(one, "db", "second");
  one.run({ kind: "access", what: "vm-exec", subject: "db-old", node: "n1" });
  one.fill(1_100);
  remove(one, "db-old");
  one.fill(4_200);
  await one.eventLog.save(keepAll);
  await one.restart();
  const first = ["db created", "db-old renamed", "db-old vm-exec", "db-old delete-asked", "db-old deleted"];
  expect(await story(one, "db-old")).toEqual(first);
  expect(await story(one, "db")).toEqual(["db created"]);
  const lives = await one.lives("db");
  expect(lives.map(({ spans, deleted }) => [spans.map((span) => span.name), deleted !== undefined])).toEqual([
    [["db"], false],
    [["db", "db-old"], true],
  ]);
  expect(await story(one, "second")).toEqual(["db created"]);
  if (level === 7) expect(await story(one, "first")).toEqual(first);
  expect(await one.lives("d")).toEqual([]);
  // A damaged filter must not hide events.
  for (const file of one.files) writeFileSync(join(one.path, file), readFileSync(join(one.path, file)).fill(0, 20, 28));
  await one.restart();
  expect(await story(one, "db-old")).toEqual(first);
});

test("a VM whose creation has expired is found, with the gap; a later one has no gap", async () => {
  const one = await RecordedLog.start();
  add(one, "db", "first");
  one.fill(1_100);
  add(one, "web", "second");
  one.run({ kind: "vm-start", name: name("db") });
  one.fill(4_200);
  await one.eventLog.save({ ...keepAll, sinceMs: one.all[1_050]!.timeMs });
  const gapsOf = async (vm: string) => (await one.read({ life: (await one.lives(vm))[0]! })).gaps;
  expect(await story(one, "db")).toEqual(["db start-asked"]);
  expect(await gapsOf("db")).toMatchObject([{ reason: "expired" }]);
  expect(await gapsOf("web")).toEqual([]);
});

test.each([1, 2, 3, 4, 5])(
  "VMs that swap a few names keep their events, also across level 7: seed %d",
  async (seed) => {
    const random = seededRandom(seed);
    const one = await RecordedLog.start(6);
    const names = ["a", "b", "ab", "c"];
    const pick = (): string => names[Math.floor(random.next() * names.length)]!;
    const expected = new Map<string, number[]>();
    const lastHolder = new Map<string, string>();
    for (let step = 0; step < 120; step++) {
      if (step === 100 - 10 * seed) one.run({ kind: "cluster-level", level: 7 });
      if (step % 40 === 39) one.fill(1_000);
      const vm = pick();
      const to = pick();
      const known = one.all.length;
      const uuid = one.log.state.vms.get(vm)?.uuid ?? `uuid-${step}`;
      if (!one.log.state.vms.has(vm)) add(one, vm, uuid);
      else if (!one.log.state.vms.has(to)) rename(one, vm, to);
      else if (random.next() < 0.5) remove(one, vm);
      else one.run({ kind: "access", what: "vm-exec", subject: vm, node: "n1" });
      expected.set(uuid, [...(expected.get(uuid) ?? []), ...one.all.slice(known).map(({ index }) => index)]);
      lastHolder.set(one.all.at(-1)!.subject, uuid);
    }
    await one.eventLog.save(keepAll);
    for (const [vm, uuid] of lastHolder) {
      const lives = await one.lives(vm);
      const found = await Promise.all(
        lives.map(async (life) => (await one.read({ life })).events.map(({ index }) => index)),
      );
      expect(found[0], vm).toEqual(expected.get(uuid));
      for (const indexes of found) expect([...expected.values()]).toContainEqual(indexes);
    }
  },
);
