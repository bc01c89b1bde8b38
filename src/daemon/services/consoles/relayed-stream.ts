/** Carries a connection to a guest in a call: its bytes leave as chunks, and those of the client come by `Feed`. */

import type { Duplex } from "node:stream";
import { UserError } from "../../../base/errors.ts";
import type { VmExecChunk } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import type { ExecInput, ExecInputs } from "./exec-input.ts";

/** Closes `guest` at the end. */
export async function* relayedStream(
  inputs: ExecInputs,
  session: string,
  guest: Duplex,
  signal: AbortSignal,
): AsyncIterable<Init<VmExecChunk>> {
  signal.addEventListener("abort", () => guest.destroy(), { once: true });
  try {
    if (!signal.aborted) yield* inputs.serve(session, (input) => relay(guest, input));
  } catch (error) {
    // The guest or the client has gone, which the other side learns by the end of the stream.
    if (!guest.destroyed || error instanceof UserError) throw error;
  } finally {
    guest.destroy();
  }
}

async function* relay(guest: Duplex, input: ExecInput | undefined): AsyncIterable<Init<VmExecChunk>> {
  const sending = input === undefined ? Promise.resolve() : send(guest, input);
  sending.catch((error: Error) => guest.destroy(error));
  yield { feedable: true };
  for await (const stdout of guest) yield { stdout: stdout as Buffer };
}

async function send(guest: Duplex, input: ExecInput): Promise<void> {
  for (let data = await input.next(); data !== null; data = await input.next()) {
    const bytes = Buffer.from(data);
    await new Promise<void>((resolve, reject) => guest.write(bytes, (error) => (error ? reject(error) : resolve())));
  }
  guest.end();
}
