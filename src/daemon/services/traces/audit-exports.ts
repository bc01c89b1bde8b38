/** Makes the exports of this daemon, one at a time, and signs the bytes that it has hashed on their way. */

import { createHash } from "node:crypto";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import type { ExportJob } from "../../../audit/export-job.ts";
import { type SigningKey, signatureLine } from "../../../audit/signature.ts";
import { UserError } from "../../../base/errors.ts";
import { either, flag, withFlags } from "../../../base/flagged-text.ts";
import { logUnexpected } from "../../../base/os/expected-errors.ts";
import type { ExportAuditPart } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import { AuditProcess } from "./audit-process.ts";

export class AuditExports {
  readonly #command: () => readonly string[];
  readonly #directory: string;
  #isBusy = false;
  /** Resolves when the temporary files of the last export are gone. */
  #cleaned: Promise<void>;

  constructor(command: () => readonly string[], dataDir: string) {
    this.#command = command;
    this.#directory = join(dataDir, "export-in-progress");
    // A power cut may have left temporary files.
    this.#cleaned = this.#clean();
  }

  async *make(
    job: Omit<ExportJob, "directory" | "signed">,
    key: SigningKey | null,
    signal: AbortSignal,
  ): AsyncGenerator<Init<ExportAuditPart>> {
    if (this.#isBusy)
      throw new UserError("OVERLOADED", "this node is making another export, and makes one at a time", {
        node: job.created.node,
        next: either("Try again when it has ended", withFlags`ask another member with ${flag("addr")}`),
      });
    this.#isBusy = true;
    let writer: AuditProcess | undefined;
    const kill = (): void => writer?.kill();
    try {
      await this.#cleaned;
      await mkdir(this.#directory, { recursive: true, mode: 0o700 });
      if (signal.aborted) return;
      writer = new AuditProcess(this.#command(), { ...job, directory: this.#directory, signed: key !== null });
      signal.addEventListener("abort", kill);
      yield* signedParts(writer, key);
    } finally {
      signal.removeEventListener("abort", kill);
      kill();
      this.#cleaned = Promise.resolve(writer?.ended).then(() => this.#clean());
      this.#isBusy = false;
    }
  }

  /** If the directory cannot be removed, the next export reports why it cannot be used. */
  #clean(): Promise<void> {
    return rm(this.#directory, { recursive: true, force: true }).catch(logUnexpected);
  }
}

async function* signedParts(writer: AuditProcess, key: SigningKey | null): AsyncGenerator<Init<ExportAuditPart>> {
  const hash = createHash("sha256");
  for await (const data of writer.output) {
    hash.update(data);
    yield { data, warnings: writer.takeWarnings() };
  }
  const failure = await writer.ended;
  if (failure !== null) throw failure;
  const data = Buffer.from(key === null ? "" : signatureLine(hash.digest("hex"), key));
  yield { data, warnings: writer.takeWarnings() };
}
