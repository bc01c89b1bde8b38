import { expect, test } from "vitest";
import type { LeaseRecord } from "../../../../src/core/state-machine/model/records.ts";
import type { ShownEvent } from "../../../../src/core/state-machine/state/events.ts";
import { phrase, textOf } from "../../../../src/core/state-machine/texts/wording.ts";
import { MoveFinder } from "../../../../src/monitoring/usage/moves.ts";

const event = (index: number, kind: string, what: string, subject: string, node = "b", text = "") =>
  ({ index, timeMs: index, kind, what, subject, node, text }) as ShownEvent;
const moved = (index: number, vm: string, level = 6) =>
  event(index, "vm", "moved", vm, "b", textOf(phrase("vm-moved", "a", "n1"), level));
const renamed = (index: number, former: string, name: string) =>
  event(index, "vm", "renamed", name, "b", textOf(phrase("vm-renamed", former), 6));
const leaseFrom = (epoch: number) => () => ({ epoch }) as LeaseRecord;

test.each([1, 6])("a move names its workers at level %i", (level) => {
  expect(new MoveFinder().find([moved(5, "web", level)], leaseFrom(1))).toEqual([
    { index: 5, timeMs: 5, kind: "move", vm: "web", nameNow: "web", from: "a", to: "b" },
  ]);
});

test("a move is a failover from the failure of its worker until that has a new lease", () => {
  const finder = new MoveFinder();
  const kinds = (events: readonly ShownEvent[], epoch: number) =>
    finder.find(events, leaseFrom(epoch)).map(({ kind }) => kind);
  expect(kinds([moved(2, "web"), event(3, "worker", "failed", "n1", "a")], 1)).toEqual(["move"]);
  expect(kinds([moved(4, "db")], 1)).toEqual(["failover"]);
  expect(kinds([moved(5, "mail"), moved(7, "db")], 6)).toEqual(["failover", "move"]);
});

test("a move belongs to its VM after renames, and not to a later VM of its name", () => {
  const events = [
    moved(1, "a"),
    moved(2, "b"),
    renamed(3, "a", "x"),
    renamed(4, "b", "a"),
    moved(5, "c"),
    event(6, "vm", "deleted", "c"),
    event(7, "vm", "created", "c"),
    event(8, "service", "moved", "c", "b", "from a"),
  ];
  expect(new MoveFinder().find(events, leaseFrom(0)).map(({ nameNow }) => nameNow)).toEqual(["x", "a", null]);
});
