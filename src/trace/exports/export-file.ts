import { closeSync, fsyncSync, openSync, rmSync, writeFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { uninterrupted } from "../../base/os/start-thread.ts";
import { compressedSuffix } from "../reading/trace-bytes.ts";

const bytesAtOnce = 1 << 20;

/** A new file for an export. It is compressed if its name ends in `.gz`, and removed unless it was finished. */
export class ExportFile {
  readonly #path: string;
  readonly #descriptor: number;
  #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #isFinished = false;

  constructor(path: string) {
    this.#path = path;
    this.#descriptor = openSync(path, "wx", 0o600);
  }

  write(data: string | Uint8Array): void {
    const bytes = Buffer.from(data);
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
    if (this.#waitingBytes >= bytesAtOnce) this.#flush();
  }

  finish(): void {
    this.#flush();
    fsyncSync(this.#descriptor);
    this.#isFinished = true;
  }

  close(): void {
    closeSync(this.#descriptor);
    if (!this.#isFinished) rmSync(this.#path, { force: true });
  }

  /** A file of gzip may have several members (RFC 1952, 2.2), so each part is compressed by itself. */
  #flush(): void {
    if (this.#waitingBytes === 0) return;
    const bytes = Buffer.concat(this.#waiting);
    this.#waiting = [];
    this.#waitingBytes = 0;
    const isCompressed = this.#path.endsWith(compressedSuffix);
    writeFileSync(this.#descriptor, isCompressed ? uninterrupted(() => gzipSync(bytes)) : bytes);
  }
}
