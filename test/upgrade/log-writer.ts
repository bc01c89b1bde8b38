/** Writes the steps of a log. It assigns an index to entries and a session to commands. */

import type { Command, Envelope } from "../../src/core/state-machine/model/commands.ts";
import type * as EnvelopeModule from "../../src/core/state-machine/envelope.ts";
import type { At, Payload, Step } from "./golden-log.ts";

/** The functions of a version that encode and decode the payload of commands. */
export type EnvelopeCodec = Pick<typeof EnvelopeModule, "encodeEnvelope" | "decodeEnvelope">;

export class LogWriter {
  readonly steps: Step[] = [];
  index = 0;
  timeMs = 1_000_000;
  readonly #codec: EnvelopeCodec;

  constructor(codec: EnvelopeCodec) {
    this.#codec = codec;
  }

  run(...commands: readonly Command[]): void {
    for (const command of commands) this.send({ client: `c-${this.index + 1}`, sequence: 1, acknowledged: 1, command });
  }

  send(envelope: Envelope): void {
    this.append(this.#codec.encodeEnvelope(envelope));
  }

  append(payload: Uint8Array): void {
    this.steps.push({ step: "command", ...this.#next(), ...payloadOf(payload) });
  }

  /** Repeats these commands `times` times, with `#` replaced by the number of the repetition. */
  series(times: number, ...commands: readonly object[]): void {
    const texts = commands.map((command, index) =>
      JSON.stringify({ client: `s${index}-#`, sequence: 1, acknowledged: 1, command }).replaceAll('"#"', "#"),
    );
    this.steps.push({ step: "series", ...this.#next(), times, texts });
    this.index += times * texts.length - 1;
  }

  /** Adds an entry that is not a command. */
  push(step: (at: At) => Step): void {
    this.steps.push(step(this.#next()));
  }

  restart(): void {
    this.steps.push({ step: "restart" });
  }

  #next(): At {
    this.index += 1;
    return { index: this.index, timeMs: this.timeMs };
  }
}

/** Returns text if the bytes are valid UTF-8, so that people can read it. */
export function payloadOf(payload: Uint8Array): Payload {
  const bytes = Buffer.from(payload);
  const text = bytes.toString();
  return bytes[0] !== 1 && Buffer.from(text).equals(bytes) ? { text } : { base64: bytes.toString("base64") };
}
