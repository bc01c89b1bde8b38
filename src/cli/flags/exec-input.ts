/** `vm exec -i`: sends the stdin of this command to the command in the guest. */

import { fstatSync } from "node:fs";
import type { Readable } from "node:stream";
import type { DaemonSession } from "../../client/session/daemon-session.ts";

const pieceBytes = 32 * 1024;

/** Returns whether stdin is a pipe, or a file with content. Nothing is read from it. */
export function isRedirected(): boolean {
  const stdin = fstatSync(0);
  return stdin.isFIFO() || (stdin.isFile() && stdin.size > 0);
}

/**
 * Sends `input` in pieces, and then its end. Each piece waits for the answer to the previous one. Resolves early when
 * the command ends.
 */
export async function feedInput(daemon: DaemonSession, session: string, input: Readable): Promise<void> {
  let offset = 0;
  const send = async (data: Buffer, last: boolean): Promise<boolean> => {
    const end = offset + data.length;
    for (let taken = false; !taken;) {
      const from = offset;
      const rest = data.subarray(data.length - (end - offset));
      const { received, closed, complete } = await daemon.read((client, options) =>
        client.vm.feed({ session, offset: from, data: rest, last }, options),
      );
      if (closed) return false;
      offset = Math.max(offset, received);
      taken = last ? complete : offset === end;
    }
    return true;
  };
  for await (const chunk of input) {
    const bytes = Buffer.from(chunk as Uint8Array);
    for (let at = 0; at < bytes.length; at += pieceBytes) {
      if (!(await send(bytes.subarray(at, at + pieceBytes), false))) return;
    }
  }
  await send(Buffer.alloc(0), true);
}
