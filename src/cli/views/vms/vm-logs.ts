/** `vm logs`: prints the console of a VM. */

import type { VmLogsChunk } from "../../../transport/messages.generated.ts";
import { write, writeLine } from "../../terminal/output.ts";

/** Writes the chunks to stdout unchanged. With `json`, there is one line with an object for each chunk. */
export async function writeLogs(chunks: AsyncIterable<VmLogsChunk>, json: boolean): Promise<void> {
  const decoder = new TextDecoder();
  for await (const { text } of chunks) {
    if (json) await writeLine(JSON.stringify({ text: decoder.decode(text, { stream: true }) }));
    else await write(text);
  }
}
