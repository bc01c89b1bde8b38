import { fc, test as property } from "@fast-check/vitest";
import { expect, test } from "vitest";
import { includesPort, parsePortRanges } from "../../../../../../src/core/state-machine/model/networks/port-ranges.ts";

const port = fc.integer({ min: 1, max: 60 });
const range = fc.tuple(port, port).map((ends) => ends.sort((one, other) => one - other));

property.prop([fc.array(range, { minLength: 1, maxLength: 8 }), port])(
  "the stored form has the same ports, and is its own stored form",
  (ranges, asked) => {
    const stored = parsePortRanges(ranges.map((ends) => ends.join("-")).join(", "));
    expect(includesPort(stored, asked)).toBe(ranges.some(([first, last]) => asked >= first && asked <= last));
    expect(parsePortRanges(stored)).toBe(stored);
  },
);

test.each(["", "0", "65536", "9-8", "1,,2", "1-2-3", "080", "http", "1e3"])(
  "%j is refused, and has no port",
  (text) => {
    expect(() => parsePortRanges(text)).toThrow("is not a list of ports");
    expect(includesPort(text, 1)).toBe(false);
  },
);
