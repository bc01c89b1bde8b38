/**
 * Makes test/samples/accepted/every-node-restarted, in which lines contain the whole state of their node, and damaged
 * versions of it. In some of them, all nodes have removed their first files unchecked, so the check begins at such
 * lines. Run it when the format of trace lines changes: `npx tsx test/conformance/resumption-samples.ts`. It prints all
 * verdicts; check them before you commit.
 */

import { readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { simulate } from "../../src/sim/simulate.ts";
import { removeOldFiles } from "../../src/trace/writing/removal.ts";
import { parseTraceFileName } from "../../src/trace/trace-file-name.ts";
import { type Damage, damage, writeVerdict, keep, write } from "./make-samples.ts";
import { type Files, type Line, find, load } from "./sample-files.ts";
import { samplePath } from "../samples/sample-path.ts";

const isWholeState = (line: Line): boolean => line.event === "Resume" && (line["vms"] as unknown[]).length > 0;

const falseStates: readonly Damage[] = [
  {
    name: "state-with-another-vote",
    about: "the state in a line contains another vote than the node has given",
    change: (files) => {
      const { line } = find(files, (one) => one.event === "Resume" && one["votedFor"] !== "");
      line["votedFor"] = "";
    },
  },
  {
    name: "state-with-another-owner",
    about: "the state in a line contains another owner of a VM than the committed entries",
    change: (files) => {
      const { line } = find(files, isWholeState);
      const nodes = [...files.values()].map(([header]) => header!.node);
      const vm = (line["vms"] as Record<string, unknown>[])[0]!;
      vm["owner"] = nodes.find((node) => node !== vm["owner"]);
    },
  },
];

/** Returns the first line for which `wanted` is true after the check has begun again at all nodes. */
function afterAll(files: Files, wanted: (line: Line) => boolean): Line {
  const rest = [...files].filter(([path]) => !path.includes("trace-000001"));
  const states = rest.flatMap(([, lines]) => lines.filter(({ event }) => event === "Resume"));
  const resumed = Math.max(...new Map(states.toReversed().map(({ node, clock }) => [node, clock])).values());
  return find(new Map(rest), (line) => line.clock > resumed && wanted(line)).line;
}

const mistakesAfterRemoval: readonly Damage[] = [
  {
    name: "commit-beyond-the-quorum-after-removed-lines",
    about: "all nodes have removed their first lines unchecked; later a leader commits more than a quorum has",
    change: (files) => {
      const line = afterAll(files, ({ event }) => event === "AdvanceCommitIndex");
      line["commitIndex"] = Number(line["commitIndex"]) + 1;
    },
  },
  {
    name: "states-differ-after-removed-lines",
    about: "all nodes have removed their first lines unchecked; later one has another digest at the same index",
    change: (files) => {
      const line = afterAll(files, ({ event, node }) => event === "Apply" && node.endsWith("2"));
      (line["digests"] as { digest: string }[]).at(-1)!.digest = "0123456789abcdef";
    },
  },
];

const source = keep(
  "every-node-restarted",
  simulate({
    seed: 3,
    nodes: 3,
    seconds: 14,
    faults: ["crash"],
    leases: true,
    clients: 1,
    thinkMs: 400,
    vmShare: 0.6,
    upgrade: false,
  }),
  "simulated nodes that crash and restart, with VMs; some lines contain the whole state of their node",
);
await damage(source, falseStates);
for (const { name, about, change } of mistakesAfterRemoval) {
  const files = load(source);
  change(files);
  const directory = samplePath("rejected", name);
  write(directory, files);
  for (const node of readdirSync(directory)) {
    const [, second = ""] = readdirSync(join(directory, node)).sort();
    removeOldFiles(join(directory, node), parseTraceFileName(basename(second))!, { mostBytes: 0, checkedSeq: 0 });
  }
  await writeVerdict(directory, about);
}
