/** Sends meaningless bytes to another worker, to measure the link (`burst-size.ts`). */

import { randomBytes } from "node:crypto";

import { UserError } from "../../../base/errors.ts";
import type { Connection } from "../../../transport/client.ts";

/** A connection takes only 1 MiB for each round trip, so a large burst uses several. */
const partBytes = 512 * 1024;
const mostConnections = 8;
const callMs = 60_000;
/** Padding is sent as a replica check without a VM. All releases refuse that at once, with one of these codes. */
const answers: ReadonlySet<string> = new Set(["CONFLICT", "NOT_FOUND"]);

export async function withPadding<T>(
  dial: (timeoutMs: number) => Promise<Connection | null>,
  work: (send: (bytes: number) => Promise<void>) => Promise<T>,
): Promise<T> {
  const connections: Promise<Connection | null>[] = [];
  const filler = randomBytes(partBytes); // a tunnel would compress zeros
  const sendPart = async (index: number, bytes: number): Promise<void> => {
    const connection = await (connections[index % mostConnections] ??= dial(callMs));
    if (connection === null) throw new UserError("UNREACHABLE", "the address of the other node is not known");
    await connection.vm.linkCopy({ step: "check", padding: filler.subarray(0, bytes) }).catch((error: unknown) => {
      if (!(error instanceof UserError && answers.has(error.code))) throw error;
    });
  };
  try {
    return await work(async (bytes) => {
      const length = Math.max(1, Math.ceil(bytes / partBytes));
      await Promise.all(Array.from({ length }, (_, index) => sendPart(index, Math.ceil(bytes / length))));
    });
  } finally {
    for (const connection of await Promise.all(connections)) connection?.close();
  }
}
