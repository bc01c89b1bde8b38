import { appendFileSync, writeFileSync } from "node:fs";
import { fileLines } from "../../../trace/reading/line-file.ts";
import type { ExportEvent } from "../../../audit/records.ts";

const eventsAtOnce = 1000;

/** Keeps events in a file, so that they can be read again after the lines that follow them in an export. */
export class EventSpool {
  readonly #path: string;
  #waiting: string[] = [];

  constructor(path: string) {
    this.#path = path;
    writeFileSync(path, "");
  }

  add(event: ExportEvent): void {
    if (this.#waiting.push(`${JSON.stringify(event)}\n`) === eventsAtOnce) this.#flush();
  }

  read(): Generator<ExportEvent> {
    this.#flush();
    return eventsIn(this.#path);
  }

  #flush(): void {
    appendFileSync(this.#path, this.#waiting.join(""));
    this.#waiting = [];
  }
}

export function* eventsIn(path: string): Generator<ExportEvent> {
  for (const text of fileLines(path)) yield JSON.parse(text) as ExportEvent;
}
