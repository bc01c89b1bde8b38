/** Reads the trace of one node through `Cluster.Trace`. Each reading continues where the last one has ended. */

import { Readable } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { createGunzip } from "node:zlib";
import { UserError } from "../../base/errors.ts";
import { withSilenceLimit } from "../../base/os/silence-limit.ts";
import type { TraceLine } from "../../trace/event.ts";
import type { DaemonLink } from "./daemon-link.ts";

/** A node that sends nothing for this time counts as silent. */
const silenceMs = 10_000;

export interface TraceStart {
  readonly fromIndex?: number;
  readonly afterSeq?: number;
}

export class NodeLines {
  readonly #link: DaemonLink;
  readonly #node: string;
  #position: TraceStart & { readonly file?: string; readonly offset?: number };
  #decoder = new StringDecoder();
  /** The beginning of a line whose end is in the next piece. */
  #rest = "";

  constructor(link: DaemonLink, node: string, start: TraceStart) {
    this.#link = link;
    this.#node = node;
    this.#position = start;
  }

  /** Passes on the lines that the node has written so far. If `take` returns false, the reading ends for good. */
  async read(take: (line: TraceLine) => boolean, ended: AbortSignal): Promise<void> {
    const end = AbortSignal.any([ended, this.#link.signal]);
    const request = { node: this.#node, ...this.#position };
    const read = (signal: AbortSignal) =>
      this.#link.session.stream(({ cluster }) => cluster.trace(request, { signal }));
    let pieces: Uint8Array[] = [];
    for await (const part of withSilenceLimit(read, silenceMs, end)) {
      pieces.push(part.data);
      if (part.continues) continue;
      if (part.offset === 0) {
        this.#decoder = new StringDecoder();
        this.#rest = "";
      }
      for await (const bytes of Readable.from(pieces).pipe(createGunzip()))
        if (!this.#takeLines(bytes as Buffer, take)) return;
      pieces = [];
      this.#position = { file: part.file, offset: part.nextOffset };
    }
  }

  #takeLines(bytes: Buffer, take: (line: TraceLine) => boolean): boolean {
    const lines = (this.#rest + this.#decoder.write(bytes)).split("\n");
    this.#rest = lines.pop() ?? "";
    return lines.every((text) => take(parsed(text)));
  }
}

function parsed(text: string): TraceLine {
  try {
    return JSON.parse(text) as TraceLine;
  } catch {
    throw new UserError("TRACE_INVALID", "a line of the trace is damaged; `blixard verify` names it");
  }
}
