import { resolve } from "node:path";
import { expect, test } from "vitest";
import { messageReceivedBy, MessageMatcher } from "../../../src/trace/reading/messages.ts";
import { openRun } from "../../../src/trace/reading/merge.ts";
import { findRuns } from "../../../src/trace/reading/trace-files.ts";

test("in a real run every handled message was sent before by another node", () => {
  const sample = resolve(import.meta.dirname, "../../samples/accepted/leader-killed");
  const { lines } = openRun(findRuns([sample])[0]!, { schema: true, allowTorn: false, warn: () => {} });
  const all = [...lines].map(({ line }) => line);
  const matcher = new MessageMatcher();
  let received = 0;
  for (const [at, line] of all.entries()) {
    const sender = matcher.match(line, at);
    if (messageReceivedBy(line) === undefined) {
      expect(sender).toBeUndefined();
      continue;
    }
    received++;
    expect(sender, `${line.event} at clock ${line.clock}`).toBeDefined();
    const sent = all[sender!]!;
    // The clocks may be equal, because a node may repeat a message while the first copy is being received.
    expect([sent.node, sent.clock <= line.clock]).toEqual([(line as { from: string }).from, true]);
  }
  expect(received).toBeGreaterThan(100);
});
