/**
 * Compares this program, or the one in `--this`, with another checkout, which must be built: `npm run bench --
 * versions --other DIRECTORY`. A ratio above 1 means that this program is faster.
 */

import { parseArgs } from "node:util";
import { temporaryDirectory } from "./children.ts";
import type { Target } from "./load-order.ts";
import { compare, startSide, stopSide } from "./paired.ts";

const { values } = parseArgs({
  options: {
    this: { type: "string" },
    other: { type: "string" },
    target: { type: "string", default: "blixard-stream" },
    clients: { type: "string", default: "1,64,256" },
    pairs: { type: "string", default: "9" },
    seconds: { type: "string", default: "1" },
    "warm-up": { type: "string", default: "0.3" },
  },
});
if (values.other === undefined) {
  process.stderr.write("say which other checkout: --other DIRECTORY\n");
  process.exit(2);
}

const directory = temporaryDirectory();
const here = await startSide(directory, "this", values.this);
const there = await startSide(directory, "other", values.other);
process.stdout.write("clients  ratio  half of the pairs      ops/s      p50 ms      p99 ms         CPU s/1,000\n");
for (const clients of values.clients.split(",").map(Number)) {
  const options = {
    target: values.target as Target,
    clients,
    pairs: Number(values.pairs),
    seconds: Number(values.seconds),
    warmUpSeconds: Number(values["warm-up"]),
  };
  const { ratio, lowerQuarter, upperQuarter, one, other } = await compare(here, there, options);
  const both = (figure: (side: typeof one) => number, digits: number): string =>
    `${figure(one).toFixed(digits)}, ${figure(other).toFixed(digits)}`;
  const figures = [
    both((side) => side.operationsPerSecond, 0).padStart(14),
    both((side) => side.p50Ms, 2).padStart(12),
    both((side) => side.p99Ms, 1).padStart(12),
    both((side) => side.cpuSecondsPer1000, 3).padStart(14),
  ];
  process.stdout.write(
    `${String(clients).padStart(7)}  ${ratio.toFixed(2)}   ${lowerQuarter.toFixed(2)} to ${upperQuarter.toFixed(2)} ${figures.join("")}\n`,
  );
}
for (const side of [here, there]) await stopSide(side);
process.exit(0);
