import { expect, test } from "vitest";
import {
  entryBudget,
  type Refusal,
  RefusalCounts,
  type User,
} from "../../../../../src/daemon/services/refusals/refusal-counts.ts";
import { forbiddenCall } from "../../../../../src/daemon/services/refusals/refused-call.ts";

const vera: User = { kind: "user", name: "vera", role: "viewer", number: 7, credential: "key:1", source: "192.0.2.1" };
const stop = (name: string, user = vera): Refusal => forbiddenCall(user, "Vm/Stop", name, "it needs operator");
const dayMs = 86_400_000;
const total = (entries: readonly Refusal[]): number => entries.reduce((sum, { count }) => sum + count, 0);

/** Returns the entries of one attempt in each second of a day. */
function entriesOfDay(counts: RefusalCounts, attemptAt: (second: number) => Refusal): readonly Refusal[] {
  const entries: Refusal[] = [];
  for (let second = 0; second < dayMs / 1_000; second++) {
    counts.add(attemptAt(second), second * 1_000);
    entries.push(...counts.takeDue(second * 1_000));
  }
  return entries;
}

test("the first attempt is due at once, and its repeats are counted in one entry", () => {
  const counts = new RefusalCounts();
  counts.add(stop("db"), 0);
  expect(counts.takeDue(0)).toMatchObject([{ what: "vm-stop", subject: "db", count: 1 }]);
  for (let ms = 1; ms <= 100; ms++) counts.add(stop("db"), ms);
  expect(counts.takeDue(4_999)).toEqual([]);
  expect(counts.takeDue(5_000)).toMatchObject([{ what: "vm-stop", subject: "db", count: 100, user: vera }]);
  expect(counts.takeDue(dayMs)).toEqual([]);
});

test("another VM, credential or address is no repeat", () => {
  const counts = new RefusalCounts();
  const others = [{ credential: "token:2" }, { source: "192.0.2.2" }].map((one) => stop("db", { ...vera, ...one }));
  for (const refusal of [stop("db"), stop("web"), ...others]) counts.add(refusal, 0);
  expect(counts.takeDue(0).map(({ count }) => count)).toEqual([1, 1, 1, 1]);
});

test.each<[string, (second: number) => Refusal, number]>([
  ["the same attempt", () => stop("db"), 30],
  ["new names", (second) => stop(`vm-${second}`), entryBudget.most + dayMs / entryBudget.refillMs],
  [
    "new addresses",
    (second) => stop("db", { ...vera, source: `::${second}` }),
    entryBudget.most + dayMs / entryBudget.refillMs,
  ],
])("a day of %s in each second causes few entries, and they count all attempts", (_title, attemptAt, most) => {
  const counts = new RefusalCounts();
  const entries = entriesOfDay(counts, attemptAt);
  expect(entries.length).toBeLessThanOrEqual(most);
  const rest = counts.takeAll();
  expect(rest.length).toBeLessThanOrEqual(entryBudget.most + 1);
  expect(total([...entries, ...rest])).toBe(dayMs / 1_000);
});

test("beyond the budget, one entry names the calls, and only the address that all of them have", () => {
  const counts = new RefusalCounts();
  for (let number = 0; number < 100; number++) counts.add(stop(`vm-${number}`), 0);
  counts.add(forbiddenCall({ ...vera, source: "192.0.2.2" }, "Cluster/AddUser", "eve", "it needs admin"), 0);
  const entries = counts.takeDue(0);
  expect(entries).toHaveLength(entryBudget.most);
  const { user, ...last } = entries.at(-1)!;
  expect(last).toMatchObject({
    what: "several",
    count: 72,
    message: expect.stringContaining("vm-stop, cluster-add-user"),
  });
  expect([user.credential, user.source]).toEqual(["key:1", undefined]);
});

test("a user without a budget does not delay the entries of another, and gets a new one", () => {
  const counts = new RefusalCounts();
  for (let number = 0; number < 100; number++) counts.add(stop(`vm-${number}`), 0);
  counts.takeDue(0);
  counts.add(stop("db"), 10_000);
  counts.add(stop("db", { ...vera, name: "otto", number: 8 }), 10_000);
  expect(counts.takeDue(10_000)).toMatchObject([{ user: { name: "otto" } }]);
  expect(counts.takeDue(entryBudget.refillMs)).toMatchObject([{ user: { name: "vera" }, subject: "db" }]);
});
