/**
 * The rows of a snapshot that is being received. When they are many they go to a file at once, so that installing the
 * snapshot only has to refer to this file.
 */

import type { GroupId } from "../../core/raft/message.ts";
import type { RowFile, RowFileWriter } from "./row-file.ts";
import type { RowFiles } from "./row-files.ts";
import { packPages } from "./row-pack.ts";
import { RowPage } from "./row-page.ts";
import type { Row } from "../storage.ts";

export class StagedRows {
  /** Identifies the snapshot. */
  readonly token: string;
  readonly #files: RowFiles;
  readonly #fileBytes: number;
  #writer: RowFileWriter | undefined;
  /** Rows for the database: all while they are few, otherwise those that arrived out of order. */
  #pages: RowPage[] = [];
  #bytes = 0;

  /** `fileBytes` is the smallest size of rows for which a file is created. */
  constructor(token: string, files: RowFiles, fileBytes: number) {
    this.token = token;
    this.#files = files;
    this.#fileBytes = fileBytes;
  }

  async add(group: GroupId, rows: Iterable<Row>): Promise<void> {
    for (const page of rows instanceof RowPage ? [rows] : packPages(group, rows)) {
      this.#bytes += page.bytes.length;
      if (this.#writer !== undefined) await this.#addPage(this.#writer, page);
      else this.#pages.push(page);
    }
    if (this.#writer !== undefined || this.#bytes <= this.#fileBytes) return;
    this.#writer = await this.#files.begin();
    for (const page of this.#pages.splice(0)) await this.#addPage(this.#writer, page);
  }

  async #addPage(writer: RowFileWriter, page: RowPage): Promise<void> {
    if (page.isInOrder && writer.isBehind(page)) await writer.add(page);
    else this.#pages.push(page);
  }

  /** Completes the snapshot. Returns its durable file, if there is one, and the rows that are not in it. */
  async finish(generation: number): Promise<{ readonly file: RowFile | null; readonly rows: readonly Row[] }> {
    const file = this.#writer === undefined ? null : await this.#files.finish(this.#writer, generation);
    return { file, rows: this.#pages.flatMap((page) => page.rows()) };
  }

  async abandon(): Promise<void> {
    if (this.#writer !== undefined) await this.#files.abandon(this.#writer);
  }
}
