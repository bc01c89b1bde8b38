/**
 * A trace writer that can be switched off, for one measurement. `tracing.ts` puts it into a copy of the program in
 * place of the real one, which has no such switch. SIGUSR2 stops or resumes the writing of lines. Logical clocks
 * continue, because messages carry them.
 */

import type { TraceEvent } from "../src/trace/event.ts";
import type { TraceWriter } from "../src/trace/writing/writer-contract.ts";
import { openTraceWriter as open, type TraceWriterOptions } from "../src/trace/writing/writer.ts";

class RestingTraceWriter implements TraceWriter {
  readonly #writer: TraceWriter;
  #rests = false;

  constructor(writer: TraceWriter) {
    this.#writer = writer;
    process.on("SIGUSR2", () => {
      writer.flush();
      this.#rests = !this.#rests;
    });
  }

  get clock(): number {
    return this.#writer.clock;
  }

  observe(clock: number): void {
    this.#writer.observe(clock);
  }

  append(group: string, event: TraceEvent): void {
    if (this.#rests) this.#writer.observe(this.#writer.clock + 1);
    else this.#writer.append(group, event);
  }

  flush(): void {
    if (!this.#rests) this.#writer.flush();
  }

  close(): void {
    this.#writer.close();
  }
}

/**
 * Files are not compressed, because the benchmark counts their bytes, and compression would take processor time from
 * the cluster.
 */
export function openTraceWriter(options: TraceWriterOptions): TraceWriter {
  const { upkeep: _, ...rest } = options;
  return new RestingTraceWriter(open(rest));
}
