/** Files of the history return what was written, or are refused. */

import { expect, test } from "vitest";
import { buildFilter, mayHave } from "../../../../src/monitoring/event-log/key-filter.ts";
import { noNotes, parseNotes } from "../../../../src/monitoring/event-log/notes.ts";
import { eventKey } from "../../../../src/monitoring/event-log/search-keys.ts";
import {
  DamagedSegment,
  decodeSegment,
  encodeSegment,
  filterIn,
} from "../../../../src/monitoring/event-log/segment-format.ts";
import type { ShownEvent } from "../../../../src/core/state-machine/state/events.ts";
import { seededRandom } from "../../../../src/core/raft/random.ts";

const pieces = ["db", '"', "\n", "\\", "é", "😀", "\u2028", "\0", " ", "]"];

test.each([1, 2, 3])("any text survives, and no damage changes an event or hides a key: seed %d", async (seed) => {
  const random = seededRandom(seed);
  const below = (limit: number): number => Math.floor(random.next() * limit);
  const text = (): string => Array.from({ length: below(6) }, () => pieces[below(pieces.length)]).join("");
  const events = Array.from({ length: 40 }, (_, at): ShownEvent => {
    const origin = below(2) === 0 ? { by: null, request: null } : { by: "anna", request: text(), source: "::1" };
    const position = { index: 11 + at, place: 0, timeMs: below(2 ** 40) };
    return {
      ...position,
      kind: "vm",
      what: "changed",
      subject: text(),
      node: null,
      text: text(),
      vmUuid: `u${at}`,
      ...origin,
      ...(at % 2 === 0 && { project: "team" }),
      ...(at % 3 === 0 && { phrase: ["preempted", text(), 2, 1] as const }),
    };
  });
  const content = { after: 10, upTo: 60, events };
  const file = await encodeSegment(content);
  expect(await decodeSegment(file)).toEqual(content);
  const keys = ["u7", "u3"].map(eventKey);
  const found = { ...content, events: [events[3], events[7]] };
  expect(await decodeSegment(file, keys)).toEqual(found);
  // Also a file that ends between two members of gzip is refused.
  for (let at = file.indexOf("1f8b08", 1, "hex"); at !== -1; at = file.indexOf("1f8b08", at + 1, "hex"))
    if (at < file.length - 20) await expect(decodeSegment(file.subarray(0, at))).rejects.toThrow(DamagedSegment);
  for (let round = 0; round < 300; round++) {
    const at = below(file.length);
    const damaged = below(3) === 0 ? file.subarray(0, at) : Buffer.from(file).fill(below(256), at, at + 1);
    const read = await decodeSegment(damaged).catch((error: unknown) => error);
    if (!(read instanceof DamagedSegment)) expect(read).toEqual(content);
    const searched = await decodeSegment(damaged, keys).catch((error: unknown) => error);
    if (!(searched instanceof DamagedSegment)) expect(searched).toEqual(found);
    const filter = filterIn(damaged);
    if (filter !== null) expect(events.filter(({ vmUuid }) => !mayHave(filter, vmUuid!))).toEqual([]);
  }
});

test("a filter passes few absent keys, and its bits and the buckets never change", () => {
  const keys = Array.from({ length: 21_000 }, (_, at) => `vm-${at}`);
  const filter = buildFilter(new Set(keys.slice(0, 1_000)));
  expect(keys.slice(1_000).filter((key) => mayHave(filter, key)).length).toBeLessThan(40);
  expect(["db", "web", "mail"].map((key) => eventKey(key).bucket)).toEqual([4, 1, 0]);
  expect(buildFilter(new Set(["db"])).toString("hex")).toBe("14120000044424010000");
});

test.each(["", "null", "[]", '{"epochs":[{}],"names":{}}', JSON.stringify({ ...noNotes, deleted: { reason: "x" } })])(
  "%j are no notes",
  (text) => expect(parseNotes(text)).toBeNull(),
);
