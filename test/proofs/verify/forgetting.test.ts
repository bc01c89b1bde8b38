/** The verifier forgets old messages of a long trace. False statements must not be accepted because of that. */

import { expect, test } from "vitest";
import type { TraceLine } from "../../../src/trace/event.ts";
import { verifyLines } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import type { Verdict } from "../../../src/checker/verify/verdict.ts";
import { LongTrace } from "../../unit/checker/verify/long-trace.ts";

/** More than twice the remembered amount, in few lines. */
const entriesPerWrite = 50;
const writes = 48;

async function verify(end: (trace: LongTrace) => void): Promise<Verdict> {
  const byNode = new Map<string, TraceLine[]>();
  const trace = new LongTrace((node, line) => {
    const lines = byNode.get(node);
    if (lines === undefined) byNode.set(node, [line]);
    else lines.push(line);
  });
  for (let n = 0; n < writes; n++) trace.write(entriesPerWrite);
  end(trace);
  return verifyLines([...byNode.values()], { specDirectory: ownSpecDirectory() });
}

test("a message that was sent long ago may be received again", { timeout: 300_000 }, async () => {
  const verdict = await verify((trace) => trace.receiveAgain(trace.index - writes * entriesPerWrite, entriesPerWrite));
  expect(verdict).toMatchObject({ kind: "accepted" });
});

test(
  "of old entries only committed ones are accepted, and only from the leader of their term",
  { timeout: 300_000 },
  async () => {
    // This message was never sent in this form, but it contains only committed entries.
    expect(await verify((trace) => trace.receiveAgain(trace.index - writes * entriesPerWrite, 3))).toMatchObject({
      kind: "accepted",
    });
    const nobody = await verify((trace) =>
      trace.receiveAgain(trace.index - writes * entriesPerWrite, entriesPerWrite, trace.nodes.at(-1)),
    );
    expect(nobody).toMatchObject({ kind: "rejected", event: { event: "HandleAppendEntriesRequest" } });
  },
);

test("recent messages are remembered exactly", { timeout: 300_000 }, async () => {
  expect(await verify((trace) => trace.receiveAgain(trace.index - entriesPerWrite, entriesPerWrite))).toMatchObject({
    kind: "accepted",
  });
  expect(await verify((trace) => trace.receiveAgain(trace.index - entriesPerWrite, 3))).toMatchObject({
    kind: "rejected",
  });
});
