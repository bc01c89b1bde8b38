/** Checks the network graph of a guest whose traffic the worker counts at a tap device. */

import { expect } from "vitest";
import { eventually } from "./eventually.ts";
import type { Json } from "./program.ts";

const waitMs = 180_000;

/** `top` returns the JSON of `vm top`. `send` makes the guest send 1 MiB, and receive little. */
export async function expectSentInGraph(top: () => Promise<Json>, send: () => unknown): Promise<void> {
  await eventually(async () => (await top()).latest?.sent != null, waitMs, "the tap is counted");
  await send();
  const peaks = async () => {
    const { points } = await top();
    const [sent = 0, received = 0] = ["sent", "received"].map((name) =>
      Math.max(...points.map((it: Json) => it[name])),
    );
    // The traffic may lie in two steps of 30 s.
    return sent >= 2 ** 19 / 31 && { sent, received };
  };
  const { sent, received } = await eventually(peaks, waitMs, "the graph has the traffic");
  expect(received).toBeLessThan(sent / 2);
}
